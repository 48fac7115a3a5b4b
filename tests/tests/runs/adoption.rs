//! Adoption of work that another system started: steps that are known to have run are not repeated.

use crate::fixtures::{Decision, FakeRemote, approval, engine_on, publish, reserve};
use saga_core::decide::State;
use saga_core::operator::{Answer, Operator, OperatorClient, Role};
use saga_core::store::{MemoryStore, Page, RunFilter, Store};
use saga_core::{Engine, RunOutcome};
use saga_faults::person;
use std::sync::Arc;

async fn engine_and_admin() -> (FakeRemote, Arc<MemoryStore>, Engine<FakeRemote>, Operator) {
    let (remote, store) = (FakeRemote::default(), Arc::new(MemoryStore::new()));
    let engine = engine_on(store.clone(), &remote).await;
    let admin = person("ada", Role::Admin);
    (remote, store.clone(), engine, OperatorClient::new(store).operator(admin))
}

#[tokio::test]
async fn an_applied_step_is_not_repeated() {
    let (remote, store, engine, ada) = engine_and_admin().await;
    let adoption = || {
        engine.adopt(approval("a".to_owned())).key("old-17").applied::<reserve>(&7, "hold-17", "row 17 of the table")
    };
    let planned = adoption().dry_run().await.unwrap();
    assert_eq!((planned.state, planned.steps.len(), planned.steps[0].state), (State::Waiting, 1, "applied"));
    assert!(planned.why.unwrap().contains("Decision"));
    assert!(store.list(RunFilter::default(), Page::first(9)).await.unwrap().is_empty() && remote.sent().is_empty());
    let run = adoption().by(&ada, "the old workflow is switched off").await.unwrap().unwrap();
    let twice = adoption().by(&ada, "the old workflow is switched off").await.unwrap().unwrap_err();
    assert!(matches!(&twice, Answer::Refused { why } if why.contains(&run.to_string())), "{twice}");
    let handle = engine.run::<approval>(run).await.unwrap();
    handle.send(Decision::Approve).await.unwrap();
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert_eq!(remote.sent(), ["publish"], "the reservation already existed");
    let page = ada.run(run, false).await.unwrap();
    assert_eq!((page.steps[0].key.as_str(), page.steps[0].view.state), ("hold-17", "applied, consumed"));
    assert!(page.deeds[0].deed.detail.contains("reserve (hold-17): row 17 of the table"));
}

#[tokio::test]
async fn an_unanswered_step_is_checked_before_it_is_retried() {
    for was_published in [true, false] {
        let (remote, _, engine, ada) = engine_and_admin().await;
        if was_published {
            remote.act("publish", "old-pub-17", 1).await.unwrap();
        }
        let run = engine
            .adopt(approval("a".to_owned()))
            .applied::<reserve>(&7, "hold-17", "row 17 of the table")
            .received(&Decision::Approve)
            .sent::<publish>("old-pub-17", "the log has the request and no reply")
            .by(&ada, "switched off")
            .await
            .unwrap()
            .unwrap();
        let handle = engine.run::<approval>(run).await.unwrap();
        assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(remote.sent(), ["publish"], "published once, by either the old workflow or the new one");
    }
}

#[tokio::test]
async fn an_adopted_effect_is_undone_like_any_other() {
    let (remote, _, engine, ada) = engine_and_admin().await;
    let adoption = engine.adopt(approval("a".to_owned())).applied::<reserve>(&7, "hold-17", "row 17 of the table");
    let run = adoption.by(&ada, "switched off").await.unwrap().unwrap();
    assert!(ada.cancel(run, "nobody wants it").await.unwrap().is_accepted());
    let handle = engine.run::<approval>(run).await.unwrap();
    assert!(matches!(handle.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert_eq!(remote.sent(), ["unreserve"]);
}

#[tokio::test]
async fn evidence_that_does_not_fit_the_saga_is_refused() {
    let (remote, store, engine, _) = engine_and_admin().await;
    let early = engine.adopt(approval("a".to_owned())).applied::<publish>(&7, "k", "?").dry_run().await.unwrap_err();
    assert!(early.to_string().contains("calls `reserve` where the evidence is about `publish`"), "{early}");
    assert!(store.list(RunFilter::default(), Page::first(9)).await.unwrap().is_empty() && remote.sent().is_empty());
}

#[tokio::test]
async fn only_an_admin_may_adopt() {
    let (remote, store, engine, _) = engine_and_admin().await;
    for role in [Role::Viewer, Role::Operator, Role::Approver] {
        let bert = OperatorClient::new(store.clone()).operator(person("bert", role));
        let adoption = engine.adopt(approval("a".to_owned())).applied::<reserve>(&7, "hold-17", "row 17 of the table");
        let answer = adoption.by(&bert, "switched off").await.unwrap();
        assert!(matches!(&answer, Err(Answer::Refused { why }) if why.contains("role admin")), "{role}: {answer:?}");
    }
    assert!(store.list(RunFilter::default(), Page::first(9)).await.unwrap().is_empty() && remote.sent().is_empty());
}

mod nonlinear {
    use crate::fixtures::{RemoteError, reserve};
    use saga_core::{Saga, StepError, join, saga, start_detached};

    #[saga(version = 1, owner = "me")]
    pub async fn detached_job(_cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
        Ok(())
    }

    #[saga(version = 1, owner = "me")]
    pub async fn around_a_start(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
        reserve(cx, "a").await?;
        start_detached(cx, detached_job()).await;
        reserve(cx, "b").await?;
        Ok(())
    }

    #[saga(version = 1, owner = "me")]
    pub async fn in_branches(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
        join!(cx, { reserve(cx, "a").await }, { reserve(cx, "b").await }).await?;
        Ok(())
    }
}

async fn nonlinear_engine() -> Engine<FakeRemote> {
    let engine = Engine::builder(Arc::new(MemoryStore::new()), FakeRemote::default());
    engine
        .saga::<nonlinear::detached_job>()
        .saga::<nonlinear::around_a_start>()
        .saga::<nonlinear::in_branches>()
        .start()
        .await
        .unwrap()
}

#[tokio::test]
async fn evidence_after_a_detached_start_is_refused() {
    let engine = nonlinear_engine().await;
    let adoption = engine.adopt(nonlinear::around_a_start()).applied::<reserve>(&1, "a", "row 1");
    let error = adoption.applied::<reserve>(&2, "b", "row 2").dry_run().await.unwrap_err().to_string();
    assert!(error.contains("`reserve` comes after a call that cannot be adopted"), "{error}");
}

#[tokio::test]
async fn evidence_may_cover_only_one_of_two_branches() {
    let engine = nonlinear_engine().await;
    let planned = engine.adopt(nonlinear::in_branches()).applied::<reserve>(&1, "a", "row 1").dry_run().await.unwrap();
    assert_eq!(planned.steps.iter().map(|step| step.state).collect::<Vec<_>>(), ["applied"]);
}
