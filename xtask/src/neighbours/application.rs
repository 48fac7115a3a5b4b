//! Builds `tests/application` beside each TLS provider, with the oldest rusqlite and tokio, and runs its checks.

use super::project::{Project, from_book, library, local};
use crate::Result;
use crate::command::run_command;
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};
use std::process::Command;

const COMMON: &str = r#"rusqlite = "0.32"
tokio = { version = "~1.51", features = ["macros", "rt-multi-thread"] }
tempfile = "3""#;

/// Returns the number of checks.
pub(super) fn check(workspace: &Workspace) -> Result<u64> {
    let certificate = create_certificate(&workspace.target.join("neighbours"))?;
    let cluster = local(workspace, "saga-cluster", "tests/cluster", "");
    let run = |dependencies: &[&str], features: &str, checks: &[&str]| -> Result<u64> {
        let project = Project::new(workspace, &[dependencies, &[COMMON, &cluster]].concat())?;
        let mut build = project.cargo("build");
        build.arg(format!("--features={features}"));
        run_command(build).map_err(|error| project.error(&error))?;
        for check in checks {
            let mut application = Command::new(workspace.target.join("neighbours/target/debug/application"));
            application.arg(check).env("SSL_CERT_FILE", &certificate);
            run_command(application).map_err(|error| project.error(&error))?;
        }
        Ok(checks.len() as u64)
    };
    // The stores stay without TLS in the last two builds, which can then share the engine and sqlx.
    let with = |suffix: &str| {
        let stores = r#""postgres-tls-no-provider", "mysql-no-provider""#;
        library(workspace, &format!(r#"features = [{stores}, "conformance", "http{suffix}", "webhook{suffix}"]"#))
    };
    let sqlx = from_book(workspace, "tls-rustls-aws-lc-rs")?.join("\n");
    let on_aws_lc = r#"rustls = "0.23""#;
    let on_ring = r#"rustls = { version = "0.23", default-features = false, features = ["ring", "std"] }"#;
    let on_nothing = r#"rustls = { version = "0.23", default-features = false, features = ["std"] }"#;
    Ok(run(&[&with("-no-provider"), on_aws_lc, &sqlx], "", &["sqlite", "conformance", "https", "postgres"])?
        + run(&[&with(""), on_ring], "ring", &["https", "installed-provider"])?
        + run(&[&with("-no-provider"), on_nothing], "", &["no-provider"])?)
}

/// Creates a self-signed certificate for 127.0.0.1, with its key beside it.
fn create_certificate(folder: &Path) -> Result<PathBuf> {
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=127.0.0.1 \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
                   -keyout server.key -out server.crt";
    let mut openssl = Command::new("openssl");
    openssl.args(request.split_whitespace()).current_dir(folder);
    run_command(openssl)?;
    Ok(folder.join("server.crt"))
}
