//! A deploy adds `exclusive` to a child, while workers with and without the key take turns.

use super::families::book;
use crate::harness::{Go, Harness, let_workers_run, outcome};
use saga_core::time::seconds;
use saga_core::{Client, PlainFailure, RunOutcome, Saga, child, saga, signal, sleep};

/// Defines the sagas of one release. The arguments are the child's parameter, and optionally `exclusive`.
macro_rules! release {
    ($account:ident $(, $key:ident)?) => {
        use super::*;

        #[saga(version = 1, owner = "payments" $(, $key($account))?)]
        pub async fn posting(cx: &mut Saga, $account: u32, name: String) -> Result<u32, PlainFailure> {
            book(cx, &name).await?;
            sleep(cx, seconds(100)).await;
            Ok($account)
        }

        #[saga(version = 1, owner = "payments")]
        pub async fn postings(cx: &mut Saga) -> Result<(), PlainFailure> {
            child(cx, posting(1, "a".to_owned())).await?;
            signal::<Go>(cx).forever().await;
            child(cx, posting(1, "b".to_owned())).await?;
            Ok(())
        }
    };
}

pub mod old {
    release!(account);
}

pub mod new {
    release!(account, exclusive);
}

#[tokio::test(start_paused = true)]
async fn a_child_that_completed_on_an_old_worker_does_not_block_its_sibling() {
    let harness = Harness::new();
    let new_worker = || harness.worker().saga::<new::postings>().saga::<new::posting>().start();
    let run = Client::new(harness.store.clone()).start(new::postings()).await.unwrap();
    let takes_key = new_worker().await.unwrap();
    let_workers_run().await;
    takes_key.stop(seconds(1)).await;

    let completes_child = harness.worker().saga::<old::postings>().saga::<old::posting>().start().await.unwrap();
    tokio::time::sleep(seconds(200)).await;
    completes_child.stop(seconds(1)).await;

    let _engine = new_worker().await.unwrap();
    run.send(Go).await.unwrap();
    tokio::time::sleep(seconds(50)).await;
    assert_eq!(harness.remote.notes(), ["a(", ")", "b(", ")"]);
    tokio::time::sleep(seconds(100)).await;
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}
