//! Runs get an exclusive key oldest first, and keep it across turns and deploys.

use crate::fixtures::FakeRemote;
use crate::harness::{Failed, Go, Harness, assert_done, charge, let_workers_run, outcome, ship};
use saga_core::journal::{Decision, Reason};
use saga_core::store::Store;
use saga_core::time::{millis, seconds};
use saga_core::{
    CancelResult, Client, PlainFailure, RunOutcome, Saga, StepCx, continue_as_new, saga, signal, sleep, start_detached,
    step,
};

#[step(no_undo, idempotent)]
pub async fn note(cx: &StepCx<FakeRemote>, text: &str) -> Result<(), PlainFailure> {
    cx.env().note(text);
    Ok(())
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn event(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
    note(cx, &name.to_string()).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn other_event(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
    note(cx, &name.to_string()).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments")]
pub async fn feed(cx: &mut Saga, names: String) -> Result<(), PlainFailure> {
    for name in names.chars() {
        start_detached(cx, event(1, name)).await;
    }
    Ok(())
}

/// Has one turn for each of its accounts.
#[saga(version = 1, owner = "payments", exclusive(account = accounts[0]), keeps(note))]
pub async fn poller(cx: &mut Saga, accounts: Vec<u32>) -> Result<(), PlainFailure> {
    note(cx, &accounts[0].to_string()).await?;
    sleep(cx, seconds(30)).await;
    if accounts.len() == 1 {
        return Ok(());
    }
    continue_as_new(cx, poller(accounts[1..].to_vec())).await
}

mod before {
    use super::*;

    #[saga(version = 1, owner = "payments")]
    pub async fn transfer(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
        note(cx, &name.to_string()).await?;
        signal::<Go>(cx).forever().await;
        note(cx, &name.to_uppercase().to_string()).await?;
        Ok(account)
    }
}

/// `exclusive` is added under the same version.
mod same {
    use super::*;

    #[saga(version = 1, owner = "payments", exclusive(account))]
    pub async fn transfer(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
        note(cx, &name.to_string()).await?;
        signal::<Go>(cx).forever().await;
        note(cx, &name.to_uppercase().to_string()).await?;
        Ok(account)
    }
}

/// `exclusive` is added by a version that continues the open runs.
mod continuing {
    use super::*;

    #[saga(version = 2, owner = "payments", exclusive(account), continues = before::transfer)]
    pub async fn transfer(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
        note(cx, &name.to_string()).await?;
        signal::<Go>(cx).forever().await;
        note(cx, &name.to_uppercase().to_string()).await?;
        Ok(account)
    }
}

/// `exclusive` is added by a version that runs alongside the old one.
mod next {
    use super::*;

    #[saga(version = 2, owner = "payments", exclusive(account))]
    pub async fn transfer(cx: &mut Saga, account: u32, name: char) -> Result<u32, PlainFailure> {
        note(cx, &name.to_string()).await?;
        signal::<Go>(cx).forever().await;
        note(cx, &name.to_uppercase().to_string()).await?;
        Ok(account)
    }
}

fn log(harness: &Harness) -> String {
    harness.remote.notes().concat()
}

#[tokio::test(start_paused = true)]
async fn a_new_run_does_not_overtake_an_unclaimed_backlog() {
    let harness = Harness::new();
    let client = Client::new(harness.store.clone());
    let worker = || harness.worker().saga::<event>().saga::<other_event>().start();
    let engines = [worker().await.unwrap(), worker().await.unwrap()];
    let_workers_run().await;
    for (first, second) in [('a', 'b'), ('c', 'd')] {
        client.start(event(1, first)).await.unwrap();
        client.start(other_event(1, second)).await.unwrap();
    }
    assert_eq!(outcome!(engines[1].start(event(1, 'e')).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!(log(&harness), "abcde");
}

#[tokio::test(start_paused = true)]
async fn detached_runs_get_the_key_in_start_order() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<event>().saga::<feed>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(feed("abcdefgh".to_owned())).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(outcome!(engine.start(event(1, 'z')).await.unwrap()), RunOutcome::Completed(1));
    assert_eq!(log(&harness), "abcdefghz");
}

#[tokio::test(start_paused = true)]
async fn a_delayed_run_joins_the_queue_when_its_body_starts() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<event>().saga::<same::transfer>().start().await.unwrap();
    let delayed = engine.start(event(1, 'd')).after(seconds(30)).await.unwrap();
    let holder = engine.start(same::transfer(1, 'h')).await.unwrap();
    engine.start(event(1, 'a')).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    let last = engine.start(event(1, 'z')).await.unwrap();
    holder.send(Go).await.unwrap();
    assert_eq!([outcome!(delayed), outcome!(last)], [RunOutcome::Completed(1), RunOutcome::Completed(1)]);
    assert_eq!(log(&harness), "hHadz");
}

#[tokio::test(start_paused = true)]
async fn an_endless_saga_keeps_its_key_until_the_key_changes() {
    let harness = Harness::new();
    let worker = || harness.worker().saga::<event>().saga::<poller>().start();
    let engines = [worker().await.unwrap(), worker().await.unwrap()];
    let run = engines[0].start(poller(vec![1, 1, 1, 2, 3])).await.unwrap();
    engines[1].start(event(1, 'a')).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert!(["111a23", "1112a3"].contains(&log(&harness).as_str()), "{}", log(&harness));
    let_workers_run().await;
    assert_eq!(harness.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn runs_that_predate_exclusive_go_first_and_one_at_a_time() {
    for deploy in ["same version", "continues", "both versions"] {
        let harness = Harness::new();
        let old = harness.worker().saga::<before::transfer>().start().await.unwrap();
        let mut open = Vec::new();
        for name in ['a', 'b'] {
            open.push(old.start(before::transfer(1, name)).await.unwrap());
            tokio::time::sleep(millis(100)).await;
        }
        old.stop(seconds(1)).await;
        let worker = harness.worker().saga::<event>();
        let worker = match deploy {
            "same version" => worker.saga::<same::transfer>(),
            "continues" => worker.saga::<continuing::transfer>(),
            _ => worker.saga::<before::transfer>().saga::<next::transfer>(),
        };
        let engine = worker.start().await.unwrap();
        let new = engine.start(event(1, 'n')).await.unwrap();
        open[1].send(Go).await.unwrap();
        let_workers_run().await;
        assert_eq!(log(&harness), "ab", "{deploy}");
        open[0].send(Go).await.unwrap();
        assert_eq!(outcome!(new), RunOutcome::Completed(1));
        assert_eq!(log(&harness), "abABn", "{deploy}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_adopted_run_makes_no_call_before_it_holds_its_key() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<same::transfer>().start().await.unwrap();
    let holder = engine.start(same::transfer(1, 'h')).await.unwrap();
    let adoption = engine.adopt(same::transfer(1, 'a')).applied::<note>(&(), "old-1", "the old log");
    let admin = harness.person("root", saga_core::operator::Role::Admin);
    let adopted = adoption.by(&admin, "x").await.unwrap().unwrap();
    let adopted = engine.run::<same::transfer>(adopted).await.unwrap();
    adopted.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!(log(&harness), "h");
    holder.send(Go).await.unwrap();
    assert_eq!(outcome!(adopted), RunOutcome::Completed(1));
    assert_eq!(log(&harness), "hHA");
}

mod unkeyed {
    use super::*;

    #[saga(version = 1, owner = "payments")]
    pub async fn booking(cx: &mut Saga, _account: u32) -> Result<(), Failed> {
        charge(cx, 500).await?;
        signal::<Go>(cx).forever().await;
        ship(cx).await?;
        Ok(())
    }
}

#[saga(version = 1, owner = "payments", exclusive(account = _account))]
pub async fn booking(cx: &mut Saga, _account: u32) -> Result<(), Failed> {
    charge(cx, 500).await?;
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_with_effects_blocked_by_an_endless_saga_opens_a_review() {
    let harness = Harness::new();
    let old = harness.worker().saga::<poller>().saga::<unkeyed::booking>().start().await.unwrap();
    let endless = old.start(poller(vec![1; 1000])).await.unwrap();
    let run = old.start(unkeyed::booking(1)).await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let (_engine, anna) = (harness.worker().saga::<poller>().saga::<booking>().start().await.unwrap(), harness.anna());
    run.send(Go).await.unwrap();
    let decide = async |reason, decision| {
        let_workers_run().await;
        let review = harness.review(run.id()).await;
        assert_eq!((review.reason, review.last.code.as_deref()), (reason, Some("key_held")));
        assert_done(anna.decide(run.id(), review.review, decision, "checked", None).await.unwrap());
    };
    decide(Reason::ForwardExhausted, Decision::Compensate).await;
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["charge"]);
    assert_eq!(endless.cancel("anna", "it blocks a refund").await.unwrap(), CancelResult::Accepted);
    decide(Reason::UndoFailed, Decision::Retry).await;
    assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
    assert_eq!(harness.remote.sent(), ["charge", "refund"]);
}

#[tokio::test(start_paused = true)]
async fn workers_remove_the_stale_registers_of_ended_runs() {
    let harness = Harness::new();
    let (registers, gone) = (harness.store.registers().unwrap(), saga_core::RunId::fresh());
    for name in ["alone 0a".to_owned(), format!("alone 0b {gone}")] {
        assert!(registers.swap_register(&name, None, Some(gone.to_string())).await.unwrap());
    }
    let engine = harness.worker().saga::<same::transfer>().start().await.unwrap();
    let holder = engine.start(same::transfer(1, 'h')).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    let left: Vec<String> = registers.registers_from("", 9).await.unwrap().into_iter().map(|(_, run)| run).collect();
    assert_eq!(left, [holder.id().to_string()]);
}
