//! Changed copies of settings.

/// Like a struct update expression, which a `#[non_exhaustive]` type does not allow outside its crate.
///
/// `with!(Policy::default(), max_attempts = 2)` returns the default policy with that field changed.
#[macro_export]
macro_rules! with {
    ($base:expr, $($field:ident = $value:expr),+ $(,)?) => {{
        let mut updated = $base;
        $(updated.$field = $value;)+
        updated
    }};
}
