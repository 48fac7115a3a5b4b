//! Transactional steps in the simulator.

use super::{commit_early, deduct, order, record};
use saga_core::EngineBuilder;
use saga_core::simulate::{Explore, explore};
use saga_core::testing::without_store;
use saga_sqlite::SqliteStore;

/// The simulator has no database. The test supplies each step's output, and the effect applies only with its commit.
#[test]
fn the_simulator_explores_transactional_steps() {
    let explorer = || {
        explore(|| order("pen".to_owned(), 1, false))
            .environment(|_| SqliteStore::open_in_memory().unwrap())
            .output::<deduct>(|| 1)
    };
    let summary =
        explorer().output::<record>(|| ()).faults(2).walks(100, 3).run().unwrap_or_else(|found| panic!("{found}"));
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    for end in ["completed, there: deduct, record", "refused, there: nothing", "cancelled, there: nothing"] {
        assert!(ends.contains(&end), "{end} is not among {ends:?}");
    }
    assert!(!ends.iter().any(|end| end.contains("unknown_outcome")), "{ends:?}");
    let missing = explorer().run().unwrap_err();
    assert!(missing.fault.contains("`.output::<record>(..)`"), "{missing}");
}

struct NoDatabase;
without_store!(NoDatabase, SqliteStore);

fn without_database() -> Explore<order, NoDatabase> {
    let simulation = explore(|| order("pen".to_owned(), 1, false)).environment(|_| NoDatabase);
    simulation.output::<deduct>(|| 1).output::<record>(|| ())
}

#[test]
fn the_summary_names_the_code_that_models_have_replaced() {
    let summary = without_database().faults(0).prove();
    assert_eq!(summary.untested, ["deduct", "record", "the undo of deduct"]);
    assert!(summary.to_string().contains("replaced by a model: deduct, record, the undo of deduct\n"), "{summary}");
    assert!(summary.never_ran.is_empty() && !summary.to_string().contains("never ran"), "{summary}");
}

#[test]
fn a_simulation_takes_the_policies_of_another_environment() {
    fn register(builder: EngineBuilder<SqliteStore>) -> EngineBuilder<SqliteStore> {
        let builder = builder.saga::<order>().step_policy::<deduct>(|policy| policy.max_attempts(1));
        // The simulation has no saga with this step.
        builder.step_policy::<commit_early>(|policy| policy.max_attempts(1))
    }
    let end = |simulation: Explore<order, NoDatabase>| simulation.replay("v3 1=transient").unwrap().ends;
    assert!(end(without_database()).contains_key("completed, there: deduct, record"));
    assert!(end(without_database().policies_of(register)).contains_key("refused, there: nothing"));
}
