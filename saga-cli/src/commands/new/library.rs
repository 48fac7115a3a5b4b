//! The source of typed-sagas in a new manifest. The library is not on crates.io.

use crate::exit::Exit;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::Path;
use std::{env, fmt, fs};

const ADVICE: &str = "pass `--library` with the path of a clone of typed-sagas, or with a git URL and a commit, as in \
                      https://host/repository#1a2b3c4";

pub(super) enum Library {
    Git { url: String, commit: String },
    Folder(String),
}

/// The file `.crates2.json`, in which `cargo install` records its packages.
#[derive(Deserialize)]
struct Installed {
    /// A key looks like `saga-cli 0.1.4 (git+https://host/repository?rev=1a2b3c4#<the full commit>)`.
    installs: BTreeMap<String, Package>,
}

#[derive(Deserialize)]
struct Package {
    bins: Vec<String>,
}

impl Library {
    /// Parses the value of `--library`.
    pub(super) fn parse(source: &str) -> Result<Library, Exit> {
        if !source.contains("://") {
            let missing = || Exit::Usage(format!("typed-sagas is not in the folder `{source}`: {ADVICE}"));
            return Library::in_folder(Path::new(source)).ok_or_else(missing);
        }
        // A branch would let `cargo update` upgrade the library, and so migrate the store.
        let is_commit = |text: &str| (7..=64).contains(&text.len()) && text.chars().all(|c| c.is_ascii_hexdigit());
        match source.rsplit_once('#') {
            Some((url, commit)) if is_commit(commit) => Library::in_repository(url, commit),
            _ => Err(Exit::Usage(format!("the URL does not end with a commit: {ADVICE}"))),
        }
    }

    /// Returns the repository from which Cargo has installed this command, or else the clone in which it was built.
    pub(super) fn of_this_command() -> Result<Library, Exit> {
        if let Some((url, commit)) = installed_from_git() {
            return Library::in_repository(&url, &commit);
        }
        // Cargo marks the checkouts in its cache, which it may delete at any time.
        let clone = Path::new(env!("CARGO_MANIFEST_DIR")).parent().filter(|root| !root.join(".cargo-ok").exists());
        let unknown = || Exit::Usage(format!("cannot tell from which source this command was installed: {ADVICE}"));
        clone.and_then(Library::in_folder).ok_or_else(unknown)
    }

    fn in_repository(url: &str, commit: &str) -> Result<Library, Exit> {
        let authority = url.split('/').nth(2).unwrap_or_default();
        if url.starts_with("http") && authority.contains('@') {
            let problem = "the library's URL has credentials, which do not belong in a manifest";
            return Err(Exit::Usage(format!("{problem}: {ADVICE}")));
        }
        Ok(Library::Git { url: url.to_owned(), commit: commit.to_owned() })
    }

    /// Accepts the root of a clone, and the folder of the package.
    fn in_folder(folder: &Path) -> Option<Library> {
        let is_package = |folder: &Path| {
            let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
            manifest.lines().any(|line| line == r#"name = "typed-sagas""#)
        };
        let package = [folder.join("typed-sagas"), folder.to_owned()].into_iter().find(|folder| is_package(folder))?;
        Some(Library::Folder(std::path::absolute(package).ok()?.to_str()?.to_owned()))
    }

    /// Returns the keys of the dependency's table.
    pub(super) fn to_toml(&self) -> String {
        // TOML accepts the escapes of a JSON string.
        let quote = |text: &str| serde_json::Value::from(text).to_string();
        match self {
            Library::Git { url, commit } => format!("git = {}, rev = {}", quote(url), quote(commit)),
            Library::Folder(path) => format!("path = {}", quote(path)),
        }
    }
}

impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Library::Git { url, commit } => write!(f, "{url}#{commit}"),
            Library::Folder(path) => f.write_str(path),
        }
    }
}

/// Returns the URL and the commit, if `cargo install --git` has installed this program.
fn installed_from_git() -> Option<(String, String)> {
    let program = env::current_exe().ok()?;
    let record = fs::read_to_string(program.parent()?.parent()?.join(".crates2.json")).ok()?;
    let file_name = program.file_name()?.to_str()?;
    let mut packages = serde_json::from_str::<Installed>(&record).ok()?.installs.into_iter();
    let (id, _) = packages.find(|(_, package)| package.bins.iter().any(|bin| bin == file_name))?;
    let (_, source) = id.strip_prefix("saga-cli ")?.strip_suffix(')')?.split_once(" (git+")?;
    let (url, commit) = source.rsplit_once('#')?;
    // The query has the branch, tag or revision that was asked for.
    let url = url.split_once('?').map_or(url, |(url, _)| url);
    Some((url.to_owned(), commit.to_owned()))
}
