//! The command and its HTTP API on MySQL.

use super::{Cli, open_three_reviews, resolve_reviews};
use saga_cluster::MySqlServer;
use saga_mysql::MySqlStore;
use saga_mysql::sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection};
use saga_programs::skip_without;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use tokio::task::block_in_place;

const PASSWORD: &str = "hunter2";

async fn execute(url: &str, statements: &str) {
    MySqlConnection::connect(url).await.unwrap().execute(AssertSqlSafe(statements)).await.unwrap();
}

/// Writes a shard table with the shards `one` and `two`, and returns the flag that selects it.
fn shards_flag(folder: &Path, one: &str, two: &str) -> String {
    let shards = json!([{"name": "one", "address": one}, {"name": "two", "address": two, "tenants": ["acme"]}]);
    let file = folder.join("shards.json");
    std::fs::write(&file, json!({ "shards": shards }).to_string()).unwrap();
    format!("--shards {}", file.display())
}

/// A `saga api` process, which is killed on drop.
struct Api {
    process: Child,
    address: String,
    token: String,
}

impl Api {
    fn start(saga: &Cli, folder: &Path) -> Api {
        let (_, person, message) = saga.run(&["token", "--role", "viewer"]);
        let people = folder.join("people.json");
        std::fs::write(&people, format!("[{person}]")).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.args(["api", "--listen", "127.0.0.1:0", "--people"]).arg(people).env("SAGA_STORE", &saga.store);
        let (mut process, mut url) = (command.stdout(Stdio::piped()).spawn().unwrap(), String::new());
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut url).unwrap();
        let address = url.trim().trim_start_matches("http://").trim_end_matches('/').to_owned();
        Api { process, address, token: message.split_whitespace().last().unwrap().to_owned() }
    }

    /// Sends a request, and returns a function that waits for the body of its response.
    fn get(&self, path: &str) -> impl FnOnce() -> Value + use<> {
        let (mut stream, Api { address, token, .. }) = (TcpStream::connect(&self.address).unwrap(), self);
        write!(stream, "GET {path} HTTP/1.0\r\nhost: {address}\r\nauthorization: Bearer {token}\r\n\r\n").unwrap();
        move || {
            let mut response = String::new();
            stream.read_to_string(&mut response).unwrap();
            serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
        }
    }
}

impl Drop for Api {
    fn drop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_is_migrated_and_its_reviews_are_resolved() {
    skip_without!(MySql);
    let server = MySqlServer::start().unwrap();
    let user = "'ann'@'127.0.0.1'";
    execute(&server.url(), &format!("CREATE USER {user} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON shop.* TO {user}"))
        .await;
    // TLS is optional here, because MySQL needs it for a password and MariaDB does not offer it.
    let url = |password: &str| format!("mariadb://ann:{password}@127.0.0.1:{}/shop", server.port());
    let saga = Cli { store: url(PASSWORD) };
    saga.expect_output(1, "run list", &["create it first with `saga store migrate`"]);
    saga.expect_exit(0, "store migrate --yes");
    let store = Arc::new(MySqlStore::open(&server.url()).await.unwrap());
    resolve_reviews(store, saga.store.clone()).await;
    assert!(!saga.expect_exit(0, "audit export").contains(PASSWORD));
    let denied = Cli { store: url("hunter22") }.expect_exit(1, "run list");
    assert!(denied.contains("Access denied") && !denied.contains(PASSWORD), "{denied}");

    execute(&server.url(), "SET GLOBAL innodb_flush_log_at_trx_commit = 2").await;
    saga.expect_output(1, "run list", &["`innodb_flush_log_at_trx_commit` is 2"]);
    saga.expect_exit(0, "--durable-storage run list");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_printed_script_creates_a_store_for_the_api_shards_and_archives() {
    skip_without!(MySql);
    let (server, folder) = (MySqlServer::start().unwrap(), tempfile::tempdir().unwrap());
    let saga = Cli { store: server.url() };
    execute(&server.url(), &saga.expect_exit(0, "store migrate --print")).await;
    saga.expect_exit(0, "store check");
    let engine = open_three_reviews(Arc::new(MySqlStore::open(&server.url()).await.unwrap())).await;
    let run = engine.store().find("", "a").await.unwrap().unwrap().run;

    // The API, the command and the worker are three processes, and MySQL notifies none of them.
    let api = Api::start(&saga, folder.path());
    assert_eq!(api.get(&format!("/v1/runs/{run}/outcome"))()["ended"], false);
    let outcome = api.get(&format!("/v1/runs/{run}/outcome?wait=60"));
    block_in_place(|| saga.expect_exit(0, "run retry a --yes"));
    assert_eq!(block_in_place(outcome)["state"], "completed");

    execute(&server.url(), "CREATE DATABASE other").await;
    let shards = shards_flag(folder.path(), &server.url(), &MySqlServer::url_at(server.port(), "other"));
    let sharded = Cli { store: String::new() };
    sharded.expect_output(1, &format!("{shards} run list"), &["shard `two`: ", "has no store"]);
    sharded.expect_exit(0, &format!("{shards} store migrate --yes"));
    assert_eq!(sharded.column(&format!("{shards} run list --all"), "/key").len(), 3);
    assert_eq!(sharded.json_line(&format!("{shards} --shard two run list --all")), json!([]));

    let (archive, copy) = (folder.path().join("archive"), folder.path().join("copy.db"));
    saga.expect_exit(0, &format!("store archive --ended-for 0s --to {} --reason old --yes", archive.display()));
    saga.expect_exit(3, "run show a");
    saga.expect_exit(0, &format!("run import {} --into {}", archive.display(), copy.display()));
    assert_eq!(Cli { store: copy.display().to_string() }.column("run list --all", "/key"), ["a"]);
}

#[test]
fn usage_errors_name_the_problem_and_hide_the_password() {
    let folder = tempfile::tempdir().unwrap();
    let (url, file) = (format!("mysql://ann:{PASSWORD}@127.0.0.1:0/shop"), folder.path().join("sagas.db"));
    let mixed = shards_flag(folder.path(), "postgres://127.0.0.1:0/shop", &url);
    let saga = Cli { store: String::new() };
    let run = |code, line: &str| {
        let line = line.replace("URL", &url).replace("FILE", file.to_str().unwrap()).replace("MIXED", &mixed);
        let output = saga.expect_exit(code, &line);
        assert!(!output.contains(PASSWORD), "{line}: {output}");
        output
    };
    run(0, "--store FILE store migrate --yes");
    for (line, fragment) in [
        ("--store URL --replicated run list", "`--replicated` is for PostgreSQL"),
        ("--store URL --schema saga store migrate --dry-run", "name the store's database in the URL"),
        ("--store URL --schema other store migrate --print", "name the store's database in the URL"),
        ("--store URL store backup FILE", "For MySQL, use `mysqldump "),
        ("--store URL store restore FILE --yes", "For MySQL, use `mysql "),
        ("--store MySQL://ann:hunter2@127.0.0.1:0/shop store migrate --print", "`mariadb://` in lower case"),
        ("--store mysql:/127.0.0.1:0/shop store migrate --yes", "`mariadb://` in lower case"),
        ("MIXED --replicated run list", "`--replicated` is for PostgreSQL"),
        ("MIXED store migrate --print", "add `--shard NAME`"),
        ("MIXED --shard URL run list", "takes a name"),
        ("--shards URL run list", "`--shards` must be a path"),
        ("--store FILE store backup URL", "must be a path"),
        ("--store FILE store restore URL --yes", "must be a path"),
        ("--store FILE store archive --ended-for 0s --to URL --reason old --dry-run", "`--to` must be a path"),
        ("run import FILE --into URL", "`--into` must be a path"),
        ("run import URL --into FILE", "must be a path"),
    ] {
        let output = run(2, line);
        assert!(output.contains(fragment), "{line}: {output}");
    }
    assert!(run(1, "--store URL?sslmod=required run list").contains("`sslmod` is not supported"));
    assert!(run(0, "MIXED --shard two store migrate --print").contains("InnoDB"));
    assert!(run(0, "MIXED --shard one --schema other store migrate --print").contains(r#""other".saga_runs"#));
    assert!(run(0, "store migrate --print").contains(r#""saga".saga_runs"#));
}
