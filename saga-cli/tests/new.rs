//! `saga new`. The install check builds, tests and starts the services that it writes.

use std::fs;
use std::path::Path;
use std::process::Command;

const SAGA: &str = env!("CARGO_BIN_EXE_saga");

/// Returns the exit code, and all that the command has printed.
fn run(program: impl AsRef<Path>, folder: &Path, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(program.as_ref());
    // The user's shell may name a store, which has nothing to do with the new service.
    let output = command.current_dir(folder).env("SAGA_STORE", "other.db").args(arguments).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn entries(folder: &Path) -> Vec<String> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

/// Returns the dependency on typed-sagas, as Cargo reads it.
fn dependency(project: &Path) -> serde_json::Value {
    let (code, printed) = run(env!("CARGO"), project, &["metadata", "--no-deps", "--offline", "--format-version=1"]);
    assert_eq!(code, 0, "{printed}");
    let metadata: serde_json::Value = serde_json::from_str(&printed).unwrap();
    let dependencies = metadata["packages"][0]["dependencies"].as_array().unwrap();
    dependencies.iter().find(|found| found["name"] == "typed-sagas" && found["kind"].is_null()).unwrap().clone()
}

#[test]
fn a_new_service_has_its_store_and_the_library_of_this_clone() {
    for (flags, feature, store) in
        [(&[][..], "sqlite", "SqliteStore"), (&["--store", "postgres"], "postgres-tls", "PgStore")]
    {
        let folder = tempfile::tempdir().unwrap();
        let (code, printed) = run(SAGA, folder.path(), &[&["new", "my-shop"], flags].concat());
        assert!(code == 0 && printed.contains("  cd my-shop\n  cargo test\n"), "{printed}");
        assert_eq!(entries(folder.path()), ["my-shop"]);
        let project = folder.path().join("my-shop");
        assert!(fs::read_to_string(project.join("src/store.rs")).unwrap().contains(store));
        let library = dependency(&project);
        assert_eq!(library["features"], serde_json::json!([feature, "console"]));
        assert_eq!(library["uses_default_features"], false);
        assert!(Path::new(library["path"].as_str().unwrap()).join("src/prelude.rs").exists(), "{library}");
    }
}

#[test]
fn a_command_from_git_names_its_own_commit_unless_told_otherwise() {
    let root = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let program = root.path().join("bin/saga");
    fs::create_dir(root.path().join("bin")).unwrap();
    fs::hard_link(SAGA, &program).unwrap();
    let record =
        r#"{"installs": {"saga-cli 0.1.4 (git+https://git.example/sagas?branch=main#0123abcd)": {"bins": ["saga"]}}}"#;
    fs::write(root.path().join(".crates2.json"), record).unwrap();
    assert_eq!(run(&program, root.path(), &["new", "one"]).0, 0);
    assert_eq!(dependency(&root.path().join("one"))["source"], "git+https://git.example/sagas?rev=0123abcd");
    assert_eq!(run(&program, root.path(), &["new", "two", "--library", "ssh://git@git.example/fork#fedcba9"]).0, 0);
    assert_eq!(dependency(&root.path().join("two"))["source"], "git+ssh://git@git.example/fork?rev=fedcba9");
    let clone = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    assert_eq!(run(&program, root.path(), &["new", "three", "--library", clone.to_str().unwrap()]).0, 0);
    assert_eq!(dependency(&root.path().join("three"))["path"].as_str(), clone.join("typed-sagas").to_str());
}

#[test]
fn invalid_arguments_are_explained_and_write_nothing() {
    let (folder, long) = (tempfile::tempdir().unwrap(), "a".repeat(65));
    let malformed = ["", "1shop", "Shop", "my shop", "a--b", "shop-", "../shop", "caf\u{e9}", long.as_str()];
    let mut cases = Vec::from_iter(malformed.map(|name| (vec![name], "expected a package name such as `my-shop`")));
    cases.extend([
        (vec!["match"], "is a Rust keyword"),
        (vec!["test"], "is a crate of Rust itself"),
        (vec!["build"], "is a folder that Cargo builds in"),
        (vec!["typed-sagas"], "is a dependency of the service"),
        (vec!["shop", "--store", "mysql"], "expected `--store sqlite` or `--store postgres`"),
        (vec!["shop", "--library", "."], "typed-sagas is not in the folder `.`"),
        (vec!["shop", "--library", "https://git.example/sagas#main"], "does not end with a commit"),
        (vec!["shop", "--library", "https://anna:secret@git.example/sagas#0123abcd"], "has credentials"),
    ]);
    for (arguments, expected) in cases {
        let (code, printed) = run(SAGA, folder.path(), &[&["new"], &arguments[..]].concat());
        assert!(code == 2 && printed.contains(expected), "{arguments:?}: {printed}");
    }
    let (code, printed) = run(SAGA, folder.path(), &["new", "shop", "--dry-run"]);
    assert!(code == 0 && printed.contains("src/main.rs"), "{printed}");
    assert!(entries(folder.path()).is_empty());
}

#[test]
fn only_an_empty_folder_is_filled() {
    let folder = tempfile::tempdir().unwrap();
    let project = folder.path().join("shop");
    fs::create_dir(&project).unwrap();
    fs::write(project.join("notes.txt"), "mine").unwrap();
    let (code, printed) = run(SAGA, folder.path(), &["new", "shop"]);
    assert!(code == 3 && printed.contains("is not an empty folder"), "{printed}");
    assert_eq!(entries(&project), ["notes.txt"]);
    fs::remove_file(project.join("notes.txt")).unwrap();
    assert_eq!(run(SAGA, folder.path(), &["--store", "postgres", "new", "shop"]).0, 0);
    assert_eq!(dependency(&project)["features"][0], "postgres-tls");
}

#[cfg(unix)]
#[test]
fn a_failed_write_leaves_nothing_behind() {
    let folder = tempfile::tempdir().unwrap();
    // Files of more than one block cannot be written, as on a full disk.
    let script = r#"trap '' XFSZ; ulimit -f 1; exec "$0" new shop"#;
    let (code, printed) = run("sh", folder.path(), &["-c", script, SAGA]);
    assert!(code == 1 && printed.contains("cannot create `shop`"), "{printed}");
    assert!(entries(folder.path()).is_empty());
}
