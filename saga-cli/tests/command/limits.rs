//! `saga limit`.

use super::Cli;
use saga_core::time::hours;
use saga_core::{Engine, Limit, Saga, StepCx, StepError, saga, step};
use saga_faults::{FakeRemote, RemoteError};
use saga_sqlite::SqliteStore;
use std::sync::Arc;

const TEXTS: Limit = Limit::named("texts").rate(1, hours(1));

#[step(no_undo, idempotent(key), limit = TEXTS, limit_key = customer)]
pub async fn text(cx: &StepCx<FakeRemote>, customer: u32) -> Result<u64, RemoteError> {
    let _ = customer;
    cx.env().act("text", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn reminder(cx: &mut Saga, customer: u32) -> Result<u64, StepError<RemoteError>> {
    Ok(text(cx, customer).await?.into_inner())
}

#[tokio::test(flavor = "multi_thread")]
async fn raising_the_limit_of_a_key_releases_its_waiting_run() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let store = Arc::new(SqliteStore::open(&path).unwrap());
    let engine = Engine::builder(store, FakeRemote::default()).saga::<reminder>().start().await.unwrap();
    let saga = Cli { store: path.to_str().unwrap().to_owned() };
    let run = |line: &str| saga.run(&Vec::from_iter(line.split(' ')));
    assert!(matches!(
        engine.start(reminder(42)).await.unwrap().outcome().await.unwrap(),
        saga_core::RunOutcome::Completed(_)
    ));
    assert_eq!(run("run start reminder --field customer=42 --key k --priority high --reason r --yes").0, 0);
    let waiting = engine.find::<reminder>("k").await.unwrap().unwrap();
    assert_eq!(engine.inspect(waiting.id()).await.unwrap().priority(), Some(saga_core::Priority::High));

    for (line, expected) in [
        ("limit set texts --reason r --yes", "--max-concurrent"),
        ("limit set texts --rate 5 --reason r --yes", "expected attempts and a period"),
        ("limit set text --rate 5/1h --reason r --yes", "no worker has a limit named `text`"),
    ] {
        let (code, _, errors) = run(line);
        assert!(code != 0 && errors.contains(expected), "{line}: {errors}");
    }
    assert!(!waiting.status().await.unwrap().state.is_terminal());
    assert_eq!(run("limit set texts --key 42 --rate 5/1h --reason r --yes").0, 0);
    let outcome = tokio::time::timeout(saga_core::time::minutes(1), waiting.outcome()).await.unwrap();
    assert!(matches!(outcome.unwrap(), saga_core::RunOutcome::Completed(_)));
    let listed = run("limit list").1;
    let rows = Vec::from_iter(listed.lines().skip(1).map(|line| Vec::from_iter(line.split_whitespace()).join(" ")));
    assert_eq!(rows, ["texts (each) 1 per 1h 1 per 1h", "texts 42 5 per 1h anna"]);
    assert!(run("audit list").1.contains("texts for the key 42 to 5 per 1h"));
    assert_eq!(run("limit reset texts --key 42 --reason r --yes").0, 0);
    assert_eq!(saga.json(&["limit", "list"]).as_array().unwrap().len(), 1);
}
