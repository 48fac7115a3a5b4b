//! A retry logs a warning if the key that the client has chosen may skip or repeat a write.

use crate::replaying::Fault::{self, Killed, Lost, Rejected};
use crate::replaying::{URL, log_of, play, play_with, router};
use saga_core::http::{HttpFailure, Remote, StatusCode, item_key};
use saga_core::{PlainFailure, Saga, StepCx, saga, step};
use serde::{Deserialize, Serialize};

const DIFFERS: &str = "a retry differs";
const NEW_KEY: &str = "a retry sends a write whose key may be new";
const SHARED: &str = "several different writes contain the same key";
const UNRECORDED: &str = "a retry cannot be compared";

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Work {
    Post,
    /// Takes the next seat from a list that the client cannot see.
    NextPut,
    NextPost,
    NextPostWithOwnKey,
    NextItem,
    NextPostToFifthHost,
    NextPostAfterSearch,
    /// Sends this number of constant `PUT`s before a `PUT` that changes.
    ChangingPut(u32),
    ChangingDelete,
    ChangingItem,
    ConstantPuts,
    /// Sends this number of writes with the step's key in their query.
    KeyInQuery(u32),
    ItemKeysInQuery,
    References,
    SameSuffix,
    OwnPrefixes,
    Fallback,
    /// The retry runs code that a deploy has changed.
    AddedItem,
    DroppedHeader,
}

async fn perform(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    let (remote, attempt) = (cx.env(), cx.attempt());
    let with_key = |key: &str, seat: u32| remote.post("/seats").query(&[("key", key)]).json(&seat);
    let requests = match work {
        Work::AddedItem if attempt > 1 => vec![remote.post("/pay").item(1)],
        Work::DroppedHeader if attempt > 1 => {
            let keyless = Remote::builder(URL).no_key_header().service(router(Default::default())).build().unwrap();
            return keyless.post("/pay").send(cx).await.map(drop);
        }
        Work::Post | Work::AddedItem | Work::DroppedHeader => vec![remote.post("/pay")],
        Work::KeyInQuery(seats) => (0..seats).map(|seat| with_key(cx.key(), seat)).collect(),
        Work::ItemKeysInQuery => (0..2).map(|seat| with_key(&item_key(cx.key(), seat), seat)).collect(),
        Work::References => (0..2).map(|seat| with_key(cx.key(), seat).item(seat)).collect(),
        Work::SameSuffix => (0..2).map(|seat| with_key(&format!("{}-pay", cx.key()), seat)).collect(),
        Work::OwnPrefixes => (0..2).map(|seat| with_key(&format!("{seat}-{}", cx.key()), seat)).collect(),
        Work::Fallback => {
            with_key(cx.key(), 0).send(cx).await.unwrap_err();
            vec![with_key(cx.key(), 1)]
        }
        Work::NextPut => vec![remote.put("/seats").json(&attempt)],
        Work::NextPost => vec![remote.post("/seats").json(&attempt)],
        Work::NextPostWithOwnKey => vec![remote.post("/seats").header("idempotency-key", "order-7").json(&attempt)],
        Work::NextItem => vec![remote.post("/seats").json(&attempt).item(attempt)],
        Work::NextPostToFifthHost => {
            for host in 0..4 {
                let other = Remote::builder(format!("https://{host}.test")).service(router(Default::default()));
                other.build().unwrap().post("/notes").send(cx).await?;
            }
            vec![remote.post("/seats").json(&attempt)]
        }
        Work::NextPostAfterSearch => vec![remote.post("/fresh").read_only(), remote.post("/seats").json(&attempt)],
        Work::ChangingPut(seats) => {
            let seats = (0..seats).map(|seat| remote.put("/seats").json(&seat));
            seats.chain([remote.put("/plan").json(&attempt), remote.put("/lock")]).collect()
        }
        Work::ChangingDelete => vec![remote.post("/pay"), remote.delete("/plan").json(&attempt)],
        Work::ChangingItem => vec![remote.post("/pay"), remote.put("/plan").json(&attempt).item("plan")],
        Work::ConstantPuts => vec![remote.post("/pay"), remote.put("/plan"), remote.put("/lock")],
    };
    for request in requests {
        request.send(cx).await?;
    }
    Ok(())
}

#[step(irreversible, idempotent(key))]
async fn keyed(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, work).await
}

#[step(irreversible, idempotent)]
async fn repeatable(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, work).await
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga, work: Work, needs_key: bool) -> Result<(), PlainFailure> {
    if needs_key {
        keyed(cx, work).await?;
    } else {
        repeatable(cx, work).await?;
    }
    Ok(())
}

fn warnings_in(log: &str) -> Vec<&'static str> {
    [DIFFERS, NEW_KEY, SHARED, UNRECORDED].into_iter().filter(|warning| log.contains(warning)).collect()
}

async fn warnings(work: Work, needs_key: bool, fault: Fault) -> Vec<&'static str> {
    warnings_in(&log_of(play(booking(work, needs_key), fault)).await)
}

#[tokio::test(start_paused = true)]
async fn a_write_that_may_be_skipped_is_reported() {
    assert_eq!(warnings(Work::NextPostToFifthHost, true, Lost("/seats")).await, [UNRECORDED]);
    for work in [Work::NextPut, Work::NextPost, Work::NextPostWithOwnKey, Work::NextPostAfterSearch] {
        for needs_key in [true, false] {
            assert_eq!(warnings(work, needs_key, Lost("/seats")).await, [DIFFERS], "{work:?}");
            for fault in [Killed("/seats"), Rejected("/seats", StatusCode::CONFLICT)] {
                assert_eq!(warnings(work, needs_key, fault).await, [UNRECORDED], "{work:?} {fault:?}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_that_may_be_repeated_is_reported() {
    assert_eq!(warnings(Work::ChangingDelete, true, Lost("/plan")).await, [NEW_KEY]);
    assert_eq!(warnings(Work::ChangingDelete, true, Killed("/plan")).await, [NEW_KEY, UNRECORDED]);
    assert_eq!(warnings(Work::ChangingItem, true, Killed("/plan")).await, [UNRECORDED]);
    for work in [Work::ChangingItem, Work::AddedItem, Work::DroppedHeader] {
        assert_eq!(warnings(work, true, Killed("/pay")).await, [UNRECORDED], "{work:?}");
    }
    assert_eq!(warnings(Work::ChangingPut(1), false, Lost("/plan")).await, [NEW_KEY]);
    // The journal has no room for the digests of 16 earlier requests and the one that changes.
    for seats in [1, 15, 16, 20] {
        for fault in [Lost("/plan"), Lost("/lock"), Killed("/plan")] {
            assert!(warnings(Work::ChangingPut(seats), true, fault).await.contains(&NEW_KEY), "{seats} {fault:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_safe_retry_logs_no_warning() {
    for (work, needs_key, fault) in [
        (Work::Post, true, Lost("/pay")),
        (Work::NextItem, true, Lost("/seats")),
        (Work::ChangingItem, true, Lost("/plan")),
        (Work::ConstantPuts, false, Lost("/plan")),
        (Work::ChangingPut(20), true, Lost("/seats")),
        (Work::ConstantPuts, true, Lost("/pay")),
        (Work::ConstantPuts, true, Lost("/plan")),
        (Work::ConstantPuts, true, Lost("/lock")),
    ] {
        assert_eq!(warnings(work, needs_key, fault).await, [""; 0], "{work:?} {fault:?}");
    }
    let remote = Remote::builder(URL).no_key_header();
    let log = log_of(play_with(remote, booking(Work::ChangingPut(1), true), Killed("/plan"))).await;
    assert_eq!(warnings_in(&log), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_key_in_the_content_is_reported_if_it_may_name_two_operations() {
    for (work, fault, expected) in [
        (Work::KeyInQuery(1), Lost("/unused"), &[][..]),
        (Work::KeyInQuery(2), Lost("/unused"), &[SHARED]),
        (Work::KeyInQuery(1), Lost("/seats"), &[UNRECORDED]),
        (Work::KeyInQuery(1), Killed("/seats"), &[UNRECORDED]),
        (Work::SameSuffix, Lost("/unused"), &[SHARED]),
        (Work::OwnPrefixes, Lost("/unused"), &[]),
        (Work::Fallback, Rejected("/seats", StatusCode::BAD_REQUEST), &[]),
        (Work::Fallback, Rejected("/seats", StatusCode::NOT_FOUND), &[SHARED]),
        (Work::ItemKeysInQuery, Lost("/unused"), &[]),
        (Work::References, Lost("/seats"), &[]),
    ] {
        let log = log_of(play_with(Remote::builder(URL).no_key_header(), booking(work, true), fault)).await;
        assert_eq!(warnings_in(&log), expected, "{work:?} {fault:?}");
    }
}
