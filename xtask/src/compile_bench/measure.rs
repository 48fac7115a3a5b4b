//! Times `cargo check` of each generated crate, with its dependencies already built.
//!
//! Each round checks all crates in random order. The result is the median of the rounds.

use super::generate::Crate;
use crate::Result;
use crate::workspace::Workspace;
use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::fs::File;
use std::hash::BuildHasher;
use std::path::Path;
use std::process::Command;
use std::time::{Instant, SystemTime};

/// The cost of one command, in seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Cost {
    /// Wall-clock time, which includes interference from other processes.
    pub(super) wall: f64,
    /// CPU time, or wall-clock time on systems that do not report it.
    pub(super) cpu: f64,
}

/// Returns each crate's median cost over all rounds.
pub(super) fn medians(
    workspace: &Workspace,
    folder: &Path,
    crates: &[Crate],
    rounds: usize,
) -> Result<BTreeMap<Crate, Cost>> {
    for krate in crates {
        eprintln!("preparing {}", krate.name());
        check(workspace, folder, *krate, false)?;
    }
    let mut costs: BTreeMap<Crate, Vec<Cost>> = BTreeMap::new();
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        for krate in shuffled(crates) {
            touch(&folder.join(krate.name()).join("src/lib.rs"))?;
            costs.entry(krate).or_default().push(check(workspace, folder, krate, true)?);
        }
    }
    Ok(costs
        .into_iter()
        .map(|(krate, costs)| {
            let wall = median(costs.iter().map(|cost| cost.wall).collect());
            let cpu = median(costs.iter().map(|cost| cost.cpu).collect());
            (krate, Cost { wall, cpu })
        })
        .collect())
}

fn check(workspace: &Workspace, folder: &Path, krate: Crate, offline: bool) -> Result<Cost> {
    let name = krate.name();
    let mut command: Command = workspace.cargo(&["check", "--quiet", "--package", &name]);
    command.current_dir(folder).env("CARGO_INCREMENTAL", "0").env("CARGO_TARGET_DIR", folder.join("target"));
    if offline {
        command.arg("--offline");
    }
    cost_of(command).map_err(|error| format!("the generated crate {name} does not compile:\n{error}"))
}

/// Runs cargo, and returns the cost of its process tree. If it fails, the error is the start of its messages.
pub(super) fn cost_of(mut command: Command) -> Result<Cost> {
    let cpu_before = children_cpu_seconds();
    let started = Instant::now();
    let output = command.output().map_err(|error| format!("cannot start cargo: {error}"))?;
    let wall = started.elapsed().as_secs_f64();
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        let first: Vec<&str> = stderr.lines().take(40).collect();
        return Err(first.join("\n"));
    }
    let cpu = match (cpu_before, children_cpu_seconds()) {
        (Some(before), Some(after)) => after - before,
        _ => wall,
    };
    Ok(Cost { wall, cpu })
}

/// Returns the CPU seconds of all child processes that have exited. Linux only, with a resolution of 10 ms.
fn children_cpu_seconds() -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    // Skip the program name, which is in parentheses and may contain spaces. The next field is number 3 in proc(5).
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let ticks = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
    Some((ticks(16)? + ticks(17)?) / 100.0)
}

fn touch(path: &Path) -> Result<()> {
    let touched = File::options().append(true).open(path).and_then(|file| file.set_modified(SystemTime::now()));
    touched.map_err(|error| format!("cannot touch {}: {error}", path.display()))
}

/// Returns the crates in random order, so that no crate benefits from its position. The randomness comes from the
/// standard hasher's seed.
fn shuffled(crates: &[Crate]) -> Vec<Crate> {
    let random = RandomState::new();
    let mut order = crates.to_vec();
    order.sort_by_cached_key(|krate| random.hash_one(krate.name()));
    order
}

/// Returns the median of at least one value.
pub(super) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    if values.len() % 2 == 1 { values[middle] } else { f64::midpoint(values[middle - 1], values[middle]) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compile_bench::Kind;

    #[test]
    fn computes_the_median_of_odd_and_even_counts() {
        assert_eq!(median(vec![3.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(vec![4.0, 1.0, 2.0, 3.0]), 2.5);
    }

    #[test]
    fn shuffling_permutes_the_crates() {
        let crates: Vec<Crate> = (0..20).map(|sagas| Crate { kind: Kind::Plain, sagas }).collect();
        let mut orders: Vec<Vec<Crate>> = (0..5).map(|_| shuffled(&crates)).collect();
        orders.dedup();
        assert!(orders.len() > 1, "five shuffles of twenty crates were all the same");
        orders.iter_mut().for_each(|order| order.sort());
        assert!(orders.iter().all(|order| *order == crates));
    }
}
