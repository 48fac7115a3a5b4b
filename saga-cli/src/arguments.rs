//! The arguments of the command. People learn the command from the help texts here.

mod dates;
mod outbox;
mod reconcile;
mod retention;
mod run_control;
mod schedule;
mod selectors;

pub(crate) use outbox::OutboxCommand;
pub(crate) use reconcile::Reconcile;
pub(crate) use retention::{Archive, Import, Journal};
pub(crate) use run_control::{Given, SendCommand, Start, SteerCommand};
pub(crate) use schedule::{OfSchedule, ScheduleCommand};
pub(crate) use selectors::{Asked, Deeds, Filter, Named, Wanted, Why};

use crate::screen::Form;
use clap::{Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use saga_console::Proxy;
use saga_core::RunId;
use saga_core::journal::Reason;
use saga_core::operator::{OperatorClient, Role};
use selectors::{ending_with_to, place, reason, role, version};
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// Inspects and repairs the runs of typed sagas.
///
/// Name a run by its ID or by its key. What you do to runs, reviews and sagas goes into the audit records, refusals too: see `saga audit list`.
///
/// Exit codes: 0 done; 1 the store failed; 2 the command line is wrong or incomplete; 3 refused; 4 some runs were not done, or `store check` or `reconcile` found something.
#[derive(Debug, Parser)]
#[command(name = "saga", version, max_term_width = 110)]
pub(crate) struct Arguments {
    /// The store: the path of a SQLite file, or postgres://user@host/database, also with several hosts. Everybody on the machine can read a command line: put a password into
    /// SAGA_STORE or PGPASSWORD
    #[arg(long, global = true, env = "SAGA_STORE", hide_env_values = true)]
    pub(crate) store: Option<String>,
    /// A JSON file with the table from tenant to shard, in place of --store. The command shows all shards as one store
    #[arg(long, global = true, env = "SAGA_SHARDS", value_name = "FILE")]
    pub(crate) shards: Option<PathBuf>,
    /// Works on this shard of the table alone, for example while another one does not answer
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) shard: Option<String>,
    /// Refuses a PostgreSQL primary without a synchronous standby. Behind one address, `store check` needs it to look at the standbys
    #[arg(long, global = true)]
    pub(crate) replicated: bool,
    /// Declares that the storage below PostgreSQL makes commits durable and replicates them, as with Neon and Aurora. Accepts fsync = off and no standby
    #[arg(long, global = true)]
    pub(crate) durable_storage: bool,
    /// The PostgreSQL schema that holds the tables
    #[arg(long, global = true, env = "SAGA_SCHEMA", default_value = "saga")]
    pub(crate) schema: String,
    /// The output format. Standard output has the data alone; messages go to standard error
    #[arg(long, short, global = true, value_enum, default_value_t = Form::Text)]
    pub(crate) output: Form,
    /// Your name in the audit records; the default is your login name
    #[arg(long = "as", global = true, env = "SAGA_ACTOR", value_name = "NAME")]
    pub(crate) actor: Option<String>,
    /// The role in which you act. Whoever can open the store can choose any role, so this prevents slips, not abuse
    #[arg(long, global = true, env = "SAGA_ROLE", default_value = "admin", value_parser = role)]
    pub(crate) role: Role,
    /// Skips the confirmation. Without a terminal, commands that ask for one need this flag
    #[arg(long, short, global = true)]
    pub(crate) yes: bool,
    /// Shows what the command would do, and changes nothing
    #[arg(long, global = true)]
    pub(crate) dry_run: bool,
    #[arg(skip)]
    pub(crate) prepare: Prepare,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Prepares the operator client before its first use.
#[derive(Clone)]
pub(crate) struct Prepare(Arc<dyn Fn(OperatorClient) -> OperatorClient + Send + Sync>);

impl Prepare {
    pub(crate) fn by(prepare: impl Fn(OperatorClient) -> OperatorClient + Send + Sync + 'static) -> Prepare {
        Prepare(Arc::new(prepare))
    }

    pub(crate) fn client(&self, client: OperatorClient) -> OperatorClient {
        (self.0)(client)
    }
}

impl Default for Prepare {
    fn default() -> Self {
        Prepare::by(|client| client)
    }
}

impl fmt::Debug for Prepare {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prepare")
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Lists, shows, starts, answers, cancels and repairs runs
    #[command(subcommand)]
    Run(RunCommand),
    /// Lists and decides reviews: decisions that wait for a person
    #[command(subcommand)]
    Review(ReviewCommand),
    /// Does the same to many runs
    #[command(subcommand)]
    Batch(BatchCommand),
    /// Lists, exports and verifies the audit records: what people did
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Lists, shows as graphs, pauses and resumes the definitions of sagas
    #[command(subcommand)]
    Definition(DefinitionCommand),
    /// Lists, retries and skips messages that could not be delivered
    #[command(subcommand)]
    Outbox(OutboxCommand),
    /// Compares a statement of the other side with the journals
    Reconcile(Box<Reconcile>),
    /// Lists schedules with their next times; pauses, runs and backfills them
    #[command(subcommand)]
    Schedule(ScheduleCommand),
    /// Checks, migrates, archives and purges the store
    #[command(subcommand)]
    Store(StoreCommand),
    /// Serves the web console until you stop it
    Console {
        /// The address to listen on. If other machines can reach it, put a proxy with TLS in front of it
        #[arg(long, default_value = "127.0.0.1:8787")]
        listen: SocketAddr,
        /// The people who may log in: a file with a JSON array of what `saga token` prints. Without it, only you may log in, with a token that this command makes and that ends with it
        #[arg(long, value_name = "FILE")]
        people: Option<PathBuf>,
        /// The address or network of a proxy that adds TLS, for example 127.0.0.1 or 10.0.0.0/8; can be repeated. The console believes its X-Forwarded-For
        #[arg(long, value_name = "ADDRESS")]
        proxy: Vec<Proxy>,
    },
    /// Makes a console token for the person in `--as` with the role in `--role`
    Token {
        /// The name that the console shows; the default is the name in `--as`
        #[arg(long)]
        name: Option<String>,
        /// Allows the person to read the inputs and results of runs
        #[arg(long)]
        payloads: bool,
    },
    /// Prints the completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
}

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "it is made once")]
pub(crate) enum RunCommand {
    /// Lists open runs, newest first; with `--all` or `--state`, ended runs too
    #[command(visible_alias = "ls", mut_arg("until", ending_with_to))]
    List {
        #[command(flatten)]
        filter: Filter,
        /// The largest number of lines
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only runs behind this one: its ID or its key. For the next page, name the last run of this one
        #[arg(long, value_name = "RUN", conflicts_with = "skip")]
        after: Option<String>,
        /// The number of lines to skip. Runs that begin meanwhile shift the pages: better use `--after`
        #[arg(long, default_value_t = 0)]
        skip: u64,
    },
    /// Finds runs, ended ones too, by ID, key, label, step key, the other side's reference, or a text in the key or the error
    Find {
        /// What you have in hand
        text: String,
    },
    /// Adds up what runs hold, have in doubt and have left behind, by saga and currency
    #[command(mut_arg("until", ending_with_to))]
    Amounts {
        #[command(flatten)]
        filter: Filter,
    },
    /// Counts runs by state
    #[command(mut_arg("until", ending_with_to))]
    Count {
        #[command(flatten)]
        filter: Filter,
    },
    /// Shows a run: its state, its steps, its reviews and what people did about it
    Show {
        #[command(flatten)]
        run: Named,
        /// Shows inputs and results. Values that are declared secret stay masked
        #[arg(long)]
        payloads: bool,
        /// Shows long values in full
        #[arg(long)]
        whole: bool,
    },
    /// Lists the journal of a run: what happened, entry by entry. With `--open`, exports all open runs
    Journal(Journal),
    /// Reads archives and exports into a SQLite file, for viewing. No worker can use that file
    Import(Import),
    #[command(flatten)]
    Send(SendCommand),
    #[command(flatten)]
    Steer(SteerCommand),
    /// Cancels a run: it stops and undoes its effects. First shows which
    Cancel {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Tries again what the run's open review is about: a step, or its undo
    Retry {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Asks the other side whether the effect in the run's open review is there
    Verify {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Undoes what the run's open review is about. First shows what it would undo, and what it cannot undo
    Compensate {
        #[command(flatten)]
        run: Named,
        #[command(flatten)]
        reason: Why,
    },
    /// Starts a new run of the same saga with another input. The audit records link it to the old run
    StartAgain {
        #[command(flatten)]
        run: Named,
        /// The input: a JSON object with the parameters by name, or @ and the name of a file that holds it. What the saga cannot read is refused, with an example
        #[arg(long)]
        input: String,
        /// The key of the new run; the default is its ID. Without a key, an input starts only one new run. A key is good for one run, too
        #[arg(long = "new-key")]
        new_key: Option<String>,
        #[command(flatten)]
        reason: Why,
    },
    /// Adds a note to a run
    Note {
        #[command(flatten)]
        run: Named,
        /// The note
        text: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReviewCommand {
    /// Lists open reviews, oldest first
    #[command(visible_alias = "ls")]
    List {
        /// Lists settled reviews too
        #[arg(long)]
        all: bool,
        /// Only what others have proposed and a second person has to agree to, ways back to a step too
        #[arg(long, conflicts_with_all = ["all", "after", "skip"])]
        to_approve: bool,
        /// Only reviews of this owner
        #[arg(long)]
        owner: Option<String>,
        /// Only reviews that are assigned to this person
        #[arg(long)]
        assignee: Option<String>,
        /// Only reviews of this saga
        #[arg(long)]
        saga: Option<String>,
        /// Only reviews that were opened for this reason
        #[arg(long = "review-reason", alias = "question", value_parser = reason)]
        question: Option<Reason>,
        /// The largest number of lines
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only reviews behind this one: the ID of its run, a colon, and its number. For the next page, name the last review of this one
        #[arg(long, value_name = "RUN:NUMBER", value_parser = place, conflicts_with = "skip")]
        after: Option<(RunId, u32)>,
        /// The number of lines to skip. Reviews that are settled meanwhile shift the pages: better use `--after`
        #[arg(long, default_value_t = 0)]
        skip: u64,
    },
    /// Shows a review, its notes, and the decisions that it offers
    Show {
        #[command(flatten)]
        question: Asked,
    },
    /// Assigns a review to a person. Its owner stays the same
    Assign {
        #[command(flatten)]
        question: Asked,
        /// The person; without it, nobody is assigned
        #[arg(long)]
        to: Option<String>,
    },
    /// Passes a review to another owner. It stays open
    Escalate {
        #[command(flatten)]
        question: Asked,
        /// The new owner
        #[arg(long)]
        to: String,
        #[command(flatten)]
        reason: Why,
    },
    /// Adds a note to a review
    Note {
        #[command(flatten)]
        question: Asked,
        /// The note
        #[arg(long)]
        text: String,
    },
    /// Decides a review. `saga review show` lists the decisions that it offers
    Resolve {
        #[command(flatten)]
        question: Asked,
        /// The decision
        #[arg(long = "with", value_enum)]
        decision: Resolution,
        /// What the step returned, as JSON, or @ and the name of a file that holds it; only with `applied`. Text needs quotes: '"text"'
        #[arg(long, value_name = "JSON")]
        result: Option<String>,
        #[command(flatten)]
        reason: Why,
    },
    /// Approves the decision that another person proposed, and has it carried out
    Approve {
        #[command(flatten)]
        question: Asked,
        #[command(flatten)]
        reason: Why,
    },
    /// Withdraws a proposed decision that waits for a second person
    Withdraw {
        #[command(flatten)]
        question: Asked,
        #[command(flatten)]
        reason: Why,
    },
}

/// The decisions about a review.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Resolution {
    /// Try the step, or its undo, again under the same key
    Retry,
    /// Ask the other side whether the effect is there
    Verify,
    /// Undo the effect, if it is there
    Compensate,
    /// The effect is there: give the step's result in `--result`, and the evidence in `--reason`
    Applied,
    /// The effect is not there: give the evidence in `--reason`
    NotApplied,
    /// Somebody undid the effect by hand: give the evidence in `--reason`
    Undone,
    /// Somebody put a discrepancy right: give the evidence in `--reason`
    Corrected,
    /// End the run and leave its effects
    Abandon,
}

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "it is made once")]
pub(crate) enum BatchCommand {
    /// Does the same to many runs: fixes the list of runs, asks you to confirm it, and goes through it
    Start {
        /// What to do to each run
        #[arg(value_enum)]
        action: Each,
        #[command(flatten)]
        filter: Filter,
        /// A run that you choose by hand, in place of filters: its ID or its key; can be repeated
        #[arg(long = "run", value_name = "RUN", conflicts_with_all = selectors::FILTERS)]
        runs: Vec<String>,
        /// The new owner; only with `escalate`
        #[arg(long)]
        to: Option<String>,
        /// The pause between two runs
        #[arg(long, value_parser = humantime::parse_duration, default_value = "0s")]
        pause: Duration,
        #[command(flatten)]
        reason: Why,
    },
    /// Lists batches, newest first
    #[command(visible_alias = "ls")]
    List {
        /// The largest number of lines
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only batches behind this one. For the next page, name the last batch of this one
        #[arg(long, value_name = "BATCH")]
        after: Option<Uuid>,
    },
    /// Shows the progress of a batch
    Show {
        /// The ID of the batch
        batch: Uuid,
    },
    /// Continues a batch that was interrupted. No run is done twice
    Resume {
        /// The ID of the batch
        batch: Uuid,
        /// The pause between two runs
        #[arg(long, value_parser = humantime::parse_duration, default_value = "0s")]
        pause: Duration,
    },
    /// Stops a batch. The runs that are left stay as they are
    Stop {
        /// The ID of the batch
        batch: Uuid,
        #[command(flatten)]
        reason: Why,
    },
}

/// What can be done to many runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Each {
    /// Cancel each run
    Cancel,
    /// Try again what each run's review is about: a step, or its undo
    Retry,
    /// Ask the other side whether the effect in each run's review is there
    Verify,
    /// Undo what each run's review is about
    Compensate,
    /// Pass each run's review to another owner
    Escalate,
    /// End each run and leave its effects
    Abandon,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Lists what people did, refusals included, oldest first
    #[command(visible_alias = "ls")]
    List {
        #[command(flatten)]
        filter: Deeds,
        /// Lists the newest first
        #[arg(long)]
        newest_first: bool,
        /// Only records behind the one with this number. For the next page, name the last record of this one
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// The largest number of lines
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Prints all audit records, one line of JSON each: the exact stored text, and its hash
    Export,
    /// Verifies that nobody changed or removed an audit record
    Verify,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DefinitionCommand {
    /// Lists the sagas that workers have registered
    #[command(visible_alias = "ls")]
    List,
    /// Prints the definition of a saga as a Mermaid diagram
    Graph {
        /// The saga
        saga: String,
        /// The version; the default is the newest
        #[arg(long, value_parser = version)]
        version: Option<u32>,
    },
    /// Pauses a saga: workers take up none of its runs
    Pause {
        /// The saga
        saga: String,
        /// The version
        #[arg(long, value_parser = version)]
        version: u32,
        #[command(flatten)]
        reason: Why,
    },
    /// Resumes a saga: workers take up its runs again
    Resume {
        /// The saga
        saga: String,
        /// The version
        #[arg(long, value_parser = version)]
        version: u32,
        #[command(flatten)]
        reason: Why,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum StoreCommand {
    /// Shows the health of the store: runs by state, open reviews, workers, quarantined runs. Exits with 4 if a person must do something
    Check,
    /// Creates the store, or upgrades it to the newest schema
    Migrate {
        /// Prints the SQL for PostgreSQL, and does not run it
        #[arg(long)]
        print: bool,
    },
    /// Copies a SQLite store into a new file, while workers use it
    Backup {
        /// The new file
        file: PathBuf,
    },
    /// Puts a backup in the place of a SQLite store. Stop all workers first
    Restore {
        /// The file that `saga store backup` made
        file: PathBuf,
    },
    /// Writes ended runs to compressed files, and then removes them in small batches. The audit records stay
    Archive(Archive),
    /// Deletes ended runs that nothing needs any more, with their journals and keys. The audit records stay
    Purge {
        /// Only runs that ended at least this long ago, for example 90d
        #[arg(long, value_parser = humantime::parse_duration)]
        ended_for: Duration,
        #[command(flatten)]
        reason: Why,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn every_command_has_its_own_help() {
        Arguments::command().debug_assert();
        let mut commands = vec![("saga".to_owned(), Arguments::command())];
        while let Some((line, command)) = commands.pop() {
            let help = Arguments::command().try_get_matches_from(line.split(' ').chain(["--help"])).unwrap_err();
            assert!(help.exit_code() == 0 && help.to_string().contains(&format!("Usage: {line}")), "{line}: {help}");
            assert!(command.get_about().is_some(), "`{line}` does not say what it does");
            commands.extend(command.get_subcommands().map(|sub| (format!("{line} {}", sub.get_name()), sub.clone())));
        }
    }
}
