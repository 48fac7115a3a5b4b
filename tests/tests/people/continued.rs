//! Old runs against new code: the replay of exported journals, and a version that continues another.

use super::{Failed, Go, Office, a_while, charge, done, outcome, ship};
use crate::fixtures::reserve;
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

/// The same shape as the first version, and another condition: only a replay can tell.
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
async fn old_runs() -> Office {
    let office = Office::new();
    let engine = office.worker().saga::<first::sale>().start().await.unwrap();
    for cents in [50, 500] {
        engine.start(first::sale(cents)).key(cents.to_string()).await.unwrap();
    }
    a_while().await;
    engine.stop(seconds(1)).await;
    office
}

#[tokio::test(start_paused = true)]
async fn a_replay_names_the_run_that_the_new_body_would_not_continue() {
    let (office, mut lines) = (old_runs().await, String::new());
    let open = RunFilter { states: open_states(), ..RunFilter::default() };
    assert!(office.anna().export(open.clone(), "x").await.unwrap().is_err(), "no value in it is masked");
    let ada = office.person("ada", Role::Admin);
    for run in ada.export(open, "before a deploy").await.unwrap().unwrap().next(9).await.unwrap() {
        lines += &(run.to_line().unwrap() + "\n");
    }
    assert_eq!((replay::<first::sale>(&lines).run(), replay::<second::sale>(&lines).run()), (Ok(2), Ok(2)));
    let [misfit] = &replay::<cheaper::sale>(&lines).run().unwrap_err().misfits[..] else { panic!("one misfit") };
    assert!(misfit.contains("(50, v1)") && misfit.contains("charge"), "{misfit}");
    assert!(replay::<first::sale>("").run().unwrap_err().to_string().contains("there is no run of `sale`"));
    assert!(replay::<first::sale>("{").run().unwrap_err().to_string().starts_with("line 1: "));
    assert_eq!(office.record().await, ["anna export refused", "ada export"]);
}

#[tokio::test(start_paused = true)]
async fn the_new_body_takes_old_runs_on_without_its_new_steps() {
    let office = old_runs().await;
    let engine = office.worker().saga::<second::sale>().start().await.unwrap();
    let client = Client::new(office.store.clone());
    let old = client.find::<first::sale>("500").await.unwrap().unwrap();
    old.send(Go).await.unwrap();
    assert_eq!(outcome!(old), RunOutcome::Completed(2));
    assert_eq!(office.remote.sent(), ["charge", "ship"]);

    // A program that knows only the new version finds old runs too.
    let other = client.find::<second::sale>("50").await.unwrap().unwrap();
    other.send(Go).await.unwrap();
    assert_eq!(outcome!(other), RunOutcome::Completed(2));

    let new = engine.start(second::sale(500)).await.unwrap();
    new.send(Go).await.unwrap();
    drop(outcome!(new));
    assert_eq!(office.remote.sent()[3..], ["reserve", "charge", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn the_new_body_undoes_what_the_old_one_did() {
    let office = old_runs().await;
    let engine = office.worker().saga::<second::sale>().start().await.unwrap();
    let old = engine.find::<first::sale>("500").await.unwrap().unwrap();
    done(office.anna().cancel(old.run(), "x").await.unwrap());
    drop(outcome!(old));
    assert_eq!(office.remote.sent(), ["charge", "refund"]);
}
