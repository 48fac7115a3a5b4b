//! A copy of the core with all faults in it, each behind a switch: it is compiled once.
//!
//! Decides how a fault is put into a text, and what is copied. Knows no fault.

use super::list::Mutant;
use crate::Outcome;
use crate::files::{read, write};
use crate::workspace::{INTERNAL_CRATES, Workspace};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// What the copy consists of: the core, and what walks it. The macros are those of the checkout.
fn members() -> Vec<&'static str> {
    [INTERNAL_CRATES, &["saga-core", "tests/mutants"]].concat()
}

/// The switch, in the copy only.
const SWITCH: &str = "//! Whether a fault is switched on: there is one at most.

use std::sync::LazyLock;

static ON: LazyLock<Option<String>> = LazyLock::new(|| std::env::var(\"SAGA_MUTANT\").ok());

pub(crate) fn is(name: &str) -> bool {
    ON.as_deref() == Some(name)
}
";

/// Makes the copy; where it is.
pub(super) fn make(workspace: &Workspace, mutants: &[Mutant]) -> Outcome<PathBuf> {
    let copy = workspace.target.join("mutants");
    let mut texts = BTreeMap::new();
    for member in members() {
        let manifest = Path::new(member).join("Cargo.toml");
        texts.insert(manifest.clone(), read(&workspace.root.join(manifest))?);
        read_all(&workspace.root, &Path::new(member).join("src"), &mut texts)?;
    }
    let manifest = written(&read(&workspace.root.join("Cargo.toml"))?)?;
    let macros = format!("path = {:?}", workspace.root.join("saga-macros"));
    texts.insert("Cargo.toml".into(), manifest.replace("path = \"saga-macros\"", &macros));
    texts.insert("Cargo.lock".into(), read(&workspace.root.join("Cargo.lock"))?);
    for mutant in mutants {
        let text = texts.entry(mutant.file.into()).or_default();
        *text = broken(text, mutant)?;
    }
    for name in INTERNAL_CRATES {
        let source = Path::new(name).join("src");
        let root = texts.entry(source.join("lib.rs")).or_default();
        *root = format!("#![allow(warnings)]\n{root}\nmod mutant;\n");
        texts.insert(source.join("mutant.rs"), SWITCH.to_owned());
    }
    update(&copy, &texts)?;
    Ok(copy)
}

/// The text with the fault in it.
fn broken(text: &str, mutant: &Mutant) -> Outcome<String> {
    let Mutant { name, file, right, wrong, .. } = mutant;
    let remedy = "bring its text in `xtask/src/mutants/list.rs` up to date with the core";
    match text.matches(right).count() {
        1 => Ok(text.replacen(right, &wrong.replace("MUTANT", &format!("crate::mutant::is(\"{name}\")")), 1)),
        0 => Err(format!("`{name}` is stale: what it replaces is not in {file} any more; {remedy}")),
        times => Err(format!("`{name}` replaces a text that is {times} times in {file}; {remedy}")),
    }
}

/// The manifest of the workspace, with the members that the copy has.
fn written(manifest: &str) -> Outcome<String> {
    let members = |line: &str| line.starts_with("members = ");
    if manifest.lines().filter(|line| members(line)).count() != 1 {
        return Err("the workspace's Cargo.toml has no line `members = [..]`, or two".to_owned());
    }
    let ours = format!("members = {:?}", self::members());
    Ok(manifest.lines().map(|line| if members(line) { ours.as_str() } else { line }).collect::<Vec<_>>().join("\n")
        + "\n")
}

/// Reads all files below `root/folder`, by their paths from `root`.
fn read_all(root: &Path, folder: &Path, texts: &mut BTreeMap<PathBuf, String>) -> Outcome<()> {
    let cannot = |error: std::io::Error| format!("{} cannot be read: {error}", root.join(folder).display());
    for entry in fs::read_dir(root.join(folder)).map_err(cannot)? {
        let path = folder.join(entry.map_err(cannot)?.file_name());
        if root.join(&path).is_dir() {
            read_all(root, &path, texts)?;
        } else {
            texts.insert(path.clone(), read(&root.join(path))?);
        }
    }
    Ok(())
}

/// Makes `copy` hold exactly these files. Leaves equal ones alone, because cargo builds again when a file is newer.
fn update(copy: &Path, texts: &BTreeMap<PathBuf, String>) -> Outcome<()> {
    let cannot = |error: std::io::Error| format!("{} cannot be written: {error}", copy.display());
    let mut old = BTreeMap::new();
    if copy.exists() {
        read_all(copy, Path::new(""), &mut old)?;
    }
    for (path, text) in texts {
        if old.remove(path).as_ref() != Some(text) {
            let file = copy.join(path);
            fs::create_dir_all(file.parent().unwrap_or(copy)).map_err(cannot)?;
            write(&file, text)?;
        }
    }
    old.keys().try_for_each(|path| fs::remove_file(copy.join(path)).map_err(cannot))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MUTANT: Mutant =
        Mutant { name: "m", saga: "s", breaks: "b", file: "f.rs", right: "if a {", wrong: "if a && !MUTANT {" };

    #[test]
    fn a_fault_is_put_in_behind_its_switch() {
        assert_eq!(broken("x if a { } y", &MUTANT).unwrap(), "x if a && !crate::mutant::is(\"m\") { } y");
    }

    #[test]
    fn a_fault_whose_text_is_gone_or_ambiguous_is_named() {
        let stale = broken("x", &MUTANT).unwrap_err();
        assert!(stale.starts_with("`m` is stale") && stale.contains("list.rs"), "{stale}");
        let twice = broken("if a { if a {", &MUTANT).unwrap_err();
        assert!(twice.contains("2 times in f.rs"), "{twice}");
    }

    #[test]
    fn the_copy_has_its_own_members() {
        let manifest = written("[workspace]\nmembers = [\"a\"]\nx = 1\n").unwrap();
        assert_eq!(manifest, format!("[workspace]\nmembers = {:?}\nx = 1\n", members()));
        assert!(written("[workspace]\n").is_err());
    }

    #[test]
    fn every_fault_fits_the_core_as_it_is() {
        let source = crate::workspace::root().unwrap();
        for (index, mutant) in super::super::list::MUTANTS.iter().enumerate() {
            broken(&read(&source.join(mutant.file)).unwrap(), mutant).unwrap();
            let names = super::super::list::MUTANTS.iter().take(index).map(|other| other.name);
            assert!(names.into_iter().all(|other| other != mutant.name), "{} stands twice", mutant.name);
            assert!(mutant.wrong.contains("MUTANT"), "{} has no switch", mutant.name);
        }
    }
}
