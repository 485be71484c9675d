//! Reads the parts of a store's URL. A general URL parser would reject its list of hosts.

use percent_encoding::percent_decode_str;

/// Decodes `text`. Unlike `percent_decode_str`, it rejects a malformed escape, which is usually a password's own `%`.
///
/// # Errors
///
/// Returns the reason if an escape is malformed or the result is not UTF-8.
pub fn percent_decode(text: &str) -> Result<String, &'static str> {
    if text.split('%').skip(1).any(|rest| rest.bytes().take_while(u8::is_ascii_hexdigit).count() < 2) {
        return Err("`%` must be followed by two hexadecimal digits");
    }
    percent_decode_str(text).decode_utf8().map(String::from).or(Err("percent-encoded value is not valid UTF-8"))
}

/// Splits `HOST[:PORT]`, and removes the brackets of an IPv6 address.
pub fn split_address(address: &str) -> (&str, Option<&str>) {
    let parts = address.rsplit_once(':').filter(|(_, port)| !port.contains(']'));
    (parts.map_or(address, |(host, _)| host).trim_matches(['[', ']']), parts.map(|(_, port)| port))
}
