//! Tests of the order saga. They need no database.

use crate::order::{Cart, order, register};
use crate::services::Services;
use typed_sagas::simulate::explore;
use typed_sagas::testing::lock_file;

/// Runs the saga with every pair of faults, such as a crash and a lost reply.
/// Once `Services` has real clients, give the simulation fakes or mocks of them.
#[test]
fn no_fault_doubles_an_effect_or_leaves_one_behind() {
    for cents in [1_500, 90_000] {
        let start = move || {
            let item = "book".into();
            order("order-1".into(), Cart { item, cents })
        };
        let summary = explore(start)
            .environment(|_| Services)
            .configure(register)
            .prove();
        println!("{summary}");
    }
}

#[test]
fn open_runs_survive_this_build() {
    lock_file::<Services>("sagas.lock")
        .configure(register)
        .assert();
}
