//! `cargo xtask chaos`: long runs of the tests in `gateway/tests/it/chaos.rs`.

use std::hash::{BuildHasher as _, RandomState};

use crate::{Result, test};

/// The arguments of `cargo xtask chaos`.
pub(crate) struct Options<'a> {
    topologies: Vec<&'a str>,
    seconds: u64,
    seed: u64,
}

impl<'a> Options<'a> {
    /// Parses the arguments that follow `chaos`. The error is a message for the user.
    pub(crate) fn parse(args: &[&'a str]) -> std::result::Result<Self, String> {
        let known = topologies();
        let mut options = Self { topologies: Vec::new(), seconds: 600, seed: RandomState::new().hash_one(()) >> 32 };
        let mut args = args.iter().copied();
        while let Some(arg) = args.next() {
            let mut number =
                || args.next().and_then(|text| text.parse().ok()).ok_or(format!("{arg} requires a whole number"));
            match arg {
                "--seconds" => options.seconds = number()?,
                "--seed" => options.seed = number()?,
                _ if known.contains(&arg) => options.topologies.push(arg),
                _ => return Err(format!("unknown topology \"{arg}\"; use one of {}", known.join(", "))),
            }
        }
        if options.topologies.is_empty() {
            options.topologies = known;
        }
        Ok(options)
    }
}

/// Returns the names in the tests' `topologies!` table.
fn topologies() -> Vec<&'static str> {
    let lines = include_str!("../../gateway/tests/it/chaos.rs").lines();
    let table = lines.skip_while(|line| *line != "topologies! {").take_while(|line| *line != "}");
    table.filter_map(|line| Some(line.trim().split_once(": ")?.0)).filter(|name| !name.contains(' ')).collect()
}

pub(crate) fn run(options: &Options) -> Result {
    println!("seed {}", options.seed);
    let filter = format!("test(/^chaos::({})$/)", options.topologies.join("|"));
    let variables = [("ONCEKEYTEST_CHAOS_SEED", options.seed), ("ONCEKEYTEST_CHAOS_SECONDS", options.seconds)];
    test::run_profile("chaos", &filter, variables.map(|(name, value)| (name, value.to_string())))
}
