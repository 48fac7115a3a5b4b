//! `cargo xtask test`: selects the stages, sets up what they need, and runs them.

mod features;
mod integrations;
mod stages;
mod tests;

use crate::stage::{Check, Stage};
use crate::workspace::Workspace;
use crate::{Result, tools};
use stages::{DEFAULT, DOCTESTS, FORMAT, FULL_ONLY, LINTS, QUICK_TESTS, TESTS, WITHOUT_TLS};

/// The selection of stages to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The CI stages, plus [`FULL_ONLY`] if `full` is set.
    All { full: bool, part: Part },
    /// The fast stages, which need no other program.
    Quick,
    /// The stages that apply to one crate.
    Package(String),
}

/// A part of the stages, by their names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Part {
    Whole,
    From(String),
    Only(Vec<String>),
}

/// Runs the check.
pub(crate) fn run(mut workspace: Workspace, scope: &Scope) -> Result<()> {
    let all = [DEFAULT, FULL_ONLY].concat();
    let others = |run: &[Stage]| -> Vec<&'static str> {
        all.iter().map(|stage| stage.name).filter(|name| run.iter().all(|stage| stage.name != *name)).collect()
    };
    workspace.incremental = !matches!(scope, Scope::All { .. });
    workspace.is_short = matches!(scope, Scope::All { full: false, .. } | Scope::Quick);
    let (stages, unselected) = match scope {
        Scope::All { full, part } => {
            let stages = select(if *full { &all } else { DEFAULT }, part)?;
            let unselected = others(&stages);
            (stages, unselected)
        }
        Scope::Quick => {
            (vec![FORMAT, LINTS, QUICK_TESTS], vec!["the other stages", "the tests that are slow or need a program"])
        }
        Scope::Package(package) => {
            if !workspace.has(package) {
                return Err(format!("the workspace has no crate `{package}`"));
            }
            workspace.only = Some(package.clone());
            let mut stages = vec![FORMAT, LINTS, TESTS];
            if package == "saga-postgres" {
                stages.push(WITHOUT_TLS);
            }
            if workspace.has_libraries() {
                stages.push(DOCTESTS);
            }
            (stages, vec!["the other crates"])
        }
    };
    let mut needed = Vec::from_iter(stages.iter().flat_map(|stage| stage.needs).copied());
    if *scope != Scope::Quick && stages.iter().any(|stage| stage.name == TESTS.name) {
        needed.extend(tests::programs(&workspace));
    }
    let forbids_skips = std::env::var_os("CI").is_some_and(|value| value == "true");
    if forbids_skips && std::env::var_os("SAGA_TEST_STORES").is_some() {
        return Err("with CI=true, nothing may be skipped: unset SAGA_TEST_STORES".to_owned());
    }
    let missing = tools::set_up(&workspace, &needed)?;
    Check { stages: &stages, missing: &missing, forbids_skips, unselected: &unselected }.run(&workspace)
}

fn select(stages: &[Stage], part: &Part) -> Result<Vec<Stage>> {
    let names: Vec<&str> = stages.iter().map(|stage| stage.name).collect();
    let index = |name: &String| match names.iter().position(|known| known == name) {
        Some(index) => Ok(index),
        None if FULL_ONLY.iter().any(|stage| stage.name == name) => Err(format!("the stage `{name}` needs `--full`")),
        None => Err(format!("unknown stage `{name}`; expected one of {}", names.join(", "))),
    };
    Ok(match part {
        Part::Whole => stages.to_vec(),
        Part::From(first) => stages[index(first)?..].to_vec(),
        Part::Only(only) => {
            only.iter().try_for_each(|name| index(name).map(drop))?;
            stages.iter().filter(|stage| only.iter().any(|name| name == stage.name)).copied().collect()
        }
    })
}

#[cfg(test)]
mod workflow {
    use super::*;

    #[test]
    fn the_jobs_of_the_hosted_workflow_cover_each_default_stage_once() {
        let workflow = crate::files::read(&crate::workspace::root().unwrap().join(".github/workflows/ci.yml")).unwrap();
        let jobs = workflow.lines().filter_map(|line| line.trim().strip_prefix("stages: "));
        let mut covered = Vec::from_iter(jobs.flat_map(|stages| stages.split(',')));
        let mut expected = Vec::from_iter(DEFAULT.iter().map(|stage| stage.name));
        covered.sort_unstable();
        expected.sort_unstable();
        assert_eq!(covered, expected);
    }
}
