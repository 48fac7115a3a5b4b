//! Resolves the library beside other crates, and checks the versions and TLS providers that cargo selects.

use super::project::{Project, from_book, library, local};
use crate::workspace::Workspace;
use crate::{Result, files};

const NEWEST_RUSQLITE: &str = "0.43";

/// The dependencies of typical applications, each with the version of rusqlite that the library must get beside them.
const NEIGHBOURS: &[(&str, &str)] = &[
    ("", NEWEST_RUSQLITE),
    (r#"sqlx = { version = "0.8", features = ["postgres"] }"#, "0.32"),
    (r#"sqlx = { version = "0.8", features = ["sqlite"] }"#, "0.32"),
    (r#"sqlx = { version = "0.9", features = ["postgres", "sqlite"] }"#, NEWEST_RUSQLITE),
    (r#"sea-orm = { version = "1", features = ["sqlx-postgres"] }"#, "0.32"),
    (r#"sea-orm = { version = "2", features = ["sqlx-postgres"] }"#, NEWEST_RUSQLITE),
    (r#"diesel = { version = "2", features = ["postgres", "sqlite"] }"#, NEWEST_RUSQLITE),
    (r#"rusqlite = "0.37""#, "0.37"),
    (r#"rusqlite = "0.41""#, "0.41"),
    (r#"rusqlite = "0.43""#, "0.43"),
    ("axum = \"0.7\"\nreqwest = \"0.12\"\ntokio = \"~1.51\"", NEWEST_RUSQLITE),
];

const TLS_FEATURES: &[&str] = &["postgres-tls", "mysql", "http", "console-oidc", "webhook", "webhook-axum", "nats"];

/// Returns the number of checks. A failure does not stop it, so that one run reports all.
pub(super) fn check(workspace: &Workspace) -> Result<u64> {
    let mut results = Vec::new();
    let everything = library(workspace, &format!("features = {:?}", [TLS_FEATURES, &["api"]].concat()));
    for (neighbour, rusqlite) in NEIGHBOURS {
        println!("  beside {}", if neighbour.is_empty() { "nothing" } else { neighbour });
        for line in from_book(workspace, "typed-sagas = ")? {
            let rusqlite = if line.contains("default-features = false") { None } else { Some(*rusqlite) };
            results.push(resolves(&Project::new(workspace, &[&line, neighbour])?, rusqlite));
        }
        let existing = Project::new(workspace, &[neighbour])?;
        existing.output("generate-lockfile", &[])?;
        existing.set_dependencies(&[&everything, neighbour])?;
        results.push(resolves(&existing, Some(rusqlite)));
    }
    results.push(updating_replaces_an_old_sqlite(workspace));

    let without_provider = r#"rustls = { version = "0.23", default-features = false }"#;
    let on_aws_lc = r#"axum-server = { version = "0.8", features = ["tls-rustls"] }"#;
    for feature in TLS_FEATURES {
        println!("  the providers of `{feature}`");
        let with =
            |suffix| library(workspace, &format!("default-features = false, features = [\"{feature}{suffix}\"]"));
        results.push(enables_only("ring", &Project::new(workspace, &[&with(""), without_provider])?));
        results.push(enables_only("aws_lc_rs", &Project::new(workspace, &[&with("-no-provider"), on_aws_lc])?));
    }
    for name in ["saga-mysql", "saga-nats", "saga-webhook"] {
        results.push(enables_only("ring", &Project::new(workspace, &[&local(workspace, name, name, "")])?));
    }

    let count = results.len() as u64;
    let errors = Vec::from_iter(results.into_iter().filter_map(Result::err));
    if errors.is_empty() { Ok(count) } else { Err(errors.join("\n\n")) }
}

/// Completes the lock file as a build would. If `rusqlite` is given, it must be the only version of that crate.
fn resolves(project: &Project<'_>, rusqlite: Option<&str>) -> Result<()> {
    project.output("update", &["--workspace"])?;
    let Some(expected) = rusqlite else { return Ok(()) };
    let lock = files::read(&project.folder.join("Cargo.lock"))?;
    let entries = lock.split("name = \"rusqlite\"\nversion = \"").skip(1);
    let found = Vec::from_iter(entries.filter_map(|entry| Some(entry.split_once('"')?.0.rsplit_once('.')?.0)));
    if found == [expected] {
        Ok(())
    } else {
        Err(project.error(&format!("expected rusqlite {expected}, got {found:?}")))
    }
}

/// Follows the advice that the store gives if an old lock file has left it with an unsafe SQLite.
fn updating_replaces_an_old_sqlite(workspace: &Workspace) -> Result<()> {
    let sqlx = r#"sqlx = "0.9""#;
    let project = Project::new(workspace, &[sqlx])?;
    project.output("generate-lockfile", &[])?;
    project.output("update", &["libsqlite3-sys", "--precise", "0.30.1"])?;
    project.set_dependencies(&[&library(workspace, ""), sqlx])?;
    resolves(&project, Some("0.32"))?;
    project.output("update", &["libsqlite3-sys", "rusqlite"])?;
    resolves(&project, Some(NEWEST_RUSQLITE))
}

fn enables_only(provider: &str, project: &Project<'_>) -> Result<()> {
    let features = project.output("tree", &["--invert", "rustls", "--depth", "0", "--format", "{f}"])?;
    let found = Vec::from_iter(features.trim().split(',').filter(|feature| ["aws_lc_rs", "ring"].contains(feature)));
    if found == [provider] { Ok(()) } else { Err(project.error(&format!("expected only {provider}, got {found:?}"))) }
}
