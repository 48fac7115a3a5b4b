//! Work that is repeated after a restore has the same keys. Each test runs a store and its backup, and compares them.

use super::messages::LONG;
use crate::database::{Database, StepTransaction, Store, publish};
use saga_core::outbox::{Delivery, Outbox as _};
use saga_core::schedule::ScheduledTime;
use saga_core::store::{Page, RunFilter};
use saga_core::time::millis;
use saga_core::{
    Client, Engine, KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, cron, join,
    new_uuid, saga, start_detached, step,
};
use saga_faults::wait_until;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

/// Records the key of each request. It refuses the items that end with `!`.
#[derive(Clone)]
pub(crate) struct Provider {
    form: KeyForm,
    /// It answers the first item only after it has received the second.
    order: Option<[&'static str; 2]>,
    keys: Arc<Mutex<BTreeMap<String, String>>>,
}

impl Provider {
    pub(crate) fn new(form: KeyForm, order: Option<[&'static str; 2]>) -> Provider {
        Provider { form, order, keys: Arc::default() }
    }

    pub(crate) fn receive(&self, item: &str, key: String) {
        self.keys.lock().unwrap().insert(item.to_owned(), key);
    }

    /// Returns the latest key of each item. No two items may share one.
    pub(crate) fn keys(&self) -> BTreeMap<String, String> {
        let keys = self.keys.lock().unwrap().clone();
        assert_eq!(BTreeSet::from_iter(keys.values()).len(), keys.len(), "{keys:#?}");
        keys
    }
}

#[step(compensable(undo = void), idempotent(key))]
pub(crate) async fn book(cx: &StepCx<Provider>, item: &str) -> Result<(), PlainFailure> {
    let provider = cx.env();
    provider.receive(item, cx.key_in(provider.form));
    if let Some([_, awaited]) = provider.order.filter(|[slow, _]| *slow == item) {
        wait_until!(provider.keys().contains_key(awaited));
    }
    if item.ends_with('!') { Err(PlainFailure::refused("sold out")) } else { Ok(()) }
}

async fn void(cx: &UndoCx<Provider>, item: &str, _output: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().receive(&format!("void {item}"), cx.undo_key_in(cx.env().form));
    Ok(())
}

#[saga(version = 1, owner = "travel")]
pub(crate) async fn booking(cx: &mut Saga, item: String) -> Result<(), PlainFailure> {
    book(cx, &item).await?;
    Ok(())
}

#[saga(version = 1, owner = "travel", after_undo = booking("apology".to_owned()))]
pub(crate) async fn tour(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(
        cx,
        {
            book(cx, "flight").await?;
            book(cx, "fare").await?;
            child(cx, booking("seat".to_owned())).await?;
            Ok(())
        },
        {
            book(cx, "room").await?;
            book(cx, "deposit").await?;
            let voucher = new_uuid(cx).await;
            child(cx, booking(voucher.to_string())).await?;
            Ok(())
        }
    )
    .await?;
    book(cx, "guide!").await?;
    Ok(())
}

#[saga(version = 1, owner = "travel", keeps(book), allow(busy_loop))]
pub(crate) async fn membership(cx: &mut Saga, month: u32) -> Result<(), PlainFailure> {
    book(cx, &format!("month {month}")).await?;
    if month < 3 {
        return continue_as_new(cx, membership(month + 1)).await;
    }
    start_detached(cx, tour()).await;
    Ok(())
}

pub(crate) async fn await_all_runs(client: &Client) {
    let runs = async || client.runs(RunFilter::default(), Page::first(99)).await.unwrap();
    wait_until!(runs().await.iter().all(|run| run.state.is_terminal()), seconds = 60);
}

#[tokio::test(flavor = "multi_thread")]
async fn turns_children_branches_and_undos_get_the_same_keys() {
    let db = Database::open().await;
    let run = async |store: &Store, order| {
        let provider = Provider::new(KeyForm::Short, order);
        let engine = Engine::builder(Arc::new(store.clone()), provider.clone()).saga_with_children::<membership>();
        let engine = engine.start().await.unwrap();
        await_all_runs(&engine).await;
        engine.stop(LONG).await;
        provider.keys()
    };
    run(&db.store, None).await;
    Client::new(Arc::new(db.store.clone())).start(membership(1)).await.unwrap();
    let (restored, _guard) = db.copy().await;
    let lost = run(&db.store, Some(["flight", "deposit"])).await;
    // Three months, six bookings with their undos, the guide and the apology.
    assert_eq!(lost.len(), 17, "{lost:#?}");
    assert_eq!(run(&restored, Some(["room", "fare"])).await, lost);
}

#[saga(version = 1, owner = "finance")]
pub(crate) async fn payroll(cx: &mut Saga, time: ScheduledTime) -> Result<(), PlainFailure> {
    book(cx, &time.to_string()).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_runs_get_the_same_keys_but_not_those_of_another_store() {
    let (db, staging) = (Database::open().await, Database::open().await);
    for store in [&staging.store, &db.store] {
        let (client, start) = (Client::new(Arc::new(store.clone())), payroll(ScheduledTime::EACH));
        client.schedule("payroll", cron!("* * * * * *", "UTC"), start).await.unwrap();
    }
    let (restored, _guard) = db.copy().await;
    let run = async |store: &Store, time: Option<&String>| {
        let provider = Provider::new(KeyForm::Long, None);
        let engine =
            Engine::builder(Arc::new(store.clone()), provider.clone()).saga::<payroll>().start().await.unwrap();
        let find = || provider.keys().into_iter().find(|(sent, _)| time.is_none_or(|time| time == sent));
        wait_until!(find().is_some(), seconds = 60);
        engine.stop(millis(100)).await;
        find().unwrap()
    };
    let (time, key) = run(&db.store, None).await;
    assert_eq!(run(&restored, Some(&time)).await.1, key);
    assert_ne!(run(&staging.store, Some(&time)).await.1, key);
}

#[step(transactional, compensable(undo = retract))]
pub(crate) async fn announce(_cx: &StepCx<Store>, tx: &mut StepTransaction, round: u32) -> Result<(), PlainFailure> {
    for (key, text) in [("a", "first"), ("a", "second"), ("b", "third")] {
        publish(tx, "news", key, &format!("{text} {round}")).await.unwrap();
    }
    Ok(())
}

async fn retract(
    _cx: &StepCx<Store>,
    tx: &mut StepTransaction,
    round: u32,
    _output: Option<&()>,
) -> Result<(), PlainFailure> {
    publish(tx, "news", "a", &format!("retraction {round}")).await.unwrap();
    Ok(())
}

#[saga(version = 1, owner = "press")]
pub(crate) async fn rumour(cx: &mut Saga) -> Result<(), PlainFailure> {
    announce(cx, 1).await?;
    announce(cx, 2).await?;
    Err(PlainFailure::refused("untrue"))
}

#[tokio::test(flavor = "multi_thread")]
async fn outbox_messages_get_the_same_ids() {
    let db = Database::open().await;
    Client::new(Arc::new(db.store.clone())).start(rumour()).await.unwrap();
    let (restored, _guard) = db.copy().await;
    let run = async |store: &Store| {
        let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<rumour>().start().await.unwrap();
        await_all_runs(&engine).await;
        let mut bodies = BTreeMap::new();
        while let Some(message) = store.take("", 1, LONG).await.unwrap().pop() {
            store.delivered(vec![Delivery { message: message.id, attempt: message.attempt }]).await.unwrap();
            bodies.insert(message.id, message.body);
        }
        bodies
    };
    let lost = run(&db.store).await;
    assert_eq!(lost.len(), 8);
    assert_eq!(run(&restored).await, lost);
}
