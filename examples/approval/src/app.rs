//! The application around the workflow: submit, decide, inspect, cancel, resolve reviews, and run a worker.
//!
//! Everything except [`work`] needs only the store, so it can run in any process.

use crate::gateway::Gateway;
use crate::model::Submission;
use crate::workflow::{Decision, approval};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::{
    CancelResult, Client, Defaults, Engine, Handle, RunId, Settings, SqliteStore, journal,
    store::{Page, Store},
};

/// A result whose error is shown to the user.
pub type AppResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The application's operations on one store.
#[derive(Debug, Clone)]
pub struct App {
    client: Client,
}

impl App {
    /// Opens the store, and creates its file if necessary.
    ///
    /// # Errors
    /// Fails if the file cannot be opened or is not a saga store.
    pub fn open(store: &Path) -> AppResult<App> {
        Ok(App { client: Client::new(Arc::new(SqliteStore::open(store)?)) })
    }

    /// Returns the underlying saga client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Starts the approval of a submission. Submitting the same revision again returns the same run.
    ///
    /// # Errors
    /// Fails if the submission is invalid, or a different text was submitted under the same revision.
    pub async fn submit(&self, submission: Submission, timeout: Duration) -> AppResult<Handle<approval>> {
        submission.check()?;
        let key = format!("{}#{}", submission.id, submission.revision);
        Ok(self.client.start(approval(submission, timeout)).key(key).await?)
    }

    /// Returns the run with this key (`id#revision`).
    ///
    /// # Errors
    /// Fails if there is no such run.
    pub async fn find(&self, key: &str) -> AppResult<Handle<approval>> {
        let found = self.client.find(key).await?;
        Ok(found.ok_or_else(|| format!("no submission `{key}`: expected ID#REVISION, as printed by `submit`"))?)
    }

    /// Sends an editor's decision.
    ///
    /// # Errors
    /// Fails if there is no such run, or it has ended.
    pub async fn decide(&self, key: &str, decision: Decision) -> AppResult<()> {
        Ok(self.find(key).await?.send(decision).await?)
    }

    /// Describes the state of a submission and what it is waiting for, with a line for each step.
    ///
    /// # Errors
    /// Fails if there is no such run.
    pub async fn status(&self, key: &str) -> AppResult<String> {
        let run = self.find(key).await?;
        let mut text = run.status().await?.to_string();
        for step in run.steps().await? {
            let (forward, check, undo) = step.attempts;
            text.push_str(&format!(
                "\n  {} {}: {} (attempted {forward}, looked up {check}, undone {undo} times)",
                step.call, step.step, step.state
            ));
            if let Some(last) = step.last {
                text.push_str(&format!("; last failure: {}", last.message));
            }
        }
        Ok(text)
    }

    /// Cancels a submission, and describes the result.
    ///
    /// # Errors
    /// Fails if there is no such run.
    pub async fn cancel(&self, key: &str, by: &str, reason: &str) -> AppResult<String> {
        Ok(match self.find(key).await?.cancel(by, reason).await? {
            CancelResult::Accepted => "accepted: the completed steps will be undone".to_owned(),
            CancelResult::AlreadyUnwinding => "not needed: it is already being undone".to_owned(),
            CancelResult::PastPivot => "too late: it may already be published".to_owned(),
            CancelResult::AlreadyEnded(state) => format!("too late: it is already {state}"),
        })
    }

    /// Describes each open review: its owner, its first and last failure, and the possible actions.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    pub async fn reviews(&self) -> AppResult<Vec<String>> {
        let open = self.client.reviews(Page::first(100)).await?;
        Ok(open.iter().map(describe_review).collect())
    }

    /// Resolves a review.
    ///
    /// # Errors
    /// Fails if the review is not open, or another decision is pending.
    pub async fn settle(
        &self,
        run: RunId,
        number: u32,
        decision: journal::Decision,
        by: &str,
        note: &str,
    ) -> AppResult<()> {
        Ok(self.client.decide(run, number, decision, by, note).await?)
    }
}

fn describe_review(row: &typed_sagas::store::ReviewRow) -> String {
    if row.reason == journal::Reason::AnswerWanted {
        return format!(
            "review {} of run {}: waiting for {}: {}\n    \
             to answer: `approve` or `reject`, `saga run answer`, or the console",
            row.review, row.run, row.owner, row.last.message
        );
    }
    let step = row.step.as_deref().unwrap_or("the run");
    let first = row.first.as_ref().map(|first| format!("\n    first failure: {}", first.message)).unwrap_or_default();
    let actions: Vec<String> = row.actions.iter().map(|action| format!("{action:?}")).collect();
    format!(
        "review {} of run {}: {} must decide about {step} ({})\n    last failure: {}{first}\n    actions: {}",
        row.review,
        row.run,
        row.owner,
        row.reason.name(),
        row.last.message,
        actions.join(", ")
    )
}

/// Runs a worker until SIGTERM or Ctrl-C, and then releases its runs to other workers.
///
/// # Errors
/// Fails if the store cannot be opened or the gateway's address is invalid.
pub async fn work(store: PathBuf, gateway: &str, lease: Duration, name: String) -> AppResult<()> {
    let store: Arc<dyn Store> = Arc::new(SqliteStore::open(store)?);
    let gateway = Gateway::at(gateway)?.with_timeout(Duration::from_millis(1_500));
    let mut settings = Settings::default();
    settings.name = name;
    settings.lease = lease;
    settings.renew = lease / 4;
    settings.poll = Duration::from_millis(50);
    let engine = Engine::builder(store, gateway).defaults(Defaults::V1).settings(settings);
    let engine = engine.saga::<approval>().start().await?;
    shutdown_signal().await?;
    engine.stop(Duration::from_secs(5)).await;
    Ok(())
}

#[cfg(unix)]
async fn shutdown_signal() -> std::io::Result<()> {
    let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    tokio::select! {
        _ = terminate.recv() => Ok(()),
        interrupted = tokio::signal::ctrl_c() => interrupted,
    }
}

#[cfg(not(unix))]
async fn shutdown_signal() -> std::io::Result<()> {
    tokio::signal::ctrl_c().await
}
