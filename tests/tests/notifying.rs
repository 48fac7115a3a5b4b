//! The owner of a question is told: also after a crash, also when telling fails for a while, and no run waits for it.

use crate::fixtures::{Act, Decision, FakeRemote, approval, settings, virtual_store};
use saga_core::store::MemoryStore;
use saga_core::{Engine, EngineBuilder, Notice, Notifier, NotifyError, RunId, RunOutcome};
use saga_faults::wait_until;
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Behaves {
    Tells,
    Fails,
    Panics,
    Hangs,
}

/// Notes who was told, and behaves as it is told.
#[derive(Clone, Default)]
struct Pager(Arc<Mutex<(Vec<Notice>, Vec<Behaves>)>>);

impl Pager {
    fn that(behaves: &[Behaves]) -> Pager {
        Pager(Arc::new(Mutex::new((Vec::new(), behaves.iter().rev().copied().collect()))))
    }

    fn told(&self) -> Vec<Notice> {
        self.0.lock().unwrap().0.clone()
    }

    async fn called(&self, times: usize) -> Vec<Notice> {
        wait_until!(self.told().len() >= times, seconds = 5, "called {} times", self.told().len());
        self.told()
    }
}

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        let behaves = {
            let mut inside = self.0.lock().unwrap();
            inside.0.push(notice.clone());
            inside.1.pop().unwrap_or(Behaves::Tells)
        };
        match behaves {
            Behaves::Tells => Ok(()),
            Behaves::Fails => Err("the pager is down".into()),
            Behaves::Panics => panic!("the pager's own fault"),
            Behaves::Hangs => std::future::pending().await,
        }
    }
}

fn builder(store: &Arc<MemoryStore>, remote: &FakeRemote) -> EngineBuilder<FakeRemote> {
    let mut settings = settings();
    settings.notify_within = Duration::from_millis(100);
    Engine::builder(store.clone(), remote.clone()).saga::<approval>().settings(settings)
}

/// A run whose undo fails, so that somebody is asked.
async fn asks(engine: &Engine<FakeRemote>, remote: &FakeRemote) -> RunId {
    remote.script("unreserve", &[Act::Busy, Act::Busy]);
    let run = engine.start(approval("a secret".to_owned())).await.unwrap();
    run.send(Decision::Reject).await.unwrap();
    wait_until!(run.status().await.unwrap().state.name() == "review");
    run.run()
}

#[tokio::test(start_paused = true)]
async fn the_owner_is_told_once_however_many_workers_there_are() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::default());
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let others = [
        builder(&store, &remote).notify(pager.clone()).start().await.unwrap(),
        builder(&store, &remote).start().await.unwrap(),
    ];
    let run = asks(&engine, &remote).await;
    let notice = pager.called(1).await.remove(0);
    assert_eq!((notice.run, notice.review, notice.owner.as_str(), notice.attempt), (run, 1, "editors", 1));
    assert_eq!((notice.saga.as_str(), notice.step.as_deref()), ("approval", Some("reserve")));
    assert_eq!(notice.reason.name(), "undo_failed");
    assert!(!format!("{notice:?}").contains("secret"));
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(pager.told().len(), 1);
    drop(others);
}

#[tokio::test(start_paused = true)]
async fn who_was_asked_before_a_crash_is_told_after_it() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::that(&[Behaves::Hangs]));
    let without = builder(&store, &remote).start().await.unwrap();
    let run = asks(&without, &remote).await;
    drop(without);
    // This one is lost while it tells.
    let first = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    assert_eq!(pager.called(1).await[0].run, run);
    drop(first);
    let _second = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let told = pager.called(2).await;
    assert_eq!((told[1].run, told[1].attempt), (run, 2));
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(pager.told().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_notifier_that_fails_panics_or_hangs_is_tried_again_and_holds_no_run_up() {
    use Behaves::{Fails, Hangs, Panics};
    let (store, remote) = (virtual_store(), FakeRemote::default());
    let pager = Pager::that(&[Fails, Panics, Hangs]);
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let run = asks(&engine, &remote).await;
    pager.called(1).await;
    let other = engine.start(approval("b".to_owned())).await.unwrap();
    other.send(Decision::Approve).await.unwrap();
    assert_eq!(other.outcome().await.unwrap(), RunOutcome::Completed(7));
    let told = pager.called(4).await;
    assert!(told.iter().all(|notice| notice.run == run));
    assert_eq!(told.iter().map(|notice| notice.attempt).collect::<Vec<_>>(), [1, 2, 3, 4]);
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert!(engine.stop(Duration::ZERO).await);
}

#[tokio::test(start_paused = true)]
async fn whoever_a_question_is_escalated_to_is_told() {
    let (store, remote, pager) = (virtual_store(), FakeRemote::default(), Pager::default());
    let engine = builder(&store, &remote).notify(pager.clone()).start().await.unwrap();
    let run = asks(&engine, &remote).await;
    pager.called(1).await;
    let boss = saga_core::journal::Decision::Escalate { owner: "boss".to_owned() };
    engine.decide(run, 1, boss, "anna", "").await.unwrap();
    assert_eq!(pager.called(2).await[1].owner, "boss");
}
