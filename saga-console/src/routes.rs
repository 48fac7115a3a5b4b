//! The console's router: routes and middleware layers.

use crate::batch_state::{BatchPreviews, RunningBatches};
use crate::duplicate_forms::deduplicate;
use crate::pages::breakers;
use crate::pages::{
    amounts, audit, batches, download, failures, health, messages, overview, recovery, restart, review, review_actions,
    reviews, rewind, rights, run, run_actions, runbooks, runs, sagas, schedules, search, signal, start,
};
use crate::state::{Colleagues, ConsoleState, Logout};
use crate::submissions::Submissions;
use crate::{layout, middleware};
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::request::Parts;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::routing::{get, post};
use saga_core::LARGEST_PAYLOAD;
use saga_core::operator::{Identity, OperatorClient, Principal};
use std::fmt;
use std::sync::Arc;

/// The web console for a store, as an [`axum`] router to mount in your own server.
///
#[doc = include_str!("docs/pages.md")]
#[derive(Clone)]
pub struct Console(ConsoleState);

impl fmt::Debug for Console {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Console").finish_non_exhaustive()
    }
}

impl Console {
    /// Creates a console.
    ///
    /// `who` returns the principal of a request: the user, their role, and whether they may read payloads. If it
    /// returns `None`, the response is a 401. It is called for every request, so revoking a permission takes effect
    /// immediately.
    pub fn new(client: OperatorClient, who: impl Fn(&Parts) -> Option<Principal> + Send + Sync + 'static) -> Console {
        Console::with_identity(client, move |request| who(request).map(Identity::from))
    }

    /// Like [`Console::new`], for users who may be limited to tenants or owners.
    pub fn with_identity(
        client: OperatorClient,
        identify: impl Fn(&Parts) -> Option<Identity> + Send + Sync + 'static,
    ) -> Console {
        Console(ConsoleState {
            client,
            authenticate: Arc::new(identify),
            logout: None,
            previews: BatchPreviews::default(),
            running: RunningBatches::default(),
            submissions: Submissions::default(),
            people: Arc::new(|_| Vec::new()),
        })
    }

    /// Shows a "Log out" link to this URL on every page. The URL is used as it is, without the console's prefix.
    #[must_use]
    pub fn logout_link(self, url: &str) -> Console {
        Console(ConsoleState { logout: Some(Logout::Link(url.into())), ..self.0 })
    }

    /// Like [`Console::logout_link`], but shows a button that sends a POST request. The pages' content security policy
    /// requires that the URL, and any redirect from it, is on the console's origin.
    #[must_use]
    pub fn logout_button(self, url: &str) -> Console {
        Console(ConsoleState { logout: Some(Logout::Post(url.into())), ..self.0 })
    }

    /// Adds a logout button, and the IDs and names of the users who can log in.
    pub(crate) fn with_login(self, people: Arc<Colleagues>) -> Console {
        Console(ConsoleState { logout: Some(Logout::BuiltIn), people, ..self.0 })
    }

    /// Returns the router. It can be nested under any path, and its links adapt.
    ///
    /// Mount it with [`Router::nest_service`], which serves both `/ops` and `/ops/`. [`Router::nest`] works too, but
    /// axum then never passes a request for `/ops/` to the console.
    pub fn router(self) -> Router {
        Router::new()
            .route("/", get(overview::show))
            .merge(renamed_routes(["reviews", "audit", "rewind", "restart"]))
            // The paths of earlier releases, for bookmarks, scripts and forms that are still open.
            .merge(renamed_routes(["questions", "record", "back", "again"]))
            .route("/runs", get(runs::list))
            .route("/runs.csv", get(download::runs))
            .route("/amounts", get(amounts::show))
            .route("/failures", get(failures::show))
            .route("/search", get(search::show))
            .route("/runs/{run}", get(run::show))
            .merge(run_actions::routes())
            .route("/runs/{run}/signal", get(signal::form).post(signal::send))
            .route("/batches", get(batches::list).post(batches::create))
            .route("/batches/new", get(batches::preview))
            .route("/batches/{batch}", get(batches::show))
            .route("/batches/{batch}/stop", post(batches::stop))
            .route("/batches/{batch}/resume", post(batches::resume))
            .route("/breakers", get(breakers::list))
            .route("/breakers/open", post(breakers::open))
            .route("/breakers/close", post(breakers::close))
            .route("/recovery", get(recovery::checklist::show))
            .route("/recovery/trust", post(recovery::checklist::trust))
            .route("/recovery/finish", get(recovery::finish::form).post(recovery::finish::finish))
            .route("/sagas", get(sagas::list))
            .route("/sagas/pause", post(sagas::pause))
            .route("/sagas/resume", post(sagas::resume))
            .route("/sagas/{saga}/{version}", get(sagas::show))
            .route("/sagas/{saga}/{version}/start", get(start::form).post(start::start))
            .route("/messages", get(messages::list).post(messages::settle))
            .route("/schedules", get(schedules::list))
            .route("/schedules/one", get(schedules::show).post(schedules::change))
            .route("/health", get(health::show))
            .route("/purge", post(health::purge))
            .route("/rights", get(rights::show))
            .route("/runbooks", get(runbooks::show))
            .fallback(middleware::not_found)
            .layer(from_fn(deduplicate))
            .layer(from_fn_with_state(self.0.clone(), middleware::authenticate))
            .route("/assets/{name}", get(layout::asset))
            // Leaves room for the largest payload after URL encoding.
            .layer(DefaultBodyLimit::max(4 * LARGEST_PAYLOAD))
            .layer(from_fn(middleware::protect))
            .with_state(self.0)
    }
}

/// Returns the routes that have two paths, with the given path segments.
fn renamed_routes([reviews, audit, rewind, restart]: [&str; 4]) -> Router<ConsoleState> {
    Router::new()
        .route(&format!("/{reviews}"), get(reviews::list))
        .route(&format!("/{reviews}.csv"), get(download::reviews))
        .route(&format!("/runs/{{run}}/{rewind}"), get(rewind::form).post(rewind::submit))
        .route(&format!("/runs/{{run}}/{restart}"), get(restart::form).post(restart::submit))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}"), get(review::show))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/answer"), post(review_actions::answer))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/decide"), post(review_actions::decide))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/approve"), post(review_actions::approve))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/withdraw"), post(review_actions::withdraw))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/assign"), post(review_actions::assign))
        .route(&format!("/runs/{{run}}/{reviews}/{{review}}/note"), post(review_actions::note))
        .route(&format!("/{audit}"), get(audit::list))
        .route(&format!("/{audit}.jsonl"), get(audit::export))
}
