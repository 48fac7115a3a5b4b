//! A handle acts on the state that it was read in, or reports that the run has moved on.

use super::reading::{SeasonState, season};
use super::{OrderState, expect_state, order};
use crate::fixtures::{Act, Decision, FakeRemote, Refusal, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, charge, let_workers_run, outcome};
use saga_core::decide::Command;
use saga_core::store::conformance::{Fresh, MinimalStore, answers};
use saga_core::store::{InboxKind, InboxPost, MemoryStore, Store, StoreFuture, VirtualClock, Write};
use saga_core::time::{days, hours, seconds};
use saga_core::{
    CancelResult, Client, ClientError, Handle, Payload, RunId, RunOutcome, Saga, SagaType, Signal, StepCx, all,
    answer_request, first, journal, request, saga, signal, step,
};
use saga_faults::intercept::{FallbackCommits, InterceptedStore, Interceptor};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[track_caller]
fn assert_moved_on<T: std::fmt::Debug>(result: Result<T, ClientError>) {
    assert!(matches!(result, Err(ClientError::MovedOn { .. })), "{result:?}");
}

/// Pays each of two invoices after its own approval.
#[saga(version = 1, owner = "accounts", state = InvoicesState)]
pub async fn invoices(cx: &mut Saga) -> Result<(), Failed> {
    for cents in [100, 200] {
        signal::<Go>(cx).forever().await;
        charge(cx, cents).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_second_click_does_not_approve_the_next_invoice() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<invoices>().start().await.unwrap();
    let run = engine.start(invoices()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(run, InvoicesState::WaitForGo);
    page.send(Go).await.unwrap();
    let_workers_run().await;

    assert_moved_on(page.send(Go).await);
    assert_moved_on(page.cancel("anna", "too much").await);
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["charge"]);
    expect_state!(run, InvoicesState::WaitForGo);
}

#[tokio::test(start_paused = true)]
async fn of_two_concurrent_senders_exactly_one_is_accepted() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<invoices>().start().await.unwrap();
    let run = engine.start(invoices()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(run, InvoicesState::WaitForGo);

    let (anna, bob) = tokio::join!(page.send(Go), page.send(Go));
    anna.unwrap();
    assert_moved_on(bob);
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["charge"]);
    assert_eq!(run.status().await.unwrap().unconsumed_signals, 0);
}

/// Delays each post until the workers are idle, as a sender that stalls after its last look at the run.
struct SlowPosts;

impl Interceptor for SlowPosts {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "post_if_unchanged" {
                tokio::time::sleep(seconds(60)).await;
            }
            Ok(())
        })
    }
}

async fn stalling<S: SagaType>(store: &Arc<MemoryStore>, run: &Handle<S>) -> Handle<S> {
    Client::new(Arc::new(InterceptedStore::new(store.clone(), Arc::new(SlowPosts)))).run(run.id()).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_signal_and_a_cancel_that_arrive_after_the_run_has_moved_on_have_no_effect() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<invoices>().start().await.unwrap();
    let run = engine.start(invoices()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, InvoicesState::WaitForGo);

    let overtakes = async {
        tokio::time::sleep(seconds(1)).await;
        run.send(Go).await.unwrap();
    };
    let (sent, cancelled, ()) = tokio::join!(page.send(Go), page.cancel("anna", "too much"), overtakes);
    assert_moved_on(sent);
    assert_moved_on(cancelled);
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["charge"]);

    // The refused cancel does not block a later one.
    assert_eq!(run.cancel("anna", "enough").await.unwrap(), CancelResult::Accepted);
    assert_eq!(outcome!(run), RunOutcome::Cancelled("cancelled by anna: enough".to_owned()));
}

/// Takes ten minutes, unless the run is cancelled.
#[step(no_undo, idempotent, timeout = "1h")]
pub async fn render(cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    tokio::select! {
        () = cx.cancelled() => cx.env().note("interrupted"),
        () = tokio::time::sleep(seconds(600)) => cx.env().note("rendered"),
    }
    Ok(())
}

#[saga(version = 1, owner = "studio", state = FilmState)]
pub async fn film(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    render(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn only_a_cancel_for_the_current_state_interrupts_its_step() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<film>().start().await.unwrap();
    let run = engine.start(film()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, FilmState::WaitForGo);
    let overtakes = async {
        tokio::time::sleep(seconds(1)).await;
        run.send(Go).await.unwrap();
    };
    assert_moved_on(tokio::join!(page.cancel("anna", "stale"), overtakes).0);
    let_workers_run().await;
    assert_eq!(harness.remote.notes(), [""; 0]);

    expect_state!(run, FilmState::Render).cancel("anna", "current").await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Cancelled("cancelled by anna: current".to_owned()));
    assert_eq!(harness.remote.notes(), ["interrupted"]);
}

#[tokio::test(start_paused = true)]
async fn a_cancel_applies_although_the_run_has_changed_within_its_state() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<film>().start().await.unwrap();
    let run = engine.start(film()).await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, FilmState::Render);
    let changes_inbox = async {
        tokio::time::sleep(seconds(1)).await;
        run.send(Go).await.unwrap();
    };
    tokio::join!(page.cancel("anna", "still current"), changes_inbox).0.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Cancelled("cancelled by anna: still current".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_store_without_conditional_posts_refuses_a_cancel_and_names_the_method() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<film>().start().await.unwrap();
    let run = engine.start(film()).await.unwrap();
    let_workers_run().await;
    let minimal = Client::new(Arc::new(MinimalStore(harness.store.clone()))).run::<film>(run.id()).await.unwrap();

    let error = expect_state!(minimal, FilmState::WaitForGo).cancel("anna", "enough").await.unwrap_err();
    assert!(error.to_string().contains("it must implement `Store::post_if_unchanged`"), "{error}");
    assert!(!run.status().await.unwrap().cancel_requested);
}

#[tokio::test(start_paused = true)]
async fn the_store_suite_checks_the_conditional_posts_of_a_store_without_the_kernel() {
    let cases = answers(async || {
        let memory = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        Fresh::new(InterceptedStore::new(memory, Arc::new(FallbackCommits)))
    });
    assert!(cases.await.iter().any(|(name, _)| name.starts_with("a conditional post")));
}

#[tokio::test(start_paused = true)]
async fn a_signal_for_one_turn_does_not_reach_the_same_wait_of_the_next() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<season>().start().await.unwrap();
    let run = engine.start(season(2)).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, SeasonState::WaitForGo);
    engine.stop(seconds(1)).await;

    // The post stalls, so it follows the other signal. Both are in the inbox when the worker returns.
    let restarts = async {
        tokio::time::sleep(seconds(1)).await;
        run.send(Go).await.unwrap();
        tokio::time::sleep(hours(1)).await;
        harness.worker().saga::<season>().start().await.unwrap()
    };
    let (sent, _engine) = tokio::join!(page.send(Go), restarts);
    assert_moved_on(sent);
    let_workers_run().await;
    assert_ne!(expect_state!(run, SeasonState::WaitForGo).id(), page.id());
}

#[tokio::test(start_paused = true)]
async fn the_loser_of_two_simultaneous_calls_is_told_without_a_worker() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<invoices>().start().await.unwrap();
    let run = engine.start(invoices()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, InvoicesState::WaitForGo);
    engine.stop(seconds(1)).await;

    let clicks = async { tokio::join!(page.send(Go), page.send(Go), page.cancel("bob", "too much")) };
    let (first, second, cancel) = tokio::time::timeout(hours(1), clicks).await.unwrap();
    let errors: Vec<ClientError> = [first, second, cancel].into_iter().filter_map(Result::err).collect();
    assert!(matches!(errors[..], [ClientError::MovedOn { .. }, ClientError::MovedOn { .. }]), "{errors:?}");
}

/// Offers a charge twice, for half a minute and then for a day.
#[saga(version = 1, owner = "shop", state = OffersState)]
pub async fn offers(cx: &mut Saga) -> Result<(), Failed> {
    for limit in [seconds(30), days(1)] {
        if signal::<Go>(cx).within(limit).await.is_some() {
            charge(cx, 100).await?;
        }
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_run_dismisses_a_signal_that_arrived_after_its_timeout() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<offers>().start().await.unwrap();
    let run = engine.start(offers()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(stalling(&harness.store, &run).await, OffersState::WaitForGo);
    engine.stop(seconds(1)).await;

    let restarts = async {
        tokio::time::sleep(hours(1)).await;
        assert_eq!(run.status().await.unwrap().unconsumed_signals, 1);
        harness.worker().saga::<offers>().start().await.unwrap()
    };
    let (sent, _engine) = tokio::join!(page.send(Go), restarts);
    assert_moved_on(sent);
    let_workers_run().await;
    expect_state!(run, OffersState::WaitForGo);
    assert_eq!(harness.remote.sent(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_handle_answers_without_a_worker() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let mut runs = Vec::new();
    for cents in 1..=3 {
        runs.push(client.start(order(cents)).await.unwrap());
    }
    let_workers_run().await;
    engine.stop(seconds(1)).await;

    let approved = expect_state!(runs[0], OrderState::WaitForDecision);
    approved.send(Decision::Approve).await.unwrap();
    assert_moved_on(approved.send(Decision::Reject).await);
    assert_moved_on(approved.cancel("bob", "too late").await);

    let cancelled = expect_state!(runs[1], OrderState::WaitForDecision);
    cancelled.cancel("anna", "wrong size").await.unwrap();
    assert_moved_on(cancelled.send(Decision::Approve).await);
    assert_moved_on(cancelled.cancel("anna", "a second click").await);

    tokio::time::sleep(days(4)).await;
    let expired = expect_state!(runs[2], OrderState::WaitForDecision);
    assert_moved_on(expired.send(Decision::Approve).await);
    assert_moved_on(expired.cancel("bob", "too late").await);

    let _engine = harness.worker().saga::<order>().start().await.unwrap();
    tokio::time::sleep(days(2)).await;
    assert_eq!(outcome!(runs[0]), RunOutcome::Completed(1));
    assert!(matches!(outcome!(runs[1]), RunOutcome::Cancelled(_)));
    assert_eq!(outcome!(runs[2]), RunOutcome::Refused(Refusal::Expired));
}

#[tokio::test(start_paused = true)]
async fn after_an_unread_signal_of_the_run_a_cancel_applies_and_a_signal_waits_for_a_worker() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let (cancelled, approved) = (client.start(order(1)).await.unwrap(), client.start(order(2)).await.unwrap());
    let_workers_run().await;
    engine.stop(seconds(1)).await;
    cancelled.send(Decision::Approve).await.unwrap();
    approved.send(Decision::Approve).await.unwrap();

    expect_state!(cancelled, OrderState::WaitForDecision).cancel("bob", "wrong size").await.unwrap();
    let page = expect_state!(approved, OrderState::WaitForDecision);
    let mut rejection = page.send(Decision::Reject);
    assert!(tokio::time::timeout(hours(1), &mut rejection).await.is_err(), "it did not wait for a worker");

    let _engine = harness.worker().saga::<order>().start().await.unwrap();
    assert_moved_on(rejection.await);
    tokio::time::sleep(days(2)).await;
    assert_eq!(outcome!(cancelled), RunOutcome::Cancelled("cancelled by bob: wrong size".to_owned()));
    assert_eq!(outcome!(approved), RunOutcome::Completed(2));
    let status = cancelled.status().await.unwrap().to_string();
    assert!(status.ends_with("; 1 signal was never consumed"), "{status}");
}

/// Posts an item as another program would, without the checks of a client.
async fn post_directly(harness: &Harness, run: RunId, kind: InboxKind, command: &Command) {
    let body = serde_json::to_vec(command).unwrap();
    let post = InboxPost { run, kind, body, by: "a program".to_owned(), note: String::new(), once: None };
    harness.store.commit(vec![Write::Post(post)]).await.unwrap().remove(0).unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_signal_does_not_disable_the_handle_of_its_wait() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let approved = engine.start(order(1)).await.unwrap();
    let cancelled = engine.start(order(2)).await.unwrap();
    for run in [approved.id(), cancelled.id()] {
        let name = Decision::NAME.to_owned();
        let signal = Command::Signal { name: name.clone(), payload: Payload::from_bytes(b"\"Perhaps\"".as_slice()) };
        post_directly(&harness, run, InboxKind::Signal { name }, &signal).await;
    }
    tokio::time::sleep(hours(1)).await;

    expect_state!(approved, OrderState::WaitForDecision).send(Decision::Approve).await.unwrap();
    expect_state!(cancelled, OrderState::WaitForDecision).cancel("anna", "unclear").await.unwrap();
    tokio::time::sleep(days(2)).await;
    assert_eq!(outcome!(approved), RunOutcome::Completed(1));
    assert!(matches!(outcome!(cancelled), RunOutcome::Cancelled(_)));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_during_a_step_undoes_that_step() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::Hold);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(5)).await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::Charge).cancel("anna", "wrong size").await.unwrap();
    harness.remote.release("charge");
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
    assert_eq!(harness.remote.sent(), ["charge", "refund"]);
}

#[tokio::test(start_paused = true)]
async fn the_status_shows_a_cancel_before_the_run_has_stopped() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::Hold);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(5)).await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::Charge).cancel("anna", "wrong size").await.unwrap();

    let mut status = run.status().await.unwrap();
    assert!(status.cancel_requested && !status.cancellable, "{status:?}");
    assert_eq!(status.unconsumed_signals, 0);
    status.until = Some(status.updated);
    assert!(status.to_string().ends_with("); a cancel was accepted"), "{status}");
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "buyers")]
pub struct Quote(u32);

#[saga(version = 1, owner = "buyers", state = TenderState)]
pub async fn tender(cx: &mut Saga) -> Result<u32, Failed> {
    Ok(signal::<Quote>(cx).forever().await.0)
}

#[tokio::test(start_paused = true)]
async fn a_handle_knows_without_a_worker_that_an_operator_has_answered() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<tender>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(tender()).await.unwrap();
    let review = harness.review(run.id()).await.review;
    engine.stop(seconds(1)).await;

    let page = expect_state!(run, TenderState::WaitForQuote);
    assert_done(harness.anna().answer(run.id(), review, "7", "by phone").await.unwrap());
    assert_moved_on(tokio::time::timeout(hours(1), page.send(Quote(8))).await.unwrap());
    assert_moved_on(tokio::time::timeout(hours(1), page.cancel("bob", "too late")).await.unwrap());

    let _engine = harness.worker().saga::<tender>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(7));
}

#[tokio::test(start_paused = true)]
async fn an_answer_does_not_overtake_the_signal_of_a_handle() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<tender>().start().await.unwrap();
    let run = Client::new(harness.store.clone()).start(tender()).await.unwrap();
    let review = harness.review(run.id()).await.review;
    engine.stop(seconds(1)).await;

    expect_state!(run, TenderState::WaitForQuote).send(Quote(8)).await.unwrap();
    assert_refused(harness.anna().answer(run.id(), review, "7", "by phone").await.unwrap(), "already got its signal");
    // Another operator passed that check just before the signal arrived.
    let decision = journal::Decision::MarkApplied { output: Payload::from_bytes(b"6".as_slice()) };
    let answer = Command::Decide { review, decision, by: "bob".to_owned(), note: "by mail".to_owned() };
    post_directly(&harness, run.id(), InboxKind::Decision { review }, &answer).await;

    let _engine = harness.worker().saga::<tender>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(8));
    assert_eq!(harness.reviews(run.id()).await, []);
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    voter: String,
}

#[saga(version = 1, owner = "board", state = BallotState)]
pub async fn ballot(cx: &mut Saga) -> Result<Vec<String>, Failed> {
    all!(cx, voter in ["anna", "bob"] => { Ok(signal::<Vote>(cx).matching(voter).forever().await.voter) }).await
}

#[tokio::test(start_paused = true)]
async fn a_signal_goes_to_the_wait_that_matches_its_value() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<ballot>().start().await.unwrap();
    let run = engine.start(ballot()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(run, BallotState::WaitForVote);
    let vote = |voter: &str| Vote { voter: voter.to_owned() };

    let error = page.send(vote("eve")).await.unwrap_err().to_string();
    assert_eq!(error, r#"the signal `Vote` is not sent: the run waits for `Vote["anna"]`, not for `Vote["eve"]`"#);
    page.send(vote("bob")).await.unwrap();
    assert_moved_on(page.send(vote("bob")).await);
    page.send(vote("anna")).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(vec!["anna".to_owned(), "bob".to_owned()]));
}

#[saga(version = 1, owner = "board", state = ChoiceState)]
pub async fn choice(cx: &mut Saga) -> Result<bool, Failed> {
    first!(
        cx,
        {
            signal::<Go>(cx).forever().await;
            Ok(true)
        },
        {
            let _ = signal::<Decision>(cx).forever().await;
            Ok(false)
        },
    )
    .await
}

#[tokio::test(start_paused = true)]
async fn a_state_accepts_the_signals_of_its_concurrent_branches() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<choice>().start().await.unwrap();
    let run = engine.start(choice()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(run, ChoiceState::WaitForGo);
    page.send(Decision::Reject).await.unwrap();
    assert_moved_on(page.send(Go).await);
    assert_eq!(outcome!(run), RunOutcome::Completed(false));
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = u32)]
pub struct NextTicket;

#[saga(version = 1, owner = "counter", state = CounterState)]
pub async fn counter(cx: &mut Saga) -> Result<(), Failed> {
    for ticket in 1..=2 {
        let (_, reply) = request::<NextTicket>(cx).forever().await;
        answer_request(cx, reply, ticket).await;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_handle_asks_its_request_once() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<counter>().start().await.unwrap();
    let run = engine.start(counter()).await.unwrap();
    let_workers_run().await;
    let page = expect_state!(run, CounterState::WaitForNextTicket);
    assert_eq!(page.ask(NextTicket).await.unwrap(), 1);
    assert_moved_on(page.ask(NextTicket).await);
    assert_eq!(expect_state!(run, CounterState::WaitForNextTicket).ask(NextTicket).await.unwrap(), 2);
}
