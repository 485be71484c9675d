//! Removes one safeguard at a time from the SQL functions, and checks that a test of this crate fails.
//!
//! `sql-mutants [--list] [TEXT]...` takes the mutants whose names contain one of the texts, or all of them. It fails
//! unless those that survive are exactly the ones in `survivors.txt`.

#![allow(clippy::print_stdout, reason = "a command prints its result to stdout")]

mod mutants;
mod suite;

use std::process::ExitCode;

use oncekey_core::sql::Schema;

use crate::mutants::Mutant;
use crate::suite::Suite;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result {
    let mut args = std::env::args().skip(1).peekable();
    let only_lists = args.next_if_eq("--list").is_some();
    let texts: Vec<_> = args.collect();

    let script = Schema::default().install_statement();
    let mut mutants = mutants::find(&script);
    let stale = harmless().find(|name| mutants.iter().all(|mutant| mutant.name != *name));
    mutants.retain(|mutant| texts.is_empty() || texts.iter().any(|text| mutant.name.contains(text)));
    if mutants.is_empty() {
        return Err(format!("no mutant matches {texts:?}; usage: sql-mutants [--list] [TEXT]...").into());
    }
    if only_lists {
        for Mutant { line, name, .. } in &mutants {
            println!("oncekey.sql:{line} {name}");
        }
        return Ok(());
    }
    if let Some(name) = stale {
        return Err(format!("sql/survivors.txt lists a mutant that no longer exists: {name}").into());
    }
    check(&mut Suite::prepare(&script).await?, &mutants).await
}

async fn check(suite: &mut Suite, mutants: &[Mutant]) -> Result {
    let (mut caught, mut surprises) = (0, Vec::new());
    for mutant @ Mutant { line, name, .. } in mutants {
        println!("oncekey.sql:{line} {name}");
        let is_harmless = harmless().any(|listed| listed == name);
        if let Some(test) = suite.first_failure(mutant).await? {
            println!("    caught by {test}");
            caught += 1;
            if is_harmless {
                surprises.push(format!("caught, but listed: {name}"));
            }
        } else {
            println!("    survived");
            if !is_harmless {
                surprises.push(format!("survived, but not listed: {name}"));
            }
        }
    }
    println!("{} mutants: {caught} caught, {} survived", mutants.len(), mutants.len() - caught);
    if surprises.is_empty() {
        return Ok(());
    }
    Err(format!("add a test, or update sql/survivors.txt\n{}", surprises.join("\n")).into())
}

/// Returns the names of the mutants that may survive.
fn harmless() -> impl Iterator<Item = &'static str> {
    include_str!("../../../survivors.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}
