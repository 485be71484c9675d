//! Random tokens and owner IDs.

use oncekey_store::Token;

pub(super) fn token() -> Token {
    Token::from_bytes(bits())
}

/// Returns 128 random bits from the operating system. A userspace generator would produce identical
/// tokens in both copies of a cloned virtual machine.
///
/// # Panics
/// Panics if randomness is unavailable, because claims would be indistinguishable.
pub(super) fn bits() -> [u8; 16] {
    let mut bits = [0; 16];
    getrandom::fill(&mut bits).expect("the operating system provides randomness");
    bits
}
