//! `SAGA_TEST_STORES` selects the stores that the tests run on.

use std::process::Command;

/// Runs one test of this binary in a subprocess without a usable MySQL server. Returns whether it passed, and its
/// output.
fn run(test: &str, stores: &str) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test]).env("SAGA_TEST_STORES", stores).env("SAGA_MYSQL", "no-such-server");
    let output = command.env_remove(saga_cluster::shared::MYSQL_PORT).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains("running 1 test"), "{text}");
    (output.status.success(), text)
}

const ON_ALL_STORES: &str = "termination::abandoned_run_lists_its_remaining_effects";

#[test]
fn only_a_selected_server_is_started() {
    let (passed, output) = run(ON_ALL_STORES, "memory");
    assert!(passed && !output.contains("SKIPPED"), "{output}");
    let (passed, output) = run(ON_ALL_STORES, "memory, mysql");
    assert!(!passed && output.contains("no-such-server"), "{output}");
}

#[test]
fn test_without_a_selected_store_reports_that_it_is_skipped() {
    let test = "store_parity::mysql_matches_memory_on_random_schedules";
    let (passed, output) = run(test, "sqlite,postgres");
    let expected = format!("SKIPPED {test}: it runs on mysql, but SAGA_TEST_STORES selects sqlite, postgres");
    assert!(passed && output.contains(&expected), "{output}");
}

#[test]
fn unknown_or_empty_store_name_is_an_error() {
    for (stores, name) in [("memory,mariadb", "mariadb"), ("", ""), ("memory,", "")] {
        let (passed, output) = run(ON_ALL_STORES, stores);
        let expected =
            format!("unknown store `{name}`; expected a comma-separated list of memory, sqlite, postgres, mysql");
        assert!(!passed && output.contains(&expected), "{output}");
    }
}
