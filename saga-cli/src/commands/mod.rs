//! Carries out each command: calls [`saga_core::operator`], and puts its answer into words.

mod approvals;
mod archive;
mod audit;
mod batch;
mod console;
mod decision;
mod definition;
mod export;
pub(crate) mod outbox;
mod reconcile;
mod request;
mod review;
mod run;
mod run_control;
mod run_input;
mod run_list;
mod schedule;
mod store;

use crate::arguments::{Arguments, Command, Filter, Wanted};
use crate::exit::Exit;
use crate::screen::Screen;
use clap::CommandFactory;
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::operator::{Answer, open_states};
use saga_core::store::RunFilter;
use saga_core::store::limits::LONGEST_BATCH;
use serde::Serialize;

pub(crate) async fn perform(arguments: Arguments) -> Result<(), Exit> {
    let screen = Screen { form: arguments.output, yes: arguments.yes, dry_run: arguments.dry_run };
    match &arguments.command {
        Command::Run(command) => run::perform(&arguments, command, screen).await,
        Command::Review(command) => review::perform(&arguments, command, screen).await,
        Command::Batch(command) => batch::perform(&arguments, command, screen).await,
        Command::Audit(command) => audit::perform(&arguments, command, screen).await,
        Command::Definition(command) => definition::perform(&arguments, command, screen).await,
        Command::Outbox(command) => outbox::perform(&arguments, command, screen).await,
        Command::Reconcile(command) => reconcile::perform(&arguments, command, screen).await,
        Command::Schedule(command) => schedule::perform(&arguments, command, screen).await,
        Command::Store(command) => store::perform(&arguments, command, screen).await,
        Command::Console { listen, people, proxy } => {
            console::serve(&arguments, *listen, people.as_deref(), proxy, screen).await
        }
        Command::Token { name, payloads } => console::token(&arguments, name.as_deref(), *payloads, screen),
        Command::Completions { shell } => {
            let mut text = Vec::new();
            clap_complete::generate(*shell, &mut Arguments::command(), "saga", &mut text);
            screen.print(String::from_utf8_lossy(&text).trim_end())
        }
    }
}

/// What a command would do, in words. Programs get the words that they know: `question` for a review.
struct Intent {
    text: String,
    json: String,
}

impl Intent {
    fn new(text: impl Into<String>, json: impl Into<String>) -> Intent {
        Intent { text: text.into(), json: json.into() }
    }
}

impl From<String> for Intent {
    fn from(text: String) -> Intent {
        Intent { json: text.clone(), text }
    }
}

/// Prints an answer, and ends as it says.
fn answered(screen: Screen, answer: &Answer) -> Result<(), Exit> {
    if screen.form.is_json() || answer.is_accepted() {
        screen.one(answer, || answer.to_string())?;
    }
    Exit::of(answer)
}

/// What a command would do, for programs.
#[derive(Serialize)]
struct DryRun<'a, T> {
    dry_run: bool,
    would: &'a str,
    refused: Option<String>,
    #[serde(flatten)]
    more: T,
}

/// Prints what the command would do, and ends as the command would: `refused` is the reason why the store would refuse
/// it.
fn dry_run<T: Serialize>(
    screen: Screen,
    refused: Option<String>,
    would: &Intent,
    more: T,
    text: &str,
) -> Result<(), Exit> {
    let text = format!("This would {}.{}{text}", would.text, if text.is_empty() { "" } else { "\n" });
    screen.one(&DryRun { dry_run: true, would: &would.json, refused: refused.clone(), more }, || text)?;
    refused.map_or(Ok(()), |why| Err(Exit::Refused(format!("this would be refused: {why}"))))
}

/// Says how to go on where a list may be longer than its page.
fn more(rows: usize, limit: u32, next: Option<String>) {
    if let Some(next) = next.filter(|_| rows >= limit.min(LONGEST_BATCH) as usize) {
        eprintln!("there may be more: add `--after {next}`");
    }
}

/// For a dry run that has no more to say.
#[derive(Serialize)]
struct Nothing {}

/// For a dry run that counts runs.
#[derive(Serialize)]
struct Count {
    count: u64,
}

impl Filter {
    fn runs(&self, now: Timestamp) -> Result<RunFilter, Exit> {
        if self.from.zip(self.until).is_some_and(|(from, until)| from >= until) {
            return Err(Exit::Usage("the period ends before `--from`: swap the two times".to_owned()));
        }
        let named: Option<Vec<State>> = self
            .state
            .iter()
            .map(|wanted| match wanted {
                Wanted::One(state) => Some(*state),
                Wanted::All => None,
            })
            .collect();
        let states = match named {
            Some(named) if named.is_empty() && !self.all => open_states(),
            named => named.unwrap_or_default(),
        };
        let filter = RunFilter {
            states,
            saga: self.saga.clone(),
            version: self.version,
            tenant: self.tenant.clone(),
            key: self.key.clone(),
            step: self.step.clone(),
            text: self.text.clone(),
            reason: self.question,
            reference: self.reference.clone(),
            created_from: self.from,
            created_before: self.older_than.map(|span| now.minus(span)).into_iter().chain(self.until).min(),
            still_since: self.still_for.map(|span| now.minus(span)),
        };
        Ok(self.label.iter().cloned().fold(filter, RunFilter::label))
    }
}
