//! Old runs under new code: replay of exported journals, and versions that use `continues`.

use crate::fixtures::reserve;
use crate::harness::{Failed, Go, Harness, assert_done, charge, let_workers_run, outcome, ship};
use saga_core::operator::{Role, open_states};
use saga_core::store::RunFilter;
use saga_core::time::seconds;
use saga_core::{Client, RunOutcome, Saga, replay, saga, signal, since};

mod first {
    use super::*;
    #[saga(version = 1, owner = "shop")]
    pub async fn sale(cx: &mut Saga, cents: u64) -> Result<u32, Failed> {
        if cents > 100 {
            charge(cx, cents).await?;
        }
        signal::<Go>(cx).forever().await;
        ship(cx).await?;
        Ok(1)
    }
}

mod second {
    use super::*;
    #[saga(version = 2, owner = "shop", continues = first::sale)]
    pub async fn sale(cx: &mut Saga, cents: u64) -> Result<u32, Failed> {
        if since(cx, 2).await {
            reserve(cx, "stock").await?;
        }
        if cents > 100 {
            charge(cx, cents).await?;
        }
        signal::<Go>(cx).forever().await;
        ship(cx).await?;
        Ok(2)
    }
}

/// Has the same graph as the first version but a different condition, which only a replay can detect.
mod cheaper {
    use super::*;
    #[saga(version = 2, owner = "shop", continues = first::sale)]
    pub async fn sale(cx: &mut Saga, cents: u64) -> Result<u32, Failed> {
        if cents > 10 {
            charge(cx, cents).await?;
        }
        signal::<Go>(cx).forever().await;
        ship(cx).await?;
        Ok(2)
    }
}

/// Leaves two open runs of the first version, with the keys `50` and `500`.
async fn old_runs() -> Harness {
    let harness = Harness::new();
    let engine = harness.worker().saga::<first::sale>().start().await.unwrap();
    for cents in [50, 500] {
        engine.start(first::sale(cents)).key(cents.to_string()).await.unwrap();
    }
    let_workers_run().await;
    engine.stop(seconds(1)).await;
    harness
}

#[tokio::test(start_paused = true)]
async fn a_replay_reports_the_run_that_the_new_body_cannot_continue() {
    let (harness, mut lines) = (old_runs().await, String::new());
    let open = RunFilter { states: open_states(), ..RunFilter::default() };
    assert!(
        harness.anna().export(open.clone(), "x").await.unwrap().is_err(),
        "an operator may not export unmasked values"
    );
    let ada = harness.person("ada", Role::Admin);
    for run in ada.export(open, "before a deploy").await.unwrap().unwrap().next(9).await.unwrap() {
        lines += &(run.to_line().unwrap() + "\n");
    }
    assert_eq!((replay::<first::sale>(&lines).run(), replay::<second::sale>(&lines).run()), (Ok(2), Ok(2)));
    let [misfit] = &replay::<cheaper::sale>(&lines).run().unwrap_err().misfits[..] else {
        panic!("expected one misfit")
    };
    assert!(misfit.contains("(50, v1)") && misfit.contains("charge"), "{misfit}");
    assert!(replay::<first::sale>("").run().unwrap_err().to_string().contains("there is no run of `sale`"));
    assert!(replay::<first::sale>("{").run().unwrap_err().to_string().starts_with("line 1: "));
    assert_eq!(harness.audit_log().await, ["anna export refused", "ada export"]);
}

#[tokio::test(start_paused = true)]
async fn the_new_body_continues_old_runs_without_its_new_steps() {
    let harness = old_runs().await;
    let engine = harness.worker().saga::<second::sale>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let old = client.find::<first::sale>("500").await.unwrap().unwrap();
    old.send(Go).await.unwrap();
    assert_eq!(outcome!(old), RunOutcome::Completed(2));
    assert_eq!(harness.remote.sent(), ["charge", "ship"]);

    // A program that knows only the new version finds old runs too.
    let other = client.find::<second::sale>("50").await.unwrap().unwrap();
    other.send(Go).await.unwrap();
    assert_eq!(outcome!(other), RunOutcome::Completed(2));

    let new = engine.start(second::sale(500)).await.unwrap();
    new.send(Go).await.unwrap();
    drop(outcome!(new));
    assert_eq!(harness.remote.sent()[3..], ["reserve", "charge", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn the_new_body_undoes_what_the_old_one_did() {
    let harness = old_runs().await;
    let engine = harness.worker().saga::<second::sale>().start().await.unwrap();
    let old = engine.find::<first::sale>("500").await.unwrap().unwrap();
    assert_done(harness.anna().cancel(old.id(), "x").await.unwrap());
    drop(outcome!(old));
    assert_eq!(harness.remote.sent(), ["charge", "refund"]);
}
