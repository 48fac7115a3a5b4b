//! Creates a copy of the library that contains all mutations. A runtime switch enables each one, so the copy is
//! compiled only once.

use super::list::Mutant;
use crate::Result;
use crate::files::{read, write};
use crate::workspace::{INTERNAL_CRATES, Workspace};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the members of the copy: the library and the simulated sagas. The macros come from the checkout.
fn members() -> Vec<String> {
    internal_folders().chain(["saga-core", "saga-core/tls", "tests/mutants"].map(str::to_owned)).collect()
}

fn internal_folders() -> impl Iterator<Item = String> {
    INTERNAL_CRATES.iter().map(|name| name.replace("saga-", "saga-core/"))
}

/// The module that is added to each copied crate, to switch a mutation on.
const SWITCH: &str = "//! Selects the active mutation, if any.

use std::sync::LazyLock;

static ON: LazyLock<Option<String>> = LazyLock::new(|| std::env::var(\"SAGA_MUTANT\").ok());

pub(crate) fn is(name: &str) -> bool {
    ON.as_deref() == Some(name)
}
";

/// Creates or updates the copy, and returns its folder.
pub(super) fn create(workspace: &Workspace, mutants: &[Mutant]) -> Result<PathBuf> {
    let copy = workspace.target.join("mutants");
    let mut texts = BTreeMap::new();
    for member in &members() {
        let manifest = Path::new(member).join("Cargo.toml");
        texts.insert(manifest.clone(), without_tests(&read(&workspace.root.join(manifest))?));
        read_all(&workspace.root, &Path::new(member).join("src"), &mut texts)?;
    }
    let manifest = with_copied_members(&read(&workspace.root.join("Cargo.toml"))?)?;
    let macros = format!("path = {:?}", workspace.root.join("saga-macros"));
    texts.insert("Cargo.toml".into(), manifest.replace("path = \"saga-macros\"", &macros));
    texts.insert("Cargo.lock".into(), read(&workspace.root.join("Cargo.lock"))?);
    for mutant in mutants {
        let text = texts.entry(mutant.file.into()).or_default();
        *text = mutate(text, mutant)?;
    }
    for folder in internal_folders() {
        let source = Path::new(&folder).join("src");
        let root = texts.entry(source.join("lib.rs")).or_default();
        *root = format!("#![allow(warnings)]\n{root}\nmod mutant;\n");
        texts.insert(source.join("mutant.rs"), SWITCH.to_owned());
    }
    update(&copy, &texts)?;
    Ok(copy)
}

/// Returns the text with the mutation applied.
fn mutate(text: &str, mutant: &Mutant) -> Result<String> {
    let Mutant { name, file, right, wrong, .. } = mutant;
    let remedy = "update its text in `xtask/src/mutants/list`";
    match text.matches(right).count() {
        1 => Ok(text.replacen(right, &wrong.replace("MUTANT", &format!("crate::mutant::is(\"{name}\")")), 1)),
        0 => Err(format!("`{name}` is stale: {file} no longer contains the text that it replaces; {remedy}")),
        times => Err(format!("`{name}` replaces a text that occurs {times} times in {file}; {remedy}")),
    }
}

/// Removes a manifest's test targets and dev-dependencies, which refer to files that the copy lacks.
fn without_tests(manifest: &str) -> String {
    let mut is_kept = true;
    let lines = manifest.split_inclusive('\n').filter(|line| {
        if line.starts_with('[') {
            is_kept = !matches!(line.trim_end(), "[dev-dependencies]" | "[[test]]");
        }
        is_kept
    });
    lines.collect()
}

/// Returns the workspace manifest with the members of the copy.
fn with_copied_members(manifest: &str) -> Result<String> {
    let members = |line: &str| line.starts_with("members = ");
    if manifest.lines().filter(|line| members(line)).count() != 1 {
        return Err("expected exactly one line `members = [..]` in the workspace's Cargo.toml".to_owned());
    }
    let replacement = format!("members = {:?}", self::members());
    Ok(manifest
        .lines()
        .filter(|line| !line.starts_with("default-members = "))
        .map(|line| if members(line) { replacement.as_str() } else { line })
        .collect::<Vec<_>>()
        .join("\n")
        + "\n")
}

/// Reads all files under `root/folder` into `texts`, keyed by their paths relative to `root`.
fn read_all(root: &Path, folder: &Path, texts: &mut BTreeMap<PathBuf, String>) -> Result<()> {
    let io_error = |error: std::io::Error| format!("cannot read {}: {error}", root.join(folder).display());
    for entry in fs::read_dir(root.join(folder)).map_err(io_error)? {
        let path = folder.join(entry.map_err(io_error)?.file_name());
        if root.join(&path).is_dir() {
            read_all(root, &path, texts)?;
        } else {
            texts.insert(path.clone(), read(&root.join(path))?);
        }
    }
    Ok(())
}

/// Makes `copy` contain exactly these files. Unchanged files are not rewritten, so that cargo does not rebuild them.
fn update(copy: &Path, texts: &BTreeMap<PathBuf, String>) -> Result<()> {
    let io_error = |error: std::io::Error| format!("cannot write {}: {error}", copy.display());
    let mut old = BTreeMap::new();
    if copy.exists() {
        read_all(copy, Path::new(""), &mut old)?;
    }
    for (path, text) in texts {
        if old.remove(path).as_ref() != Some(text) {
            let file = copy.join(path);
            fs::create_dir_all(file.parent().unwrap_or(copy)).map_err(io_error)?;
            write(&file, text)?;
        }
    }
    old.keys().try_for_each(|path| fs::remove_file(copy.join(path)).map_err(io_error))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MUTANT: Mutant =
        Mutant { name: "m", saga: "s", breaks: "b", file: "f.rs", right: "if a {", wrong: "if a && !MUTANT {" };

    #[test]
    fn a_mutation_is_guarded_by_its_switch() {
        assert_eq!(mutate("x if a { } y", &MUTANT).unwrap(), "x if a && !crate::mutant::is(\"m\") { } y");
    }

    #[test]
    fn reports_a_missing_or_ambiguous_text() {
        let stale = mutate("x", &MUTANT).unwrap_err();
        assert!(stale.starts_with("`m` is stale") && stale.contains("mutants/list"), "{stale}");
        let twice = mutate("if a { if a {", &MUTANT).unwrap_err();
        assert!(twice.contains("2 times in f.rs"), "{twice}");
    }

    #[test]
    fn the_copy_has_its_own_members() {
        let manifest =
            with_copied_members("[workspace]\nmembers = [\"a\"]\ndefault-members = [\"a\"]\nx = 1\n").unwrap();
        assert_eq!(manifest, format!("[workspace]\nmembers = {:?}\nx = 1\n", members()));
        assert!(with_copied_members("[workspace]\n").is_err());
    }

    #[test]
    fn every_mutation_applies_to_the_current_code() {
        let source = crate::workspace::root().unwrap();
        let mutants = super::super::list::all();
        for (index, mutant) in mutants.iter().enumerate() {
            mutate(&read(&source.join(mutant.file)).unwrap(), mutant).unwrap();
            let names = mutants.iter().take(index).map(|other| other.name);
            assert!(names.into_iter().all(|other| other != mutant.name), "{} is listed twice", mutant.name);
            assert!(mutant.wrong.contains("MUTANT"), "{} has no switch", mutant.name);
        }
    }
}
