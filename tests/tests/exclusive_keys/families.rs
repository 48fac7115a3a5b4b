//! An exclusive key has one active holder, even within a family.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome, ship};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{
    Engine, PlainFailure, RunOutcome, Saga, Settings, StepCx, StepOutput, UndoCx, all, child, first, join, saga,
    signal, sleep, step,
};

/// Takes one second, and logs `name(` at its start and `)` at its end.
#[step(compensable(undo = unbook), idempotent)]
pub async fn book(cx: &StepCx<FakeRemote>, name: &str) -> Result<(), PlainFailure> {
    cx.env().note(format!("{name}("));
    tokio::time::sleep(seconds(1)).await;
    cx.env().note(")");
    Ok(())
}

pub async fn unbook(cx: &UndoCx<FakeRemote>, name: &str, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().note(format!("-{name}("));
    tokio::time::sleep(seconds(1)).await;
    cx.env().note(")");
    Ok(())
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn entry(cx: &mut Saga, account: u32, name: String, pause: u32) -> Result<u32, PlainFailure> {
    book(cx, &name).await?;
    if pause > 0 {
        sleep(cx, seconds(pause)).await;
    }
    Ok(account)
}

/// Books its entries concurrently, and then sleeps for `pause` seconds.
#[saga(version = 1, owner = "payments")]
pub async fn batch(cx: &mut Saga, names: String, pause: u32) -> Result<(), PlainFailure> {
    all!(cx, name in names.chars() => { Ok(child(cx, entry(1, name.to_string(), 0)).await?) }).await?;
    sleep(cx, seconds(pause)).await;
    Ok(())
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn statement(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    book(cx, "s").await?;
    all!(cx, names in ["ab", "cd"] => { Ok(child(cx, batch(names.to_owned(), 0)).await?) }).await?;
    Ok(account)
}

/// The child `a` loses its race and has to be undone while its sibling `b` holds the key.
#[saga(version = 1, owner = "payments")]
pub async fn correction(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            first!(
                cx,
                {
                    child(cx, entry(1, "a".to_owned(), 0)).await?;
                    signal::<Go>(cx).forever().await;
                    Ok(())
                },
                {
                    sleep(cx, seconds(30)).await;
                    Ok(())
                }
            )
            .await
        },
        {
            child(cx, entry(1, "b".to_owned(), 100)).await?;
            Ok(())
        }
    )
    .await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn late_entry(cx: &mut Saga) -> Result<(), PlainFailure> {
    sleep(cx, seconds(15)).await;
    child(cx, entry(1, "b".to_owned(), 100_000)).await?;
    Ok(())
}

/// An unwind starts with `batch`. To be undone, its child needs the key that the child of `late_entry` holds.
#[saga(version = 1, owner = "payments")]
pub async fn cousins(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { Ok(child(cx, late_entry()).await?) }, { Ok(child(cx, batch("a".to_owned(), 100_000)).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments", exclusive(account))]
pub async fn dispatch(cx: &mut Saga, account: u32) -> Result<u32, Failed> {
    ship(cx).await?;
    Ok(account)
}

#[saga(version = 1, owner = "payments")]
pub async fn delivery(cx: &mut Saga) -> Result<(), saga_core::StepError<saga_core::StepError<RemoteError>>> {
    child(cx, dispatch(1)).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

async fn workers(harness: &Harness) -> [Engine<FakeRemote>; 2] {
    // Use the default lease. In virtual time an idle worker renews only every ten seconds, and these steps last longer
    // than the short lease that other tests use.
    let worker = || {
        let worker = harness
            .worker()
            .settings(Settings::default())
            .saga::<entry>()
            .saga::<batch>()
            .saga::<statement>()
            .saga::<correction>();
        worker.saga::<late_entry>().saga::<cousins>().saga::<dispatch>().saga::<delivery>().start()
    };
    [worker().await.unwrap(), worker().await.unwrap()]
}

fn log(harness: &Harness) -> String {
    harness.remote.notes().concat()
}

async fn assert_no_register_is_left(harness: &Harness) {
    let_workers_run().await;
    assert_eq!(harness.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn siblings_get_the_key_in_call_order_before_unrelated_runs() {
    let harness = Harness::new();
    let engines = workers(&harness).await;
    let family = engines[0].start(batch("abcd".to_owned(), 100)).await.unwrap();
    let_workers_run().await;
    let unrelated = engines[1].start(entry(1, "x".to_owned(), 0)).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    assert_eq!(log(&harness), "a()b()c()d()");
    assert_done(harness.anna().cancel(family.id(), "x").await.unwrap());
    assert_eq!(outcome!(unrelated), RunOutcome::Completed(1));
    assert_eq!(log(&harness), "a()b()c()d()-d()-c()-b()-a()x()");
    assert_no_register_is_left(&harness).await;
}

#[tokio::test(start_paused = true)]
async fn descendants_borrow_an_ancestors_key_one_at_a_time() {
    let harness = Harness::new();
    let engines = workers(&harness).await;
    let family = engines[0].start(statement(1)).await.unwrap();
    let unrelated = engines[1].start(entry(1, "x".to_owned(), 0)).await.unwrap();
    assert_eq!([outcome!(family), outcome!(unrelated)], [RunOutcome::Completed(1), RunOutcome::Completed(1)]);
    let log = log(&harness);
    // Siblings keep their order, but cousins that start at the same time have none.
    let without = |[first, second]: [&str; 2]| log.replace(first, "").replace(second, "");
    assert_eq!([["c()", "d()"], ["a()", "b()"]].map(without), ["s()a()b()x()", "s()c()d()x()"], "{log}");
    assert_eq!(log.matches("()").count(), 6, "{log}");
    assert_no_register_is_left(&harness).await;
}

#[tokio::test(start_paused = true)]
async fn undoing_a_child_waits_for_the_sibling_that_holds_the_key() {
    let harness = Harness::new();
    let engines = workers(&harness).await;
    let run = engines[0].start(correction()).await.unwrap();
    tokio::time::sleep(seconds(80)).await;
    assert_eq!(log(&harness), "a()b()");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(log(&harness), "a()b()-a()");
    assert_no_register_is_left(&harness).await;
}

#[tokio::test(start_paused = true)]
async fn an_unwind_does_not_deadlock_on_a_cousin_that_holds_the_key() {
    let harness = Harness::new();
    let engines = workers(&harness).await;
    let run = engines[0].start(cousins()).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(log(&harness), "a()b()-b()-a()");
    assert_no_register_is_left(&harness).await;
}

#[tokio::test(start_paused = true)]
async fn an_irreversible_child_releases_the_key_when_it_ends() {
    let harness = Harness::new();
    let engines = workers(&harness).await;
    engines[0].start(delivery()).await.unwrap();
    assert_no_register_is_left(&harness).await;
    assert_eq!(harness.remote.sent(), ["ship"]);
}
