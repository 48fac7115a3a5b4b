//! Steps and undos that look something up before they write keep one key for each operation.

use crate::later_turns::ends;
use crate::replaying::Fault::{Killed, Late, Lost, Rejected};
use crate::replaying::{Service, URL, log_of, play, router};
use saga_core::http::{HttpContext, HttpFailure, Remote, StatusCode};
use saga_core::simulate::{Explore, explore};
use saga_core::time::seconds;
use saga_core::{KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, step};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Mutex;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Work {
    ListedDeletes,
    CreditThenRelease,
    ListedPuts,
    Map,
    ListedPosts,
    SearchedPosts,
    CountInHeader,
    LaterPutsToOneUrl,
    Stamped,
    StampedPut,
    Versioned,
    QuoteAsItem,
    Lock,
    Put,
    Login,
    TokenInPost,
    TokenInPut,
    TokenInDelete,
    TokenAndLookup,
    ResourceWithToken,
    Quote,
    CorrectedVersion,
    TimeoutAfterConflict,
    ResentVersion,
    AfterThrottled,
    ResourceLikeToken,
    UnusualGrant,
    ExpiredToken,
    OwnKeys,
    PostThenPut,
    ResentPostThenPut,
    DeleteThenPost,
    Release,
}

async fn perform(cx: &impl HttpContext, remote: &Remote, work: Work) -> Result<(), HttpFailure> {
    let last = match work {
        Work::ListedDeletes => {
            for seat in number(cx, remote, "/seats").await?..2 {
                remote.delete("/seats").json(&seat).send(cx).await?;
            }
            return Ok(());
        }
        Work::CreditThenRelease => {
            if number(cx, remote, "/credit").await? == 0 {
                remote.post("/credit").send(cx).await?;
            }
            remote.put("/release")
        }
        Work::ListedPuts => {
            // This host has its own keys.
            let other = Remote::builder("https://mail.test").service(router(Default::default())).build().unwrap();
            other.post("/notes").send(cx).await?;
            for seat in number(cx, remote, "/seats").await?..2 {
                remote.put("/seats").query(&[("seat", seat)]).send(cx).await?;
            }
            return Ok(());
        }
        Work::ListedPosts => {
            for seat in number(cx, remote, "/seats").await?..2 {
                remote.post("/seats").json(&seat).send(cx).await?;
            }
            return Ok(());
        }
        Work::LaterPutsToOneUrl => {
            remote.post("/pay").send(cx).await?;
            for seat in number(cx, remote, "/seats").await?..2 {
                remote.put("/seats").json(&seat).send(cx).await?;
            }
            return Ok(());
        }
        Work::SearchedPosts => {
            number(cx, remote, "/account").await?;
            remote.post("/seats").json(remote.post("/fresh").read_only().send(cx).await?.text()?)
        }
        Work::CountInHeader => {
            let counted = remote.get("/seats?brief").send(cx).await?;
            remote.post("/seats").json(counted.headers()["x-count"].as_bytes())
        }
        Work::Stamped => remote.post("/pay").json(&(number(cx, remote, "/account").await?, timestamp())),
        Work::StampedPut => {
            remote.post("/pay").send(cx).await?;
            remote.put("/plan").json(&timestamp()).item("plan")
        }
        Work::Versioned => {
            remote.post("/pay").send(cx).await?;
            remote.put("/plan").json(&number(cx, remote, "/fresh").await?)
        }
        Work::QuoteAsItem => remote.post("/pay").json(&number(cx, remote, "/fresh").await?).item("payment"),
        Work::Map => {
            remote.post("/pay").send(cx).await?;
            remote.put("/plan").json(&(0..20).zip(0..).collect::<HashMap<u32, u32>>())
        }
        Work::Lock => {
            remote.post("/pay").send(cx).await?;
            remote.put("/lock").send(cx).await?;
            remote.delete("/lock")
        }
        Work::Put => remote.put("/pay").json(&number(cx, remote, "/fresh").await?),
        Work::Login => remote.post("/pay").json(remote.post("/fresh").read_only().send(cx).await?.text()?),
        Work::TokenInPost => remote.post("/pay").query(&token(cx, remote).await?),
        Work::TokenInPut => remote.put("/pay").query(&token(cx, remote).await?),
        Work::TokenInDelete => remote.delete("/pay").query(&token(cx, remote).await?),
        Work::TokenAndLookup => {
            remote.post("/fresh?oauth").read_only().send(cx).await?;
            remote.post("/pay").json(&(number(cx, remote, "/account").await?, timestamp()))
        }
        Work::ResourceWithToken => {
            if remote.get("/account?full").send(cx).await?.json::<HashMap<String, u32>>()?["count"] == 0 {
                remote.post("/account").send(cx).await?;
            }
            remote.put("/plan")
        }
        Work::Quote => remote.post("/pay").json(&number(cx, remote, "/fresh").await?),
        Work::Release => remote.post("/release"),
        Work::CorrectedVersion => remote.post("/busy").json(&number(cx, remote, "/fresh").await?),
        Work::TimeoutAfterConflict => {
            // `play` expects no attempt's register after the first second.
            tokio::time::sleep(seconds(2)).await;
            let result = remote.post("/busy").json(&number(cx, remote, "/fresh").await?).send(cx).await;
            return if result.is_ok() { Ok(()) } else { std::future::pending().await };
        }
        Work::ResentVersion => {
            let version = number(cx, remote, "/fresh").await?;
            if remote.post("/busy").json(&version).send(cx).await.is_ok() {
                return Ok(());
            }
            remote.post("/busy").json(&version)
        }
        Work::AfterThrottled => match remote.post("/throttled").send(cx).await {
            Err(failure) if failure.status() != Some(StatusCode::TOO_MANY_REQUESTS) => return Err(failure),
            _ => remote.delete("/pay"),
        },
        Work::ResourceLikeToken => {
            let share: HashMap<String, u32> = remote.get("/seats?share").send(cx).await?.json()?;
            for seat in share["count"]..2 {
                remote.delete("/seats").json(&seat).send(cx).await?;
            }
            return Ok(());
        }
        Work::UnusualGrant => {
            remote.post("/fresh").form(&[("grant_type", "client_credentials")]).send(cx).await?;
            remote.post("/pay").json(&(number(cx, remote, "/account").await?, timestamp()))
        }
        Work::ExpiredToken => {
            if cx.attempt_view().is_retry() {
                token(cx, remote).await?;
            }
            remote.post("/pay").json(&timestamp())
        }
        Work::OwnKeys => {
            for part in number(cx, remote, "/pay").await?..2 {
                remote.post("/pay").header("idempotency-key", format!("part {part}")).send(cx).await?;
            }
            return Ok(());
        }
        Work::PostThenPut => {
            if number(cx, remote, "/account").await? == 0 {
                remote.post("/account").send(cx).await?;
            }
            remote.put("/plan")
        }
        Work::ResentPostThenPut => {
            if number(cx, remote, "/busy").await? == 0 && remote.post("/busy").send(cx).await.is_err() {
                remote.post("/busy").send(cx).await?;
            }
            remote.put("/plan")
        }
        Work::DeleteThenPost => {
            if number(cx, remote, "/lock").await? == 0 {
                remote.delete("/lock").send(cx).await?;
            }
            remote.post("/pay")
        }
    };
    last.send_optional(cx).await.map(drop)
}

fn timestamp() -> String {
    format!("{:?}", tokio::time::Instant::now())
}

async fn token(cx: &impl HttpContext, remote: &Remote) -> Result<HashMap<String, String>, HttpFailure> {
    remote.get("/fresh?oauth").send(cx).await?.json()
}

async fn number(cx: &impl HttpContext, remote: &Remote, path: &str) -> Result<u32, HttpFailure> {
    remote.get(path).send(cx).await?.json()
}

#[step(irreversible, idempotent(key))]
async fn act(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, cx.env(), work).await
}

#[saga(version = 1, owner = "support")]
async fn in_step(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    act(cx, work).await?;
    Ok(())
}

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 1))]
async fn hold(cx: &StepCx<Remote>, _work: Work) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, work: Work, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    perform(cx, cx.env(), work).await
}

#[saga(version = 1, owner = "support")]
async fn in_undo(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    hold(cx, work).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn a_retry_neither_repeats_nor_skips_a_write() {
    for (work, fault, expected) in [
        (Work::Put, Lost("/pay"), "/pay"),
        (Work::Login, Late("/pay"), "/pay"),
        (Work::TokenInPost, Lost("/pay"), "/pay"),
        (Work::TokenInPut, Lost("/pay"), "/pay"),
        (Work::TokenInDelete, Lost("/pay"), "/pay"),
        (Work::TokenAndLookup, Lost("/pay"), "/pay"),
        (Work::ResourceWithToken, Lost("/account"), "/account /plan"),
        (Work::ResourceLikeToken, Lost("/seats"), "/seats /seats"),
        (Work::Quote, Rejected("/pay", StatusCode::CONFLICT), "/pay"),
        (Work::OwnKeys, Lost("/pay"), "/pay /pay"),
        (Work::PostThenPut, Rejected("/plan", StatusCode::SERVICE_UNAVAILABLE), "/account /plan"),
        (Work::PostThenPut, Rejected("/plan", StatusCode::CONFLICT), "/account /plan"),
        (Work::PostThenPut, Lost("/plan"), "/account /plan"),
        (Work::ResentPostThenPut, Lost("/busy"), "/busy /plan"),
        (Work::Lock, Lost("/lock"), "/pay /lock /lock"),
        (Work::Map, Lost("/plan"), "/pay /plan"),
        (Work::ListedPuts, Lost("/seats"), "/seats /seats"),
        (Work::DeleteThenPost, Lost("/lock"), "/lock key_reused"),
        (Work::Stamped, Lost("/pay"), "/pay"),
        (Work::StampedPut, Lost("/plan"), "/pay /plan"),
        (Work::Versioned, Rejected("/plan", StatusCode::CONFLICT), "/pay /plan"),
        (Work::QuoteAsItem, Lost("/pay"), "/pay"),
        (Work::LaterPutsToOneUrl, Lost("/seats"), "/pay /seats /seats"),
    ] {
        let killed = if let Lost(path) = fault { Some(Killed(path)) } else { None };
        for fault in killed.into_iter().chain([fault]) {
            assert_eq!(play(in_step(work), fault).await, expected, "{work:?} {fault:?}");
            assert_eq!(play(in_undo(work), fault).await, format!("/hold {expected}"), "{work:?} {fault:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_changed_retry_that_is_sent_logs_a_warning() {
    for (work, expected) in [(Work::Put, true), (Work::Quote, true), (Work::QuoteAsItem, false), (Work::Map, false)] {
        assert_eq!(log_of(play(in_step(work), Lost("/pay"))).await.contains("a retry differs"), expected, "{work:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_value_is_the_same_operation_only_in_a_step() {
    for fault in [Lost, Killed] {
        assert_eq!(play(in_step(Work::Quote), fault("/pay")).await, "/pay");
        assert_eq!(play(in_undo(Work::Quote), fault("/pay")).await, "/hold /pay key_reused");
        for work in [Work::ListedPosts, Work::SearchedPosts, Work::CountInHeader] {
            assert_eq!(play(in_undo(work), fault("/seats")).await, "/hold /seats key_reused", "{work:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stored_404_does_not_complete_a_repeated_undo() {
    assert_eq!(play(in_undo(Work::Release), Late("/hold")).await, "/hold /release");
    assert_eq!(play(in_undo(Work::CreditThenRelease), Late("/hold")).await, "/hold /credit /release");
    assert_eq!(play(in_undo(Work::Release), Rejected("/hold", StatusCode::BAD_GATEWAY)).await, "");
}

#[test]
fn the_simulator_finds_a_retry_that_starts_with_another_post() {
    let setup = explore(|| in_undo(Work::Quote)).environment(|_| Remote::new(URL).unwrap());
    let found = setup.mock(URL, |world| router(world.state())).replay("6=reply-lost").unwrap_err();
    assert!(found.fault.contains("sends POST /pay with a body that changes between attempts"), "{found}");
}

#[step(irreversible, idempotent)]
async fn clear(cx: &StepCx<Remote>, work: Work) -> Result<(), HttpFailure> {
    perform(cx, cx.env(), work).await
}

#[saga(version = 1, owner = "support")]
async fn clearing(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    clear(cx, work).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_that_needs_no_key_writes_each_listed_item() {
    for work in [Work::ListedDeletes, Work::ListedPuts] {
        for fault in [Lost("/seats"), Killed("/seats")] {
            assert_eq!(play(clearing(work), fault).await, "/seats /seats", "{work:?} {fault:?}");
        }
    }
    assert_eq!(play(clearing(Work::Put), Lost("/pay")).await, "/pay");
}

#[test]
fn the_simulator_accepts_the_keys_that_the_client_derives() {
    let remote = || Remote::builder(URL).key_form(KeyForm::Uuid).build().unwrap();
    let step = explore(|| in_step(Work::PostThenPut)).environment(move |_| remote());
    let undo = explore(|| in_undo(Work::ListedDeletes)).environment(move |_| remote());
    for replayed in [
        step.mock(URL, |world| router(world.state())).replay("1=reply-lost"),
        undo.mock(URL, |world| router(world.state())).replay("6=reply-lost"),
    ] {
        replayed.unwrap_or_else(|found| panic!("{found}"));
    }
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, work: Work) -> Result<(), PlainFailure> {
    hold(cx, work).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[saga(version = 1, owner = "support")]
async fn season(cx: &mut Saga, work: Work, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, season(work, false)).await;
    }
    child(cx, visit(work)).await?;
    Ok(())
}

fn in_later_turn(work: Work) -> Explore<season, Remote> {
    let setup = explore(move || season(work, true)).environment(|_| Remote::new(URL).unwrap()).child::<visit>();
    setup.mock(URL, |world| router(world.state()))
}

#[test]
fn a_simulated_retry_neither_repeats_nor_skips_a_write() {
    for (work, path, count) in [
        (Work::ResentPostThenPut, "/plan", 1),
        (Work::TokenInPut, "/pay", 1),
        (Work::TokenInDelete, "/pay", 1),
        (Work::AfterThrottled, "/pay", 1),
        (Work::ResourceWithToken, "/plan", 1),
        (Work::ResourceLikeToken, "/seats", 2),
        (Work::ListedDeletes, "/seats", 2),
    ] {
        let setup = || {
            in_later_turn(work).check("each write takes effect once", move |end| {
                end.world.state::<Mutex<Service>>().lock().unwrap().count(path) == count
            })
        };
        for choice in ["reply-lost", "die-after"] {
            assert_eq!(ends(&setup, &[choice]), ["refused, there: nothing"], "{work:?} {choice}");
        }
    }
}

#[test]
fn a_simulated_retry_that_differs_is_reported_whether_or_not_it_is_withheld() {
    let faults = &["v2 7=reply-lost", "v2 7=die-after"][..];
    for (work, schedules, is_withheld) in [
        (Work::SearchedPosts, faults, true),
        (Work::ResentVersion, faults, true),
        (Work::TokenInPost, faults, false),
        (Work::TokenAndLookup, faults, false),
        (Work::ExpiredToken, faults, false),
        (Work::UnusualGrant, faults, false),
        (Work::CorrectedVersion, &["v2"], false),
    ] {
        for schedule in schedules {
            let found = in_later_turn(work).replay(schedule).unwrap_err();
            assert!(found.fault.contains("changes between attempts"), "{work:?}: {found}");
            assert_eq!(found.to_string().contains("review_opened"), is_withheld, "{work:?}: {found}");
        }
    }
}

#[test]
fn a_simulated_fault_changes_no_key_in_the_child_of_a_later_turn() {
    let setup = || {
        in_later_turn(Work::PostThenPut)
            .check("no key is reused", |end| end.world.state::<Mutex<Service>>().lock().unwrap().has_one_path_per_key())
    };
    // A write whose key cannot be recorded ends like a throttled one: without an effect, and deferred by a second.
    for choice in ["die-after", "throttled"] {
        assert_eq!(ends(&setup, &[choice]), ["refused, there: nothing"], "{choice}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_corrects_a_write_that_was_rejected_twice() {
    for status in [StatusCode::CONFLICT, StatusCode::TOO_MANY_REQUESTS] {
        assert_eq!(play(in_undo(Work::ResentVersion), Rejected("/busy", status)).await, "/hold /busy");
    }
}

#[tokio::test(start_paused = true)]
async fn a_throttled_write_does_not_pass_its_key_to_the_next() {
    for fault in [Lost("/pay"), Killed("/pay")] {
        assert_eq!(play(in_step(Work::AfterThrottled), fault).await, "/pay /throttled");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_token_is_no_changed_lookup() {
    assert_eq!(play(in_undo(Work::ExpiredToken), Lost("/pay")).await, "/hold /pay");
    assert_eq!(play(in_undo(Work::UnusualGrant), Lost("/pay")).await, "/hold /pay");
}

#[tokio::test(start_paused = true)]
async fn an_undo_corrects_a_rejected_write_after_a_timeout() {
    assert_eq!(play(in_undo(Work::TimeoutAfterConflict), Lost("/unused")).await, "/hold /busy");
}
