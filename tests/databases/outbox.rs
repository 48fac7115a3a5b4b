//! The outbox: the messages of a committed step are delivered at least once, in order within each key.

use super::messages::write;
use crate::database::{Database, StepTransaction, Store, publish};
use saga_core::outbox::{Message, Outbox, Publish, PublishError, Relay, RelaySettings, conformance};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, Settings, StepCx, saga, step};
use saga_faults::wait_until;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Publishes two messages, then fails if `declined` is set.
#[step(transactional, irreversible)]
pub async fn notify_kitchen(
    cx: &StepCx<Store>,
    tx: &mut StepTransaction,
    table: &str,
    declined: bool,
) -> Result<(), PlainFailure> {
    for word in ["cook", "serve"] {
        let published = publish(tx, "kitchen", table, &format!("{} {word}", cx.run())).await;
        published.map_err(|error| PlainFailure::transient(error.to_string()))?;
    }
    if declined { Err(PlainFailure::refused("declined")) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn meal(cx: &mut Saga, table: String, declined: bool) -> Result<(), PlainFailure> {
    notify_kitchen(cx, &table, declined).await?;
    Ok(())
}

/// Records the messages that it receives. Every third delivery arrives but reports an error, and every seventh is lost.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<(u64, Vec<Message>)>>);

impl Kitchen {
    fn received(&self) -> Vec<Message> {
        self.0.lock().unwrap().1.clone()
    }
}

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        tokio::time::sleep(Duration::from_millis(2)).await;
        let mut received = self.0.lock().unwrap();
        received.0 += 1;
        let count = received.0;
        if count.is_multiple_of(7) {
            return Err("the kitchen is closed".into());
        }
        received.1.push(message.clone());
        if count.is_multiple_of(3) { Err("no acknowledgement".into()) } else { Ok(()) }
    }
}

async fn engine(store: &Store) -> Engine<Store> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    Engine::builder(Arc::new(store.clone()), store.clone()).settings(settings).saga::<meal>().start().await.unwrap()
}

fn fast_settings() -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(20));
    settings
}

#[tokio::test(flavor = "multi_thread")]
async fn committed_messages_arrive_at_least_once_in_key_order() {
    deliver_the_messages_of_many_runs(&Database::open().await).await;
}

pub(crate) async fn deliver_the_messages_of_many_runs(db: &Database) {
    let store = db.store.clone();
    let engine = engine(&store).await;
    let kitchen = Kitchen::default();
    let relays = [(); 2].map(|()| Relay::start(store.clone(), kitchen.clone(), fast_settings()));
    let mut runs = Vec::new();
    for number in 0..60 {
        runs.push((
            number % 3 == 0,
            engine.start(meal(format!("table {}", number % 4), number % 3 == 0)).await.unwrap(),
        ));
    }
    let mut expected = Vec::new();
    for (declined, run) in &runs {
        let outcome = run.outcome().await.unwrap();
        assert_eq!(matches!(outcome, RunOutcome::Refused(_)), *declined);
        if !declined {
            expected.extend(["cook", "serve"].map(|word| format!("{} {word}", run.id())));
        }
    }
    wait_until!(db.count("saga_outbox").await == 0, seconds = 60);
    for relay in relays {
        relay.stop().await;
    }
    let received = kitchen.received();
    let mut first = Vec::new();
    let mut latest: HashMap<&str, u64> = HashMap::new();
    for message in &received {
        let seen = first.iter().any(|known: &&Message| known.id == message.id);
        let latest = latest.entry(&message.key).or_default();
        // A key's numbering restarts once it has no messages.
        let follows = message.number == *latest + 1 || message.number == 1 || seen;
        assert!(follows, "{message:?} arrived after number {latest} of its key");
        if !seen {
            *latest = message.number;
            first.push(message);
        }
    }
    let mut bodies: Vec<String> =
        first.iter().map(|message| String::from_utf8(message.body.clone()).unwrap()).collect();
    for run in runs.iter().filter(|(declined, _)| !declined).map(|(_, run)| run.id()) {
        let at = |word: &str| bodies.iter().position(|known| *known == format!("{run} {word}"));
        assert!(at("cook") < at("serve"), "{run} was served before it was cooked");
    }
    bodies.sort();
    expected.sort();
    assert_eq!(bodies, expected, "exactly the messages of committed steps arrive");
    assert!(received.len() > first.len(), "some arrived twice");
}

#[tokio::test(flavor = "multi_thread")]
async fn undelivered_message_is_retried_and_blocks_only_its_key() {
    let db = Database::open().await;
    let store = db.store.clone();
    let other = db.reopen().await;
    let engine = engine(&store).await;
    for table in ["a", "b"] {
        let _ = engine.start(meal(table.to_owned(), false)).await.unwrap().outcome().await.unwrap();
    }
    let summaries = |messages: &[Message]| {
        let mut summaries: Vec<String> = messages
            .iter()
            .map(|message| format!("{}{} try {}", message.key, message.number, message.attempt))
            .collect();
        summaries.sort();
        summaries
    };
    let hold = Duration::from_millis(600);
    let taken = store.take("", 9, hold).await.unwrap();
    assert_eq!(summaries(&taken), ["a1 try 1", "b1 try 1"], "the first of each key");
    assert!(other.take("", 9, hold).await.unwrap().is_empty(), "they are leased");
    let a = taken.iter().find(|message| message.key == "a").unwrap();
    other.delivered(vec![a.delivery()]).await.unwrap();
    assert_eq!(summaries(&other.take("", 9, hold).await.unwrap()), ["a2 try 1"], "the next of that key can go");
    tokio::time::sleep(hold).await;
    assert_eq!(
        summaries(&other.take("", 9, hold).await.unwrap()),
        ["a2 try 2", "b1 try 2"],
        "their leases have expired"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn outbox_passes_the_conformance_suite() {
    let db = Database::open().await;
    let store = db.store.clone();
    let write = async |key: &str| write(&store, &[(key, "soup")]).await;
    conformance::check(&store, &write).await.unwrap();
    conformance::dead_letters(&store, &write).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undelivered_message_belongs_to_the_tenant_of_its_run() {
    use saga_core::operator::{Access, Identity, OperatorClient, Role};
    let db = Database::open().await;
    let store = db.store.clone();
    let engine = engine(&store).await;
    let mut runs = Vec::new();
    for tenant in ["acme", "globex"] {
        let run = engine.start(meal(tenant.to_owned(), false)).tenant(tenant).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
        runs.push(run.id());
    }
    for message in store.take("", 9, Duration::from_secs(600)).await.unwrap() {
        let dead = saga_core::outbox::AfterFailure::Dead { holds_key: true };
        store.undelivered(message.delivery(), "refused".to_owned(), dead).await.unwrap();
    }
    let sam = Identity::new(saga_faults::person("sam", Role::Operator), Access::all().with_tenants(["acme"]));
    let sam = OperatorClient::new(Arc::new(store.clone())).operator_for(sam);
    let rows = sam.undelivered(saga_core::store::Page::first(9)).await.unwrap();
    let [message] = &sam.message_details(rows).await.unwrap()[..] else { panic!("expected one message") };
    assert_eq!((message.run, message.tenant.as_deref()), (Some(runs[0]), Some("acme")));
    assert!(message.body.contains(&format!("{} cook", runs[0])), "{}", message.body);
}
