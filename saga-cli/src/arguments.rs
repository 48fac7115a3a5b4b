//! Command-line arguments. The doc comments in this module and its children are the `--help` texts.

mod api;
mod batch;
mod breaker;
mod console;
mod dates;
mod limit;
mod new;
mod outbox;
mod reconcile;
mod recovery;
mod retention;
mod run_control;
mod schedule;
mod selectors;

pub(crate) use api::Api;
pub(crate) use batch::{BatchActionArg, BatchCommand};
pub(crate) use breaker::BreakerCommand;
pub(crate) use console::{Console, Token};
pub(crate) use limit::{LimitArgs, LimitCommand};
pub(crate) use new::New;
pub(crate) use outbox::OutboxCommand;
pub(crate) use reconcile::Reconcile;
pub(crate) use recovery::RecoveryCommand;
pub(crate) use retention::{Archive, Import, Journal, Keys};
pub(crate) use run_control::{ControlCommand, InputCommand, Start, ValueArgs};
pub(crate) use schedule::{ScheduleArgs, ScheduleCommand};
pub(crate) use selectors::{
    AuditFilterArgs, CauseArgs, ReasonArg, ReviewSelector, RunAction, RunFilterArgs, RunSelector,
};

use crate::screen::Format;
use clap::parser::ValueSource;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use saga_core::RunId;
use saga_core::journal::Reason;
use saga_core::operator::{Access, OperatorClient, Role};
use saga_operator::AnyRole;
use saga_operator::text::parse_duration;
use selectors::{reason, rename_until_flag, review_cursor, role, version};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

/// Inspects and repairs the runs of typed sagas.
///
/// Identify a run by its ID or its key. Every action on a run, review or saga is written to the audit log, even if it
/// is refused: see `saga audit list`.
///
/// Exit codes: 0 success; 1 the store failed; 2 invalid or incomplete arguments; 3 refused; 4 partial success, or
/// `store check` or `reconcile` found a problem.
#[derive(Parser)]
#[command(name = "saga", version, max_term_width = 110)]
pub(crate) struct Arguments {
    /// The path of a SQLite file, postgres://user@host/database (several hosts are allowed), or
    /// mysql://user@host/database (also mariadb://). Other users of the machine can see command lines, so put passwords
    /// in SAGA_STORE or, for PostgreSQL, in PGPASSWORD
    #[arg(long, global = true, env = "SAGA_STORE", hide_env_values = true)]
    pub(crate) store: Option<String>,
    /// A JSON file that maps tenants to shards, instead of --store. All shards are shown as one store
    #[arg(long, global = true, env = "SAGA_SHARDS", value_name = "FILE")]
    pub(crate) shards: Option<PathBuf>,
    /// Uses only this shard, for example while another one is unreachable
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) shard: Option<String>,
    /// Rejects a PostgreSQL primary without a synchronous standby. If the URL names only one host, such as a proxy,
    /// `store check` needs this flag to check the standbys
    #[arg(long, global = true)]
    pub(crate) replicated: bool,
    /// Declares that the server's storage layer makes commits durable and replicates them, as on Neon and Aurora.
    /// Accepts fsync = off and a missing standby on PostgreSQL, and settings that do not sync each commit on MySQL
    #[arg(long, global = true)]
    pub(crate) durable_storage: bool,
    /// Keeps no session on PostgreSQL, so that the URL may lead to PgBouncer in transaction mode
    #[arg(long, global = true)]
    pub(crate) pool_only: bool,
    /// The PostgreSQL schema that holds the tables. On MySQL, they are in the database that the URL names
    #[arg(long, global = true, env = "SAGA_SCHEMA", default_value = "saga")]
    pub(crate) schema: String,
    /// Whether `schema` was given, and is not the default.
    #[arg(skip)]
    pub(crate) has_schema: bool,
    /// The output format. Data goes to standard output, and messages go to standard error
    #[arg(long, short, global = true, value_enum, default_value_t = Format::Text)]
    pub(crate) output: Format,
    /// Your name in the audit log; defaults to your login name
    #[arg(long = "as", global = true, env = "SAGA_ACTOR", value_name = "NAME")]
    pub(crate) actor: Option<String>,
    /// The role to act in. Anyone who can open the store can choose any role, so this prevents mistakes, not abuse
    #[arg(long, global = true, env = "SAGA_ROLE", default_value = "admin", value_parser = role)]
    pub(crate) role: AnyRole,
    /// Whether `role` was given, and is not the default.
    #[arg(skip)]
    pub(crate) has_role: bool,
    /// Limits the access to the runs of this tenant; can be repeated. An empty name stands for runs without a tenant
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) only_tenant: Vec<String>,
    /// Limits the access to the runs and reviews of this owner; can be repeated
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) only_owner: Vec<String>,
    /// Skips the confirmation prompt. Commands that prompt need this flag when there is no terminal
    #[arg(long, short, global = true)]
    pub(crate) yes: bool,
    /// Shows what the command would do, without changing anything
    #[arg(long, global = true)]
    pub(crate) dry_run: bool,
    #[arg(skip)]
    pub(crate) prepare: Option<Prepare>,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Arguments {
    /// Parses a command line, whose first argument is the program name.
    pub(crate) fn from_line(line: Vec<OsString>) -> Result<Arguments, clap::Error> {
        let matches = Arguments::command().try_get_matches_from(&line)?;
        let mut arguments =
            Arguments::from_arg_matches(&matches).map_err(|error| error.format(&mut Arguments::command()))?;
        // clap keeps only the last group of a global flag that occurs both before and after a subcommand.
        for (flag, kept) in [("--only-tenant", &arguments.only_tenant), ("--only-owner", &arguments.only_owner)] {
            let words = line.iter().map(|word| word.to_string_lossy()).take_while(|word| word != "--");
            if words.filter(|word| word.split('=').next() == Some(flag)).count() > kept.len() {
                let message = format!("expected every `{flag}` on the same side of the subcommand");
                return Err(Arguments::command().error(clap::error::ErrorKind::ArgumentConflict, message));
            }
        }
        // For `saga new`, the flag is a kind of store, whereas SAGA_STORE is the address of one.
        if let Command::New(new) = &mut arguments.command
            && matches.value_source("store") != Some(ValueSource::CommandLine)
        {
            new.store = None;
        }
        // An admin who has SAGA_ROLE in their shell must not pass that role on by accident.
        let source = matches.value_source("role");
        let is_inherited = source == Some(ValueSource::EnvVariable) && arguments.role.base() == Role::Admin;
        let has_role = source != Some(ValueSource::DefaultValue) && !is_inherited;
        let has_schema = matches.value_source("schema") != Some(ValueSource::DefaultValue);
        Ok(Arguments { has_role, has_schema, ..arguments })
    }

    /// Returns the limits of `--only-tenant` and `--only-owner`.
    pub(crate) fn access(&self) -> Access {
        let mut access = Access::all();
        if !self.only_tenant.is_empty() {
            access = access.with_tenants(&self.only_tenant);
        }
        if !self.only_owner.is_empty() {
            access = access.with_owners(&self.only_owner);
        }
        access
    }
}

/// A hook that configures the operator client before its first use.
pub(crate) type Prepare = Box<dyn Fn(OperatorClient) -> OperatorClient + Send + Sync>;

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Lists, shows, starts, answers, cancels and repairs runs
    #[command(subcommand)]
    Run(RunCommand),
    /// Lists and resolves reviews, in which a run waits for a person's decision
    #[command(subcommand)]
    Review(ReviewCommand),
    /// Applies one action to many runs
    #[command(subcommand)]
    Batch(BatchCommand),
    /// Lists, exports and verifies the audit log of operator actions
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Lists, graphs, pauses and resumes saga definitions
    #[command(subcommand)]
    Definition(DefinitionCommand),
    /// Lists rate and concurrency limits, and changes them while the workers run
    #[command(subcommand)]
    Limit(LimitCommand),
    /// Lists circuit breakers, and opens them for maintenance
    #[command(subcommand)]
    Breaker(BreakerCommand),
    /// Lists, retries and skips messages that could not be delivered
    #[command(subcommand)]
    Outbox(OutboxCommand),
    /// Compares a statement from a bank or another remote service with the journals
    Reconcile(Box<Reconcile>),
    /// Recovers from a restore, or from a failover that lost commits
    #[command(subcommand)]
    Recovery(RecoveryCommand),
    /// Lists, pauses, runs and backfills schedules
    #[command(subcommand)]
    Schedule(ScheduleCommand),
    /// Checks, migrates, archives and purges the store
    #[command(subcommand)]
    Store(StoreCommand),
    /// Serves the web console until you stop it
    Console(Console),
    /// Serves the HTTP API until you stop it
    Api(Api),
    /// Creates a token for the person in `--as` with the role in `--role`, which is required here. `--only-tenant` and
    /// `--only-owner` limit the token
    Token(Token),
    /// Writes a small service with one saga, the console and tests into a new folder
    New(New),
    /// Prints the completion script for a shell
    Completions {
        /// The shell to generate the script for
        shell: Shell,
    },
}

#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "only one value exists per process")]
pub(crate) enum RunCommand {
    /// Lists open runs, newest first. `--all` and `--state` can include ended runs
    #[command(visible_alias = "ls", mut_arg("until", rename_until_flag))]
    List {
        #[command(flatten)]
        filter: RunFilterArgs,
        /// The maximum number of rows
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only runs after the one with this ID or key. Pass the last run of a page to get the next page
        #[arg(long, value_name = "RUN", conflicts_with = "skip")]
        after: Option<String>,
        /// The number of rows to skip. Prefer `--after`, because new runs shift the pages
        #[arg(long, default_value_t = 0)]
        skip: u64,
    },
    /// Finds open and ended runs by ID, key, label, step key or remote reference, or by text in the key or the error
    Find {
        /// The text to search for
        text: String,
    },
    /// Sums the amounts of effects by saga and currency: held by open runs, in doubt, or left behind by abandoned runs
    #[command(mut_arg("until", rename_until_flag))]
    Amounts {
        #[command(flatten)]
        filter: RunFilterArgs,
    },
    /// Shows what is failing: the runs that are retrying or in review, grouped by step and error code
    Causes(CauseArgs),
    /// Counts runs by state
    #[command(mut_arg("until", rename_until_flag))]
    Count {
        #[command(flatten)]
        filter: RunFilterArgs,
    },
    /// Shows a run with its state, steps, reviews and audit records
    Show {
        #[command(flatten)]
        run: RunSelector,
        /// Shows inputs and results. Values that are declared secret stay masked
        #[arg(long)]
        payloads: bool,
        /// Shows long values in full
        #[arg(long)]
        whole: bool,
    },
    /// Lists the journal entries of a run. With `--open`, exports all open runs instead
    Journal(Journal),
    /// Imports archives and exports into a SQLite file for viewing. Workers cannot use that file
    Import(Import),
    #[command(flatten)]
    Input(InputCommand),
    #[command(flatten)]
    Control(ControlCommand),
    /// Cancels a run, which then stops and undoes its effects. Shows those effects first
    Cancel(RunAction),
    /// Retries the step or undo that the run's open review is about, or ends the backoff of the run and its children
    Retry(RunAction),
    /// Stops a retrying run and opens a review, so that you can act by hand. Succeeds only once the run has stopped
    TakeOver(RunAction),
    /// Checks with the remote service whether the effect under review exists
    Verify(RunAction),
    /// Undoes the effect under review. First shows what would be undone and what cannot be
    Compensate(RunAction),
    /// Starts a refused or cancelled run again with its stored input. Works once, and only if no effect remains
    Restart {
        #[command(flatten)]
        action: RunAction,
        /// The key of the new run; defaults to the old key followed by `.restart`
        #[arg(long)]
        new_key: Option<String>,
    },
    /// Starts a new run of the same saga with a different input. The audit log links it to the old run
    StartAgain {
        #[command(flatten)]
        run: RunSelector,
        /// The input as a JSON object of named parameters, or @FILE to read it from a file. Invalid input is rejected
        /// with an example
        #[arg(long)]
        input: String,
        /// The key of the new run; defaults to its ID. Each key starts only one run. Without a key, a second restart
        /// with the same input is refused unless you add `--yes`
        #[arg(long = "new-key")]
        new_key: Option<String>,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Adds a note to a run
    Note {
        #[command(flatten)]
        run: RunSelector,
        /// The text of the note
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
        /// Only decisions and rewinds that others have proposed and that need a second person's approval
        #[arg(long, conflicts_with_all = ["all", "after", "skip"])]
        to_approve: bool,
        /// Only reviews of this owner
        #[arg(long)]
        owner: Option<String>,
        /// Only reviews that are assigned to this person
        #[arg(long)]
        assignee: Option<String>,
        /// Only reviews of this tenant
        #[arg(long)]
        tenant: Option<String>,
        /// Only reviews of this saga
        #[arg(long)]
        saga: Option<String>,
        /// Only reviews that were opened for this reason
        #[arg(long, alias = "question", value_parser = reason)]
        review_reason: Option<Reason>,
        #[command(flatten)]
        failure: selectors::ReviewFailureArgs,
        /// The maximum number of rows
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
        /// Only reviews after this one, given as run ID and review number. Pass the last review of a page to get the
        /// next page
        #[arg(long, value_name = "RUN:NUMBER", value_parser = review_cursor, conflicts_with = "skip")]
        after: Option<(RunId, u32)>,
        /// The number of rows to skip. Prefer `--after`, because settling reviews shifts the pages
        #[arg(long, default_value_t = 0)]
        skip: u64,
    },
    /// Shows a review, its notes, and the decisions that it offers
    Show {
        #[command(flatten)]
        selector: ReviewSelector,
        /// Shows the proposed result or answer. Values that are declared secret stay masked
        #[arg(long)]
        payloads: bool,
    },
    /// Assigns a review to a person, without changing its owner
    Assign {
        #[command(flatten)]
        selector: ReviewSelector,
        /// The assignee; omit it to unassign the review
        #[arg(long)]
        to: Option<String>,
    },
    /// Escalates a review to another owner. The review stays open
    Escalate {
        #[command(flatten)]
        selector: ReviewSelector,
        /// The new owner
        #[arg(long)]
        to: String,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Adds a note to a review
    Note {
        #[command(flatten)]
        selector: ReviewSelector,
        /// The text of the note
        #[arg(long)]
        text: String,
    },
    /// Decides a review. `saga review show` lists the decisions that it offers
    Resolve {
        #[command(flatten)]
        selector: ReviewSelector,
        /// The decision to make
        #[arg(long = "with", value_enum)]
        decision: Resolution,
        /// With `mark-applied`: the step's result as JSON or @FILE. A result of one value, such as an ID, needs no quotes
        #[arg(long, value_name = "JSON")]
        result: Option<String>,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Approves the decision that another person proposed, so that a worker carries it out
    Approve {
        #[command(flatten)]
        selector: ReviewSelector,
        /// If the proposed result is redacted: the result that you verified, as JSON or @FILE. The two must be equal
        #[arg(long, value_name = "JSON")]
        result: Option<String>,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Withdraws a proposed decision that awaits approval
    Withdraw {
        #[command(flatten)]
        selector: ReviewSelector,
        #[command(flatten)]
        reason: ReasonArg,
    },
}

/// The decisions that resolve a review. The aliases of a mark are its name in earlier releases, and in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Resolution {
    /// Retry the step or its undo under the same key
    Retry,
    /// Check with the remote service whether the effect exists
    Verify,
    /// Undo the effect if it exists
    Compensate,
    /// The effect exists: give the step's result in `--result` and the evidence in `--reason`
    #[value(aliases = ["applied", "mark_applied"])]
    MarkApplied,
    /// The effect does not exist: give the evidence in `--reason`
    #[value(aliases = ["not-applied", "mark_not_applied"])]
    MarkNotApplied,
    /// Continue without a `retriable` step that was refused: say why in `--reason`
    Skip,
    /// The effect was undone manually: give the evidence in `--reason`
    #[value(aliases = ["undone", "mark_undone"])]
    MarkUndone,
    /// The discrepancy was corrected: give the evidence in `--reason`
    #[value(aliases = ["corrected", "mark_corrected"])]
    MarkCorrected,
    /// End the run and leave its effects in place
    Abandon,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Lists operator actions, including refused ones, oldest first
    #[command(visible_alias = "ls")]
    List {
        #[command(flatten)]
        filter: AuditFilterArgs,
        /// Lists the newest first
        #[arg(long)]
        newest_first: bool,
        /// Only records after the one with this number. Pass the last record of a page to get the next page
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// The maximum number of rows
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Prints all audit records as JSON lines, each with the exact stored text and its hash
    Export,
    /// Verifies that no audit record was changed or removed
    Verify,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DefinitionCommand {
    /// Lists the sagas that workers have registered
    #[command(visible_alias = "ls")]
    List,
    /// Prints the definition of a saga as a Mermaid diagram
    Graph {
        /// The name of the saga
        saga: String,
        /// The version of the saga; defaults to the newest
        #[arg(long, value_parser = version)]
        version: Option<u32>,
    },
    /// Pauses a saga, so that workers claim none of its runs
    Pause {
        /// The name of the saga
        saga: String,
        /// The version to pause
        #[arg(long, value_parser = version)]
        version: u32,
        #[command(flatten)]
        reason: ReasonArg,
    },
    /// Resumes a paused saga, so that workers claim its runs again
    Resume {
        /// The name of the saga
        saga: String,
        /// The version to resume
        #[arg(long, value_parser = version)]
        version: u32,
        #[command(flatten)]
        reason: ReasonArg,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum StoreCommand {
    /// Shows the health of the store: runs by state, open reviews, workers and quarantined runs. Exits with 4 if
    /// anything needs attention
    Check,
    /// Creates the store, or upgrades it to the newest schema
    Migrate {
        /// Prints the SQL instead of running it, without connecting: for MySQL if the store is a MySQL URL, and
        /// otherwise for PostgreSQL
        #[arg(long)]
        print: bool,
    },
    /// Copies a SQLite store to a new file. Workers can keep running. Nothing is masked, so this requires the admin
    /// role and is audited
    Backup {
        /// The file to create
        file: PathBuf,
    },
    /// Replaces a SQLite store with a backup. Stop all workers first
    Restore {
        /// A file that `saga store backup` created
        file: PathBuf,
    },
    /// Copies ended runs to compressed files, then deletes the runs in small batches. Their audit records are kept
    Archive(Archive),
    /// Shows or changes the key policy: how long the keys of purged runs are remembered, and whether keys determine run
    /// IDs
    Keys(Keys),
    /// Deletes ended runs that are no longer needed, with their journals. Their audit records are kept. Their keys
    /// become free, unless `saga store keys` says otherwise
    Purge {
        /// Only runs that ended at least this long ago, for example 90d
        #[arg(long, value_parser = parse_duration)]
        ended_for: Duration,
        #[command(flatten)]
        reason: ReasonArg,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_its_own_help() {
        Arguments::command().debug_assert();
        let mut commands = vec![("saga".to_owned(), Arguments::command())];
        while let Some((line, command)) = commands.pop() {
            let help = Arguments::command().try_get_matches_from(line.split(' ').chain(["--help"])).unwrap_err();
            assert!(help.exit_code() == 0 && help.to_string().contains(&format!("Usage: {line}")), "{line}: {help}");
            assert!(command.get_about().is_some(), "`{line}` has no description");
            commands.extend(command.get_subcommands().map(|sub| (format!("{line} {}", sub.get_name()), sub.clone())));
        }
    }
}
