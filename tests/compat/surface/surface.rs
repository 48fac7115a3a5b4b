//! Checks what users rely on without compiling against it: the flags of `saga`, the routes of the console and the HTTP
//! API, and the metrics. Each release lists its additions in its folder `surface`.

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use saga_api::Api;
use saga_console::Console;
use saga_core::operator::{Access, Identity, OperatorClient, Principal, Role};
use saga_core::store::MemoryStore;
use saga_core::store::audit::{Actor, ActorKind};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use tower::ServiceExt;

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

fn compat_folder() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// The lines of this list, from all releases.
fn released(list: &str) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for file in entries(compat_folder()).map(|release| release.join("surface").join(list)).filter(|file| file.exists())
    {
        let text = std::fs::read_to_string(file).unwrap();
        lines.extend(text.lines().map(str::to_owned));
    }
    assert!(!lines.is_empty(), "no release has a {list}");
    lines
}

/// With `--help` at the end, the arguments are parsed and the command does not run.
fn is_parsed(line: &str) -> bool {
    let arguments = ["saga"].into_iter().chain(line.split(' ')).chain(["--help"]);
    saga_cli::run(arguments.map(Into::into), |client| client) == ExitCode::SUCCESS
}

#[test]
fn every_released_command_line_is_parsed() {
    let mut refused = released("command_lines.txt");
    refused.retain(|line| !is_parsed(line));
    assert!(refused.is_empty(), "no longer understood: {refused:#?}");
    assert!(!is_parsed("run list --no-such-flag") && !is_parsed("run list --state=no-such-state"));
}

/// Checks a line such as `/batches GET POST`. No route accepts `TRACE`, so the response lists the methods and no handler runs.
async fn route_error(router: &Router, line: &str) -> Option<String> {
    let (path, methods) = line.split_once(' ').unwrap();
    let request = Request::builder().method("TRACE").uri(path).header("sec-fetch-site", "same-origin");
    let response = router.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    let allowed = response.headers().get(header::ALLOW).map_or("", |allowed| allowed.to_str().unwrap());
    let exists = response.status() == StatusCode::METHOD_NOT_ALLOWED;
    let is_served = exists && methods.split(' ').all(|method| allowed.contains(method));
    (!is_served).then(|| format!("{line}: {} {allowed}", response.status()))
}

#[tokio::test]
async fn every_released_route_is_served() {
    let actor = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
    let admin = Principal { actor, role: Role::Admin, payloads: true, origin: "a test".to_owned() };
    let client = OperatorClient::new(Arc::new(MemoryStore::default()));
    let identity = Identity::new(admin.clone(), Access::all());
    let api = Api::new(client.clone(), move |_| Some(identity.clone())).router();
    let console = Console::new(client, move |_| Some(admin.clone())).router();
    let mut gone = Vec::new();
    for (router, list) in [(&console, "routes.txt"), (&api, "api_routes.txt")] {
        for line in released(list) {
            gone.extend(route_error(router, &line).await);
        }
    }
    assert!(gone.is_empty(), "no longer served: {gone:#?}");
    assert!(route_error(&console, "/nothing GET").await.is_some());
    assert!(route_error(&console, "/purge GET").await.is_some());
    assert!(route_error(&api, "/v1/me POST").await.is_some());
}

fn read_sources(folder: &Path, all: &mut String) {
    for path in entries(folder) {
        if path.is_dir() {
            read_sources(&path, all);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            all.push_str(&std::fs::read_to_string(&path).unwrap());
        }
    }
}

/// Checks a line such as `counter saga_runs_ended_total saga state`. Each label must be in the call, or in a list just above it.
fn is_recorded(sources: &str, line: &str) -> bool {
    let [kind, name, labels @ ..] = &line.split(' ').collect::<Vec<_>>()[..] else {
        panic!("expected a kind, a name and labels: {line}")
    };
    let calls: Vec<usize> = sources.match_indices(&format!("{kind}!(\"{name}\"")).map(|(at, _)| at).collect();
    let has_labels = |at: &usize| {
        let around: String = sources[..*at].lines().rev().take(4).chain(sources[*at..].lines().take(4)).collect();
        labels.iter().all(|label| around.contains(&format!("\"{label}\"")))
    };
    !calls.is_empty() && calls.iter().all(has_labels)
}

/// Some metrics are recorded only when something fails, so this test reads the sources.
#[test]
fn every_released_metric_is_recorded_with_its_labels() {
    let mut sources = String::new();
    let root = compat_folder().join("../..");
    let public = entries(&root).filter(|folder| folder.file_name().unwrap().to_string_lossy().starts_with("saga-"));
    let internal = entries(&root.join("saga-core")).filter(|folder| folder.join("Cargo.toml").exists());
    for folder in public.chain(internal) {
        read_sources(&folder.join("src"), &mut sources);
    }
    let mut gone = released("metrics.txt");
    gone.retain(|line| !is_recorded(&sources, line));
    assert!(gone.is_empty(), "no longer recorded, or without a label: {gone:#?}");
    assert!(!is_recorded(&sources, "counter saga_commits_total no_such_label"));
}
