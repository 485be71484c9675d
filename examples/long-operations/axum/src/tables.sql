CREATE TABLE IF NOT EXISTS reports (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    account text NOT NULL,
    operation_id uuid,
    topic text NOT NULL,
    status text NOT NULL DEFAULT 'pending',
    content text,
    attempts int NOT NULL DEFAULT 0,
    due_at timestamptz NOT NULL DEFAULT now() -- When a worker may take the report
);
CREATE INDEX IF NOT EXISTS reports_due ON reports (due_at) WHERE status = 'pending';

CREATE TABLE IF NOT EXISTS charges (report_id uuid NOT NULL REFERENCES reports, cents int NOT NULL);
