//! Concurrent swaps of registers, which share a transaction.

use crate::common::{column, connect, count, start, until_blocked};
use futures_util::future::join_all;
use saga_core::store::{Store, StoreError};
use saga_mysql::MySqlStore;
use sqlx::Executor;

async fn swap(store: &MySqlStore, name: &str, expected: Option<&str>, value: Option<&str>) -> Result<bool, StoreError> {
    store.registers().unwrap().swap_register(name, expected.map(str::to_owned), value.map(str::to_owned)).await
}

#[tokio::test]
async fn concurrent_swaps_share_a_commit_and_get_their_own_results() {
    let (server, store) = start().await;
    let url = server.url();
    let commits = async || -> u64 {
        column(&url, "SELECT COALESCE(SUM(commits), 0) FROM saga_writers").await[0].parse().unwrap()
    };
    let large = "é".repeat(300_000);
    let swaps = [
        ("c", None, Some(large.as_str()), true),
        ("b", None, Some("1"), true),
        ("b", None, Some("2"), false),
        ("a", Some("1"), Some("2"), false),
        ("b", Some("1"), Some("1"), true),
        ("b", Some("2"), None, false),
        ("b", Some("1"), None, true),
        ("b", None, Some(""), true),
        ("c", Some(large.as_str()), Some("3"), true),
    ];
    let before = commits().await;
    let results = join_all(swaps.map(|(name, expected, value, _)| swap(&store, name, expected, value))).await;
    assert_eq!(Vec::from_iter(results.into_iter().map(Result::unwrap)), swaps.map(|(.., is_swapped)| is_swapped));
    assert_eq!(commits().await - before, 1);
    assert_eq!(column(&url, "SELECT value FROM saga_registers WHERE LENGTH(name) = 1 ORDER BY name").await, ["", "3"]);
}

#[tokio::test]
async fn a_swap_that_is_rejected_or_blocked_spares_the_others() {
    let (server, store) = start().await;
    let url = server.url();
    let before = count(&url, "saga_registers").await;
    let too_long = "n".repeat(2_000);
    let results = join_all(["a", &too_long, "z"].map(|name| swap(&store, name, None, Some("1")))).await;
    assert!(matches!(results[..], [Ok(true), Err(_), Ok(true)]), "{results:?}");
    assert_eq!(count(&url, "saga_registers").await, before + 2);

    let mut other = connect(&url).await;
    other.execute("BEGIN; SELECT 1 FROM saga_registers WHERE name = 'z' FOR UPDATE").await.unwrap();
    let (blocked, ()) = tokio::join!(swap(&store, "z", Some("1"), None), async {
        assert!(swap(&store, "a", Some("1"), None).await.unwrap());
        other.execute("ROLLBACK").await.unwrap();
    });
    assert!(blocked.unwrap());
}

#[tokio::test]
async fn a_swap_loses_to_a_concurrent_insert() {
    let (server, store) = start().await;
    let url = server.url();
    let mut other = connect(&url).await;
    other.execute("BEGIN; INSERT INTO saga_registers VALUES ('b', 'other')").await.unwrap();
    let swaps = join_all(["a", "b"].map(|name| swap(&store, name, None, Some("1"))));
    let (results, ()) = tokio::join!(swaps, async {
        until_blocked(&url).await;
        other.execute("COMMIT").await.unwrap();
    });
    assert!(matches!(results[..], [Ok(true), Ok(false)]), "{results:?}");
}
