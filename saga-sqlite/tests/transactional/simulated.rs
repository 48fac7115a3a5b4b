//! The simulator plays transactional steps.

use super::{deduct, order, record};
use saga_core::simulate::explore;
use saga_sqlite::SqliteStore;

/// The simulator has no database: what the steps make is said, and takes place with its commit or not at all.
#[test]
fn it_is_walked_whole() {
    let walk = || {
        explore(|| order("pen".to_owned(), 1, false))
            .environment(|_| SqliteStore::open_in_memory().unwrap())
            .output::<deduct>(|| 1)
    };
    let summary =
        walk().output::<record>(|| ()).faults(2).walks(100, 3).run().unwrap_or_else(|found| panic!("{found}"));
    let ends: Vec<&str> = summary.ends.keys().map(String::as_str).collect();
    for end in ["completed, there: deduct, record", "refused, there: nothing", "cancelled, there: nothing"] {
        assert!(ends.contains(&end), "{end} is not among {ends:?}");
    }
    assert!(!ends.iter().any(|end| end.contains("unknown_outcome")), "{ends:?}");
    let missing = walk().run().unwrap_err();
    assert!(missing.fault.contains("`.output::<record>(..)`"), "{missing}");
}
