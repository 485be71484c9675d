//! The suite macros list every case.

use std::collections::BTreeSet;

const FILES: [(&str, &str); 15] = [
    ("claims", include_str!("../../src/cases/claims.rs")),
    ("reclaim", include_str!("../../src/cases/reclaim.rs")),
    ("outcomes", include_str!("../../src/cases/outcomes.rs")),
    ("responses", include_str!("../../src/cases/responses.rs")),
    ("leases", include_str!("../../src/cases/leases.rs")),
    ("sweep", include_str!("../../src/cases/sweep.rs")),
    ("listing", include_str!("../../src/cases/listing.rs")),
    ("admin", include_str!("../../src/cases/admin.rs")),
    ("transaction_begin", include_str!("../../src/cases/transaction_begin.rs")),
    ("transaction_finish", include_str!("../../src/cases/transaction_finish.rs")),
    ("reencrypt", include_str!("../../src/cases/reencrypt.rs")),
    ("audit_log", include_str!("../../src/cases/audit_log.rs")),
    ("gauges", include_str!("../../src/cases/gauges.rs")),
    ("queue", include_str!("../../src/cases/queue.rs")),
    ("shadow", include_str!("../../src/cases/shadow.rs")),
];

#[test]
fn suite_lists_every_case() {
    let suite = include_str!("../../src/suite.rs");
    let modules = include_str!("../../src/cases.rs").lines().filter(|line| line.starts_with("pub mod ")).count();
    assert_eq!(modules, FILES.len(), "FILES should list every case module");
    for (group, source) in FILES {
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
