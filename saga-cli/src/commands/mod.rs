//! The subcommands. Each one calls [`saga_core::operator`] and prints the result.

mod api;
mod approvals;
mod archive;
mod audit;
mod batch;
mod breaker;
mod causes;
mod console;
mod decision;
mod definition;
mod export;
mod limit;
mod new;
mod outbox;
mod reconcile;
mod request;
mod review;
mod review_facts;
mod run;
mod run_control;
mod run_input;
mod run_list;
mod run_retry;
mod schedule;
mod store;
mod store_recovery;

use crate::arguments::{Arguments, Command, RunFilterArgs};
use crate::exit::Exit;
use crate::screen::Screen;
use clap::CommandFactory;
use saga_core::Timestamp;
use saga_core::operator::{Answer, open_states};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{RunFilter, RunQuery};
use saga_operator::text::counted;
use serde::Serialize;
use std::fmt::Display;

pub(crate) async fn perform(arguments: Arguments) -> Result<(), Exit> {
    let screen = Screen { format: arguments.output, yes: arguments.yes, dry_run: arguments.dry_run };
    match &arguments.command {
        Command::Run(command) => run::perform(&arguments, command, screen).await,
        Command::Review(command) => review::perform(&arguments, command, screen).await,
        Command::Batch(command) => batch::perform(&arguments, command, screen).await,
        Command::Audit(command) => audit::perform(&arguments, command, screen).await,
        Command::Definition(command) => definition::perform(&arguments, command, screen).await,
        Command::Breaker(command) => breaker::perform(&arguments, command, screen).await,
        Command::Limit(command) => limit::perform(&arguments, command, screen).await,
        Command::Outbox(command) => outbox::perform(&arguments, command, screen).await,
        Command::Reconcile(command) => reconcile::perform(&arguments, command, screen).await,
        Command::Recovery(command) => store_recovery::perform(&arguments, command, screen).await,
        Command::Schedule(command) => schedule::perform(&arguments, command, screen).await,
        Command::Store(command) => store::perform(&arguments, command, screen).await,
        Command::Console(command) => console::serve(&arguments, command, screen).await,
        Command::Api(command) => api::serve(&arguments, command, screen).await,
        Command::Token(command) => console::token(&arguments, command, screen),
        Command::New(command) => new::perform(command, screen),
        Command::Completions { shell } => {
            let mut text = Vec::new();
            clap_complete::generate(*shell, &mut Arguments::command(), "saga", &mut text);
            screen.print(String::from_utf8_lossy(&text).trim_end())
        }
    }
}

/// A description of what a command would do. `json` may keep an older wording, because scripts depend on it.
struct Intent {
    text: String,
    json: String,
}

impl Intent {
    /// Describes an action on a number of things. The JSON always has the plural, which scripts may match on.
    fn counting(verb: &str, count: impl Display, noun: &str, rest: &str) -> Intent {
        Intent::new(format!("{verb} {}{rest}", counted(&count, noun)), format!("{verb} {count} {noun}s{rest}"))
    }

    fn new(text: impl Into<String>, json: impl Into<String>) -> Intent {
        Intent { text: text.into(), json: json.into() }
    }
}

impl From<String> for Intent {
    fn from(text: String) -> Intent {
        Intent { json: text.clone(), text }
    }
}

/// Prints an answer, and fails unless it was accepted.
fn print_answer(screen: Screen, answer: &Answer) -> Result<(), Exit> {
    if screen.format.is_json() || answer.is_accepted() {
        screen.one(answer, || answer.to_string())?;
    }
    Exit::check_answer(answer)
}

/// Returns the reason why the user may not perform an operation on a whole store, if they may not.
fn maintenance_refusal(arguments: &Arguments, operation: &str) -> Option<String> {
    arguments.role.authorize_maintenance(&arguments.access(), operation).err().map(|refusal| refusal.to_string())
}

/// Completes when Ctrl-C is pressed. If the signal handler cannot be installed, it never does.
async fn until_interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// The JSON output of `--dry-run`.
#[derive(Serialize)]
struct DryRun<'a, T> {
    dry_run: bool,
    would: &'a str,
    refused: Option<String>,
    #[serde(flatten)]
    details: T,
}

/// Prints what the command would do. If `refused` holds a reason, fails as the real command would.
fn dry_run<T: Serialize>(
    screen: Screen,
    refused: Option<String>,
    would: &Intent,
    details: T,
    text: &str,
) -> Result<(), Exit> {
    let text = format!("This would {}.{}{text}", would.text, if text.is_empty() { "" } else { "\n" });
    screen.one(&DryRun { dry_run: true, would: &would.json, refused: refused.clone(), details }, || text)?;
    refused.map_or(Ok(()), |refusal| Err(Exit::Refused(format!("this would be refused: {refusal}"))))
}

/// Prints the flag for the next page if this page is full.
fn print_next_page_hint(rows: usize, limit: u32, next: Option<impl Display>) {
    let is_page_full = rows >= limit.min(LONGEST_BATCH) as usize;
    if is_page_full && let Some(next) = next {
        eprintln!("there may be more: add `--after {next}`");
    }
}

impl RunFilterArgs {
    fn runs(&self, now: Timestamp) -> Result<RunQuery, Exit> {
        if self.from.zip(self.until).is_some_and(|(from, until)| from >= until) {
            return Err(Exit::Usage("the period ends before `--from`: swap the two times".to_owned()));
        }
        let mut query = RunQuery::default();
        query.filter = RunFilter {
            states: open_states(),
            saga: self.saga.clone(),
            version: self.version,
            tenant: self.tenant.clone(),
            key: self.key.clone(),
            step: self.step.clone(),
            text: self.text.clone(),
            reason: self.review_reason,
            reference: self.reference.clone(),
            created_from: self.from,
            created_before: self.older_than.map(|duration| now.minus(duration)).into_iter().chain(self.until).min(),
            still_since: self.still_for.map(|duration| now.minus(duration)),
        };
        query.code = self.code.condition();
        if self.all || !self.state.is_empty() {
            // `--state all` is parsed as `None`, so collecting yields `None` if any `--state` flag is `all`.
            query = query.in_states(self.state.iter().copied().collect::<Option<Vec<_>>>().unwrap_or_default());
        }
        Ok(self.label.iter().cloned().fold(query, RunQuery::label))
    }
}
