//! The values that are entered as fields or as JSON are validated, and reach the saga unchanged.

#[path = "../../../saga-console/tests/entered_values/terms.rs"]
mod terms;

use super::Cli;
use saga_cluster::Cluster;
use saga_core::store::Store;
use saga_faults::wait_until;
use saga_postgres::PgStore;
use saga_programs::skip_without;
use saga_sqlite::SqliteStore;
use std::sync::Arc;
use terms::{MISTAKES, assert_received, random_terms};
use tokio::task::block_in_place;

/// Runs a command that changes something.
fn change(saga: &Cli, arguments: &[&str]) -> (i32, String, String) {
    block_in_place(|| saga.run(&[arguments, &["--reason", "by phone", "--yes"]].concat()))
}

fn start_quote(saga: &Cli, typed: Vec<(String, String)>) -> (i32, String, String) {
    // The command counts the rows of a list itself.
    let typed = typed.into_iter().filter(|(path, _)| !path.ends_with("#rows"));
    let flags: Vec<String> = typed.map(|(path, text)| format!("--field={path}={text}")).collect();
    change(saga, &["run", "start", "quote"].into_iter().chain(flags.iter().map(String::as_str)).collect::<Vec<_>>())
}

#[tokio::test(flavor = "multi_thread")]
async fn random_values_reach_the_saga_unchanged_as_fields_and_as_json() {
    let folder = tempfile::tempdir().unwrap();
    let saga = Cli { store: folder.path().join("sagas.db").to_str().unwrap().to_owned() };
    let engine = terms::engine(Arc::new(SqliteStore::open(&saga.store).unwrap())).await;
    for terms in random_terms(16) {
        let as_json = change(&saga, &["run", "start", "quote", "--json", &terms.json()]);
        for (code, run, errors) in [as_json, start_quote(&saga, terms.typed())] {
            assert_eq!(code, 0, "{errors}");
            assert_received(&engine, run.trim().parse().unwrap(), &terms).await;
        }
    }
    let mut terms = random_terms(1).remove(0);
    for (path, text, expected) in MISTAKES {
        let mut typed = terms.typed();
        typed.iter_mut().find(|(known, _)| known == path).unwrap().1 = text.to_owned();
        let (code, _, errors) = start_quote(&saga, typed);
        let error = errors.lines().next().unwrap();
        assert!(code == 2 && error.contains(&format!("`{path}` must be")) && error.contains(expected), "{errors}");
    }
    // A list can also be given as JSON, and a required string can be empty.
    (terms.title, terms.stock) = (String::new(), [(7, vec![u128::MAX])].into());
    let mut typed = terms.typed();
    typed.retain(|(path, _)| !path.starts_with("terms.title") && !path.starts_with("terms.stock"));
    typed.push(("terms.title".to_owned(), String::new()));
    typed.push(("terms.stock".to_owned(), format!("{{\"7\": [{}]}}", u128::MAX)));
    let (code, run, errors) = start_quote(&saga, typed);
    assert_eq!(code, 0, "{errors}");
    assert_received(&engine, run.trim().parse().unwrap(), &terms).await;
}

async fn check_failures_and_warnings(store: Arc<dyn Store>, saga: Cli) {
    let _engine = terms::engine(store).await;
    let start = ["run", "start", "apply", "--field", "form.sum=1", "--tenant", "acmee"];
    assert!(change(&saga, &[&start[..], &["--dry-run"]].concat()).1.contains("`acmee` has no runs yet"));
    let (code, run, warnings) = change(&saga, &start);
    assert!(code == 0 && warnings.contains("`acmee` has no runs yet"), "{warnings}");
    let (run, (code, _, warnings)) = (run.trim(), change(&saga, &start));
    assert!(code == 0 && warnings.contains(run) && !warnings.contains("no runs yet"), "{warnings}");

    let shown = || block_in_place(|| saga.run(&["run", "show", run]).1);
    let enter = |verb, born: &str, code: &str| {
        change(&saga, &["run", verb, run, "--json", &format!(r#"{{"born":"{born}","fee":2.50,"code":"{code}"}}"#)])
    };
    wait_until!(shown().contains("Identity"), seconds = 20);
    for (failures, verb) in [(1, "send"), (2, "answer")] {
        let (code, _, errors) = enter(verb, "31.01.1980", "C-1");
        assert!(code == 3 && errors.contains("`born` must be a date such as"), "{errors}");
        enter(verb, "1980-01-31", "wrong");
        wait_until!(shown().matches("(refused: the saga cannot read").count() == failures, seconds = 20, "{}", shown());
    }
    assert_eq!(enter("answer", "1980-01-31", "C-1").0, 0);
    let shown = || block_in_place(|| saga.run(&["run", "show", run, "--payloads"]).1);
    wait_until!(shown().contains("fee: 2.50"), seconds = 20, "{}", shown());
    assert_eq!(shown().matches("(refused: ").count(), 4, "{}", shown());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_doubtful_start_warns_and_a_value_that_the_worker_rejects_is_shown_as_refused() {
    skip_without!(Postgres);
    let folder = tempfile::tempdir().unwrap();
    let store = folder.path().join("sagas.db").to_str().unwrap().to_owned();
    check_failures_and_warnings(Arc::new(SqliteStore::open(&store).unwrap()), Cli { store }).await;
    let cluster = Cluster::start().unwrap();
    let store = Arc::new(PgStore::open(&cluster.url()).await.unwrap());
    check_failures_and_warnings(store, Cli { store: cluster.url() }).await;
}
