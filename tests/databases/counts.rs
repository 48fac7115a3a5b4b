//! Counts of runs that stop at a bound.

use crate::database::Database;

use saga_core::decide::State;
use saga_core::store::conformance::requests::{append, head_in, new_run};
use saga_core::store::{Append, NewRun, OperatorStore as _, RunFilter, RunQuery, Store as _, WorkerId, Write};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread")]
async fn count_stops_at_its_bound_only_for_ended_runs() {
    let database = Database::open().await;
    let store = &database.store;
    for (state, tenant, count) in
        [(State::Waiting, "", 5), (State::Completed, "", 5), (State::Completed, "acme", 2), (State::Refused, "acme", 1)]
    {
        for number in 0..count {
            let claim = Some((WorkerId("creator".to_owned()), Duration::from_secs(600)));
            let new = NewRun { tenant: tenant.to_owned(), claim, ..new_run(&format!("{state} {number}")) };
            let change = Append { head: head_in(state), ..append(new.run, 1) };
            for write in [Write::Create(new), Write::Append(change)] {
                store.commit(vec![write]).await.unwrap().remove(0).unwrap();
            }
        }
    }
    let count = async |filter: RunFilter| {
        let mut query = RunQuery::from(filter);
        query.count_ended_up_to = Some(3);
        let mut counts = store.count_runs(query).await.unwrap();
        counts.sort_by_key(|(_, count)| *count);
        counts
    };
    assert_eq!(count(RunFilter::default()).await, [(State::Refused, 1), (State::Completed, 3), (State::Waiting, 5)]);
    let of_acme = RunFilter { tenant: Some("acme".to_owned()), ..RunFilter::default() };
    assert_eq!(count(of_acme).await, [(State::Refused, 1), (State::Completed, 2)]);
    assert_eq!(
        count(RunFilter { states: vec![State::Completed], ..RunFilter::default() }).await,
        [(State::Completed, 3)]
    );
}
