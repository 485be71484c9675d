//! The conformance suites during a key rotation, plus encryption-specific tests.

mod confidentiality;
mod fixture;
mod rotation;
mod tampering;

mod memory {
    use crate::encryption::fixture::memory;
    oncekey_testkit::store::suite!(memory);
}

mod sqlite {
    use crate::encryption::fixture::sqlite;
    oncekey_testkit::store::suite!(sqlite);
}
