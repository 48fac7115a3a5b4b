//! Transactional steps in the simulator.

use super::{deduct, order, record};
use saga_core::simulate::explore;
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
