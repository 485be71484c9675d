//! The sealed store: the suites of all stores, with keys that are being rotated, and what only it can show.

mod forging;
mod hiding;
mod place;
mod rekeying;

mod memory {
    use crate::place::memory;
    oncekey_store_test::suite!(memory);
}

mod sqlite {
    use crate::place::sqlite;
    oncekey_store_test::suite!(sqlite);
}

mod transactions {
    use crate::place::transactions;
    oncekey_store_test::transaction_suite!(transactions);
}
