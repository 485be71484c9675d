//! Writes `sql/oncekey.sql` from its source in `oncekey-core`.

use std::{fs, io};

use oncekey_core::sql::Schema;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/oncekey.sql");

fn main() -> io::Result<()> {
    fs::write(PATH, script())
}

fn script() -> String {
    format!("{};\n", Schema::default().install_statement())
}

#[test]
fn shipped_script_is_current() {
    let is_current = fs::read_to_string(PATH).unwrap() == script();
    assert!(is_current, "sql/oncekey.sql is out of date; run `cargo run -p oncekey-sql --bin generate-sql`");
}
