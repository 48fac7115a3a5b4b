//! Checks that this release continues the open runs of earlier ones.

use payments::mock::{self, Provider};
use payments::{FraudCheck, Payment, Payments, payment, refund, secure};
use std::sync::Arc;
use typed_sagas::http::Remote;
use typed_sagas::testing::{BodyOutcome, body, lock_file};

// ANCHOR: lock
#[test]
fn open_runs_survive_this_release() {
    lock_file::<Payments>("sagas.lock").configure(payments::register).part::<secure>().step::<refund>().assert();
}
// ANCHOR_END: lock

#[test]
fn only_new_runs_approve_the_hold() {
    for (version, approved) in [(1, false), (2, true)] {
        let provider = Arc::new(Provider::default());
        let remote = Remote::builder("https://pay.example").service(mock::router(provider.clone()));
        let run = body(payment("order-1".to_owned(), "visa".to_owned(), 1500))
            .environment(Payments(remote.build().unwrap()))
            .part_started_under::<secure>(version)
            .signal(FraudCheck { passed: true })
            .run();
        assert!(matches!(run.outcome, BodyOutcome::Completed(_)));
        assert_eq!(provider.ledger().payments[0].approved, approved);
    }
}

#[test]
fn a_payment_of_the_first_release_keeps_its_json() {
    let stored = r#"{"id":"pay_1"}"#;
    assert_eq!(serde_json::to_string(&serde_json::from_str::<Payment>(stored).unwrap()).unwrap(), stored);
}
