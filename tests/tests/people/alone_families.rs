//! An exclusive key has one active holder, also within a family.

use super::{Failed, Go, Office, a_while, done, outcome, ship};
use crate::fixtures::{FakeRemote, RemoteError};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{
    Engine, Made, PlainFailure, RunOutcome, Saga, Settings, StepCx, UndoCx, all, child, first, join, saga, signal,
    sleep, step,
};

/// Takes a second, and records when it begins and ends.
#[step(compensable(undo = take_back), idempotent)]
pub async fn book(cx: &StepCx<FakeRemote>, name: &str) -> Result<(), PlainFailure> {
    cx.env().note(format!("{name}("));
    tokio::time::sleep(seconds(1)).await;
    cx.env().note(")");
    Ok(())
}

pub async fn take_back(cx: &UndoCx<FakeRemote>, name: &str, _made: Made<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().note(format!("-{name}("));
    tokio::time::sleep(seconds(1)).await;
    cx.env().note(")");
    Ok(())
}

#[saga(version = 1, owner = "payments", alone(account))]
pub async fn entry(cx: &mut Saga, account: u32, name: String, pause: u32) -> Result<u32, PlainFailure> {
    book(cx, &name).await?;
    if pause > 0 {
        sleep(cx, seconds(pause)).await;
    }
    Ok(account)
}

/// Books its entries side by side, and ends after a pause.
#[saga(version = 1, owner = "payments")]
pub async fn batch(cx: &mut Saga, names: String, pause: u32) -> Result<(), PlainFailure> {
    all!(cx, name in names.chars() => { Ok(child(cx, entry(1, name.to_string(), 0)).await?) }).await?;
    sleep(cx, seconds(pause)).await;
    Ok(())
}

#[saga(version = 1, owner = "payments", alone(account))]
pub async fn statement(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    book(cx, "s").await?;
    all!(cx, names in ["ab", "cd"] => { Ok(child(cx, batch(names.to_owned(), 0)).await?) }).await?;
    Ok(account)
}

/// The child `a` loses its race, and is undone, while its sibling `b` has the key.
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

/// An unwind recalls `batch` first, whose child needs the key that the child of `late_entry` holds.
#[saga(version = 1, owner = "payments")]
pub async fn cousins(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { Ok(child(cx, late_entry()).await?) }, { Ok(child(cx, batch("a".to_owned(), 100_000)).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments", alone(account))]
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

async fn workers(office: &Office) -> [Engine<FakeRemote>; 2] {
    // In virtual time an idle worker renews every ten seconds, and these steps outlast the short lease of other tests.
    let worker = || {
        let worker = office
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

fn log(office: &Office) -> String {
    office.remote.notes().concat()
}

async fn assert_no_register_is_left(office: &Office) {
    a_while().await;
    assert_eq!(office.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn siblings_take_the_key_in_the_order_of_their_calls_and_a_stranger_waits_for_the_family() {
    let office = Office::new();
    let engines = workers(&office).await;
    let family = engines[0].start(batch("abcd".to_owned(), 100)).await.unwrap();
    a_while().await;
    let stranger = engines[1].start(entry(1, "x".to_owned(), 0)).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    assert_eq!(log(&office), "a()b()c()d()");
    done(office.anna().cancel(family.run(), "x").await.unwrap());
    assert_eq!(outcome!(stranger), RunOutcome::Completed(1));
    assert_eq!(log(&office), "a()b()c()d()-d()-c()-b()-a()x()");
    assert_no_register_is_left(&office).await;
}

#[tokio::test(start_paused = true)]
async fn cousins_borrow_the_key_of_their_ancestor_one_at_a_time_and_pass_an_older_stranger() {
    let office = Office::new();
    let engines = workers(&office).await;
    let family = engines[0].start(statement(1)).await.unwrap();
    let stranger = engines[1].start(entry(1, "x".to_owned(), 0)).await.unwrap();
    assert_eq!([outcome!(family), outcome!(stranger)], [RunOutcome::Completed(1), RunOutcome::Completed(1)]);
    let log = log(&office);
    assert!(["s()a()b()c()d()x()", "s()c()d()a()b()x()"].contains(&log.as_str()), "{log}");
    assert_no_register_is_left(&office).await;
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_a_completed_child_waits_for_the_sibling_that_has_the_key() {
    let office = Office::new();
    let engines = workers(&office).await;
    let run = engines[0].start(correction()).await.unwrap();
    tokio::time::sleep(seconds(80)).await;
    assert_eq!(log(&office), "a()b()");
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(log(&office), "a()b()-a()");
    assert_no_register_is_left(&office).await;
}

#[tokio::test(start_paused = true)]
async fn an_unwind_does_not_deadlock_on_a_cousin_that_has_not_been_recalled_yet() {
    let office = Office::new();
    let engines = workers(&office).await;
    let run = engines[0].start(cousins()).await.unwrap();
    tokio::time::sleep(seconds(60)).await;
    done(office.anna().cancel(run.run(), "x").await.unwrap());
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
    assert_eq!(log(&office), "a()b()-b()-a()");
    assert_no_register_is_left(&office).await;
}

#[tokio::test(start_paused = true)]
async fn a_child_that_cannot_be_undone_frees_the_key_when_it_ends() {
    let office = Office::new();
    let engines = workers(&office).await;
    engines[0].start(delivery()).await.unwrap();
    assert_no_register_is_left(&office).await;
    assert_eq!(office.remote.sent(), ["ship"]);
}
