//! What people type: inputs, results, files, pages, and who they are.

use super::Shell;
use saga_cluster::Cluster;
use saga_core::store::{Page, Store};
use saga_core::{Engine, Saga, Settings, StepCx, StepError, UndoCx, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError, wait_until};
use saga_postgres::PgStore;
use saga_sqlite::SqliteStore;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    id: String,
    #[serde(default)]
    note: Option<String>,
}

/// Two people have to agree what became of it.
#[step(compensable(undo = deregister), idempotent(key), unknown = review, timeout = "200ms", approval = "two")]
pub async fn register(cx: &StepCx<FakeRemote>, record: &Record) -> Result<String, RemoteError> {
    cx.env().act("register", cx.key(), 1).await.map(|number| format!("R-{}-{number}", record.id))
}
pub(crate) async fn deregister(
    cx: &UndoCx<FakeRemote>,
    _record: &Record,
    _made: Option<&String>,
) -> Result<(), RemoteError> {
    cx.env().act("deregister", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "registry")]
pub async fn import(cx: &mut Saga, record: Record) -> Result<String, StepError<RemoteError>> {
    Ok(register(cx, &record).await?.into_inner())
}

/// So many imports whose replies are lost.
async fn asked(store: Arc<dyn Store>, runs: usize) -> Engine<FakeRemote> {
    let remote = FakeRemote::default();
    remote.script("register", &vec![Act::LoseReply; runs]);
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    let engine = Engine::builder(store, remote).saga::<import>().settings(settings).start().await.unwrap();
    for number in 0..runs {
        let record = Record { id: number.to_string(), note: None };
        engine.start(import(record)).key(format!("r{number}")).await.unwrap();
        // One after the other: reviews are listed in the order in which they opened.
        wait_until!(engine.store().reviews(true, Page::first(99)).await.unwrap().len() > number);
    }
    engine
}

async fn typed(store: Arc<dyn Store>, url: String, folder: &Path) {
    let engine = asked(store, 1).await;
    let (saga, folder) = (Shell { store: url }, folder.to_owned());
    let typed = move || {
        let count = || saga.json(&["run", "count", "--state", "all"]).as_array().unwrap().len();
        let again = |input: &str, more: &[&str]| {
            saga.ends(&[&["run", "start-again", "r0", "--reason", "a typo", "--yes", "--input", input], more].concat())
        };
        for (input, words) in [
            (r#"{"rec":1}"#, "`record` is missing. An input of this saga looks like {\"record\":{\"id\":\"...\"}}"),
            (r#"{"record":{"note":"x"}}"#, "`record.id` is missing"),
            (r#"{"record":{"id":1}}"#, "`record.id` has to be a text in quotes"),
        ] {
            for more in [&[][..], &["--dry-run"]] {
                let (code, _, why) = again(input, more);
                assert!(code == 3 && why.contains(words), "{code} {why}");
            }
        }
        assert_eq!(count(), 1, "nothing began");

        // As Windows saves it.
        let file = folder.join("input.json");
        let text = "\u{feff}{\"record\": {\"id\": \"J\u{fc}rgen\"}}\r\n";
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), &wide] {
            std::fs::write(&file, bytes).unwrap();
            let (code, _, why) = again(&format!("@{}", file.display()), &[]);
            assert_eq!(code, 0, "{why}");
        }
        std::fs::write(&file, b"{\"record\": {\"id\": \"J\xfcrgen\"}}").unwrap();
        let (code, _, why) = again(&format!("@{}", file.display()), &[]);
        assert!(code == 2 && why.contains("input.json: line 1 is not UTF-8"), "{code} {why}");

        let resolve = |result: &str| {
            let what =
                ["review", "resolve", "r0", "--with", "applied", "--reason", "the list", "--yes", "--result", result];
            saga.ends(&what)
        };
        let (code, _, why) = resolve("17");
        assert!(
            code == 3 && why.contains("the result of `register` has to be a text in quotes, such as `\"...\"`"),
            "{why}"
        );
        assert_eq!(resolve("R-r03").0, 2);
        assert_eq!(saga.ends(&["review", "note", "r0", "--text", "they call back"]).0, 0);
        let shown = saga.json(&["review", "show", "r0"]);
        assert_eq!((&shown["proposed"], &shown["result"]["example"]), (&Value::Null, &Value::from("\"...\"")));
        assert_eq!(shown["notes"][0]["deed"]["why"], "they call back");
        let (_, shown, _) = saga.ends(&["review", "show", "r0"]);
        for words in ["they call back", "Retries the step under the same key", "has to be a text in quotes"] {
            assert!(shown.contains(words), "{words}: {shown}");
        }
        // Nobody has to confirm what is refused anyway.
        let (code, _, why) = saga.ends(&["review", "resolve", "r0", "--with", "not-applied"]);
        assert!(code == 3 && why.contains("say why"), "{code} {why}");
        assert_eq!(resolve("\"R-0\"").0, 0);
        let (code, _, why) = resolve("\"R-1\"");
        assert!(code == 3 && why.contains("you have proposed mark_applied already"), "{code} {why}");
        let (code, agreed, why) = saga.ends(&["--as", "carl", "review", "approve", "r0", "--yes"]);
        assert!(code == 0 && agreed.contains("carried out: mark applied. The run is now completed"), "{agreed} {why}");
        let deeds = saga.json(&["audit", "list", "--run", "r0", "--action", "approve"]);
        assert_eq!(deeds.as_array().unwrap().len(), 1);
    };
    tokio::task::spawn_blocking(typed).await.unwrap();
    drop(engine);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_saga_cannot_read_is_refused_where_it_is_typed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    typed(Arc::new(SqliteStore::open(&path).unwrap()), path.to_str().unwrap().to_owned(), folder.path()).await;
    let cluster = Cluster::start().unwrap();
    typed(Arc::new(PgStore::open(&cluster.url()).await.unwrap()), cluster.url(), folder.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_go_on_behind_a_row() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let engine = asked(Arc::new(SqliteStore::open(&path).unwrap()), 6).await;
    let saga = Shell { store: path.to_str().unwrap().to_owned() };
    let paged = move || {
        // Two at a time, and each is settled before the next page.
        let (mut met, mut after) = (Vec::new(), None::<String>);
        loop {
            let more = after.as_ref().map_or_else(Vec::new, |after| vec!["--after", after]);
            let page = saga.json(&[&["review", "list", "--limit", "2"], &more[..]].concat());
            let page = page.as_array().unwrap().clone();
            let Some(last) = page.last() else { break };
            after = Some(format!("{}:{}", last["run"].as_str().unwrap(), last["review"]));
            for review in page {
                let key = review["key"].as_str().unwrap().to_owned();
                assert_eq!(saga.json(&["run", "retry", &key, "--yes"])["carried_out"], "yes");
                met.push(key);
            }
        }
        assert_eq!(met, ["r0", "r1", "r2", "r3", "r4", "r5"]);

        let keys = |arguments: &[&str]| -> Vec<String> {
            let rows = saga.json(&[&["run", "list", "--all", "--limit", "2"], arguments].concat());
            rows.as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap().to_owned()).collect()
        };
        assert_eq!(
            (keys(&[]), keys(&["--after", "r4"])),
            (vec!["r5".into(), "r4".into()], vec!["r3".into(), "r2".into()])
        );
        assert!(keys(&["--after", "r0"]).is_empty());
        let (_, _, hint) = saga.ends(&["run", "list", "--all", "--limit", "2"]);
        assert!(hint.contains("there may be more: add `--after "), "{hint}");
        let batch = |reason: &str| saga.ends(&["batch", "start", "cancel", "--reason", reason, "--yes"]).0;
        assert_eq!(batch("none is open"), 3);
        let newest = saga.json(&["audit", "list", "--newest-first", "--limit", "2"]);
        let older = newest[1]["number"].as_u64().unwrap();
        let next = saga.json(&["audit", "list", "--newest-first", "--limit", "2", "--after", &older.to_string()]);
        assert_eq!(next[0]["number"].as_u64().unwrap(), older - 1);
    };
    tokio::task::spawn_blocking(paged).await.unwrap();
    drop(engine);
}

#[test]
fn who_only_reads_need_not_say_who_they_are() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let store = path.to_str().unwrap();
    assert_eq!(Shell { store: store.to_owned() }.ends(&["store", "migrate", "--yes"]).0, 0);
    // As in a container: no variable names the user, and no program does.
    let nobody = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.args(arguments).env_clear().env("SAGA_STORE", store).env("PATH", folder.path());
        let output = command.output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    for reads in ["run list", "run count", "review list", "batch list", "audit list", "definition list", "store check"]
    {
        let (code, why) = nobody(&reads.split(' ').collect::<Vec<_>>());
        assert_eq!(code, 0, "{reads}: {why}");
    }
    let (code, why) = nobody(&["definition", "pause", "order", "--version", "1", "--reason", "x", "--yes"]);
    assert!(code == 2 && why.contains("your name is not known"), "{code} {why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_is_backed_up_and_restored() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let saga = Shell { store: path("sagas.db") };
    let engine = asked(Arc::new(SqliteStore::open(path("sagas.db")).unwrap()), 1).await;
    let (copy, other) = (path("copy.db"), path("other.db"));
    let stored = move || {
        assert_eq!(saga.json(&["store", "backup", &copy])["file"], Value::from(copy.clone()));
        let (code, _, why) = saga.ends(&["store", "backup", &copy]);
        assert!(code == 1 && why.contains("name a new one"), "{code} {why}");
        let (code, _, why) = saga.ends(&["store", "restore", &copy]);
        assert!(code == 2 && why.contains("--yes"), "{code} {why}");
        let (code, _, why) = saga.ends(&["store", "restore", &copy, "--yes"]);
        assert!(code == 1 && why.contains("1 workers use it. Stop them first"), "{code} {why}");
        assert_eq!(saga.ends(&["--role", "operator", "store", "restore", &copy, "--yes"]).0, 3);
        let elsewhere = Shell { store: other };
        assert_eq!(elsewhere.json(&["store", "restore", &copy, "--yes"])["kept"], Value::Null);
        assert_eq!(elsewhere.json(&["review", "list"])[0]["key"], "r0");
        let server = Shell { store: "postgres://nobody@localhost/none".to_owned() };
        for (command, instead) in [("backup", "pg_dump"), ("restore", "pg_restore")] {
            let (code, _, why) = server.ends(&["store", command, &copy, "--yes"]);
            assert!(code == 2 && why.contains(instead) && why.trim().lines().count() == 1, "{code} {why}");
        }
    };
    tokio::task::spawn_blocking(stored).await.unwrap();
    drop(engine);
}
