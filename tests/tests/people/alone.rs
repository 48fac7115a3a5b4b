//! One run at a time for a key.

use super::{Failed, Go, Office, a_while, done, outcome};
use crate::fixtures::{Act, reserve};
use saga_core::store::Store;
use saga_core::time::{millis, seconds};
use saga_core::{Client, RunOutcome, Saga, saga, signal};

#[saga(version = 1, owner = "desk", alone(account))]
pub async fn transfer(cx: &mut Saga, account: u32) -> Result<u32, Failed> {
    reserve(cx, "a").await?;
    signal::<Go>(cx).forever().await;
    Ok(account)
}

#[saga(version = 1, owner = "desk", alone(account = of.0), deadline = "1m")]
pub async fn closing(cx: &mut Saga, of: (u32, bool)) -> Result<bool, Failed> {
    reserve(cx, "b").await?;
    Ok(of.1)
}

fn began(office: &Office) -> Vec<String> {
    office.remote.keys("reserve").iter().map(|key| key.split(':').next().unwrap().to_owned()).collect()
}

#[tokio::test(start_paused = true)]
async fn runs_with_one_key_take_turns_in_the_order_of_their_starts_and_others_do_not_wait() {
    let office = Office::new();
    let worker = || office.worker().saga::<transfer>().start();
    let (engines, mut runs) = ([worker().await.unwrap(), worker().await.unwrap()], Vec::new());
    for (engine, account) in engines.iter().cycle().zip([1, 2, 1, 1, 1]) {
        runs.push(engine.start(transfer(account)).await.unwrap());
        a_while().await;
    }
    let ids: Vec<String> = runs.iter().map(|run| run.run().to_string()).collect();
    assert_eq!(began(&office), ids[..2]);
    saga_faults::wait_until!(
        runs[2].status().await.unwrap().to_string().contains(&format!("waits for run {}", ids[0]))
    );
    for run in runs.iter().rev() {
        run.send(Go).await.unwrap();
    }
    let sent = tokio::time::Instant::now();
    for run in runs {
        assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
    }
    assert!(sent.elapsed() < seconds(2), "each run wakes the next: {:?}", sent.elapsed());
    assert_eq!(began(&office), ids);
    a_while().await;
    assert_eq!(office.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_key_is_held_through_the_undo_and_the_loss_of_a_worker() {
    let (office, first) = (Office::new(), Office::worker);
    let (lost, client) = (first(&office).saga::<transfer>().start().await.unwrap(), Client::new(office.store.clone()));
    let held = client.start(transfer(1)).await.unwrap();
    a_while().await;
    let next = client.start(transfer(1)).await.unwrap();
    office.remote.script("unreserve", &[Act::Hang, Act::Slow(millis(150))]);
    done(office.anna().cancel(held.run(), "x").await.unwrap());
    saga_faults::wait_until!(office.remote.count("unreserve") == 1);
    drop(lost);
    let _engine = office.worker().saga::<transfer>().start().await.unwrap();
    next.send(Go).await.unwrap();
    assert_eq!(outcome!(next), RunOutcome::Completed(1));
    assert_eq!(office.remote.sent(), ["reserve", "unreserve", "unreserve", "reserve"]);
}

#[tokio::test(start_paused = true)]
async fn sagas_share_a_key_of_one_name_and_a_run_leaves_the_line_when_it_is_cancelled_or_late() {
    let office = Office::new();
    let engine = office.worker().saga::<transfer>().saga::<closing>().start().await.unwrap();
    let held = engine.start(transfer(1)).await.unwrap();
    a_while().await;
    let (late, cancelled) = (engine.start(closing((1, true))).await.unwrap(), engine.start(transfer(1)).await.unwrap());
    let last = engine.start(transfer(1)).await.unwrap();
    done(office.anna().cancel(cancelled.run(), "x").await.unwrap());
    assert!(!matches!(outcome!(late), RunOutcome::Completed(_)));
    assert!(!matches!(outcome!(cancelled), RunOutcome::Completed(_)));
    assert_eq!(office.remote.count("reserve"), 1);
    held.send(Go).await.unwrap();
    last.send(Go).await.unwrap();
    assert_eq!(outcome!(last), RunOutcome::Completed(1));
}

#[tokio::test(start_paused = true)]
async fn tenants_do_not_share_a_key() {
    let office = Office::new();
    let engine = office.worker().saga::<transfer>().start().await.unwrap();
    for tenant in ["north", "south", "north"] {
        engine.start(transfer(1)).tenant(tenant).await.unwrap();
    }
    a_while().await;
    assert_eq!(office.remote.count("reserve"), 2);
}
