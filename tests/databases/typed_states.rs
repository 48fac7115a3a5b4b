//! The handles of a typed state, used by clients of other processes at the same time.

use crate::database::Database;
use saga_core::store::{Page, RunQuery};
use saga_core::{Client, ClientError, Engine, PlainFailure, Saga, Signal, continue_as_new, saga, signal};
use saga_faults::wait_for;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Serialize, Deserialize, Signal)]
pub(crate) struct Bid(u32);

/// Accepts one bid in each turn.
#[saga(version = 1, owner = "auctions", state = LotState)]
pub(crate) async fn lot(cx: &mut Saga, mut bids: Vec<u32>) -> Result<Vec<u32>, PlainFailure> {
    bids.push(signal::<Bid>(cx).forever().await.0);
    if bids.len() == 3 {
        return Ok(bids);
    }
    continue_as_new(cx, lot(bids)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn of_the_clients_that_saw_one_wait_exactly_one_is_accepted() {
    let db = Database::open().await;
    let _engine = Engine::builder(Arc::new(db.store.clone()), ()).saga::<lot>().start().await.unwrap();
    let client = Client::new(Arc::new(db.reopen().await));
    let run = client.start(lot(Vec::new())).key("lot-1").await.unwrap();

    let mut accepted = Vec::new();
    let mut last_turn = None;
    for turn in 0..3 {
        let page = wait_for!(match run.state().await.unwrap() {
            LotState::WaitForBid(page) if Some(page.id()) != last_turn => Some(page),
            _ => None,
        });
        last_turn = Some(page.id());
        let listed = client.runs_in_state(LotStateKind::WaitForBid, RunQuery::default(), Page::first(9)).await.unwrap();
        assert_eq!(Vec::from_iter(listed.iter().map(|row| row.run)), [page.id()]);

        let bid = |amount: u32| {
            let page = page.clone();
            tokio::spawn(async move { page.send(Bid(amount)).await.map(|()| amount) })
        };
        for sender in Vec::from_iter((0..8).map(|sender| bid(10 * turn + sender))) {
            match sender.await.unwrap() {
                Ok(amount) => accepted.push(amount),
                Err(error) => assert!(matches!(error, ClientError::MovedOn { .. }), "{error}"),
            }
        }
    }
    let received =
        wait_for!(if let LotState::Completed(bids) = run.state().await.unwrap() { Some(bids) } else { None });
    assert_eq!(received, accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_wakes_a_waiting_run() {
    let db = Database::open().await;
    let _engine = Engine::builder(Arc::new(db.store.clone()), ()).saga::<lot>().start().await.unwrap();
    let run = Client::new(Arc::new(db.reopen().await)).start(lot(Vec::new())).await.unwrap();
    let page = wait_for!(if let LotState::WaitForBid(page) = run.state().await.unwrap() { Some(page) } else { None });
    page.cancel("anna", "withdrawn").await.unwrap();
    let reason =
        wait_for!(if let LotState::Cancelled(reason) = run.state().await.unwrap() { Some(reason) } else { None });
    assert_eq!(reason, "cancelled by anna: withdrawn");
}
