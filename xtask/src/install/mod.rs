//! The installation check. It installs the library outside the checkout, from packages and from git, and then acts as a
//! new user: it runs the README's program and lists the runs with the `saga` command. It also upgrades a packaged
//! library of sagas under open runs, and tries the services that `saga new` writes.

mod new_service;
mod upgrade;

use crate::command::{command_line, run_command};
use crate::tools::Tool;
use crate::workspace::{NON_INCREMENTAL, Workspace};
use crate::{Result, files};
use saga_programs::Program;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The published packages, in publishing order: each comes after its dependencies.
const PACKAGES: &[&str] = &[
    "saga-macros",
    "saga-model",
    "saga-store",
    "saga-store-suite",
    "saga-engine",
    "saga-tls",
    "saga-http",
    "saga-operator",
    "saga-testing",
    "saga-simulate",
    "saga-core",
    "saga-sqlite",
    "saga-connection",
    "saga-postgres",
    "saga-mysql",
    "saga-nats",
    "saga-webhook",
    "saga-reconcile",
    "saga-console",
    "saga-api",
    "saga-cli",
    "typed-sagas",
];

/// The files that every package must contain besides its code.
const REQUIRED_FILES: &[&str] = &["README.md", "LICENSE-MIT", "LICENSE-APACHE"];

/// The combinations of artifact and source to try. Each combination rebuilds the library.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Installations {
    /// Tries both the README's program and the `saga` CLI, first from the packaged crates and then from git.
    All,
    /// Builds the README's program from the packaged crates, and installs the `saga` CLI from git.
    OneFromEachSource,
}

/// The programs that [`check`] starts.
pub(crate) const NEEDS: &[Tool] = &[Tool::System(Program::Git)];

/// Packages the crates, and then installs from the packages and from git as a new user would.
pub(crate) fn check(workspace: &Workspace, installations: Installations) -> Result<()> {
    let readme = std::fs::read_to_string(workspace.root.join("README.md")).map_err(|error| error.to_string())?;
    let program = block(&readme, "```rust\n").ok_or("README.md shows no Rust program")?;
    let expected = block(&readme, "```text\n").ok_or("README.md does not show what its program prints")?;
    let sandbox = Sandbox::new(workspace)?;
    remove_builds(&sandbox.target())?;
    let packages = packages(workspace, &sandbox)?;
    let mut from_packages = Source {
        name: "packages",
        dependency: format!("\"{}\"", packages.version),
        config: Some(packages.patches()?),
        shares_build_with: None,
        command: vec!["--path".into(), packages.folder("saga-cli").display().to_string()],
    };
    from_packages.shares_build_with = Some(upgrade::check(&sandbox, &from_packages)?);
    let (repository, commit) = repository(workspace, &sandbox)?;
    let address = format!("file://{}", repository.display());
    let from_git = Source {
        name: "git",
        dependency: format!("{{ git = \"{address}\", rev = \"{commit}\" }}"),
        config: None,
        shares_build_with: None,
        command: vec!["--git".into(), address, "--rev".into(), commit, "--locked".into(), "saga-cli".into()],
    };
    sandbox.try_sources(&from_packages, &from_git, program, expected)?;
    new_service::check(&sandbox, &sandbox.command_root(&from_git).join("bin/saga"), &from_git, installations)?;
    if installations == Installations::All {
        sandbox.try_sources(&from_git, &from_packages, program, expected)?;
    }
    files::remove_folder(&sandbox.folder)
}

/// Removes earlier builds of [`PACKAGES`] from `target`, and keeps those of their dependencies. `cargo install --git`
/// would reuse them although the commit has changed.
fn remove_builds(target: &Path) -> Result<()> {
    for package in PACKAGES {
        files::remove_folder(&target.join("debug/build").join(package))?;
    }
    Ok(())
}

/// A source from which the library can be installed.
struct Source {
    name: &'static str,
    /// The value of `typed-sagas` under `[dependencies]`.
    dependency: String,
    /// A cargo configuration file that points to the local packages, which no registry has.
    config: Option<PathBuf>,
    /// A package that is built already. In one workspace with it, the README's program gets the same features of all
    /// dependencies, so they are not compiled again.
    shares_build_with: Option<PathBuf>,
    /// The arguments with which `cargo install` finds the `saga` command.
    command: Vec<String>,
}

/// A temporary folder outside the checkout. It is kept for inspection if the check fails.
struct Sandbox<'a> {
    folder: PathBuf,
    workspace: &'a Workspace,
}

impl Sandbox<'_> {
    fn new(workspace: &Workspace) -> Result<Sandbox<'_>> {
        let folder = std::env::temp_dir().join(format!("typed-sagas-install-{}", std::process::id()));
        std::fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        Ok(Sandbox { folder, workspace })
    }

    /// Returns the target folder that all builds of this check share.
    fn target(&self) -> PathBuf {
        self.workspace.target.join("install")
    }

    /// Returns the folder into which the `saga` command from this source is installed.
    fn command_root(&self, source: &Source) -> PathBuf {
        self.folder.join(format!("{}-command", source.name))
    }

    fn cargo(&self, folder: &Path, from: &Source, arguments: &[&str]) -> Command {
        let mut cargo = self.workspace.cargo(arguments);
        cargo.current_dir(folder);
        from.config.iter().for_each(|file| {
            cargo.arg("--config").arg(file);
        });
        // Build with cargo's default profile, as a user does: with debug assertions, also in dependencies.
        for name in NON_INCREMENTAL.map(|(name, _)| name) {
            cargo.env_remove(name);
        }
        cargo.env("CARGO_TARGET_DIR", self.target());
        cargo
    }

    /// Runs the README's program, then installs the `saga` command and lists the runs with it.
    fn try_sources(&self, library: &Source, command: &Source, program: &str, expected: &str) -> Result<()> {
        println!("  the program from {}, the command from {}", library.name, command.name);
        let project = self.folder.join(library.name);
        let manifest = "[package]\nname = \"trips\"\nedition = \"2024\"\n\n[dependencies]\ntyped-sagas = ";
        let members = library.shares_build_with.as_ref().map_or(String::new(), |other| {
            format!("\n[workspace]\nmembers = ['{0}']\ndefault-members = ['.', '{0}']\n", other.display())
        });
        files::create(&project.join("Cargo.toml"), format!("{manifest}{}\n{members}", library.dependency))?;
        files::create(&project.join("src/main.rs"), program)?;
        let printed = output(self.cargo(&project, library, &["run", "--quiet", "--bin", "trips"]))?;
        if masked(&printed) != masked(expected) {
            return Err(format!("the README's program printed\n{printed}\nbut the README shows\n{expected}"));
        }
        let root = self.command_root(command);
        let mut install = self.cargo(&self.folder, command, &["install", "--quiet", "--debug"]);
        install.arg("--root").arg(&root).args(&command.command);
        run_command(install)?;
        let mut list = Command::new(root.join("bin/saga"));
        list.current_dir(&project).args(["--store", "trips.db", "--as", "check", "run", "list", "--state", "refused"]);
        let printed = output(list)?;
        if printed.contains("trip") {
            Ok(())
        } else {
            Err(format!("`saga run list` does not show the refused trip:\n{printed}"))
        }
    }
}

/// The unpacked packages.
struct Packages {
    folder: PathBuf,
    version: String,
}

impl Packages {
    fn folder(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}-{}", self.version))
    }

    /// Writes a cargo configuration that patches crates.io with these packages, and returns its path.
    fn patches(&self) -> Result<PathBuf> {
        let patch = |name: &&str| format!("{name}.path = '{}'\n", self.folder(name).display());
        let file = self.folder.join("packages.toml");
        std::fs::write(&file, format!("[patch.crates-io]\n{}", PACKAGES.iter().map(patch).collect::<String>()))
            .map_err(|error| format!("{}: {error}", file.display()))?;
        Ok(file)
    }
}

fn packages(workspace: &Workspace, sandbox: &Sandbox<'_>) -> Result<Packages> {
    let mut package = workspace.cargo(&["package", "--quiet", "--no-verify", "--allow-dirty"]);
    package.args(PACKAGES.iter().flat_map(|name| ["--package", name]));
    run_command(package)?;
    let packages = Packages { folder: sandbox.folder.join("unpacked"), version: env!("CARGO_PKG_VERSION").to_owned() };
    std::fs::create_dir_all(&packages.folder).map_err(|error| error.to_string())?;
    for name in PACKAGES {
        unpack(&workspace.target, &format!("{name}-{}", packages.version), &packages.folder)?;
        let missing = REQUIRED_FILES.iter().find(|required| !packages.folder(name).join(required).is_file());
        if let Some(required) = missing {
            return Err(format!("the package {name} has no {required}"));
        }
    }
    if !packages.folder("saga-cli").join("template/main.rs").is_file() {
        return Err("the package saga-cli lacks the template of `saga new`".to_owned());
    }
    Ok(packages)
}

/// Unpacks a package that `cargo package` has written to `target`, and returns its new folder in `parent`.
fn unpack(target: &Path, name_and_version: &str, parent: &Path) -> Result<PathBuf> {
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(target.join(format!("package/{name_and_version}.crate"))).arg("-C").arg(parent);
    run_command(tar)?;
    Ok(parent.join(name_and_version))
}

/// Commits the working tree to a new repository. The checkout itself may have uncommitted changes, or no history to
/// clone. Returns the repository's folder and the commit.
fn repository(workspace: &Workspace, sandbox: &Sandbox<'_>) -> Result<(PathBuf, String)> {
    let repository = sandbox.folder.join("repository");
    let git = |arguments: &[&str]| {
        let mut git = Command::new("git");
        git.current_dir(&workspace.root).arg("--git-dir").arg(&repository).args(arguments);
        output(git)
    };
    git(&["init", "--quiet", "--bare"])?;
    git(&["--work-tree", ".", "add", "--all"])?;
    let author = ["-c", "user.name=install-check", "-c", "user.email=install-check@localhost"];
    git(&[&author[..], &["--work-tree", ".", "commit", "--quiet", "--message", "Snapshot"]].concat())?;
    let commit = git(&["rev-parse", "HEAD"])?.trim().to_owned();
    Ok((repository, commit))
}

/// Runs a command, and returns its standard output if it succeeds.
fn output(mut command: Command) -> Result<String> {
    let line = command_line(&command);
    println!("  $ {line}");
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| format!("`{line}`: {error}"))?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        Ok(printed)
    } else {
        Err(format!("`{line}` ended with {}:\n{printed}", output.status))
    }
}

/// Returns the contents of the first code block that opens with `fence`.
fn block<'a>(page: &'a str, fence: &str) -> Option<&'a str> {
    let (_, rest) = page.split_once(fence)?;
    rest.split_once("\n```").map(|(block, _)| block)
}

/// Masks run IDs, which differ in every execution.
fn masked(text: &str) -> String {
    let is_run = |text: &str| text.len() >= 4 && text.chars().all(|c| c.is_ascii_hexdigit() || "-…".contains(c));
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
    fn masks_only_run_ids() {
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
