//! The `--shards`, `--shard`, `--replicated` and `--pool-only` flags.

use super::{Cli, order};
use saga_cluster::{Bouncer, Cluster, url_of};
use saga_core::operator::{NewStart, OperatorAction, OperatorClient, Principal, Role};
use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::shards::{ShardTable, Shards};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{OperatorStore, Page, RunFilter, Store, TransactionalStore};
use saga_core::{Client, Engine, PlainFailure, Saga, StepCx, cron, saga, step};
use saga_faults::{Act, FakeRemote, person, wait_until};
use saga_postgres::PgStore;
use saga_programs::skip_without;
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// Two SQLite shards. The tenant `acme` is on the second.
struct TwoShards {
    folder: tempfile::TempDir,
    stores: Shards<SqliteStore>,
}

impl TwoShards {
    async fn new() -> TwoShards {
        let folder = tempfile::tempdir().unwrap();
        let shard = |name: &str, tenants: &[&str]| json!({"name": name, "address": folder.path().join(name), "tenants": tenants});
        let text = json!({"shards": [shard("one", &[]), shard("two", &["acme"])]}).to_string();
        std::fs::write(folder.path().join("shards.json"), &text).unwrap();
        let stores = ShardTable::from_json(&text).unwrap().open(async |file| SqliteStore::open(file)).await.unwrap();
        TwoShards { folder, stores }
    }

    fn run(&self, line: &str) -> (i32, String) {
        let file = self.folder.path().join("shards.json");
        let arguments: Vec<&str> = ["--shards", file.to_str().unwrap()].into_iter().chain(line.split(' ')).collect();
        let (code, printed, errors) = Cli { store: String::new() }.run(&arguments);
        (code, if code == 0 { printed } else { printed + errors.as_str() })
    }

    fn json(&self, line: &str) -> Value {
        let (code, printed) = self.run(&format!("--output json {line}"));
        assert_eq!(code, 0, "{line}: {printed}");
        serde_json::from_str(&printed).unwrap()
    }

    fn column(&self, line: &str, name: &str) -> Vec<String> {
        let rows = self.json(line);
        let cell = |row: &Value| row.pointer(name).unwrap_or_else(|| panic!("{row}")).to_string().replace('"', "");
        rows.as_array().unwrap().iter().map(cell).collect()
    }

    /// Starts runs with the keys `0..count`, alternating between the shards.
    async fn start(&self, count: u64) {
        let clients = self.stores.map(|store| Client::new(Arc::new(store.clone())));
        for key in 0..count {
            clients.start(tenant(key), order("4111".to_owned(), key)).key(key.to_string()).await.unwrap();
        }
    }
}

fn tenant(key: u64) -> &'static str {
    if key.is_multiple_of(2) { "globex" } else { "acme" }
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_audit_records_merge_across_shards() {
    let two = TwoShards::new().await;
    two.start(6).await;
    assert_eq!(two.column("--shard two run list", "/key"), ["5", "3", "1"]);
    assert_eq!(two.column("run list --limit 3", "/key"), ["5", "4", "3"]);
    let runs = two.column("run list", "/run");
    assert_eq!(two.column(&format!("run list --limit 2 --after {}", runs[2]), "/key"), ["2", "1"]);
    assert_eq!(two.run("run show 3 --tenant acme").0, 0);
    for (number, run) in runs.iter().enumerate() {
        two.json(&format!("run note {run} {number}"));
    }
    let (mut read, mut after) = (Vec::new(), "0".to_owned());
    for _ in 0..3 {
        let page = format!("audit list --newest-first --limit 2 --after {after}");
        read.extend(two.column(&page, "/deed/why"));
        after = two.column(&page, "/number").pop().unwrap();
    }
    assert_eq!(read, ["5", "4", "3", "2", "1", "0"]);
    assert_eq!(two.column("audit list --after 2 --limit 2", "/number"), ["3", "1000000001"]);
    let hash = |shard: &str| two.json(&format!("--shard {shard} audit verify"))["hash"].as_str().unwrap().to_owned();
    assert_eq!(two.json("audit verify"), json!({"entries": 6, "hash": format!("{} {}", hash("one"), hash("two"))}));
    let sql = saga_sqlite::rusqlite::Connection::open(two.folder.path().join("two")).unwrap();
    sql.execute_batch("DROP TRIGGER saga_audit_is_not_removed; DELETE FROM saga_audit WHERE number = 1").unwrap();
    assert_eq!(two.run("audit verify").0, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn setting_of_a_limit_reaches_every_shard() {
    let two = TwoShards::new().await;
    let worker = |store: &SqliteStore| Engine::builder(Arc::new(store.clone()), FakeRemote::default());
    let _engines =
        two.stores.try_map(async |store| worker(store).saga::<super::limits::reminder>().start().await).await.unwrap();
    let sizes = |shard: &str| two.column(&format!("--shard {shard} limit list"), "/size/max_concurrent");
    two.json("--shard two limit set texts --max-concurrent 2 --reason x --yes");
    two.json("limit set texts --max-concurrent 3 --reason x --yes");
    assert_eq!([sizes("one"), sizes("two")], [["3"], ["3"]]);
    two.json("limit reset texts --reason x --yes");
    assert_eq!([sizes("one"), sizes("two")], [["null"], ["null"]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn maintenance_window_reaches_every_shard() {
    let two = TwoShards::new().await;
    let worker = |store: &SqliteStore| {
        Engine::builder(Arc::new(store.clone()), FakeRemote::default()).saga::<super::breakers::remittance>()
    };
    let _engines = two.stores.try_map(async |store| worker(store).start().await).await.unwrap();
    let states =
        || ["", "--shard one ", "--shard two "].map(|shard| two.column(&format!("{shard}breaker list"), "/state"));
    two.json("--shard two breaker open bank --for 1h --reason x --yes");
    assert_eq!(states(), [["maintenance"], ["closed"], ["maintenance"]]);
    two.json("breaker open bank --for 2h --reason x --yes");
    assert_eq!(states(), [["maintenance"]; 3]);
    two.json("breaker close bank --reason x --yes");
    wait_until!(states() == [["closed"]; 3], seconds = 60);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviews_batches_pauses_and_purges_reach_every_shard() {
    let (two, remote) = (TwoShards::new().await, FakeRemote::default());
    remote.script("pay", &[Act::LoseReply; 6]);
    two.start(6).await;
    let engines = two
        .stores
        .try_map(async |store| Engine::builder(Arc::new(store.clone()), remote.clone()).saga::<order>().start().await);
    let (_engines, view) = (engines.await.unwrap(), two.stores.view());
    wait_until!(view.health().await.unwrap().open_reviews == 6);
    assert_eq!(two.json("review list").as_array().unwrap().len(), 6);

    two.json("definition pause order --version 1 --reason x --yes");
    assert!(
        two.stores.of("acme").paused().await.unwrap().len() == 1
            && two.stores.of("").paused().await.unwrap().len() == 1
    );
    two.json("--shard one definition resume order --version 1 --reason x --yes");
    assert!(two.run("store check").1.contains("shard `one`: order v1 runs here but is paused on another shard"));
    two.json("definition resume order --version 1 --reason x --yes");
    assert_eq!(view.paused().await.unwrap(), []);

    assert_eq!(two.run("batch start retry --all --reason x --yes").0, 0);
    assert_eq!(two.column("batch list", "/done"), ["6"]);
    assert_eq!(two.column("--shard two batch list", "/done"), ["3"]);
    wait_until!(
        view.list(RunFilter::default(), Page::first(9)).await.unwrap().iter().all(|run| run.state.is_terminal())
    );
    assert_eq!(two.json("store check")["runs"]["completed"], 6);

    two.json("--shard two store keys --remember-for 30d --reason x --yes");
    assert!(two.run("store keys").1.contains("add `--shard NAME`"));
    assert!(two.run("store keys --derive-run-ids true --reason x --yes").1.contains("give both"));
    two.json("store keys --remember-for 1d --derive-run-ids false --reason x --yes");
    two.json("store keys --derive-run-ids true --reason x --yes");
    assert_eq!(two.json("--shard two store keys"), json!({"remember_for_seconds": 86_400, "derive_run_ids": true}));
    assert!(two.run("store purge --ended-for 0s --reason x --dry-run").1.contains("are remembered for"));
    assert_eq!(two.json("store purge --ended-for 0s --reason x --yes")["removed"], 6);
    for key in 0..2 {
        let mut start = NewStart::new("order", r#"{"card":"4111","cents":1}"#);
        (start.tenant, start.key) = (tenant(key).to_owned(), Some(key.to_string()));
        let anna = OperatorClient::new(Arc::new(two.stores.view())).operator(person("anna", Role::Admin));
        let refusal = anna.plan(OperatorAction::Start(start)).await.unwrap().check("x").unwrap_err();
        assert!(refusal.to_string().contains("has already run"), "{refusal}");
    }
    two.json("store keys --remember-for 0s --reason x --yes");
}

#[tokio::test(flavor = "multi_thread")]
async fn schedules_and_dead_letters_are_found_on_their_shard() {
    let two = TwoShards::new().await;
    let (store, long) = (two.stores.of("acme"), Duration::from_secs(600));
    let declare = async |store: Arc<dyn Store>| {
        let times = cron!("30 2 * * *", "UTC", skipped = Skip, repeated = First);
        Client::new(store).schedule("night", times, order("4111".to_owned(), 1)).await.map(drop)
    };
    assert!(declare(Arc::new(two.stores.view())).await.unwrap_err().to_string().contains("shards.of(tenant)"));
    declare(Arc::new(store.clone())).await.unwrap();
    two.json("schedule pause night --reason stocktaking");
    assert!(two.run("--shard two schedule show night").1.contains("stocktaking"));
    declare(Arc::new(two.stores.of("").clone())).await.unwrap();
    assert!(two.run("store check").1.contains("another shard has a schedule `night` too"));

    let mut transaction: SqliteTransaction = store.begin(long).await.unwrap();
    let message = transaction.publish("orders", "7", "body").unwrap();
    transaction.execute_batch("COMMIT").unwrap();
    drop(transaction);
    let taken = store.take("", 1, long).await.unwrap().remove(0);
    store.undelivered(taken.delivery(), "no".to_owned(), AfterFailure::Dead { holds_key: true }).await.unwrap();
    assert_eq!(two.column("outbox list", "/key"), ["7"]);
    two.json(&format!("outbox retry {message} --reason x"));
    assert_eq!(store.take("", 1, long).await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn misplaced_runs_and_missing_shards_are_reported() {
    let two = TwoShards::new().await;
    Client::new(Arc::new(two.stores.of("").clone())).start(order("4111".to_owned(), 1)).tenant("acme").await.unwrap();
    let routed =
        Client::new(Arc::new(two.stores.view())).start(order("4111".to_owned(), 1)).tenant("acme").await.unwrap();
    assert!(two.stores.of("acme").run(routed.id()).await.unwrap().is_some());
    let worker = Engine::builder(Arc::new(two.stores.view()), FakeRemote::default()).saga::<order>().start().await;
    assert!(worker.unwrap_err().to_string().contains("start an engine on the store of each shard"));
    let (code, output) = two.run("store check");
    assert!(
        code == 4 && output.contains("shard `one`: it has runs of the tenant `acme`, which the table puts on `two`"),
        "{output}"
    );

    std::fs::remove_file(two.folder.path().join("two")).unwrap();
    for (line, code, fragment) in [
        ("run list", 1, "shard `two`: "),
        ("--shard one run list", 0, "acme"),
        ("--shard three run list", 2, "it has: one, two"),
        ("--store other.db run list", 2, "not both"),
        ("store backup copy.db", 2, "add `--shard NAME`"),
    ] {
        let ended = two.run(line);
        assert!(ended.0 == code && ended.1.contains(fragment), "{line}: {ended:?}");
    }
}

#[test]
fn store_check_reports_a_primary_without_a_synchronous_standby() {
    skip_without!(Postgres);
    let primary = Cluster::start().unwrap();
    let (standby, alone) = (primary.standby().unwrap(), Cli { store: primary.url() });
    alone.json(&["store", "migrate", "--yes"]);
    assert_eq!(alone.run(&["store", "check"]).0, 0);
    let (code, _, stderr) = alone.run(&["--replicated", "store", "check"]);
    assert!(code == 1 && stderr.contains("has no synchronous standby"), "{stderr}");
    assert_eq!(alone.run(&["--replicated", "--durable-storage", "store", "check"]).0, 0);
    let (code, output, _) = Cli { store: url_of([standby.port(), primary.port()]) }.run(&["store", "check"]);
    assert!(
        code == 4
            && output.contains(&format!("warning: the server 127.0.0.1:{} has no synchronous standby", primary.port())),
        "{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreachable_shard_fails_lists_but_not_other_shards_runs() {
    skip_without!(Postgres);
    let (one, mut two) = (Cluster::start().unwrap(), Cluster::start().unwrap());
    let view_of = async |second: String| {
        let shards =
            json!([{"name": "one", "address": one.url()}, {"name": "two", "address": second, "tenants": ["acme"]}]);
        let table = ShardTable::from_json(&json!({ "shards": shards }).to_string()).unwrap();
        Arc::new(table.open(async |address| PgStore::open(address).await).await.unwrap().view())
    };
    let view = view_of(two.url()).await;
    let worker = Engine::builder(Arc::new(PgStore::open(&one.url()).await.unwrap()), FakeRemote::default());
    let worker = worker.saga::<order>().start().await.unwrap();
    let run = worker.start(order("4111".to_owned(), 1)).await.unwrap().id();
    let twins = view_of(format!("{}?sslmode=disable", one.url())).await.warnings().await.unwrap();
    assert_eq!(twins, ["the shards `one` and `two` have the same runs: give each a database of its own"]);

    two.kill();
    let list = async || view.list(RunFilter::default(), Page::first(9)).await;
    assert!(list().await.unwrap_err().to_string().contains("shard `two`: it does not answer"));
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let anna = Principal { actor, role: Role::Operator, payloads: false, origin: "a test".to_owned() };
    let anna = OperatorClient::new(view.clone()).operator(anna);
    assert!(anna.note(run, None, "still here").await.unwrap().is_accepted());
    assert_eq!(anna.run(run, false).await.unwrap().deeds.len(), 1);
    two.restart().unwrap();
    wait_until!(list().await.is_ok());
}

#[test]
fn pool_only_works_through_a_transaction_pooler() {
    skip_without!(PgBouncer);
    let cluster = Cluster::start().unwrap();
    Cli { store: cluster.url() }.json(&["store", "migrate", "--yes"]);
    let bouncer = Bouncer::before(&cluster, &["pool_mode = transaction", "server_round_robin = 1"]).unwrap();
    let pooled = Cli { store: bouncer.url() };
    let (code, _, stderr) = pooled.run(&["run", "list"]);
    assert!(code == 1 && stderr.contains("`--pool-only`"), "{stderr}");
    for command in [["run", "list"], ["store", "check"], ["limit", "list"]] {
        let (code, _, stderr) = pooled.run(&[&["--pool-only"], &command[..]].concat());
        assert_eq!(code, 0, "{command:?}: {stderr}");
    }
    let (code, _, stderr) = pooled.run(&["--pool-only", "store", "migrate", "--yes"]);
    assert!(code == 2 && stderr.contains("a migration needs a session"), "{stderr}");
    let (code, _, stderr) = Cli { store: "sagas.db".to_owned() }.run(&["--pool-only", "run", "list"]);
    assert!(code == 2 && stderr.contains("is for PostgreSQL"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_concerns_only_the_restored_shard() {
    let two = TwoShards::new().await;
    two.start(5).await;
    let start = "recovery start --since 2020-01-01 --reason restored --yes";
    let (code, refusal) = two.run(start);
    assert!(code == 3 && refusal.contains("--shard NAME"), "{refusal}");
    two.json(&format!("--shard two {start}"));
    let shown = two.json("recovery show")["recoveries"].take();
    assert!(shown[0]["shard"] == "two" && shown[0]["open_runs"] == 2 && shown[1].is_null(), "{shown}");
    let finish = "--shard=two recovery finish --reason TEXT";
    assert!(two.run("recovery show").1.contains(finish));
    let (code, refusal) = two.run(&format!("{finish} --yes"));
    assert!(code == 3 && refusal.contains("has not caught up"), "{refusal}");
    two.json(&format!("{finish} --force --yes"));
}

#[step(read_only, idempotent, timeout = "1h")]
async fn scan_files(cx: &StepCx) -> Result<(), PlainFailure> {
    cx.report_progress("3 of 9 files");
    std::future::pending().await
}

#[saga(version = 1, owner = "data")]
async fn inventory(cx: &mut Saga) -> Result<(), PlainFailure> {
    scan_files(cx).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_progress_of_a_step_is_read_from_its_shard() {
    let two = TwoShards::new().await;
    let store = Arc::new(two.stores.of("acme").clone());
    let engine = Engine::builder(store, ()).saga::<inventory>().start().await.unwrap();
    let run = engine.start(inventory()).tenant("acme").await.unwrap().id();
    wait_until!(two.run(&format!("run show {run}")).1.contains("3 of 9 files"));
}
