//! Runs the saga and its real steps against the mock, with each possible fault in turn.

use payments::mock::{self, Provider};
use payments::{FraudCheck, Payments, payment};
// ANCHOR: simulation
use typed_sagas::{Defaults, simulate::explore};

#[test]
fn no_fault_leaves_a_hold_behind() {
    const URL: &str = "https://pay.example";
    let summary = explore(|| payment("order-1".to_owned(), "visa".to_owned(), 1500))
        .defaults(Defaults::V1)
        .environment(|_| Payments::new(URL, "test").unwrap())
        .configure(payments::register)
        .mock(URL, |world| mock::router(world.state()))
        .signal(FraudCheck { passed: true })
        .signal(FraudCheck { passed: false })
        .check("no hold is left without a review", |end| {
            let provider = end.world.state::<Provider>();
            end.review.is_some() || provider.ledger().payments.iter().all(|payment| payment.state != "held")
        })
        .faults(1)
        .prove();
    assert!(summary.schedules > 50 && summary.never_ran.is_empty(), "{summary}");
}
// ANCHOR_END: simulation
