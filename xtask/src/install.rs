//! Whether the library can be installed outside of its checkout: as packages, and from a git address. Decides what a stranger does then: run the
//! README's program, and look at its runs with the `saga` command.

use crate::Outcome;
use crate::stage::{shown, succeed};
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The packages that are meant for users, each behind those that it needs.
const PACKAGES: &[&str] = &[
    "saga-macros",
    "saga-model",
    "saga-store",
    "saga-store-suite",
    "saga-engine",
    "saga-operator",
    "saga-simulate",
    "saga-core",
    "saga-sqlite",
    "saga-postgres",
    "saga-nats",
    "saga-webhook",
    "saga-reconcile",
    "saga-console",
    "saga-cli",
    "typed-sagas",
];

/// What each package brings beside its code.
const PAPERS: &[&str] = &["README.md", "LICENSE-MIT", "LICENSE-APACHE"];

/// Which installations are tried. Each builds the library anew.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Installations {
    /// The program and the command, each from both sources.
    All,
    /// The program from the packages, and the command from git.
    OneFromEachSource,
}

/// Builds the packages, and tries them and the repository as a stranger would.
pub(crate) fn check(workspace: &Workspace, installations: Installations) -> Outcome<()> {
    let readme = std::fs::read_to_string(workspace.root.join("README.md")).map_err(|error| error.to_string())?;
    let program = block(&readme, "```rust\n").ok_or("README.md shows no Rust program")?;
    let prints = block(&readme, "```text\n").ok_or("README.md does not show what its program prints")?;
    let place = Place::new(workspace)?;
    let packages = packages(workspace, &place)?;
    let from_packages = From {
        name: "packages",
        dependency: format!("\"{}\"", packages.version),
        settings: Some(packages.patches()?),
        command: vec!["--path".into(), packages.folder("saga-cli").display().to_string()],
    };
    let address = format!("file://{}", repository(workspace, &place)?.display());
    let from_git = From {
        name: "git",
        dependency: format!("{{ git = \"{address}\" }}"),
        settings: None,
        command: vec!["--git".into(), address, "--locked".into(), "saga-cli".into()],
    };
    place.tried(&from_packages, &from_git, program, prints)?;
    if installations == Installations::All {
        place.tried(&from_git, &from_packages, program, prints)?;
    }
    std::fs::remove_dir_all(&place.folder).map_err(|error| format!("{}: {error}", place.folder.display()))
}

/// One way to get the library.
struct From {
    name: &'static str,
    /// Behind `typed-sagas = `.
    dependency: String,
    /// A file for cargo that says where the packages are, since no registry has them.
    settings: Option<PathBuf>,
    /// How `cargo install` is told where the command is.
    command: Vec<String>,
}

/// A folder outside of the checkout. It is removed when the check has passed; until then it can be looked at.
struct Place<'a> {
    folder: PathBuf,
    workspace: &'a Workspace,
}

impl Place<'_> {
    fn new(workspace: &Workspace) -> Outcome<Place<'_>> {
        let folder = std::env::temp_dir().join(format!("typed-sagas-install-{}", std::process::id()));
        std::fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        Ok(Place { folder, workspace })
    }

    fn cargo(&self, folder: &Path, from: &From, arguments: &[&str]) -> Command {
        let mut cargo = self.workspace.cargo(arguments);
        cargo.current_dir(folder);
        from.settings.iter().for_each(|file| {
            cargo.arg("--config").arg(file);
        });
        // The folder and the profile of the other stages: cargo reuses each dependency that has the same version and features.
        cargo.env("CARGO_TARGET_DIR", &self.workspace.target);
        cargo.arg("--config").arg(self.workspace.root.join(".cargo/config.toml"));
        cargo
    }

    /// Runs the README's program and the command.
    fn tried(&self, library: &From, command: &From, program: &str, prints: &str) -> Outcome<()> {
        println!("  the program from {}, the command from {}", library.name, command.name);
        let project = self.folder.join(library.name);
        let write = |path: &str, text: &str| {
            let path = project.join(path);
            std::fs::create_dir_all(path.parent().unwrap_or(&project))
                .and_then(|()| std::fs::write(&path, text))
                .map_err(|error| format!("{}: {error}", path.display()))
        };
        let manifest = "[package]\nname = \"trips\"\nedition = \"2024\"\n\n[dependencies]\ntyped-sagas = ";
        write("Cargo.toml", &format!("{manifest}{}\n", library.dependency))?;
        write("src/main.rs", program)?;
        let said = output(self.cargo(&project, library, &["run", "--quiet"]))?;
        if masked(&said) != masked(prints) {
            return Err(format!("the README's program printed\n{said}\nand the README says\n{prints}"));
        }
        let root = self.folder.join(format!("{}-command", command.name));
        let mut install = self.cargo(&self.folder, command, &["install", "--quiet", "--debug"]);
        install.arg("--root").arg(&root).args(&command.command);
        succeed(install)?;
        let mut list = Command::new(root.join("bin/saga"));
        list.current_dir(&project).args(["--store", "trips.db", "--as", "check", "run", "list", "--state", "refused"]);
        let said = output(list)?;
        if said.contains("trip") {
            Ok(())
        } else {
            Err(format!("`saga run list` does not show the refused trip:\n{said}"))
        }
    }
}

/// The packages, unpacked.
struct Packages {
    folder: PathBuf,
    version: String,
}

impl Packages {
    fn folder(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}-{}", self.version))
    }

    /// Writes down what a registry would know.
    fn patches(&self) -> Outcome<PathBuf> {
        let patch = |name: &&str| format!("{name}.path = '{}'\n", self.folder(name).display());
        let file = self.folder.join("packages.toml");
        std::fs::write(&file, format!("[patch.crates-io]\n{}", PACKAGES.iter().map(patch).collect::<String>()))
            .map_err(|error| format!("{}: {error}", file.display()))?;
        Ok(file)
    }
}

fn packages(workspace: &Workspace, place: &Place<'_>) -> Outcome<Packages> {
    let mut package = workspace.cargo(&["package", "--quiet", "--no-verify", "--allow-dirty"]);
    package.args(PACKAGES.iter().flat_map(|name| ["--package", name]));
    succeed(package)?;
    let packages = Packages { folder: place.folder.join("unpacked"), version: env!("CARGO_PKG_VERSION").to_owned() };
    std::fs::create_dir_all(&packages.folder).map_err(|error| error.to_string())?;
    for name in PACKAGES {
        let file = workspace.target.join(format!("package/{name}-{}.crate", packages.version));
        let mut unpack = Command::new("tar");
        unpack.arg("-xzf").arg(&file).arg("-C").arg(&packages.folder);
        succeed(unpack)?;
        let missing = PAPERS.iter().find(|paper| !packages.folder(name).join(paper).is_file());
        if let Some(paper) = missing {
            return Err(format!("the package {name} has no {paper}"));
        }
    }
    Ok(packages)
}

/// A repository with the files as they are now. The checkout itself may have no history that can be cloned, or changes that are not committed.
fn repository(workspace: &Workspace, place: &Place<'_>) -> Outcome<PathBuf> {
    let repository = place.folder.join("repository");
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        git.current_dir(&workspace.root).arg("--git-dir").arg(&repository).args(arguments);
        succeed(git)
    };
    git(&["init", "--quiet", "--bare"])?;
    git(&["--work-tree", ".", "add", "--all"])?;
    let author = ["-c", "user.name=install-check", "-c", "user.email=install-check@localhost"];
    git(&[&author[..], &["--work-tree", ".", "commit", "--quiet", "--message", "As it is"]].concat())?;
    Ok(repository)
}

/// What a command printed, if it succeeded.
fn output(mut command: Command) -> Outcome<String> {
    let shown = shown(&command);
    println!("  $ {shown}");
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| format!("`{shown}`: {error}"))?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() { Ok(said) } else { Err(format!("`{shown}` ended with {}:\n{said}", output.status)) }
}

/// The first block that begins like this.
fn block<'a>(page: &'a str, fence: &str) -> Option<&'a str> {
    let (_, rest) = page.split_once(fence)?;
    rest.split_once("\n```").map(|(block, _)| block)
}

/// Without the identities of runs, which are new each time.
fn masked(text: &str) -> String {
    let is_run =
        |text: &str| text.len() >= 4 && text.chars().all(|mark| mark.is_ascii_hexdigit() || "-…".contains(mark));
    let word = |word: &str| match word.split_once(':') {
        Some((run, step)) if is_run(run) => format!("…:{step}"),
        _ => word.to_owned(),
    };
    text.trim()
        .lines()
        .map(|line| line.split(' ').map(word).collect::<Vec<_>>().join(" "))
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
mod tests {
    use super::{block, masked};

    #[test]
    fn only_the_identities_of_runs_are_masked() {
        let printed =
            "charge 80 euros, key 01a28b8b-d600-73c2-9211-9095e4b9722e:1:charge\nRefused(Failed(\"no: it is full\"))\n";
        assert_eq!(masked(printed), masked("charge 80 euros, key 01a2…:1:charge\nRefused(Failed(\"no: it is full\"))"));
        assert_ne!(masked(printed), masked("charge 80 euros, key 01a2…:2:charge\nRefused(Failed(\"no: it is full\"))"));
        assert_ne!(masked(printed), masked("charge 90 euros, key 01a2…:1:charge\nRefused(Failed(\"no: it is full\"))"));
    }

    #[test]
    fn a_block_ends_at_its_fence() {
        assert_eq!(block("a\n```text\nb\nc\n```\nd", "```text\n"), Some("b\nc"));
        assert_eq!(block("a", "```text\n"), None);
    }
}
