//! Filtering runs with `--label`.

use saga_core::{Client, PlainFailure, Saga, now, saga};
use saga_sqlite::SqliteStore;
use std::process::Command;
use std::sync::Arc;

#[saga(version = 1, owner = "support", labels(cents: u64 = cents))]
async fn sale(cx: &mut Saga, cents: u64) -> Result<u64, PlainFailure> {
    now(cx).await;
    Ok(cents)
}

#[tokio::test]
async fn runs_are_listed_and_counted_by_their_labels() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let client = Client::new(Arc::new(SqliteStore::open(&path).unwrap()));
    for cents in [5, 50, 500] {
        client.start(sale(cents)).key(format!("sale-{cents}")).await.unwrap();
    }
    for (line, code, fragment, count) in [
        ("run list --label cents>5", 0, "sale-5", 2),
        ("run list --label cents>5 --label cents<=50", 0, "sale-5", 1),
        ("run count --label cents>=50 --output json", 0, "2", 1),
        ("run list --label cents>much", 2, "a comparison with an integer", 1),
        ("run show sale-500", 0, "cents = 500", 1),
    ] {
        let output =
            Command::new(env!("CARGO_BIN_EXE_saga")).args(line.split(' ')).env("SAGA_STORE", &path).output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(code) && printed.matches(fragment).count() >= count, "{line}: {printed}");
        assert!(!line.contains("list") || printed.matches(fragment).count() == count, "{line}: {printed}");
    }
}
