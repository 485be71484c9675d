//! The conformance suites during a key rotation, plus encryption-specific tests.

mod confidentiality;
mod fixture;
mod rotation;
mod tampering;

mod memory {
    use crate::fixture::memory;
    oncekey_store_test::suite!(memory);
}

mod sqlite {
    use crate::fixture::sqlite;
    oncekey_store_test::suite!(sqlite);
}
