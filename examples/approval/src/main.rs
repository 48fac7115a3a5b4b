//! The command line of the approval example. Without a subcommand, it runs the demo.

use approval::app::{App, AppResult, work};
use approval::model::Submission;
use approval::workflow::Decision;
use approval::{gateway, show};
use clap::{Parser, Subcommand, ValueEnum};
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use typed_sagas::{RunId, SagaType, journal};

/// A publishing workflow: submissions reserve a slot, wait for an editor, and are published.
#[derive(Debug, Parser)]
#[command(version, name = "approval")]
struct Arguments {
    /// The SQLite file that stores the runs
    #[arg(long, global = true, value_name = "FILE", default_value = "approval.db")]
    store: PathBuf,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the demo: start a gateway and a worker, inject faults, and compare the runs with the ledger (the default)
    Show(show::Arguments),
    /// Run a worker until SIGTERM or Ctrl-C
    Work {
        /// The address that the gateway printed
        #[arg(long, value_name = "URL")]
        gateway: String,
        /// How long the worker's lease on a run lasts without renewal
        #[arg(long, value_parser = typed_sagas::time::parse, default_value = "5s")]
        lease: Duration,
        /// The worker's display name
        #[arg(long, default_value = "worker")]
        name: String,
    },
    /// Submit a text
    Submit {
        /// The ID of the submission
        id: String,
        /// The title to publish
        #[arg(long)]
        title: String,
        /// The text to publish
        #[arg(long, default_value = "")]
        body: String,
        /// The revision number
        #[arg(long, default_value_t = 1)]
        revision: u32,
        /// How long to wait for an editor's decision
        #[arg(long, alias = "patience", value_parser = typed_sagas::time::parse, default_value = "3d")]
        timeout: Duration,
    },
    /// Approve a submission
    Approve {
        /// The key of the submission, ID#REVISION
        key: String,
    },
    /// Reject a submission
    Reject {
        /// The key of the submission, ID#REVISION
        key: String,
        /// The reason, which the author will read
        #[arg(long)]
        reason: String,
    },
    /// Show the state of a submission and what it is waiting for
    Status {
        /// The key of the submission, ID#REVISION
        key: String,
    },
    /// Cancel a submission
    Cancel {
        /// The key of the submission, ID#REVISION
        key: String,
        /// The reason for cancelling
        #[arg(long, default_value = "no longer needed")]
        reason: String,
        /// The name of the person who cancels
        #[arg(long, default_value = "author")]
        by: String,
    },
    /// List the open reviews
    Reviews,
    /// Resolve a review
    Settle {
        /// The ID of the run
        run: RunId,
        /// The review's number
        review: u32,
        /// The decision
        action: SettleAction,
        /// The name of the person who decides
        #[arg(long)]
        by: String,
        /// The reason or the evidence for the decision
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Print the saga's graph as a Mermaid diagram
    Machine,
    /// Run the gateway (also available as a separate binary)
    Gateway(gateway::command::Arguments),
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum SettleAction {
    Retry,
    Verify,
    MarkNotApplied,
    MarkUndone,
    Abandon,
}

impl From<SettleAction> for journal::Decision {
    fn from(action: SettleAction) -> Self {
        match action {
            SettleAction::Retry => journal::Decision::Retry,
            SettleAction::Verify => journal::Decision::Verify,
            SettleAction::MarkNotApplied => journal::Decision::MarkNotApplied,
            SettleAction::MarkUndone => journal::Decision::MarkUndone,
            SettleAction::Abandon => journal::Decision::Abandon,
        }
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
        .init();
    match run(Arguments::parse()).await {
        Ok(code) => code,
        Err(error) => {
            // A failure to write to stderr cannot be reported anywhere.
            let _ = writeln!(std::io::stderr(), "approval: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> AppResult<ExitCode> {
    let store = arguments.store;
    let command = arguments.command.unwrap_or_else(|| Command::Show(show::Arguments::default()));
    match command {
        Command::Show(arguments) => return show::show(arguments).await,
        Command::Work { gateway, lease, name } => work(store, &gateway, lease, name).await?,
        Command::Gateway(arguments) => gateway::command::run(arguments).await?,
        Command::Machine => print(&approval::workflow::approval::DEFINITION.to_string()),
        command => print(&run_on_store(&App::open(&store)?, command).await?),
    }
    Ok(ExitCode::SUCCESS)
}

async fn run_on_store(app: &App, command: Command) -> AppResult<String> {
    Ok(match command {
        Command::Submit { id, title, body, revision, timeout } => {
            let run = app.submit(Submission { id, revision, title, body }, timeout).await?;
            format!("{} is run {}", run.key(), run.id())
        }
        Command::Approve { key } => {
            app.decide(&key, Decision::Approve).await?;
            format!("{key}: approval sent")
        }
        Command::Reject { key, reason } => {
            app.decide(&key, Decision::Reject { reason }).await?;
            format!("{key}: rejection sent")
        }
        Command::Status { key } => app.status(&key).await?,
        Command::Cancel { key, reason, by } => app.cancel(&key, &by, &reason).await?,
        Command::Reviews => match app.reviews().await? {
            open if open.is_empty() => "no open reviews".to_owned(),
            open => open.join("\n"),
        },
        Command::Settle { run, review, action, by, note } => {
            app.settle(run, review, action.into(), &by, &note).await?;
            "decision sent: a worker will apply it".to_owned()
        }
        Command::Show(_) | Command::Work { .. } | Command::Gateway(_) | Command::Machine => String::new(),
    })
}

fn print(text: &str) {
    // Unlike `println!`, this does not panic if the reader has closed the pipe.
    let _ = writeln!(std::io::stdout(), "{}", text.trim_end());
}
