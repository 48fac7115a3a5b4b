//! Packages from npm, PyPI and conda-forge. They are installed into the target folder, where the tests look for them.

use crate::Result;
use crate::command::run_command;
use crate::files::{read, write};
use crate::workspace::Workspace;
use saga_programs::on_path;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The folder with the manifest of the OpenID provider and of axe-core.
pub(super) const NPM_SOURCE: &str = "saga-console/tests/npm";

pub(super) fn has_npm_packages(workspace: &Workspace) -> bool {
    let folder = workspace.tools().join("npm");
    // npm writes this file last, so an interrupted installation is repeated.
    folder.join("node_modules/.package-lock.json").exists()
        && is_copy(&folder, &workspace.root.join(NPM_SOURCE), "package-lock.json")
}

pub(super) fn install_npm_packages(workspace: &Workspace) -> Result<()> {
    let source = workspace.root.join(NPM_SOURCE);
    let folder = workspace.tools().join("npm");
    let prepare = || {
        std::fs::create_dir_all(&folder)?;
        let copy = |name| std::fs::copy(source.join(name), folder.join(name)).map(drop);
        copy("package.json").and_then(|()| copy("package-lock.json"))
    };
    prepare().map_err(|error| format!("cannot write to {}: {error}", folder.display()))?;
    let mut npm = Command::new("npm");
    npm.args(["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
    npm.current_dir(&folder);
    run_command(npm)
}

/// Returns whether both folders have this file, with the same text.
fn is_copy(folder: &Path, source: &Path, file: &str) -> bool {
    read(&folder.join(file)).is_ok_and(|copy| Ok(copy) == read(&source.join(file)))
}

/// A virtual environment with packages from PyPI.
pub(crate) struct Venv {
    /// The name of its folder.
    pub(super) folder: &'static str,
    /// The folder with its `requirements.txt`.
    source: &'static str,
    /// One of the modules that it provides.
    pub(super) module: &'static str,
}

/// A local imitation of Stripe, for the contract tests.
pub(crate) const LOCALSTRIPE: Venv =
    Venv { folder: "localstripe", source: "saga-core/testing/tests/all/localstripe", module: "localstripe" };

/// schemathesis and a client generator, which check the HTTP API against its OpenAPI document.
pub(crate) const OPENAPI: Venv =
    Venv { folder: "openapi", source: "saga-cli/tests/api/python", module: "schemathesis" };

const REQUIREMENTS: &str = "requirements.txt";

impl Venv {
    pub(super) fn is_installed(&self, workspace: &Workspace) -> bool {
        let venv = workspace.tools().join(self.folder);
        // The import fails if the interpreter that created the environment has been removed or upgraded.
        is_copy(&venv, &workspace.root.join(self.source), REQUIREMENTS)
            && can_import(&venv.join("bin/python"), self.module)
    }

    pub(super) fn install(&self, workspace: &Workspace) -> Result<()> {
        let venv = workspace.tools().join(self.folder);
        let requirements = workspace.root.join(self.source).join(REQUIREMENTS);
        let mut create = Command::new("python3");
        create.args(["-m", "venv", "--clear"]).arg(&venv);
        run_command(create)?;
        let mut pip = Command::new(venv.join("bin/python"));
        pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement"])
            .arg(&requirements);
        run_command(pip)?;
        // Written last, so that an interrupted installation is repeated.
        write(&venv.join(REQUIREMENTS), &read(&requirements)?)
    }
}

/// Debian's `python3` lacks `ensurepip`, without which a new environment has no pip.
pub(super) fn can_create_venv() -> bool {
    can_import(Path::new("python3"), "ensurepip, venv")
}

fn can_import(python: &Path, modules: &str) -> bool {
    let output = Command::new(python).args(["-I", "-c", &format!("import {modules}")]).output();
    output.is_ok_and(|output| output.status.success())
}

/// A program in a particular version, from conda-forge.
pub(crate) struct Conda {
    pub(super) package: &'static str,
    folder: &'static str,
    program: &'static str,
}

pub(crate) const MYSQL_8: Conda = Conda { package: "mysql-server=8.4", folder: "mysql", program: "mysqld" };
pub(crate) const POSTGRES_14: Conda = Conda { package: "postgresql=14", folder: "postgresql-14", program: "initdb" };
pub(crate) const POSTGRES_18: Conda = Conda { package: "postgresql=18", folder: "postgresql-18", program: "initdb" };
pub(crate) const TRAEFIK: Conda = Conda { package: "traefik=3.7", folder: "traefik", program: "traefik" };
pub(crate) const ACTIONLINT: Conda = Conda { package: "actionlint=1.7", folder: "actionlint", program: "actionlint" };

impl Conda {
    /// Returns the folder with the package's programs.
    pub(crate) fn bin(&self, workspace: &Workspace) -> PathBuf {
        workspace.tools().join(self.folder).join("bin")
    }

    /// Returns the path of the program.
    pub(crate) fn path(&self, workspace: &Workspace) -> PathBuf {
        self.bin(workspace).join(self.program)
    }

    pub(super) fn install(&self, workspace: &Workspace) -> Result<()> {
        run_command(conda_command(self.package, &workspace.tools().join(self.folder)))
    }
}

pub(super) fn has_micromamba() -> bool {
    on_path("micromamba").is_some()
}

pub(super) fn conda_command(package: &str, prefix: &Path) -> Command {
    let mut create = Command::new("micromamba");
    create.args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", package]);
    create.arg("--prefix").arg(prefix);
    create
}
