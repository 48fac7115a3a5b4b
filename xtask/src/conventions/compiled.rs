//! Every Rust file must belong to a cargo target. Otherwise a test or book snippet without a `mod` line would silently
//! be skipped.

use crate::workspace::{metadata, packages, root, targets};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Folders whose files are in no target of this workspace. trybuild, the macros' tests or an xtask command read them.
const EXEMPT_FOLDERS: &[&str] = &[
    "tests/ui/fail",
    "saga-macros/expansions",
    "tests/application",
    "saga-cli/template",
    "tests/bodies",
    "tests/compat",
    "tests/upgrade/payments-1.0",
    "benches/peers",
    "integrations",
    "examples/checkout",
];

/// Returns the candidate files for the `mod` lines of `file`, each with the folder of its own submodules.
fn modules(file: &Path, folder: &Path, text: &str) -> Vec<(PathBuf, PathBuf)> {
    let mut found = Vec::new();
    let mut path = None;
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with("//")) {
        if let Some(named) = line.strip_prefix("#[path = \"").and_then(|rest| rest.strip_suffix("\"]")) {
            path = Some(file.with_file_name(named));
        } else if let [.., "mod", name] = line.split(' ').collect::<Vec<_>>()[..]
            && let Some(name) = name.strip_suffix(';')
        {
            let own = folder.join(name);
            match path.take() {
                Some(path) => found.push(with_folder(&path)),
                None => found.extend([with_folder(&own.join("mod.rs")), (own.with_extension("rs"), own)]),
            }
        }
    }
    found
}

fn with_folder(file: &Path) -> (PathBuf, PathBuf) {
    (file.to_owned(), file.parent().unwrap().to_owned())
}

/// Returns all files in the module trees of these targets.
fn files_of<'a>(targets: impl Iterator<Item = &'a Value>) -> BTreeSet<PathBuf> {
    let mut pending: Vec<_> =
        targets.map(|target| with_folder(Path::new(target["src_path"].as_str().unwrap()))).collect();
    let mut files = BTreeSet::new();
    while let Some((file, folder)) = pending.pop() {
        if file.canonicalize().is_ok_and(|file| files.insert(file)) {
            pending.extend(modules(&file, &folder, &std::fs::read_to_string(&file).unwrap()));
        }
    }
    files
}

/// A target without tests sets `test = false` to save a build. Any test added to that target would never run.
#[test]
fn no_test_is_in_a_target_that_is_not_tested() {
    let metadata = metadata(&root().unwrap(), &["--no-deps"]).unwrap();
    let all = || packages(&metadata).flat_map(targets);
    let containing = |files: BTreeSet<PathBuf>, texts: &[&str]| -> Vec<PathBuf> {
        let has_one = |text: String| texts.iter().any(|wanted| text.contains(wanted));
        files.into_iter().filter(|file| has_one(std::fs::read_to_string(file).unwrap())).collect()
    };
    // A file may belong to several targets.
    let untested = &files_of(all()) - &files_of(all().filter(|target| target["test"] == true));
    let skipped = containing(untested, &["#[test]", "#[tokio::test"]);
    assert!(skipped.is_empty(), "remove `test = false` from the targets of these files: {skipped:#?}");
    let is_library = |target: &&Value| target["kind"][0] == "lib" || target["kind"][0] == "proc-macro";
    let untested = files_of(all().filter(is_library).filter(|target| target["doctest"] == false));
    let skipped = containing(untested, &["/// ```", "//! ```"]);
    assert!(skipped.is_empty(), "remove `doctest = false` from the targets of these files: {skipped:#?}");
}

#[test]
fn every_rust_file_is_compiled() {
    let root = root().unwrap().canonicalize().unwrap();
    let metadata = metadata(&root, &["--no-deps"]).unwrap();
    let compiled = files_of(packages(&metadata).flat_map(targets));
    let mut files = super::files_below(&root);
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs") && !compiled.contains(file));
    files.retain(|file| !EXEMPT_FOLDERS.iter().any(|folder| file.starts_with(root.join(folder))));
    assert!(files.is_empty(), "no Cargo.toml or `mod` line refers to these files: {files:#?}");
}

#[test]
fn finds_the_files_of_mod_lines() {
    let text = "pub mod a;\n// mod b;\n#[path = \"x/y.rs\"]\nmod c;\nmod d {}\n";
    let files: Vec<_> =
        modules(Path::new("src/m.rs"), Path::new("src/m"), text).into_iter().map(|(file, _)| file).collect();
    assert_eq!(files, ["src/m/a/mod.rs", "src/m/a.rs", "src/x/y.rs"].map(PathBuf::from));
}
