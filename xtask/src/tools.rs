//! Finds and installs the tools and servers that the checks need.
//!
//! A tool that is already installed is used. A missing one is downloaded or built into the target folder.

use crate::Result;
use crate::command::run_command;
use crate::files::read;
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The test runner. It provides test groups, timeouts and one process per test.
const NEXTEST: Tool = Tool {
    program: "cargo-nextest",
    version: "0.9.151",
    accepted: |output| output.starts_with("cargo-nextest 0.9."),
    probe: &["nextest", "--version"],
    // Without its self-updater it needs no TLS stack, which halves the build time.
    features: &["default-no-update"],
    conda_package: None,
};

/// Builds the book.
const MDBOOK: Tool = Tool {
    program: "mdbook",
    version: "0.5.4",
    accepted: |output| output.starts_with("mdbook v0.5."),
    probe: &["--version"],
    // Leaves out the local web server, which needs an async stack.
    features: &["search"],
    conda_package: Some("mdbook=0.5"),
};

/// Checks the dependencies against `deny.toml`.
const CARGO_DENY: Tool = Tool {
    program: "cargo-deny",
    version: "0.19.0",
    // Its configuration format can change in any minor version.
    accepted: |output| output.starts_with("cargo-deny 0.19."),
    probe: &["--version"],
    features: &[],
    conda_package: Some("cargo-deny=0.19"),
};

/// A development tool that is published on crates.io.
struct Tool {
    program: &'static str,
    /// The version to build from source.
    version: &'static str,
    /// Returns whether the output of the probe shows a usable version.
    accepted: fn(&str) -> bool,
    /// The arguments that print the version.
    probe: &'static [&'static str],
    features: &'static [&'static str],
    /// The prebuilt package on conda-forge. It is used instead of a source build if `micromamba` is installed.
    conda_package: Option<&'static str>,
}

/// Installs `cargo nextest` if it is missing.
pub(crate) fn nextest(workspace: &Workspace) -> Result<()> {
    NEXTEST.ensure_installed(workspace)
}

/// Returns the number of concurrent tests. It exceeds the number of CPUs, because many tests mostly wait for leases and
/// servers.
pub(crate) fn test_threads() -> String {
    (std::thread::available_parallelism().map_or(1, std::num::NonZero::get) + 2).to_string()
}

/// Installs cargo-deny if it is missing, and returns a command for it.
pub(crate) fn cargo_deny(workspace: &Workspace) -> Result<Command> {
    CARGO_DENY.ensure_installed(workspace)?;
    Ok(CARGO_DENY.command(workspace))
}

/// Installs mdbook if it is missing, and returns a command for it.
pub(crate) fn mdbook(workspace: &Workspace) -> Result<Command> {
    MDBOOK.ensure_installed(workspace)?;
    Ok(MDBOOK.command(workspace))
}

/// Returns the command that installs mdbook, or `None` if it is installed.
pub(crate) fn mdbook_install_command(workspace: &Workspace) -> Option<Command> {
    let install = || MDBOOK.download_command(workspace).unwrap_or_else(|| MDBOOK.install_command(workspace));
    (!MDBOOK.is_installed(workspace)).then(install)
}

/// An external program that the tests start: its Debian package, and a function that returns whether it is installed.
type Program = (&'static str, fn() -> bool);

const POSTGRES: Program = ("postgresql", has_postgres);
const MARIADB: [Program; 2] =
    [("mariadb-server-core", || has_server("mariadbd")), ("mariadb-client-core", || is_on_path("mariadb"))];
const CHROMIUM: Program = ("chromium", || is_on_path("chromium"));
const CHROMEDRIVER: Program = ("chromium-driver", || is_on_path("chromedriver"));
const FAKETIME: Program = ("faketime", has_faketime);

/// Installs the missing servers, browser and other programs that the tests start. A check of one crate installs only
/// the programs for that crate.
pub(crate) fn programs(workspace: &Workspace) -> Result<()> {
    let is_checked = |package: &str| workspace.only.as_deref().is_none_or(|only| only == package);
    let mut checked = workspace.members.iter().filter(|(name, _)| is_checked(name));
    let starts_databases =
        checked.any(|(_, folder)| read(&folder.join("Cargo.toml")).is_ok_and(|text| text.contains("saga-cluster")));
    let starts_browser = ["saga-console", "saga-cli", "approval", "partial-recovery"].into_iter().any(is_checked);
    let starts_pooler = ["saga-postgres", "saga-cluster", "saga-crash", "saga-faults"].into_iter().any(is_checked);
    let programs: [(bool, Program); 9] = [
        (starts_databases, POSTGRES),
        (starts_databases, MARIADB[0]),
        (starts_databases, MARIADB[1]),
        (starts_pooler, ("pgbouncer", || has_server("pgbouncer"))),
        (is_checked("saga-nats"), ("nats-server", || has_server("nats-server"))),
        (is_checked("saga-crash"), FAKETIME),
        (is_checked("book-snippets"), ("prometheus", || is_on_path("promtool"))),
        (starts_browser, CHROMIUM),
        (starts_browser, CHROMEDRIVER),
    ];
    install(&programs.into_iter().filter_map(|(needed, program)| needed.then_some(program)).collect::<Vec<_>>())?;
    if is_checked("saga-console") || is_checked("saga-cli") {
        npm_packages(workspace)?;
    }
    if is_checked("saga-testing") {
        python_packages(workspace, "localstripe", "saga-core/testing/tests/all/localstripe", "localstripe")?;
    }
    Ok(())
}

/// Installs schemathesis and a client generator, which check the HTTP API against its OpenAPI document.
pub(crate) fn openapi(workspace: &Workspace) -> Result<()> {
    python_packages(workspace, "openapi", "saga-cli/tests/api/python", "schemathesis")
}

/// Installs the OpenID provider and axe-core from npm, where the browser tests look for them.
fn npm_packages(workspace: &Workspace) -> Result<()> {
    install(&[("nodejs", || is_on_path("node"))])?;
    let (source, folder) = (workspace.root.join("saga-console/tests/npm"), workspace.tools().join("npm"));
    let wanted = read(&source.join("package-lock.json"))?;
    // npm writes this file last, so that an interrupted installation is repeated.
    let marker = folder.join("node_modules/.package-lock.json");
    if marker.exists() && read(&folder.join("package-lock.json")).is_ok_and(|installed| installed == wanted) {
        return Ok(());
    }
    install(&[("npm", || is_on_path("npm"))])?;
    let prepare = || {
        if marker.exists() {
            std::fs::remove_file(&marker)?;
        }
        std::fs::create_dir_all(&folder)?;
        let copy = |name| std::fs::copy(source.join(name), folder.join(name)).map(drop);
        copy("package.json").and_then(|()| copy("package-lock.json"))
    };
    prepare().map_err(|error| format!("cannot write to {}: {error}", folder.display()))?;
    let mut npm = Command::new("npm");
    npm.args(["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"])
        .current_dir(&folder);
    run_command(npm)
}

/// Installs the `requirements.txt` of a folder from PyPI into the virtual environment `name`, where the tests look for
/// it. `module` is one of the modules that it provides.
fn python_packages(workspace: &Workspace, name: &str, folder: &str, module: &str) -> Result<()> {
    let requirements = workspace.root.join(folder).join("requirements.txt");
    let (venv, wanted) = (workspace.tools().join(name), read(&requirements)?);
    let (python, installed) = (venv.join("bin/python"), venv.join("requirements.txt"));
    // The import fails if the interpreter that created the environment has been removed or upgraded.
    if read(&installed).is_ok_and(|installed| installed == wanted) && can_import(&python, module) {
        return Ok(());
    }
    // Debian's `python3` lacks `ensurepip`, without which a new environment has no pip.
    install(&[("python3-venv", || can_import(Path::new("python3"), "ensurepip, venv"))])?;
    let mut create = Command::new("python3");
    create.args(["-m", "venv", "--clear"]).arg(&venv);
    run_command(create)?;
    let mut pip = Command::new(python);
    pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement"]).arg(requirements);
    run_command(pip)?;
    // Written last, so that an interrupted installation is repeated.
    std::fs::write(&installed, wanted).map_err(|error| format!("cannot write {}: {error}", installed.display()))
}

fn can_import(python: &Path, modules: &str) -> bool {
    let output = Command::new(python).args(["-I", "-c", &format!("import {modules}")]).output();
    output.is_ok_and(|output| output.status.success())
}

/// Installs PostgreSQL and MariaDB if they are missing.
pub(crate) fn databases() -> Result<()> {
    install(&[POSTGRES, MARIADB[0], MARIADB[1]])
}

/// Returns the path of MySQL's server, which is downloaded from conda-forge.
pub(crate) fn mysql(workspace: &Workspace) -> Result<PathBuf> {
    conda_program("mysql-server=8.4", &workspace.tools().join("mysql"), "mysqld")
}

/// Returns the path of the reverse proxy Traefik, which is downloaded from conda-forge.
pub(crate) fn traefik(workspace: &Workspace) -> Result<PathBuf> {
    conda_program("traefik=3.7", &workspace.tools().join("traefik"), "traefik")
}

/// Returns the path of a program of a conda-forge package. Downloads the package into `prefix` if necessary.
fn conda_program(package: &str, prefix: &Path, program: &str) -> Result<PathBuf> {
    let path = prefix.join("bin").join(program);
    if !path.exists() {
        let missing = || format!("`{program}` is missing: install `micromamba`, which downloads it");
        run_command(conda_command(package, prefix).ok_or_else(missing)?)?;
    }
    Ok(path)
}

/// Installs the missing programs that the tutorial uses.
pub(crate) fn tutorial() -> Result<()> {
    install(&[POSTGRES, CHROMIUM, CHROMEDRIVER, ("curl", || is_on_path("curl"))])
}

/// Installs PostgreSQL if it is missing.
pub(crate) fn postgres() -> Result<()> {
    install(&[POSTGRES])
}

/// Returns the folder with the binaries of a major PostgreSQL version, from Debian or downloaded from conda-forge.
pub(crate) fn postgres_version(workspace: &Workspace, version: u32) -> Result<PathBuf> {
    let prefix = workspace.tools().join(format!("postgresql-{version}"));
    let folders = [PathBuf::from(format!("/usr/lib/postgresql/{version}/bin")), prefix.join("bin")];
    let find = || folders.iter().find(|folder| folder.join("initdb").exists()).cloned();
    if find().is_none()
        && let Some(download) = conda_command(&format!("postgresql={version}"), &prefix)
    {
        run_command(download)?;
    }
    find().ok_or_else(|| {
        format!("PostgreSQL {version} is missing: install `micromamba`, or `postgresql-{version}` on Debian")
    })
}

/// Returns the command that downloads a conda-forge package, or `None` if `micromamba` is not installed.
fn conda_command(package: &str, prefix: &Path) -> Option<Command> {
    let mut create = is_on_path("micromamba").then(|| Command::new("micromamba"))?;
    create.args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", package]);
    create.arg("--prefix").arg(prefix);
    Some(create)
}

/// Installs the missing programs of a replicated cluster.
pub(crate) fn patroni() -> Result<()> {
    install(&[
        POSTGRES,
        ("etcd-server", || is_on_path("etcd")),
        ("patroni", || is_on_path("patroni")),
        ("haproxy", || has_server("haproxy")),
        FAKETIME,
    ])?;
    // Check this afterwards, because only Debian's Patroni package needs `python3-etcd`.
    install(&[("python3-etcd", patroni_supports_etcd)])
}

/// Returns whether Patroni can use etcd. Debian's Patroni needs `python3-etcd` for that, but can be installed without
/// it. Any other installation is assumed to support etcd.
fn patroni_supports_etcd() -> bool {
    let exists = |path: &str| Path::new(path).exists();
    !exists("/usr/lib/python3/dist-packages/patroni") || exists("/usr/lib/python3/dist-packages/etcd")
}

/// Installs the missing programs with one call of `apt-get`, which works on Debian as root.
fn install(programs: &[Program]) -> Result<()> {
    let missing = || -> Vec<&str> {
        programs.iter().filter(|(_, is_installed)| !is_installed()).map(|(package, _)| *package).collect()
    };
    let packages = missing();
    if packages.is_empty() {
        return Ok(());
    }
    let mut advice = format!("install the missing programs (Debian: `apt-get install {}`)", packages.join(" "));
    if packages.contains(&POSTGRES.0) {
        advice.push_str("; or set SAGA_POSTGRES to the folder with PostgreSQL's binaries");
    }
    println!("  installing with apt-get: {}", packages.join(", "));
    let apt = |arguments: &[&str], packages: &[&str]| {
        let mut command = Command::new("apt-get");
        command.args(arguments).args(packages).env("DEBIAN_FRONTEND", "noninteractive");
        run_command(command)
    };
    let installed = apt(&["update", "--quiet"], &[])
        .and_then(|()| apt(&["install", "--yes", "--quiet", "--no-install-recommends"], &packages));
    match installed {
        Ok(()) if missing().is_empty() => Ok(()),
        Ok(()) => Err(format!("apt-get succeeded, but some programs are still missing: {advice}")),
        Err(error) => Err(format!("{error}\n{advice}")),
    }
}

/// Looks for libfaketime in the same places as `tests/cluster`.
fn has_faketime() -> bool {
    let folders = std::fs::read_dir("/usr/lib").into_iter().flatten().flatten();
    folders.map(|folder| folder.path()).any(|folder| folder.join("faketime/libfaketimeMT.so.1").exists())
}

/// Also looks in `/usr/sbin`, where Debian installs servers, as `saga-nats/tests` and `tests/cluster` do.
fn has_server(server: &str) -> bool {
    is_on_path(server) || Path::new("/usr/sbin").join(server).exists()
}

fn is_on_path(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(program).exists())
}

/// Looks for PostgreSQL in the same places as `tests/cluster`.
fn has_postgres() -> bool {
    let named = std::env::var_os("SAGA_POSTGRES").map(PathBuf::from);
    let configured = Command::new("pg_config").arg("--bindir").output().ok();
    let configured = configured.map(|output| PathBuf::from(String::from_utf8_lossy(&output.stdout).trim()));
    let debian = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let debian = debian.map(|version| version.path().join("bin"));
    named.into_iter().chain(configured).chain(debian).any(|folder| folder.join("initdb").exists())
}

impl Tool {
    fn command(&self, workspace: &Workspace) -> Command {
        let local =
            [workspace.tools(), self.download_folder(workspace)].map(|root| root.join("bin").join(self.program));
        let mut command =
            local.iter().find(|path| path.exists()).map_or_else(|| Command::new(self.program), Command::new);
        command.current_dir(&workspace.root);
        command
    }

    fn is_installed(&self, workspace: &Workspace) -> bool {
        let output = self.command(workspace).args(self.probe).output();
        output.is_ok_and(|output| output.status.success() && (self.accepted)(&String::from_utf8_lossy(&output.stdout)))
    }

    fn build_folder(&self, workspace: &Workspace) -> PathBuf {
        workspace.tools().join("build").join(self.program)
    }

    fn download_folder(&self, workspace: &Workspace) -> PathBuf {
        workspace.tools().join(self.program)
    }

    fn download_command(&self, workspace: &Workspace) -> Option<Command> {
        conda_command(self.conda_package?, &self.download_folder(workspace))
    }

    fn install_command(&self, workspace: &Workspace) -> Command {
        let mut install = workspace.cargo(&["install", "--locked", "--version", self.version, "--no-default-features"]);
        install.args(self.features.iter().flat_map(|feature| ["--features", feature])).arg(self.program);
        install.arg("--root").arg(workspace.tools()).arg("--target-dir").arg(self.build_folder(workspace));
        // A debug build compiles in a third of the time, and these tools mostly wait for other processes anyway.
        install.arg("--debug").arg("--config").arg(workspace.root.join(".cargo/config.toml"));
        install
    }

    fn ensure_installed(&self, workspace: &Workspace) -> Result<()> {
        if !self.is_installed(workspace)
            && let Some(Err(error)) = self.download_command(workspace).map(run_command)
        {
            println!("  cannot download {}: {error}", self.program);
        }
        if !self.is_installed(workspace) {
            println!("  {} {} is missing: building it once, which takes a few minutes", self.program, self.version);
            run_command(self.install_command(workspace))?;
        }
        // Only the binary is needed. A failure to remove the build folder only wastes space.
        let _ = std::fs::remove_dir_all(self.build_folder(workspace));
        if self.is_installed(workspace) {
            Ok(())
        } else {
            Err(format!("{} was installed into {} but does not run", self.program, workspace.tools().display()))
        }
    }
}
