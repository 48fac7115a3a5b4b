//! A company's store with a worker, and the three front ends: the command, the console and the HTTP API.

pub mod sagas;
pub mod tenant;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Request};
use saga_api::{Api, bearer_token};
use saga_console::Console;
use saga_core::operator::{Access, Identity, Operator, OperatorClient, ReviewView, Role};
use saga_core::store::audit::{ActorKind, AuditFilter, Recorded};
use saga_core::store::{OperatorStore, Page, ReviewFilter};
use saga_core::{Engine, RunId, Settings};
use saga_faults::person;
use saga_faults::{Act, FakeRemote, wait_for};
use saga_sqlite::SqliteStore;
use sagas::{account, card, newsletter, order, payment, seating, tab, trip};
use serde_json::Value;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use tower::ServiceExt;

pub struct Company {
    pub folder: tempfile::TempDir,
    pub store: Arc<SqliteStore>,
    pub bank: FakeRemote,
    pub engine: Engine<FakeRemote>,
    /// The worker of the transactional saga.
    pub press: Engine<SqliteStore>,
    pub client: OperatorClient,
    pub console: Router,
    pub api: Router,
}

/// Parses a user such as `sam/operator/acme/` (name, role, tenant and owner). An empty part is no limit.
pub fn identity(user: &str) -> Option<Identity> {
    let [name, role, tenant, owner] = Vec::from_iter(user.split('/'))[..] else { return None };
    let access = if tenant.is_empty() { Access::all() } else { Access::all().with_tenants([tenant]) };
    let access = if owner.is_empty() { access } else { access.with_owners([owner]) };
    if role == "client" {
        return Some(Identity::new(person(name, Role::Admin), access).into_client());
    }
    let mut principal = person(name, Role::named(role)?);
    principal.actor.kind = if name == "program" { ActorKind::Key } else { ActorKind::Person };
    Some(Identity::new(principal, access))
}

pub const ADMIN: &str = "adam/admin//";

/// Identifies the user by the bearer token, or in a browser by the cookie `user`.
pub fn identify(request: &Parts) -> Option<Identity> {
    identity(bearer_token(request).or_else(|| request.headers.get("cookie")?.to_str().ok()?.strip_prefix("user="))?)
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
}

impl Response {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

pub async fn send(router: &Router, request: Request<Body>) -> Response {
    let (parts, body) = router.clone().oneshot(request).await.unwrap().into_parts();
    let text = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().to_vec()).unwrap();
    Response { status: parts.status.as_u16(), headers: parts.headers, text }
}

/// Builds a request from a line such as `GET /runs` or `POST /runs/7/note why=hello`. The rest is the body.
pub fn request(user: &str, line: &str) -> Request<Body> {
    let mut words = line.splitn(3, ' ');
    let request = Request::builder().method(words.next().unwrap()).uri(words.next().unwrap());
    let request = request.header("authorization", format!("Bearer {user}")).header("sec-fetch-site", "same-origin");
    request.header("content-type", "application/json").body(words.next().unwrap_or_default().to_owned().into()).unwrap()
}

impl Company {
    pub async fn open() -> Company {
        Company::open_in(tempfile::tempdir().unwrap(), FakeRemote::default()).await
    }

    pub async fn open_in(folder: tempfile::TempDir, bank: FakeRemote) -> Company {
        let store = Arc::new(SqliteStore::open(folder.path().join("company.db")).unwrap());
        let mut settings = Settings::default();
        settings.poll = Duration::from_millis(20);
        let engine = Engine::builder(store.clone(), bank.clone()).saga::<order>().saga::<trip>().saga::<payment>();
        let engine = engine
            .saga::<tab>()
            .saga::<card>()
            .saga::<seating>()
            .saga::<account>()
            .settings(settings.clone())
            .start()
            .await
            .unwrap();
        let press = Engine::builder(store.clone(), (*store).clone()).saga::<newsletter>().settings(settings);
        let client = OperatorClient::new(store.clone());
        let console = Console::with_identity(client.clone(), identify).router();
        let api = Api::new(client.clone(), identify).rate_limit(NonZeroU32::MAX).router();
        Company { folder, store, bank, engine, press: press.start().await.unwrap(), client, console, api }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn operator(&self, user: &str) -> Operator {
        self.client.operator_for(identity(user).unwrap())
    }

    pub async fn page(&self, user: &str, line: &str) -> Response {
        send(&self.console, request(user, line)).await
    }

    pub async fn call(&self, user: &str, line: &str) -> Response {
        send(&self.api, request(user, line)).await
    }

    /// Returns the `saga` command as this user, in the company's folder.
    pub fn saga(&self, user: &str) -> Command {
        let Identity { principal, access, .. } = identity(user).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_saga"));
        command.current_dir(self.folder.path()).env("SAGA_STORE", "company.db");
        command.env("SAGA_ACTOR", principal.actor.id).env("SAGA_ROLE", user.split('/').nth(1).unwrap());
        command.args(access.tenants().into_iter().flatten().map(|tenant| format!("--only-tenant={tenant}")));
        command.args(access.owners().into_iter().flatten().map(|owner| format!("--only-owner={owner}")));
        command
    }

    /// Runs a command line. The status is the exit code, and the text has both outputs.
    pub fn command(&self, user: &str, line: &str) -> Response {
        let output = tokio::task::block_in_place(|| self.saga(user).args(line.split(' ')).output().unwrap());
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        Response { status: output.status.code().unwrap().try_into().unwrap(), headers: HeaderMap::new(), text }
    }

    /// Waits for an open review of the run.
    pub async fn review(&self, run: RunId) -> ReviewView {
        let (admin, open) = (self.operator(ADMIN), ReviewFilter { run: Some(run), ..ReviewFilter::default() });
        let reviews = async || admin.reviews(open.clone(), Page::first(9)).await.unwrap();
        wait_for!(reviews().await.into_iter().find(|review| review.decided.is_none()), seconds = 20)
    }

    /// Starts an order, and waits until it asks for a verdict.
    pub async fn asking(&self, tenant: &str, key: &str, cents: u64) -> ReviewView {
        let start = self.engine.start(order(format!("Customer-{tenant}"), cents)).key(key);
        let start = if tenant.is_empty() { start } else { start.tenant(tenant) };
        self.review(start.await.unwrap().id()).await
    }

    /// Starts an order whose charge gets no reply, and waits for its review.
    pub async fn in_doubt(&self, tenant: &str, key: &str, cents: u64) -> ReviewView {
        self.bank.script("charge", &[Act::LoseReply]);
        self.asking(tenant, key, cents).await
    }

    /// Returns the audit records of an action, oldest first.
    pub async fn records(&self, action: &str) -> Vec<Recorded> {
        let filter = AuditFilter { action: Some(action.to_owned()), ..AuditFilter::default() };
        self.store.audit(filter, 0, 1_000).await.unwrap().into_iter().map(|entry| entry.recorded).collect()
    }
}
