//! Review notifications: they survive crashes and notifier failures, and never block a run.

use crate::fixtures::{Act, Decision, FakeRemote, approval, settings, virtual_store};
use saga_core::store::MemoryStore;
use saga_core::{Engine, EngineBuilder, Notice, Notifier, NotifyError, RunId, RunOutcome};
use saga_faults::wait_until;
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Behaviour {
    Succeeds,
    Fails,
    Panics,
    Hangs,
}

/// A notifier that records each notice and follows a script of behaviours.
#[derive(Clone, Default)]
struct Pager(Arc<Mutex<(Vec<Notice>, Vec<Behaviour>)>>);

impl Pager {
    fn scripted(behaviour: &[Behaviour]) -> Pager {
        Pager(Arc::new(Mutex::new((Vec::new(), behaviour.iter().rev().copied().collect()))))
    }

    fn notices(&self) -> Vec<Notice> {
        self.0.lock().unwrap().0.clone()
    }

    async fn wait_for_calls(&self, times: usize) -> Vec<Notice> {
        wait_until!(self.notices().len() >= times, seconds = 5, "called {} times", self.notices().len());
        self.notices()
    }
}

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        let behaviour = {
            let mut state = self.0.lock().unwrap();
            state.0.push(notice.clone());
            state.1.pop().unwrap_or(Behaviour::Succeeds)
        };
        match behaviour {
            Behaviour::Succeeds => Ok(()),
            Behaviour::Fails => Err("the pager is down".into()),
            Behaviour::Panics => panic!("a bug in the pager"),
            Behaviour::Hangs => std::future::pending().await,
        }
    }
}

fn builder(store: &Arc<MemoryStore>, remote: &FakeRemote) -> EngineBuilder<FakeRemote> {
    let mut settings = settings();
    settings.notify_within = Duration::from_millis(100);
    Engine::builder(store.clone(), remote.clone()).saga::<approval>().settings(settings)
}

/// Starts a run whose undo fails, and waits until it is in review.
async fn start_run_in_review(engine: &Engine<FakeRemote>, remote: &FakeRemote) -> RunId {
    remote.script("unreserve", &[Act::Busy, Act::Busy]);
    let run = engine.start(approval("a secret".to_owned())).await.unwrap();
    run.send(Decision::Reject).await.unwrap();
    wait_until!(run.status().await.unwrap().state.name() == "review");
    run.id()
}

#[tokio::test(start_paused = true)]
async fn the_owner_is_notified_once_with_several_workers() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::default());
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let others = [
        builder(&store, &remote).notify(pager.clone()).start().await.unwrap(),
        builder(&store, &remote).start().await.unwrap(),
    ];
    let run = start_run_in_review(&engine, &remote).await;
    let notice = pager.wait_for_calls(1).await.remove(0);
    assert_eq!((notice.run, notice.review, notice.owner.as_str(), notice.attempt), (run, 1, "editors", 1));
    assert_eq!((notice.saga.as_str(), notice.step.as_deref()), ("approval", Some("reserve")));
    assert_eq!(notice.reason.name(), "undo_failed");
    assert!(!format!("{notice:?}").contains("secret"));
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(pager.notices().len(), 1);
    drop(others);
}

#[tokio::test(start_paused = true)]
async fn a_pending_notification_survives_a_crash() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::scripted(&[Behaviour::Hangs]));
    let without_notifier = builder(&store, &remote).start().await.unwrap();
    let run = start_run_in_review(&without_notifier, &remote).await;
    drop(without_notifier);
    // This worker crashes during the notification.
    let first = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    assert_eq!(pager.wait_for_calls(1).await[0].run, run);
    drop(first);
    let _second = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let notices = pager.wait_for_calls(2).await;
    assert_eq!((notices[1].run, notices[1].attempt), (run, 2));
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(pager.notices().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_faulty_notifier_is_retried_and_blocks_no_run() {
    use Behaviour::{Fails, Hangs, Panics};
    let (store, remote) = (virtual_store(), FakeRemote::default());
    let pager = Pager::scripted(&[Fails, Panics, Hangs]);
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let run = start_run_in_review(&engine, &remote).await;
    pager.wait_for_calls(1).await;
    let other = engine.start(approval("b".to_owned())).await.unwrap();
    other.send(Decision::Approve).await.unwrap();
    assert_eq!(other.outcome().await.unwrap(), RunOutcome::Completed(7));
    let notices = pager.wait_for_calls(4).await;
    assert!(notices.iter().all(|notice| notice.run == run));
    assert_eq!(notices.iter().map(|notice| notice.attempt).collect::<Vec<_>>(), [1, 2, 3, 4]);
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(engine.stop(Duration::ZERO).await);
}

#[tokio::test(start_paused = true)]
async fn an_escalation_notifies_the_new_owner() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::default());
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let run = start_run_in_review(&engine, &remote).await;
    pager.wait_for_calls(1).await;
    let boss = saga_core::journal::Decision::Escalate { owner: "boss".to_owned() };
    engine.decide(run, 1, boss, "anna", "").await.unwrap();
    assert_eq!(pager.wait_for_calls(2).await[1].owner, "boss");
}

#[tokio::test(start_paused = true)]
async fn name_of_an_owner_cannot_make_a_run_count_as_paused() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::default());
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let run = start_run_in_review(&engine, &remote).await;
    pager.wait_for_calls(1).await;
    let escalate = saga_core::journal::Decision::Escalate { owner: "is paused by chief".to_owned() };
    engine.decide(run, 1, escalate, "anna", "").await.unwrap();
    pager.wait_for_calls(2).await;
    let row = saga_core::store::Store::run(&*store, run).await.unwrap().unwrap();
    assert!(row.why.as_ref().is_some_and(|why| why.contains("is paused by chief")), "{row:?}");
    assert_eq!(saga_core::store::ListedState::of(&row).name(), "review");
}
