//! Runs the command on a conforming server, on a nonconforming one, and without permissions.
#![allow(clippy::unwrap_used, reason = "test code")]

use saga_cluster::Cluster;
use std::process::Command;

fn run(url: &str, only: &str) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_saga-conformance"))
        .args(["--postgres", url, "--only", only])
        .output()
        .unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn reports_each_case_and_leaves_no_schema() {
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
