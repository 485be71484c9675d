//! The suite macros list every case.

use std::collections::BTreeSet;
use std::fs;

#[test]
fn suite_lists_every_case() {
    let suite = include_str!("../../../src/store/suite.rs");
    for entry in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/store/cases")).expect("list case modules") {
        let path = entry.expect("directory entry").path();
        let group = path.file_stem().expect("file name").display();
        let source = fs::read_to_string(&path).expect("read case module");
        // In the macros, a list has the form `group: case_a case_b;`. A group may have several lists.
        let heading = format!(" {group}:\n");
        let lists = suite.split(&heading).skip(1).filter_map(|rest| rest.split(';').next());
        let listed: BTreeSet<&str> = lists.flat_map(str::split_whitespace).collect();
        let defined: BTreeSet<&str> = source
            .lines()
            .filter_map(|line| line.strip_prefix("pub async fn "))
            .filter_map(|line| line.split('(').next())
            .collect();
        assert_eq!(listed, defined, "{group}");
    }
}
