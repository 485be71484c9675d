-- No unique constraint prevents duplicate orders. oncekey does.
CREATE TABLE orders (
    order_id TEXT PRIMARY KEY DEFAULT replace(gen_random_uuid()::text, '-', ''),
    account_id TEXT NOT NULL,
    content TEXT NOT NULL -- The request body.
);
