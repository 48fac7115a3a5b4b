//! A store whose file is removed or replaced neither acknowledges writes nor serves reads.
#![cfg(unix)]

use crate::common::new_run;
use saga_core::store::{Page, RunFilter, Store, StoreError, Write};
use saga_sqlite::SqliteStore;
use std::path::{Path, PathBuf};

async fn create(store: &SqliteStore, key: &str) -> Result<(), StoreError> {
    store.commit(vec![Write::Create(new_run(key))]).await?.remove(0).unwrap();
    Ok(())
}

async fn keys(store: &SqliteStore) -> Result<Vec<String>, StoreError> {
    let rows = store.list(RunFilter::default(), Page::first(9)).await?;
    Ok(rows.into_iter().map(|row| row.key).collect())
}

/// Moves a database together with its `-wal` and `-shm` files.
fn move_store(from: &Path, to: &Path) {
    for suffix in ["", "-wal", "-shm"] {
        let with = |path: &Path| PathBuf::from(format!("{}{suffix}", path.display()));
        if with(from).exists() {
            std::fs::rename(with(from), with(to)).unwrap();
        }
    }
}

#[tokio::test]
async fn a_write_to_a_removed_file_is_not_acknowledged() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let store = SqliteStore::open(&path).unwrap();
    create(&store, "before").await.unwrap();
    assert_eq!(keys(&store).await.unwrap(), ["before"]);
    move_store(&path, &folder.path().join("away.db"));
    for _ in 0..2 {
        let error = create(&store, "lost").await.unwrap_err();
        assert!(
            matches!(&error, StoreError::Replaced(message) if message.ends_with("sagas.db was removed")),
            "{error}"
        );
        assert!(matches!(keys(&store).await.unwrap_err(), StoreError::Replaced(_)));
    }
    assert!(!path.exists(), "no empty store was created in its place");
    move_store(&folder.path().join("away.db"), &path);
    create(&store, "after").await.unwrap();
    assert!(keys(&store).await.unwrap().contains(&"before".to_owned()));
}

#[tokio::test]
async fn a_replacement_file_is_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy) = (folder.path().join("sagas.db"), folder.path().join("copy.db"));
    let store = SqliteStore::open(&path).unwrap();
    create(&store, "mine").await.unwrap();
    create(&SqliteStore::open(&copy).unwrap(), "theirs").await.unwrap();
    move_store(&path, &folder.path().join("away.db"));
    move_store(&copy, &path);
    for _ in 0..2 {
        let error = create(&store, "lost").await.unwrap_err();
        assert!(
            matches!(&error, StoreError::Replaced(message) if message.ends_with("was replaced by another file")),
            "{error}"
        );
        assert!(matches!(keys(&store).await.unwrap_err(), StoreError::Replaced(_)));
    }
    assert_eq!(keys(&SqliteStore::open(&path).unwrap()).await.unwrap(), ["theirs"]);
}
