//! The `saga` command as a process: on a SQLite file and on a PostgreSQL database, beside a worker that has the saga.

mod audit;
mod batch;
mod labels;
mod lists;
mod people;
mod retention;
mod schedules;
mod shards;
mod shop;
mod typed;

use saga_cluster::Cluster;
use saga_core::store::{Page, Store};
use saga_core::{Engine, Saga, Settings, StepCx, StepError, UndoCx, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError, wait_until};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::time::Duration;

#[step(compensable(undo = refund), idempotent(key), unknown = review, timeout = "200ms", redact(card))]
pub async fn pay(cx: &StepCx<FakeRemote>, card: &str, cents: u64) -> Result<u64, RemoteError> {
    let _ = (card, cents);
    cx.env().act("pay", cx.key(), 1).await
}
pub async fn refund(cx: &UndoCx<FakeRemote>, _card: &str, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, card: String, cents: u64) -> Result<u64, StepError<RemoteError>> {
    Ok(pay(cx, &card, cents).await?.into_inner())
}

#[step(compensable(undo = take_back), idempotent(key), unknown = review, approval = "two", timeout = "200ms")]
pub async fn transfer(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("transfer", cx.key(), 1).await
}
pub async fn take_back(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("take_back", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "payments")]
pub async fn payout(cx: &mut Saga, cents: u64) -> Result<u64, StepError<RemoteError>> {
    Ok(transfer(cx, cents).await?.into_inner())
}

/// The command, on a store.
struct Shell {
    store: String,
}

impl Shell {
    fn run(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.args(arguments).env("SAGA_STORE", &self.store).env("SAGA_ACTOR", "anna").env("CI", "true");
        command.output().unwrap()
    }

    /// The number that it ends with, and what it prints.
    fn ends(&self, arguments: &[&str]) -> (i32, String, String) {
        let output = self.run(arguments);
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    /// What it prints for programs, where it succeeds.
    fn json(&self, arguments: &[&str]) -> Value {
        let (code, printed, errors) = self.ends(&[&["--output", "json"], arguments].concat());
        assert_eq!(code, 0, "{arguments:?}: {errors}");
        serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{arguments:?} printed {printed}: {error}"))
    }
}

/// Three orders whose payments lose their replies, and a worker.
async fn three_questions(store: Arc<dyn Store>) -> Engine<FakeRemote> {
    let remote = FakeRemote::default();
    remote.script("pay", &[Act::LoseReply, Act::LoseReply, Act::LoseReply]);
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    let engine = Engine::builder(store, remote).saga::<order>().settings(settings).start().await.unwrap();
    for key in ["a", "b", "c<b>\u{202e}"] {
        engine.start(order("4111".to_owned(), u64::MAX)).key(key).await.unwrap();
    }
    wait_until!(engine.store().reviews(true, Page::first(9)).await.unwrap().len() >= 3);
    engine
}

/// What people who share their work need to know of each other, as the console shows it.
#[tokio::test(flavor = "multi_thread")]
async fn the_command_tells_what_others_did_and_finds_what_has_ended() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let (store, remote) = (Arc::new(SqliteStore::open(&path).unwrap()), FakeRemote::default());
    remote.script("transfer", &[Act::LoseReply]);
    let engine = Engine::builder(store.clone(), remote).saga::<payout>().start().await.unwrap();
    let run = engine.start(payout(500)).key("invoice-7").await.unwrap();
    wait_until!(!engine.store().reviews(true, Page::first(9)).await.unwrap().is_empty());
    let (saga, id) = (Shell { store: path.to_str().unwrap().to_owned() }, run.run().to_string());
    tokio::task::spawn_blocking(move || {
        let done = |arguments: &[&str]| {
            let (code, printed, why) = saga.ends(arguments);
            assert_eq!(code, 0, "{arguments:?}: {why}");
            printed
        };
        // A filter as lists write it, and a run by its key wherever one is named.
        assert!(done(&["run", "list", "--saga-version", "v1"]).contains("invoice-7"));
        assert_eq!(saga.ends(&["run", "list", "--saga-version", "one"]).0, 2);
        // An empty word is a variable that was not set: it must not mean all runs.
        for filter in ["--text", "--key", "--saga", "--step", "--reference"] {
            let (code, printed, _) = saga.ends(&["batch", "start", "cancel", filter, "", "--reason", "x", "--dry-run"]);
            assert_eq!(code, 2, "{filter}: {printed}");
        }
        done(&["run", "note", "invoice-7", "the supplier went bankrupt"]);
        assert!(done(&["audit", "list", "--run", "invoice-7"]).contains("bankrupt"));
        // Nobody confirms what is refused for want of a reason.
        let (code, _, why) = saga.ends(&["review", "resolve", "invoice-7", "--with", "abandon"]);
        assert!(code == 3 && why.contains("say why"), "{code} {why}");
        let (code, _, why) = saga.ends(&["run", "cancel", "invoice-7"]);
        assert!(code == 3 && why.contains("say why"), "{code} {why}");

        // The second person sees the notes, what is proposed, and what it does.
        let applied = ["--with", "applied", "--result", "1234567", "--reason", "the list", "--yes"];
        done(&[&["review", "resolve", "invoice-7"], &applied[..]].concat());
        let shown = done(&["review", "show", "invoice-7"]);
        assert!(shown.contains("the supplier went bankrupt") && shown.contains("mark_applied by anna"), "{shown}");
        let (code, _, why) = saga.ends(&["--as", "carl", "review", "approve", "invoice-7"]);
        assert!(code == 2 && why.contains("with the result 1234567"), "{code} {why}");
        let (code, _, why) = saga.ends(&[&["review", "resolve", "invoice-7"], &applied[..]].concat());
        assert!(code == 3 && why.contains("withdraw that first"), "{code} {why}");
        done(&["--as", "carl", "review", "withdraw", "invoice-7", "--reason", "not on my list"]);
        assert!(done(&["run", "show", "invoice-7"]).contains("carl turned down what anna proposed: mark applied"));
        done(&["review", "resolve", "invoice-7", "--with", "abandon", "--reason", "bankrupt", "--yes"]);
        let (_, _, why) = saga.ends(&["--as", "carl", "review", "approve", "invoice-7"]);
        assert!(why.contains("stay for good") && why.contains("0 transfer"), "{why}");
        done(&["--as", "carl", "review", "approve", "invoice-7", "--yes"]);

        // The run has ended; whatever names it finds it.
        for text in [&*id, "invoice-7", "voice", &format!("{id}:0:transfer")] {
            assert!(done(&["run", "find", text]).contains(&id), "{text}");
        }
        let again = ["run", "start-again", "invoice-7", "--input", "{\"cents\":4}", "--reason", "x", "--yes"];
        let fresh = done(&again);
        let (_, _, why) = saga.ends(&again);
        assert!(why.contains("anna started it again") && why.contains(fresh.trim()), "{why}");
        let key = [&again[..], &["--new-key", "invoice-7"]].concat();
        let (code, _, why) = saga.ends(&key);
        assert!(code == 3 && why.contains("choose another key"), "{code} {why}");
        assert!(
            done(&["audit", "export"]).lines().all(|line| line.starts_with("{\"hash\":\"")),
            "as the console writes them"
        );
    })
    .await
    .unwrap();
    drop(engine);
}

/// The same on every store.
async fn a_morning(store: Arc<dyn Store>, url: String) {
    let engine = three_questions(store).await;
    let saga = Shell { store: url };
    tokio::task::spawn_blocking(move || {
        let listed = saga.json(&["review", "list"]);
        assert_eq!(listed.as_array().unwrap().len(), 3);
        let (_, lines, _) = saga.ends(&["review", "list", "--output", "jsonl"]);
        assert!(lines.lines().count() == 3 && lines.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()));

        // Nobody can be asked here, and `CI` is no yes.
        let (code, printed, why) = saga.ends(&["run", "retry", "a"]);
        assert!((code, printed.as_str()) == (2, "") && why.contains("--yes"), "{code} {why}");
        let (code, _, why) = saga.ends(&["run", "verify", "a", "--yes"]);
        assert!(code == 3 && why.contains("does not offer verify"), "{code} {why}");
        let dry = saga.json(&["run", "compensate", "a", "--reason", "x", "--dry-run"]);
        assert_eq!((&dry["dry_run"], &dry["plan"][0]["plan"]), (&Value::Bool(true), &Value::from("undo_in_case")));
        let (code, _, why) = saga.ends(&["run", "compensate", "a", "--yes"]);
        assert!(code == 3 && why.contains("say why"), "{code} {why}");
        assert_eq!(saga.json(&["run", "retry", "a", "--yes"])["carried_out"], "yes");
        let (code, _, why) = saga.ends(&["--as", "bert", "review", "resolve", "a", "1", "--with", "retry", "--yes"]);
        assert!(code == 3 && why.contains("already: retry by anna"), "{code} {why}");

        // What is shown: exact numbers, nothing secret, nothing that a terminal obeys.
        let shown = saga.json(&["run", "show", "b", "--payloads"]);
        assert_eq!(shown["steps"][0]["inputs"][1], Value::from(vec!["cents", "18446744073709551615"]));
        assert_eq!(saga.ends(&["run", "note", "b", "\u{1b}[2J\u{9b}1m <b>"]).0, 0);
        for form in ["text", "json"] {
            let (_, printed, _) = saga.ends(&["run", "list", "--all", "--output", form]);
            let (_, deeds, _) = saga.ends(&["audit", "list", "--output", form]);
            assert!(!deeds.contains(['\u{1b}', '\u{9b}']) && deeds.contains("<b>"), "{deeds}");
            assert!(!printed.contains(['\u{1b}', '\u{202e}']) && printed.contains("<b>"), "{printed}");
            let (_, printed, _) = saga.ends(&["run", "show", "b", "--payloads", "--output", form]);
            assert!(!printed.contains("4111"), "{printed}");
        }
        let hidden = saga.json(&["run", "show", "b"]);
        assert_eq!(hidden["steps"][0]["inputs"][1][1], "[not shown]");

        let wrong = ["review", "resolve", "b", "--with", "applied", "--result", "\"x\"", "--reason", "r", "--yes"];
        let (code, _, why) = saga.ends(&wrong);
        assert!(code == 3 && why.contains("the question is open as before"), "{code} {why}");
        let right = ["review", "resolve", "b", "--with", "applied", "--result", "7", "--reason", "the list", "--yes"];
        assert_eq!(saga.ends(&right).0, 0);

        // What has ended is found as well.
        let found = saga.json(&["run", "find", "b"]);
        assert!(found.as_array().unwrap().iter().any(|run| run["key"] == "b"), "{found}");

        // What is left is one run: the others are over, or asked about no more.
        let batch = saga.json(&["batch", "start", "cancel", "--all", "--reason", "closing", "--yes"]);
        assert_eq!((&batch["runs"], &batch["done"]), (&Value::from(1), &Value::from(1)));
        let graph = saga.ends(&["definition", "graph", "order"]).1;
        assert!(graph.starts_with("flowchart TD") && graph.contains("pay"));
        assert_eq!(saga.json(&["audit", "verify"])["entries"], saga.json(&["audit", "list"]).as_array().unwrap().len());
        assert_eq!(saga.ends(&["--role", "viewer", "run", "cancel", "b", "--reason", "x", "--yes"]).0, 3);
        assert_eq!(saga.ends(&["run", "show", "nobody"]).0, 3);
        assert_eq!(saga.ends(&["run", "show"]).0, 2);
    })
    .await
    .unwrap();
    drop(engine);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_morning_on_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let store = Arc::new(SqliteStore::open(&path).unwrap());
    a_morning(store, path.to_str().unwrap().to_owned()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_morning_on_a_server() {
    let cluster = Cluster::start().unwrap();
    let store = Arc::new(PgStore::open(&cluster.url()).await.unwrap());
    a_morning(store, cluster.url()).await;
}

#[test]
fn the_console_is_served_to_whoever_has_a_token() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let saga = Shell { store: path.to_str().unwrap().to_owned() };
    assert_eq!(saga.ends(&["store", "migrate", "--yes"]).0, 0);
    let (code, person, token) = saga.ends(&["token", "--as", "bert", "--role", "approver"]);
    let person: Value = serde_json::from_str(&person).unwrap();
    assert!(code == 0 && person["role"] == "approver" && !token.contains(person["token"].as_str().unwrap()));
    let people = folder.path().join("people.json");
    std::fs::write(&people, Value::from(vec![person]).to_string()).unwrap();
    let mut console = Command::new(env!("CARGO_BIN_EXE_saga"));
    console.args(["console", "--listen", "127.0.0.1:0", "--people"]).arg(&people).env("SAGA_STORE", &path);
    let mut console = console.stdout(Stdio::piped()).spawn().unwrap();
    let mut url = String::new();
    BufReader::new(console.stdout.take().unwrap()).read_line(&mut url).unwrap();
    let address = url.trim().trim_start_matches("http://").trim_end_matches('/').to_owned();
    let asked = |request: String| {
        let mut stream = TcpStream::connect(&address).unwrap();
        write!(stream, "{request}\r\nhost: {address}\r\nconnection: close\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    };
    assert!(asked("GET / HTTP/1.1".to_owned()).contains("/login"));
    assert!(asked("GET /login HTTP/1.1".to_owned()).contains("Your token"));
    console.kill().unwrap();
    console.wait().unwrap();
}

#[test]
fn a_store_is_only_made_when_that_is_asked_for() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let saga = Shell { store: path.to_str().unwrap().to_owned() };
    let (code, printed, why) = saga.ends(&["run", "list"]);
    assert!((code, printed.as_str()) == (1, "") && why.contains("sagas.db") && !path.exists(), "{code} {why}");
    assert_eq!(saga.ends(&["store", "migrate"]).0, 2, "not without a yes");
    assert_eq!(saga.ends(&["store", "migrate", "--yes"]).0, 0);
    assert_eq!(saga.ends(&["run", "list"]).0, 0);
    assert_eq!(saga.ends(&["store", "check"]).0, 0);
    let (code, _, why) = Shell { store: String::new() }.ends(&["run", "list"]);
    assert!(code == 2 && why.contains("SAGA_STORE"), "{code} {why}");
    assert!(saga.ends(&["completions", "bash"]).1.contains("complete -F"));
}
