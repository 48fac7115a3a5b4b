//! What commit 3d57176 left in a store is there, and every run goes on, with the library as it is now.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test that ends is a test that says so")]

use saga_cluster::Cluster;
use saga_core::journal::{Decision, SET_ASIDE};
use saga_core::operator::{Answer, Role};
use saga_core::outbox::{Message, Outbox, Publish, PublishError};
use saga_core::store::{Page, QuestionFilter, Refused, RunFilter, audit::AuditFilter};
use saga_core::{Client, ClientError, Payload, RunOutcome};
use saga_postgres::sqlx::{Connection as _, PgConnection, query_scalar};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use stored_runs::order::{Address, Answered, CARD, Go, Order, Refusal};
use stored_runs::place::{Has, Opened, Place, Turned};
use stored_runs::sagas::{family, letter, parcel, waits};
use stored_runs::told;
use stored_runs::world::{Ledger, World};
use tokio::sync::mpsc;

/// The name of each run, what it has come to in the end, and what is left of its effects.
const ENDS: &[(&str, &str, &str)] = &[
    // These had ended.
    ("completed", "completed", "charge, deliver, reserve, ship"),
    ("completed-south", "completed", "charge, deliver, reserve, ship"),
    ("answered", "completed", "mark, reserve"),
    ("parent", "completed", "charge, mark"),
    ("parent-refused", "refused", "charge undone, mark undone"),
    ("refused", "refused", "charge undone, reserve undone"),
    ("turned-away", "refused", ""),
    ("kept", "refused", "archive"),
    ("cancelled", "cancelled", "mark undone"),
    ("abandoned", "abandoned", "write_letter"),
    ("settled", "completed", "write_letter"),
    ("entered-1", "completed", ""),
    ("entered-2", "completed", ""),
    ("entered-3", "completed", ""),
    ("struck-out", "refused", ""),
    // Their worker was killed.
    ("interrupted", "completed", "charge, deliver, reserve, ship"),
    ("killed-before-reserve", "completed", "charge, deliver, reserve, ship"),
    ("killed-after-reserve", "completed", "charge, deliver, reserve, ship"),
    ("killed-before-charge", "completed", "charge, deliver, reserve, ship"),
    ("killed-after-charge", "completed", "charge, deliver, reserve, ship"),
    ("killed-in-ship", "completed", "charge, deliver, reserve, ship"),
    ("killed-in-deliver", "completed", "charge, deliver, reserve, ship"),
    ("killed-in-undo", "refused", "charge undone, reserve undone"),
    ("killed-beside", "completed", "charge, mark, reserve"),
    ("killed-in-child", "completed", "charge, mark"),
    ("killed-in-enter", "completed", ""),
    // They rested.
    ("asleep", "completed", "mark, reserve"),
    ("overdue", "cancelled", "reserve undone"),
    ("waiting", "completed", "mark, reserve"),
    ("signal-early", "completed", "mark, reserve"),
    ("signal-arrived", "completed", "mark, reserve"),
    ("cancel-arrived", "cancelled", "mark undone"),
    ("batch-1", "cancelled", "mark undone"),
    ("batch-2", "cancelled", "mark undone"),
    ("child-done", "refused", "charge undone, mark undone"),
    ("paused", "completed", "mark"),
    // People were asked.
    ("in-review", "completed", "write_letter"),
    ("decision-arrived", "refused", "write_letter undone"),
    ("undo-refused", "refused", "write_letter undone"),
    ("two-people", "refused", "sign undone"),
    ("crashes", "completed", "mark"),
    ("shelved", "completed", "mark"),
    ("coded", "completed", "charge, deliver, reserve, ship"),
];

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_sqlite_file_go_on() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("sagas.sqlite");
    fs::copy(data("sqlite").join("sagas.sqlite"), &file).unwrap();
    go_on(&Place::File(file), "sqlite", folder.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_in_a_postgresql_database_go_on() {
    let folder = tempfile::tempdir().unwrap();
    let server = Cluster::start().unwrap();
    let dump = data("postgres").join("sagas.sql");
    let load = format!("psql --quiet --no-psqlrc --set=ON_ERROR_STOP=1 '{}' >/dev/null", server.url());
    let loaded = server.shell(&load).stdin(fs::File::open(dump).unwrap()).output().unwrap();
    assert!(loaded.status.success(), "{}", String::from_utf8_lossy(&loaded.stderr));
    go_on(&Place::Server(server.url()), "postgres", folder.path()).await;
}

fn data(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(kind)
}

async fn go_on(place: &Place, kind: &str, folder: &Path) {
    let file = folder.join("ledger.txt");
    fs::copy(data(kind).join("ledger.txt"), &file).unwrap();
    let ledger = Ledger::at(&file);
    let written = fs::read_to_string(data(kind).join("told.txt")).unwrap();
    let (messages, lines): (Vec<&str>, Vec<&str>) = written.lines().partition(|line| line.starts_with("message "));
    let opened = place.open().await.unwrap();

    let last = opened.store().audit(AuditFilter { newest_first: true, ..AuditFilter::default() }, 0, 1).await.unwrap();
    #[cfg(feature = "keys-expire")]
    let opened = crate::open_an_hour_after(place, last[0].recorded.at).await;
    let now = opened.store().now().await.unwrap();
    assert!(now > last[0].recorded.at, "the clock stands at {now}, before the data was written: no lease ends");
    everything_is_there(&opened, &lines).await;
    starts_and_pages_know_it(&opened).await;
    people_answer(&opened).await;
    let worker = opened.work(World::new(ledger.clone()), Has::All, Duration::from_secs(10), true).await.unwrap();
    let delivered = deliver(&opened, messages.len() + 1).await;
    all_end(&opened, &ledger).await;
    assert!(worker.stop().await);

    let new: Vec<&String> = delivered.iter().filter(|line| !messages.contains(&line.as_str())).collect();
    assert!(matches!(new[..], [new] if new.ends_with("\"killed-in-enter\" entered")), "{new:?}");
    for key in ["north", "south"] {
        let of = |line: &&str| line.split(' ').nth(2) == Some(key);
        let expected: Vec<&str> = messages.iter().copied().filter(of).collect();
        let delivered: Vec<&str> = delivered.iter().map(String::as_str).filter(of).collect();
        assert_eq!(delivered[..expected.len()], expected, "in their order");
    }
    assert_eq!(entries(place).await, ["entered-1", "entered-2", "entered-3", "killed-in-enter"]);
    outcomes_can_be_read(&opened, &ledger).await;
    let now = told::lines(&*opened.store()).await.unwrap();
    let changed: Vec<&str> = lines.into_iter().filter(|line| told::is_history(line) && !has(&now, line)).collect();
    assert!(changed.is_empty(), "history has changed; these lines are gone:\n{}", changed.join("\n"));
    chain_holds(&opened).await;
}

fn has(lines: &[String], line: &str) -> bool {
    lines.iter().any(|other| other == line)
}

/// Nothing is missing and nothing has changed, before anybody does anything.
async fn everything_is_there(opened: &Opened, expected: &[&str]) {
    let now = told::lines(&*opened.store()).await.unwrap();
    let missing: Vec<&str> = expected.iter().copied().filter(|line| !has(&now, line)).collect();
    let new: Vec<&str> = now.iter().map(String::as_str).filter(|line| !expected.contains(line)).collect();
    let (missing, new) = (missing.join("\n"), new.join("\n"));
    assert!(missing.is_empty() && new.is_empty(), "these lines are gone:\n{missing}\nand these have come:\n{new}");
    chain_holds(opened).await;

    let open = opened.store().questions(QuestionFilter::default(), Page::first(100)).await.unwrap();
    let mut asked: Vec<_> = open.iter().map(|question| (question.review.run, question.review.review)).collect();
    let notices = opened.store().notices(Duration::from_secs(1), 100).await.unwrap();
    let mut told: Vec<_> = notices.iter().map(|notice| (notice.run, notice.review)).collect();
    asked.sort();
    told.sort();
    assert_eq!(told, asked, "whoever is asked is told");
}

/// The record of what people did is whole.
async fn chain_holds(opened: &Opened) {
    let mut before = String::new();
    for entry in opened.store().audit(AuditFilter::default(), 0, 1_000).await.unwrap() {
        assert!(entry.follows(&before), "the record was changed at {}", entry.text);
        before = entry.hash;
    }
}

/// The key of a start still means the same run, and nobody sees what is redacted.
async fn starts_and_pages_know_it(opened: &Opened) {
    let client = opened.client();
    let known = client.find::<parcel>("completed").tenant("north").await.unwrap().unwrap().run();
    let again = async |order| client.start(parcel(order)).tenant("north").key("completed").await;
    assert_eq!(again(Order::careful("completed")).await.unwrap().run(), known);
    let refused = again(Order::of("completed")).await;
    assert!(matches!(refused, Err(ClientError::Refused(Refused::KeyTaken { .. }))), "{refused:?}");

    let (anna, mut broken) = (opened.operator("Anna", Role::Operator), Vec::new());
    for run in opened.store().list(RunFilter::default(), Page::first(1_000)).await.unwrap() {
        let page = anna.run(run.run, true).await.unwrap();
        let shown = format!("{:?} {:?} {:?}", page.inputs, page.moments, page.steps);
        let redacts = ["parcel", "beside", "pays", "family"].contains(&run.definition.saga.as_str());
        assert!(!redacts || !shown.contains(CARD), "what is redacted is shown: {shown}");
        broken.extend(page.broken.map(|why| format!("{}: {why}", run.key)));
    }
    assert!(broken.is_empty(), "these journals cannot be read:\n{}", broken.join("\n"));
}

/// Each open question is answered, and whoever waits for a signal gets it.
async fn people_answer(opened: &Opened) {
    let (client, bert, chief) =
        (opened.client(), opened.operator("Bert", Role::Approver), opened.operator("Chief", Role::Admin));
    let run = async |tenant: &str, key: &str| opened.store().find(tenant, key).await.unwrap().unwrap().run;
    let done = |answer: Result<Answer, ClientError>| assert!(matches!(answer, Ok(Answer::Done { .. })), "{answer:?}");

    let asked = run("north", "in-review").await;
    let output = Payload::of(&7_u64).unwrap();
    done(bert.decide(asked, 1, Decision::MarkApplied { output }, "they called back", None).await);
    done(bert.decide(run("", "undo-refused").await, 1, Decision::Retry, "they are open again", None).await);
    done(bert.decide(run("", "crashes").await, SET_ASIDE, Decision::Retry, "there is more memory", None).await);
    let two = run("", "two-people").await;
    let questions = QuestionFilter { run: Some(two), ..QuestionFilter::default() };
    let proposed = bert.questions(questions, Page::first(1)).await.unwrap().remove(0).proposed.unwrap();
    done(bert.approve(two, 1, proposed.at, "so it is", None).await);
    done(chief.resume("paused", 1, "mended").await);
    let batch = chief.batches(Page::first(1)).await.unwrap().remove(0);
    assert_eq!((batch.done, batch.left()), (1, 1));
    let batch = chief.work_off(batch.frozen.batch, Duration::ZERO, |_| {}).await.unwrap();
    assert_eq!((batch.done, batch.left()), (2, 0));

    let waiting = client.find::<waits>("waiting").tenant("north").await.unwrap().unwrap();
    let early = client.find::<waits>("signal-early").await.unwrap().unwrap();
    let address = Address { lines: vec!["here".to_owned()] };
    // It came once, years ago. A repetition is dropped, and a different message under its ID is refused.
    let stored = Address { lines: vec!["Anna \"A.\" Müller".to_owned(), String::new(), "1\u{0}2".to_owned()] };
    early.send_once("address-1", stored).await.unwrap();
    let refused = early.send_once("address-1", address.clone()).await.unwrap_err();
    assert!(refused.to_string().contains("address-1"), "{refused}");
    waiting.send(address).await.unwrap();
    for run in [waiting, early] {
        run.send(Go { refuse: false }).await.unwrap();
    }
    for (parent, refuse) in [("child-done", true), ("killed-in-child", false)] {
        let parent = client.find::<family>(parent).tenant("south").await.unwrap().unwrap();
        parent.send(Go { refuse }).await.unwrap();
    }
}

/// Delivers what is in the outbox until so many messages have come, and says what they are.
async fn deliver(opened: &Opened, count: usize) -> Vec<String> {
    struct Heard(mpsc::UnboundedSender<String>);
    impl Publish for Heard {
        async fn publish(&self, message: &Message) -> Result<(), PublishError> {
            Ok(self.0.send(told::message(message))?)
        }
    }
    let (tell, mut heard) = mpsc::unbounded_channel();
    let relay = opened.relay(Heard(tell));
    let mut messages = Vec::new();
    while messages.len() < count {
        let message = tokio::time::timeout(Duration::from_secs(60), heard.recv()).await;
        messages.push(message.unwrap_or_else(|_| panic!("no more messages than {messages:#?}")).unwrap());
    }
    relay.stop().await;
    assert_eq!(heard.recv().await, None, "a message came twice");
    let left = match opened {
        Opened::File(store) => store.take("", 9, Duration::from_secs(1)).await,
        Opened::Server(store) => store.take("", 9, Duration::from_secs(1)).await,
    };
    assert_eq!(left.unwrap(), []);
    messages
}

/// Every run ends as it should, and the ledger agrees.
async fn all_end(opened: &Opened, ledger: &Ledger) {
    let (store, began) = (opened.store(), Instant::now());
    let runs = loop {
        let runs = store.list(RunFilter::default(), Page::first(1_000)).await.unwrap();
        let open: Vec<_> = runs.iter().filter(|run| !run.state.is_terminal()).collect();
        if open.is_empty() {
            break runs;
        }
        assert!(began.elapsed() < Duration::from_secs(60), "these runs do not end: {open:#?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    // Children have keys that are made of their parents' runs.
    let key = |name: &str| name.strip_suffix("-south").unwrap_or(name).to_owned();
    let parents = runs.iter().filter(|run| run.definition.saga != "pays");
    let mut found: Vec<_> = parents.map(|run| (run.key.clone(), run.state.name().to_owned())).collect();
    let mut expected: Vec<_> = ENDS.iter().map(|(name, state, _)| (key(name), (*state).to_owned())).collect();
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
    for (name, _, effects) in ENDS {
        assert_eq!(ledger.effects(name), *effects, "{name}");
    }
    // Sent again under the same key; looked up, and not sent again; looked up, and sent for the first time.
    for (name, step, sent) in [
        ("killed-after-reserve", "reserve", 2),
        ("killed-after-charge", "charge", 1),
        ("killed-before-charge", "charge", 1),
    ] {
        assert_eq!(ledger.sent(name, step), sent, "{name}");
    }
    assert!(store.questions(QuestionFilter::default(), Page::first(9)).await.unwrap().is_empty());
}

/// What runs returned, before the data was written and today, has all its digits.
async fn outcomes_can_be_read(opened: &Opened, ledger: &Ledger) {
    let client = opened.client().with_codec(Turned);
    for (tenant, name) in
        [("north", "completed"), ("", "coded"), ("south", "killed-after-charge"), ("north", "interrupted")]
    {
        let run = client.find::<parcel>(name).tenant(tenant).await.unwrap().unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Order::careful(name)));
    }
    let refused = client.find::<parcel>("refused").await.unwrap().unwrap().outcome().await.unwrap();
    assert_eq!(refused, RunOutcome::Refused(Refusal::Ordered { name: "refused".to_owned() }));
    for name in ["settled", "in-review"] {
        let tenant = if name == "settled" { "" } else { "north" };
        let marked = client.find::<letter>(name).tenant(tenant).await.unwrap().unwrap();
        assert_eq!(marked.outcome().await.unwrap(), RunOutcome::Completed(7), "{name}");
    }
    for (tenant, name) in [("", "answered"), ("north", "waiting"), ("", "signal-arrived"), ("", "signal-early")] {
        let RunOutcome::Completed(answered) = answered(&client, tenant, name).await else { panic!("{name}") };
        // What a body drew before, it has again.
        assert_eq!(ledger.keys(name, "mark"), [answered.number.to_string()]);
        assert_eq!(answered.address.lines.len(), if name == "waiting" { 1 } else { 3 }, "{name}");
    }
    let cancelled = answered(&client, "", "cancel-arrived").await;
    assert!(matches!(&cancelled, RunOutcome::Cancelled(why) if why.contains("it takes too long")), "{cancelled:?}");
}

async fn answered(client: &Client, tenant: &str, name: &str) -> RunOutcome<Answered, Refusal> {
    client.find::<waits>(name).tenant(tenant).await.unwrap().unwrap().outcome().await.unwrap()
}

/// What local steps wrote beside the runs.
async fn entries(place: &Place) -> Vec<String> {
    let all = "SELECT name FROM shop_entries ORDER BY name";
    match place {
        Place::File(path) => {
            let connection = saga_sqlite::rusqlite::Connection::open(path).unwrap();
            let mut query = connection.prepare(all).unwrap();
            query.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
        }
        Place::Server(address) => {
            let mut connection = PgConnection::connect(address).await.unwrap();
            query_scalar(all).fetch_all(&mut connection).await.unwrap()
        }
    }
}
