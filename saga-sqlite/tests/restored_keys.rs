//! The keys of each kind of branch, after a restore, a rewind and an upgrade. None of this depends on the database.

use crate::database::{Database, Store};
use crate::databases::restores::{Provider, await_all_runs, book, booking, payroll, tour};
use saga_core::journal::Decision;
use saga_core::operator::{Operator, OperatorClient, Report, Reported, Role};
use saga_core::schedule::ScheduledTime;
use saga_core::store::Page;
use saga_core::store::audit::ActorKind;
use saga_core::time::{days, millis};
use saga_core::{
    CallNumber, Client, Engine, KeyForm, PlainFailure, RunsOn, Saga, Start, StepCx, all, child, cron, first, join,
    new_uuid, saga, sleep, step, undo_on_error,
};
use saga_faults::{person, wait_for, wait_until};
use std::collections::BTreeMap;
use std::sync::Arc;

type Keys = BTreeMap<String, String>;

async fn worker<S: RunsOn<Provider>>(store: &Store, provider: &Provider) -> Engine<Provider> {
    Engine::builder(Arc::new(store.clone()), provider.clone()).saga::<S>().saga::<booking>().start().await.unwrap()
}

async fn finish<S: RunsOn<Provider>>(store: &Store, provider: Provider) -> Keys {
    let engine = worker::<S>(store, &provider).await;
    await_all_runs(&engine).await;
    provider.keys()
}

async fn started<S: RunsOn<Provider>>(start: Start<S>) -> Database {
    let db = Database::open().await;
    Client::new(Arc::new(db.store.clone())).start(start).await.unwrap();
    db
}

/// Executes a run before and after a restore, with these orders of replies.
async fn twice<S: RunsOn<Provider>>(start: Start<S>, before: [&'static str; 2], after: [&'static str; 2]) -> [Keys; 2] {
    let db = started(start).await;
    let (restored, _guard) = db.copy().await;
    let provider = |order| Provider::new(KeyForm::Uuid, Some(order));
    [finish::<S>(&db.store, provider(before)).await, finish::<S>(&restored, provider(after)).await]
}

fn admin(store: &Store, kind: ActorKind) -> Operator {
    let mut principal = person("ada", Role::Admin);
    principal.actor.kind = kind;
    OperatorClient::new(Arc::new(store.clone())).operator(principal)
}

#[saga(version = 1, owner = "travel")]
async fn nested(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, day in 0..3_u32, at most 2 => {
        book(cx, &format!("day {day}")).await?;
        all!(cx, guest in 0..2_u32 => {
            book(cx, &format!("meal {day}.{guest}")).await?;
            Ok(())
        })
        .await?;
        Ok(())
    })
    .await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_fan_outs_keep_their_keys() {
    let [lost, repeated] = twice(nested(), ["day 0", "meal 2.1"], ["day 1", "meal 2.1"]).await;
    assert_eq!((lost.len(), lost), (9, repeated));
}

#[saga(version = 1, owner = "travel")]
async fn race(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(
        cx,
        {
            book(cx, "taxi").await?;
            book(cx, "ride").await?;
            Ok(())
        },
        {
            book(cx, "bus").await?;
            for stop in 0..9_u32 {
                book(cx, &format!("stop {stop}")).await?;
            }
            sleep(cx, days(1)).await;
            Ok(())
        }
    )
    .await?;
    book(cx, "hotel").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn step_after_a_race_keeps_its_key_however_far_the_loser_got() {
    let [lost, repeated] = twice(race(), ["taxi", "stop 8"], ["bus", "ride"]).await;
    assert_eq!([&lost["ride"], &lost["hotel"]], [&repeated["ride"], &repeated["hotel"]]);
}

#[saga(version = 1, owner = "travel")]
async fn fallback(cx: &mut Saga) -> Result<(), PlainFailure> {
    let booked = undo_on_error!(cx, {
        all!(cx, item in ["a!", "b", "c", "d", "e", "f", "g"], at most 2 => {
            book(cx, item).await?;
            Ok(())
        })
        .await
    })
    .await;
    if booked.is_err() {
        book(cx, "train").await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn step_after_a_failed_fan_out_keeps_its_key_however_many_branches_started() {
    let [lost, repeated] = twice(fallback(), ["a!", "g"], ["b", "a!"]).await;
    assert_eq!(lost["train"], repeated["train"]);
}

#[step(read_only, idempotent)]
async fn is_ready(cx: &StepCx<Provider>) -> Result<bool, PlainFailure> {
    let is_ready = cx.env().keys().contains_key("job");
    cx.env().receive("job", "finished".to_owned());
    Ok(is_ready)
}

#[saga(version = 1, owner = "travel")]
async fn polling(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            book(cx, "room").await?;
            Ok(())
        },
        {
            while !*is_ready(cx).await? {
                sleep(cx, millis(1)).await;
            }
            book(cx, "visa").await?;
            Ok(())
        }
    )
    .await?;
    book(cx, "flight").await?;
    child(cx, booking("seat".to_owned())).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn branch_that_polls_less_often_shifts_no_key() {
    let (db, provider) = (started(polling()).await, Provider::new(KeyForm::Long, None));
    let (restored, _guard) = db.copy().await;
    let lost = finish::<polling>(&db.store, provider.clone()).await;
    assert_eq!((lost.len(), lost), (5, finish::<polling>(&restored, provider).await));
}

fn positional(keys: &Keys) -> Vec<&str> {
    keys.iter().filter(|(_, key)| key.contains(":p")).map(|(item, _)| item.as_str()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn only_calls_whose_numbers_can_vary_have_positions_and_only_in_new_runs() {
    for (rules, expected) in [(3, &["deposit", "fare", "guide!", "void deposit", "void fare"][..]), (2, &[])] {
        let db = started(tour()).await;
        let body = format!(r#"CAST(replace(CAST(body AS TEXT), '"rules":4', '"rules":{rules}') AS BLOB)"#);
        db.change(&format!("UPDATE saga_journal SET body = {body}")).await;
        assert_eq!(positional(&finish::<tour>(&db.store, Provider::new(KeyForm::Long, None)).await), expected);
        // Earlier workers expect a string, and so refuse these entries.
        let refused = db.count(r#"saga_journal WHERE CAST(body AS TEXT) LIKE '%"key":{"positional":%'"#).await;
        assert_eq!(refused as usize, expected.iter().filter(|item| !item.starts_with("void")).count());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lookups_searches_and_reports_resolve_every_key() {
    for form in [KeyForm::Long, KeyForm::Short, KeyForm::Uuid] {
        let db = started(tour()).await;
        let (keys, bank) =
            (finish::<tour>(&db.store, Provider::new(form, None)).await, admin(&db.store, ActorKind::Key));
        for item in ["flight", "fare", "deposit", "seat"] {
            let (key, undo) = (&keys[item], &keys[&format!("void {item}")]);
            let effect = bank.effect(&key.to_uppercase()).await.unwrap().unwrap();
            assert_eq!([&effect.key_in(form), &effect.undo_key_in(form)], [key, undo]);
            assert_eq!(bank.undone_effect(undo).await.unwrap().as_ref(), Some(&effect));
            assert_eq!(bank.search(key).await.unwrap().runs[0].run, effect.run);
        }
        let db = started(nested()).await;
        let keys = finish::<nested>(&db.store, Provider::new(form, None)).await;
        let report = Report::applied::<book>(&keys["meal 1.1"], &());
        assert_eq!(admin(&db.store, ActorKind::Key).report(report).await.unwrap(), Reported::Agrees);
    }
}

#[saga(version = 1, owner = "travel")]
async fn offer(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { book(cx, "flight").await.map(drop).map_err(Into::into) }, {
        book(cx, "room").await?;
        let voucher = new_uuid(cx).await;
        book(cx, &voucher.to_string()).await?;
        child(cx, booking("seat".to_owned())).await?;
        book(cx, "deposit").await?;
        Ok(())
    })
    .await?;
    sleep(cx, days(1)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rewind_gets_new_keys_at_the_same_positions() {
    let (db, provider) = (Database::open().await, Provider::new(KeyForm::Long, None));
    let (engine, ada) = (worker::<offer>(&db.store, &provider).await, admin(&db.store, ActorKind::Person));
    let run = engine.start(offer()).await.unwrap().id();
    let after_pass = async |pass| {
        wait_until!(db.count("saga_journal WHERE kind = 'wait_started'").await == pass);
        provider.keys()
    };
    let first = after_pass(1).await;
    let preview = ada.preview_rewind(run, CallNumber(0)).await.unwrap();
    assert!(ada.rewind(&preview, "wrong dates").await.unwrap().is_accepted());
    let second = after_pass(2).await;
    assert!(["seat", "deposit"].iter().all(|item| first[*item] != second[*item]), "{second:#?}");
    assert_eq!(second.keys().filter(|item| item.parse::<uuid::Uuid>().is_ok()).count(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn backfill_of_a_purged_time_gets_new_keys() {
    let (db, provider) = (Database::open().await, Provider::new(KeyForm::Long, None));
    let (engine, ada) = (worker::<payroll>(&db.store, &provider).await, admin(&db.store, ActorKind::Person));
    let schedule = engine.schedule("payroll", cron!("0 0 1 1 *", "UTC"), payroll(ScheduledTime::EACH));
    let (schedule, mut earlier) = (schedule.await.unwrap(), Keys::new());
    for _ in 0..2 {
        schedule.backfill(std::time::UNIX_EPOCH + days(1), std::time::UNIX_EPOCH + days(400)).await.unwrap();
        wait_for!(ada.purge(millis(1), "retention").await.unwrap().unwrap().pop());
        assert_ne!(std::mem::replace(&mut earlier, provider.keys()), provider.keys());
    }
}

#[step(irreversible, retriable, idempotent(key))]
async fn pay(cx: &StepCx<Provider>) -> Result<(), PlainFailure> {
    cx.env().receive(&format!("payment {}", cx.attempt()), cx.key_in(KeyForm::Short));
    if cx.attempt() == 1 { Err(PlainFailure::refused("no funds")) } else { Ok(()) }
}

#[step(irreversible, idempotent)]
async fn depart(_cx: &StepCx<Provider>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "travel")]
async fn paid_race(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(
        cx,
        {
            book(cx, "taxi").await?;
            Ok(())
        },
        {
            for stop in 0..9_u32 {
                book(cx, &format!("stop {stop}")).await?;
            }
            sleep(cx, days(1)).await;
            Ok(())
        }
    )
    .await?;
    depart(cx).await?;
    pay(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn renewed_key_does_not_depend_on_the_call_number() {
    let db = started(paid_race()).await;
    let (restored, _guard) = db.copy().await;
    let renew = async |store: &Store, order| {
        let provider = Provider::new(KeyForm::Long, order);
        let engine = worker::<paid_race>(store, &provider).await;
        let review = wait_for!(engine.reviews(Page::first(1)).await.unwrap().pop());
        let ada = admin(store, ActorKind::Person);
        assert!(
            ada.decide(review.run, review.review, Decision::MarkNotApplied, "funded", None)
                .await
                .unwrap()
                .is_accepted()
        );
        await_all_runs(&engine).await;
        [1, 2].map(|attempt| provider.keys()[&format!("payment {attempt}")].clone())
    };
    let keys = renew(&db.store, Some(["taxi", "stop 8"])).await;
    assert_eq!(renew(&restored, None).await, keys);
    let bank = admin(&restored, ActorKind::Key);
    assert_eq!(bank.report(Report::applied::<pay>(&keys[1], &())).await.unwrap(), Reported::Agrees);
    let replaced = bank.report(Report::applied::<pay>(&keys[0], &())).await.unwrap();
    assert!(matches!(replaced, Reported::Contradicts { .. }), "{replaced:?}");
}
