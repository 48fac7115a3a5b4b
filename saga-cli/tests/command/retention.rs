//! Archiving, exporting and importing runs.

use super::Cli;
use super::shop::{Shop, sale};
use saga_cluster::Cluster;
use saga_core::blobs::{Blob, BlobError, Blobs};
use saga_core::store::Store;
use saga_core::{
    Client, CodecError, Engine, PayloadCodec, PlainFailure, RunOutcome, Saga, StepCx, StepError, now, replay, saga,
    step,
};
use saga_faults::{FakeRemote, wait_until};
use saga_postgres::PgStore;
use saga_programs::skip_without;
use saga_sqlite::SqliteStore;
use serde_json::json;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, number: u64) -> Result<u64, PlainFailure> {
    now(cx).await;
    Ok(number)
}

#[step(read_only, idempotent, timeout = "1m")]
async fn scan(cx: &StepCx, pages: usize) -> Result<Option<Blob>, BlobError> {
    if pages == 0 {
        return Ok(None);
    }
    let mut file = cx.write_blob()?;
    file.write(&vec![7; pages]).await?;
    file.finish().await.map(Some)
}

#[saga(version = 1, owner = "support")]
async fn contract(cx: &mut Saga, text: String, pages: usize) -> Result<usize, StepError<BlobError>> {
    let _ = scan(cx, pages).await?;
    Ok(text.len())
}

fn cli_for(path: &Path) -> Cli {
    Cli { store: path.to_str().unwrap().to_owned() }
}

fn count_files(folder: &Path, suffix: &str) -> usize {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_string_lossy().ends_with(suffix)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn archived_runs_are_imported_unchanged_and_only_once() {
    skip_without!(Gzip);
    let shop = Shop::open().await;
    let (saga, old, view) = (&shop.saga, shop.path("old/runs"), Cli { store: shop.path("view.db") });
    let sold = async |key: &str| {
        shop.sell(key, 500).await;
        saga.expect_exit(0, &format!("run answer {key} --value Ship --reason paid --yes"));
        shop.result(key).await;
        saga.json_line(&format!("run show {key} --payloads"))
    };
    let (mut before, archive) = (sold("a").await, format!("store archive --to {old} --ended-for"));
    shop.sell("open", 1).await;
    assert_eq!(saga.json_line(&format!("{archive} 0s --reason x --dry-run"))["count"], 1);
    saga.expect_output(2, &format!("{archive} 0s --reason x"), &["--yes"]);
    saga.expect_output(3, &format!("{archive} 0s --yes"), &["say why"]);
    std::fs::write(shop.path("file"), "").unwrap();
    saga.expect_output(
        1,
        &format!("store archive --to {}/runs --ended-for 0s --reason x --yes", shop.path("file")),
        &["file/runs"],
    );
    for other in ["1h", "0s --saga complaint", "0s --tenant acme"] {
        assert_eq!(saga.json_line(&format!("{archive} {other} --reason x --yes"))["archived"], 0);
    }
    let file = saga.json_line(&format!("{archive} 0s --reason x --yes"))["files"][0].as_str().unwrap().to_owned();
    assert_eq!(saga.column("run list --all", "/key"), ["open"]);
    let run = before["status"]["run"].as_str().unwrap().to_owned();
    saga.expect_output(0, "audit list --action archive --output csv", &[&file, &run]);
    let unpacked = Command::new("gzip").args(["-dc", &file]).output().unwrap();
    assert!(unpacked.status.success() && String::from_utf8(unpacked.stdout).unwrap().contains(&run));

    // The key is free again.
    let second = sold("a").await["status"]["run"].as_str().unwrap().to_owned();
    saga.expect_exit(0, &format!("{archive} 0s --reason x --yes"));
    let (no_store, import) = (Cli { store: String::new() }, format!("run import {old} --into {}", view.store));
    assert!(no_store.json_line(&format!("{import} --dry-run"))["count"] == 2 && !Path::new(&view.store).exists());
    assert_eq!(no_store.json_line(&import), json!({"imported": 2, "already_there": 0}));
    assert_eq!(no_store.json_line(&import), json!({"imported": 0, "already_there": 2}));
    assert_eq!(view.column("run list --all", "/key"), [format!("a#{second}"), "a".to_owned()]);
    // The audit records stay in the store.
    before["deeds"] = json!([]);
    assert_eq!(view.json_line("run show a --payloads"), before);

    no_store.expect_output(3, &format!("--as vera --role viewer {import}"), &["takes the role admin"]);
    view.expect_output(0, "audit list --by vera --action import", &["as viewer you may not"]);
    let whole = std::fs::read(&file).unwrap();
    for (bytes, fragment) in [
        (&whole[..whole.len() - 20], "truncated or damaged"),
        (b"run,key\n", "line 1: not an exported run"),
        (b"{\"number\":1}", "exported run: expected a file that"),
        (&vec![b'x'; 17 << 20], "the limit is 16 MiB"),
    ] {
        std::fs::write(shop.path("bad"), bytes).unwrap();
        no_store.expect_output(
            2,
            &format!("run import {} --into {}", shop.path("bad"), view.store),
            &["bad: line", fragment],
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn exported_open_runs_replay_and_their_copies_are_read_only() {
    let shop = Shop::open().await;
    let (saga, file, view) = (&shop.saga, shop.path("open.jsonl"), Cli { store: shop.path("view.db") });
    shop.sell("a", 500).await;
    saga.expect_exit(0, "run start complaint --reason x --yes");
    let export = |flags: &[&str]| saga.run(&[&["run", "journal", "--open"], flags].concat()).1;
    assert_eq!((export(&[]).lines().count(), export(&["--tenant", "acme"]).lines().count()), (2, 0));
    saga.expect_output(3, "run journal --open --saga sail", &["`sail`"]);
    saga.expect_exit(2, "run journal a --open");
    saga.expect_exit(2, "run journal");
    let lines = export(&["--saga", "sale"]);
    assert_eq!(replay::<sale>(&lines).run(), Ok(1));

    // PowerShell writes UTF-16 with a byte-order mark and CRLF.
    let wide = format!("\u{feff}{}", lines.replace('\n', "\r\n"));
    std::fs::write(&file, wide.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
    for flag in ["--yes", "--dry-run"] {
        saga.expect_output(3, &format!("run import {file} --into {} {flag}", saga.store), &["import into a new file"]);
    }
    assert!(shop.store.import(Vec::new()).await.unwrap().is_err());
    let import = format!("run import {file} --into {}", view.store);
    assert_eq!(saga.json_line(&import)["imported"], 1);
    view.expect_output(0, "run show a", &["waiting", "5.00 EUR held", "May the goods go out?"]);
    for line in
        ["run cancel a", "run send a --value Ship", "run pause a", "run start sale --field customer=x --field cents=1"]
    {
        view.expect_output(3, &format!("{line} --reason x --yes"), &["for viewing only"]);
    }
    let copy = Arc::new(SqliteStore::open(&view.store).unwrap());
    let worker = Engine::builder(copy.clone(), FakeRemote::default()).saga::<sale>().start().await;
    assert!(worker.unwrap_err().to_string().contains("no worker can use it"));
    assert_eq!(copy.find("", "a").await.unwrap().unwrap().due, None);

    // A newer copy replaces an older one, but not the reverse.
    saga.expect_exit(0, "run answer a --value Ship --reason x --yes");
    shop.result("a").await;
    saga.expect_exit(0, &format!("store archive --ended-for 0s --to {} --reason x --yes", shop.path("old")));
    assert_eq!(saga.json_line(&format!("run import {} --into {}", shop.path("old"), view.store))["imported"], 1);
    assert_eq!(saga.json_line(&import)["imported"], 0);
    assert_eq!(view.column("run list --all", "/state"), ["completed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn runs_with_blobs_are_kept_and_counted() {
    let folder = tempfile::tempdir().unwrap();
    let [path, old, view] = ["sagas.db", "old", "view.db"].map(|name| folder.path().join(name));
    let store = SqliteStore::open(&path).unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<contract>().blobs(Blobs::new(store).above(4_096));
    let engine = engine.start().await.unwrap();
    for (key, length, pages) in [("plain", 1, 0), ("large", 10_000, 0), ("scanned", 1, 3)] {
        drop(engine.start(contract("x".repeat(length), pages)).key(key).await.unwrap().outcome().await.unwrap());
    }
    let saga = cli_for(&path);
    let archive = format!("store archive --ended-for 0s --to {} --reason x --yes", old.display());
    saga.expect_output(0, &archive, &["runs archived: 1;", "kept 2 runs that have blobs"]);
    assert_eq!(saga.column("run list --all", "/key"), ["scanned", "large"]);
    // The definition is archived even though the newest run, which would have carried it, stayed in the store.
    saga.expect_exit(0, &format!("run import {} --into {}", old.display(), view.display()));
    assert_eq!(cli_for(&view).column("definition list", "/saga"), ["contract"]);
}

struct ReversingCodec;

impl PayloadCodec for ReversingCodec {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().rev().copied().collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn encoded_runs_are_archived_only_with_the_codec_or_a_flag() {
    let folder = tempfile::tempdir().unwrap();
    let [path, old] = ["sagas.db", "old"].map(|name| folder.path().join(name));
    let store = SqliteStore::open(&path).unwrap();
    let engine =
        Engine::builder(Arc::new(store.clone()), ()).saga::<contract>().blobs(Blobs::new(store)).codec(ReversingCodec);
    let engine = engine.start().await.unwrap();
    for (key, pages) in [("plain", 0), ("scanned", 3)] {
        drop(engine.start(contract("x".to_owned(), pages)).key(key).await.unwrap().outcome().await.unwrap());
    }
    let (saga, archive) =
        (cli_for(&path), format!("store archive --ended-for 0s --to {} --reason x --yes", old.display()));
    saga.expect_output(0, &archive, &["runs archived: 0;", "kept 2 runs that may have blobs"]);

    let line = format!("saga --as anna --store {} {archive}", saga.store);
    let with_codec = move || saga_cli::run(line.split(' ').map(Into::into), |client| client.with_codec(ReversingCodec));
    assert_eq!(std::thread::spawn(with_codec).join().unwrap(), std::process::ExitCode::SUCCESS);
    assert_eq!(saga.column("run list --all", "/key"), ["scanned"]);
    assert_eq!(saga.json_line(&format!("{archive} --also-encoded"))["archived"], 1);
}

/// A `saga store archive` process that is killed on drop.
struct Archiver(Child);

impl Archiver {
    fn start(saga: &Cli, folder: &Path) -> Archiver {
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.args(
            "store archive --ended-for 0s --every 1s --batch 5 --pause 1ms --as cron --reason policy --yes".split(' '),
        );
        Archiver(command.arg("--to").arg(folder).env("SAGA_STORE", &saga.store).stdout(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Archiver {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Kills the archiver, both while it writes and while it deletes. An engine keeps completing runs throughout.
async fn kill_archiver_under_load(store: Arc<dyn Store>, saga: Cli) {
    let folder = tempfile::tempdir().unwrap();
    let [old, view] = ["old", "view.db"].map(|name| folder.path().join(name));
    let engine = Engine::builder(store.clone(), ()).saga::<visit>().start().await.unwrap();
    let visited = |engine: Client| async move {
        let run = engine.start(visit(7)).await.unwrap();
        let id = run.id().to_string();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(7)));
        id
    };
    let history: tokio::task::JoinSet<String> = (0..1_200).map(|_| visited(engine.clone())).collect();
    let mut runs = BTreeSet::from_iter(history.join_all().await);
    let (stop, worker) = (Arc::new(AtomicBool::new(false)), engine.clone());
    let stopped = stop.clone();
    let load = tokio::spawn(async move {
        let mut runs = Vec::new();
        while !stopped.load(Ordering::Relaxed) {
            let run = worker.start(visit(8)).await.unwrap();
            runs.push(run.id().to_string());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        runs
    });
    let stored = async || store.health().await.unwrap().runs.iter().map(|(_, count)| count).sum::<u64>();

    for round in 0..6 {
        let (whole, archiver) = (count_files(&old, ".gz"), Archiver::start(&saga, &old));
        let count = stored().await;
        match round % 3 {
            0 => wait_until!(count_files(&old, ".part") > 0 || count_files(&old, ".gz") > whole, seconds = 120),
            1 => wait_until!(count_files(&old, ".gz") > whole, seconds = 120),
            _ => wait_until!(stored().await < count || count_files(&old, ".gz") > whole + 1, seconds = 120),
        }
        drop(archiver);
    }
    // The last runs end after the first pass has started, so this process must archive them in a later pass.
    let (whole, archiver) = (count_files(&old, ".gz"), Archiver::start(&saga, &old));
    wait_until!(count_files(&old, ".gz") > whole, seconds = 120);
    stop.store(true, Ordering::Relaxed);
    runs.extend(load.await.unwrap());
    runs.insert(visited(engine.clone()).await);
    wait_until!(stored().await == 0, seconds = 120);
    drop(archiver);

    let imported = saga.json_line(&format!("run import {} --into {}", old.display(), view.display()));
    assert_eq!((&imported["imported"], count_files(&old, ".part")), (&json!(runs.len()), 0));
    assert_eq!(BTreeSet::from_iter(cli_for(&view).column("run list --state completed --limit 100000", "/run")), runs);
    let lengths = BTreeSet::from_iter(cli_for(&view).column("run list --all --limit 100000", "/length"));
    assert_eq!(lengths.len(), 1, "every journal must be complete: {lengths:?}");
    saga.expect_exit(0, "audit verify");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_archiver_loses_no_run_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    kill_archiver_under_load(Arc::new(SqliteStore::open(&path).unwrap()), cli_for(&path)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_archiver_loses_no_run_on_postgres() {
    skip_without!(Postgres);
    let cluster = Cluster::start().unwrap();
    kill_archiver_under_load(Arc::new(PgStore::open(&cluster.url()).await.unwrap()), Cli { store: cluster.url() })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_has_the_runs_of_all_shards() {
    let folder = tempfile::tempdir().unwrap();
    let [one, two, table, old, view] =
        ["one", "two", "shards.json", "old", "view.db"].map(|name| folder.path().join(name));
    let shards = json!([{"name": "one", "address": one}, {"name": "two", "address": two, "tenants": ["acme"]}]);
    std::fs::write(&table, json!({ "shards": shards }).to_string()).unwrap();
    for (path, tenant) in [(&one, "globex"), (&two, "acme")] {
        let store = Arc::new(SqliteStore::open(path).unwrap());
        let _engine = Engine::builder(store.clone(), ()).saga::<visit>().start().await.unwrap();
        drop(Client::new(store).start(visit(1)).tenant(tenant).await.unwrap().outcome().await.unwrap());
    }
    let (saga, shards) = (Cli { store: String::new() }, format!("--shards {}", table.display()));
    let archive = format!("{shards} store archive --ended-for 0s --to {} --reason x --yes", old.display());
    assert_eq!(
        (&saga.json_line(&archive)["archived"], saga.json_line(&format!("{shards} run list --all"))),
        (&json!(2), json!([]))
    );
    saga.expect_exit(0, &format!("run import {} --into {}", old.display(), view.display()));
    assert_eq!(cli_for(&view).column("run list --all", "/tenant"), ["acme", "globex"]);
}
