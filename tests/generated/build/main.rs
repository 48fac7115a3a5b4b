//! Generates the random families of sagas that this crate compiles.
//!
//! A family is a root saga with its parts and the sagas that it starts. Its number is the seed of its source, so a
//! finding can be reproduced from that number alone. `SAGA_FIRST_FAMILY` and `SAGA_FAMILIES` select the range of
//! numbers.
#![allow(clippy::print_stdout, reason = "cargo reads the output of a build script")]

mod grammar;
mod random;
mod source;
mod steps;

use random::Random;
use std::collections::BTreeSet;
use std::env::{self, VarError};
use std::error::Error;
use std::fs;
use std::path::PathBuf;

/// The families in an ordinary test run: the number of the first one, and how many there are. A test checks that they
/// contain every construct.
const QUICK: (u64, u64) = (482, 14);

/// This many consecutive families share their steps, which saves compile time.
const GROUP: u64 = 64;

fn variable(name: &str, default: u64) -> Result<u64, String> {
    println!("cargo::rerun-if-env-changed={name}");
    match env::var(name) {
        Err(VarError::NotPresent) => Ok(default),
        value => value.ok().and_then(|text| text.parse().ok()).ok_or(format!("{name}: expected a whole number")),
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let (first, count) = (variable("SAGA_FIRST_FAMILY", QUICK.0)?, variable("SAGA_FAMILIES", QUICK.1)?);
    let numbers = first..first.checked_add(count).ok_or("SAGA_FIRST_FAMILY is too large")?;
    let folder = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo has not set OUT_DIR")?);
    let (mut modules, mut list) = (String::new(), String::new());
    for group in numbers.clone().map(|number| number / GROUP).collect::<BTreeSet<_>>() {
        let pool = steps::pool(&mut Random(!group));
        let mut used = BTreeSet::new();
        for number in numbers.clone().filter(|number| number / GROUP == group) {
            let family = grammar::family(Random(number), &pool);
            let (module, source) = (format!("family_{number}"), family.source(number));
            let steps: Vec<&str> = family.steps().into_iter().map(|step| step.source.as_str()).collect();
            let listing = format!("{}\n{source}", steps.join("\n"));
            used.extend(steps.into_iter().map(str::to_owned));
            fs::write(folder.join(format!("{module}.rs")), source)?;
            modules += &format!(
                "mod {module} {{ use super::steps_{group} as steps; use steps::*; include!(\"{module}.rs\"); }}\n"
            );
            list += &format!(
                "Family {{ number: {number}, source: {listing:?}, root: <{module}::root as SagaType>::DEFINITION, \
                 play: |request| request.play({module}::exploration()) }},\n"
            );
        }
        modules += &format!("mod steps_{group} {{\npub use crate::prelude::*;\n{}}}\n", String::from_iter(used));
    }
    let list = format!("/// The families in this build.\npub static FAMILIES: &[Family] = &[\n{list}];\n");
    Ok(fs::write(folder.join("families.rs"), modules + &list)?)
}
