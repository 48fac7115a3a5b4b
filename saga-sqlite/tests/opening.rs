//! Opening a store: new files and existing stores are accepted, and everything else is refused.

use rusqlite::Connection;
use saga_core::store::StoreError;
use saga_sqlite::SqliteStore;
use std::path::Path;
use std::process::Command;

fn open_error(path: &Path) -> StoreError {
    SqliteStore::open(path).map(drop).unwrap_err()
}

#[tokio::test]
async fn another_applications_database_is_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let other = Connection::open(&path).unwrap();
    other.execute_batch("CREATE TABLE orders (id INTEGER)").unwrap();
    drop(other);
    let before = std::fs::read(&path).unwrap();
    assert!(matches!(open_error(&path), StoreError::NotAStore(_)));
    assert_eq!(std::fs::read(&path).unwrap(), before);
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[tokio::test]
async fn a_file_that_is_not_a_database_is_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("notes.txt");
    std::fs::write(&path, "not a database, but long enough to be read as the header of one".repeat(40)).unwrap();
    assert!(matches!(open_error(&path), StoreError::NotAStore(_)));
    assert!(std::fs::read_to_string(&path).unwrap().starts_with("not a database"));
}

#[tokio::test]
async fn an_empty_file_becomes_a_store() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    std::fs::write(&path, "").unwrap();
    assert!(SqliteStore::open(&path).is_ok());
}

#[tokio::test]
async fn a_newer_schema_is_refused_with_its_version() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    drop(SqliteStore::open(&path).unwrap());
    Connection::open(&path).unwrap().pragma_update(None, "user_version", 99).unwrap();
    let error = open_error(&path);
    assert!(matches!(error, StoreError::NewerSchema { found: 99, .. }), "{error}");
}

#[tokio::test]
async fn an_invalid_user_version_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    drop(SqliteStore::open(&path).unwrap());
    for number in [0, -5] {
        Connection::open(&path).unwrap().pragma_update(None, "user_version", number).unwrap();
        let error = open_error(&path);
        let named = error.to_string().contains(&format!("user_version {number}"));
        assert!(matches!(error, StoreError::NotAStore(_)) && named, "{error}");
    }
}

#[tokio::test]
async fn special_sqlite_file_names_are_refused() {
    for (name, fragment) in [("", "name a file"), (":memory:", "open_in_memory"), ("file:sagas.db?mode=memory", "URI")]
    {
        let error = open_error(Path::new(name));
        assert!(matches!(error, StoreError::NotAStore(_)) && error.to_string().contains(fragment), "{error}");
        assert!(name.is_empty() || !Path::new(name).exists(), "created {name}");
    }
}

#[tokio::test]
async fn a_directory_and_a_missing_parent_are_reported() {
    let folder = tempfile::tempdir().unwrap();
    let error = open_error(folder.path());
    assert!(matches!(error, StoreError::NotAStore(_)) && error.to_string().contains("is a directory"), "{error}");
    let error = open_error(&folder.path().join("missing").join("sagas.db"));
    assert!(matches!(error, StoreError::Unavailable(_)) && error.to_string().contains("missing"), "{error}");
}

#[cfg(unix)]
#[tokio::test]
async fn a_device_is_refused_with_its_path() {
    let error = open_error(Path::new("/dev/null")).to_string();
    assert!(error.contains("/dev/null"), "{error}");
}

#[tokio::test]
async fn a_read_only_file_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    drop(SqliteStore::open(&path).unwrap());
    let mut permissions = std::fs::metadata(&path).unwrap().permissions();
    permissions.set_readonly(true);
    std::fs::set_permissions(&path, permissions).unwrap();
    if std::fs::OpenOptions::new().write(true).open(&path).is_ok() {
        // Root can write to any file, so rerun the test in a process without that capability.
        assert!(std::env::var_os("SAGA_UNPRIVILEGED").is_none(), "the file can still be written");
        let mut again = Command::new("setpriv");
        again.args(["--bounding-set=-dac_override", "--inh-caps=-dac_override"]).arg(std::env::current_exe().unwrap());
        again.args(["--exact", "opening::a_read_only_file_is_refused"]).env("SAGA_UNPRIVILEGED", "1");
        let output = again.output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
        return;
    }
    let error = open_error(&path);
    assert!(matches!(error, StoreError::Unsafe(_) | StoreError::Unavailable(_)), "{error}");
}

#[tokio::test]
async fn a_damaged_file_is_not_a_store() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    drop(SqliteStore::open(&path).unwrap());
    // The writer thread closes the file asynchronously, so damage a copy.
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.truncate(bytes.len().max(100) / 2);
    for byte in &mut bytes[100..] {
        *byte = 0xaa;
    }
    let damaged = folder.path().join("damaged.db");
    std::fs::write(&damaged, bytes).unwrap();
    let error = open_error(&damaged);
    assert!(matches!(error, StoreError::NotAStore(_)), "{error}");
}

#[tokio::test]
async fn existing_neither_creates_nor_migrates_a_store() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let existing = || saga_sqlite::SqliteOptions::file(&path).existing().open().map(drop);
    assert!(matches!(existing(), Err(StoreError::Unavailable(_))));
    assert!(!path.exists(), "no file was created");
    drop(SqliteStore::open(&path).unwrap());
    existing().unwrap();
    Connection::open(&path).unwrap().pragma_update(None, "user_version", 1).unwrap();
    let error = existing().unwrap_err();
    assert!(matches!(error, StoreError::OlderSchema { found: 1, .. }), "{error}");
}
