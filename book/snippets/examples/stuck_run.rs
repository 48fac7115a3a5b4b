//! A run whose undo is refused. It waits until an operator retries the undo.
#![allow(clippy::print_stdout, reason = "the tutorial's program prints its outcome")]

use book_snippets::{Act, Decision, Gateway, Submission, approval};
use std::{error::Error, sync::Arc};
use typed_sagas::Engine;

// ANCHOR: program
use typed_sagas::{OutcomeOrReview, SqliteStore};

async fn get_stuck(store: SqliteStore, gateway: Gateway) -> Result<(), Box<dyn Error>> {
    gateway.script("release", &[Act::Refuse]); // only the first release fails
    let engine = Engine::builder(Arc::new(store), gateway).saga::<approval>().start().await?;
    let run = engine.start(approval(Submission { title: "On ferns".to_owned() })).key("ferns").await?;
    run.send(Decision::Reject { reason: "needs sources".to_owned() }).await?;

    if let OutcomeOrReview::Review(status) = run.outcome_or_review().await? {
        println!("stuck: {}", status.why.unwrap_or_default());
    }
    println!("{:?}", run.outcome().await?); // waits for the operator
    Ok(())
}
// ANCHOR_END: program

#[tokio::test]
async fn a_retry_by_an_operator_finishes_the_undo() -> Result<(), Box<dyn Error>> {
    use typed_sagas::{Client, journal, store::Page, time::millis};

    let folder = tempfile::tempdir()?;
    let (store, gateway) = (SqliteStore::open(folder.path().join("sagas.db"))?, Gateway::default());
    let client = Client::new(Arc::new(store.clone()));
    let operator = async {
        let review = loop {
            match client.reviews(Page::first(1)).await?.pop() {
                Some(review) => break review,
                None => tokio::time::sleep(millis(10)).await,
            }
        };
        assert_eq!((review.reason, review.owner.as_str()), (journal::Reason::UndoRefused, "editors"));
        client.decide(review.run, review.review, journal::Decision::Retry, "anna", "the gateway is fixed").await?;
        Ok(())
    };
    tokio::try_join!(get_stuck(store, gateway.clone()), operator)?;
    assert_eq!(gateway.sent(), ["reserve", "release", "release"]);
    assert!(gateway.effects().is_empty());
    Ok(())
}
