//! Runs the command on a conforming server, on a nonconforming one, and without permissions.
#![allow(clippy::unwrap_used, reason = "test code")]

use saga_cluster::{Cluster, MySqlServer};
use saga_mysql::MySqlStore;
use saga_mysql::sqlx::{self, Executor};
use saga_programs::skip_without;
use std::process::Command;

fn run(url: &str, only: &str) -> (Option<i32>, String) {
    run_with(&[if url.starts_with("mysql") { "--mysql" } else { "--postgres" }, url, "--only", only], None)
}

/// Returns the exit code and the output. `store` is the value of `SAGA_STORE`.
fn run_with(arguments: &[&str], store: Option<&str>) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_saga-conformance"));
    command.args(arguments).env_remove("SAGA_STORE").envs(store.map(|url| ("SAGA_STORE", url)));
    let output = command.output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn reports_each_case_and_leaves_no_schema() {
    skip_without!(Postgres);
    let cluster = Cluster::start().unwrap();
    for only in
        ["step commits atomically", "the outbox delivers", "is notified of new", "claim at the same time get", "page"]
    {
        let (code, output) = run(&cluster.url(), only);
        assert!(code == Some(0) && output.starts_with("ok ") && output.ends_with(" 0 failed\n"), "{output}");
    }
    let differs = "CREATE FUNCTION differ() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE name text; BEGIN
                       FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands() WHERE object_identity LIKE '%.saga_outbox' LOOP
                           EXECUTE format('ALTER TABLE %s ADD CHECK (key <> ''kept'')', name);
                       END LOOP; END $$;
                   CREATE EVENT TRIGGER differ ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION differ()";
    cluster.sql(differs).unwrap();
    let (code, output) = run(&cluster.url(), "step commits atomically");
    assert!(code == Some(1) && output.starts_with("FAILED ") && output.contains("check constraint"), "{output}");
    assert_eq!(cluster.sql("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'saga%'").unwrap(), "0");

    cluster.sql("CREATE ROLE guest LOGIN").unwrap();
    let (code, output) = run(&cluster.url().replace("postgres@", "guest@"), "");
    assert!(code == Some(2) && output.contains("the role guest may not create"), "{output}");
}

#[tokio::test]
async fn mysql_cases_leave_no_database_and_touch_no_existing_store() {
    skip_without!(MySql);
    let server = MySqlServer::start().unwrap();
    let store = MySqlStore::open(&server.url()).await.unwrap();
    let pool = store.pool();
    let count = async |query: &'static str| sqlx::query_scalar::<_, i64>(query).fetch_one(pool).await.unwrap();
    for only in ["step commits atomically", "the outbox delivers", "claim at the same time get", "page"] {
        let (code, output) = run(&server.url(), only);
        assert!(code == Some(0) && output.starts_with("ok ") && output.ends_with(" 0 failed\n"), "{output}");
    }
    assert_eq!(count("SELECT (SELECT COUNT(*) FROM saga_runs) + (SELECT COUNT(*) FROM saga_outbox)").await, 0);

    // The privileges that the error names are enough.
    pool.execute("CREATE USER guest@'127.0.0.1'").await.unwrap();
    let guest = format!("mysql://guest@127.0.0.1:{}", server.port());
    let (code, output) = run(&guest, "");
    assert!(code == Some(2) && output.contains(r"all privileges on the databases `saga\_conformance\_%`"), "{output}");
    pool.execute(r"GRANT ALL ON `saga\_conformance\_%`.* TO guest@'127.0.0.1'").await.unwrap();
    let (code, output) = run_with(&["--only", "step commits atomically"], Some(&guest));
    assert_eq!(code, Some(0), "{output}");

    let (code, output) = run(&format!("{}&ssl_mode=required", server.url()), "");
    assert!(code == Some(2) && output.contains("the parameter `ssl_mode` is not supported"), "{output}");
    let (code, output) = run_with(&["--mysql", &guest, "--postgres", &guest], None);
    assert!(code == Some(2) && output.starts_with("expected either"), "{output}");

    pool.execute("SET GLOBAL innodb_flush_log_at_trx_commit = 2").await.unwrap();
    let (code, output) = run(&server.url(), "");
    assert!(code == Some(2) && output.contains("`innodb_flush_log_at_trx_commit` is 2"), "{output}");
    let (code, output) = run_with(&["--mysql", &guest, "--only", "step commits atomically", "--durable-storage"], None);
    assert_eq!(code, Some(0), "{output}");
    assert_eq!(count("SELECT COUNT(*) FROM information_schema.schemata WHERE schema_name LIKE 'saga%'").await, 0);
}
