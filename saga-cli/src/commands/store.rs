//! `saga store`: health check, migration, backup, restore, purge and the key policy.

use super::request::{Confirm, Request};
use super::{Intent, dry_run, maintenance_refusal};
use crate::arguments::{Arguments, Keys, StoreCommand};
use crate::connection::{Servers, StoreAddress, client, operator, reader, reject_url};
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use saga_core::operator::{ActionOutcome, FailureCause, Operator, OperatorAction, Overview, RecoveryView};
use saga_core::store::audit::AuditRecord;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Change, KeyPolicy, Page, RunQuery};
use saga_mysql::MySqlStore;
use saga_operator::ended_before;
use saga_operator::text::{age, key_policy, run_count};
use saga_postgres::PgStore;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(super) async fn perform(arguments: &Arguments, command: &StoreCommand, screen: Screen) -> Result<(), Exit> {
    match command {
        StoreCommand::Check => check(&reader(arguments, false).await?, screen).await,
        StoreCommand::Migrate { print: true } => screen.print(migrations(arguments)?.trim_end()),
        StoreCommand::Migrate { print: false } if arguments.pool_only => Err(Exit::Usage(
            "a migration needs a session: connect to the server directly, without `--pool-only`".to_owned(),
        )),
        StoreCommand::Migrate { print: false } => {
            let address = StoreAddress::of(arguments)?;
            let intent = Intent::new(
                "create the store, or upgrade it to the newest schema. Workers with an older version of this library can no longer use it afterwards",
                // The JSON wording, which must stay because scripts depend on it.
                "make the store, or bring it to the newest schema: older workers can then not use it",
            );
            let refused = maintenance_refusal(arguments, "migrate a store");
            if screen.dry_run {
                return dry_run(screen, refused, &intent, (), "");
            }
            refuse(refused)?;
            screen.confirm(&format!("This will {}.", intent.text))?;
            address.open(arguments, true).await?;
            screen.one(&json!({ "migrated": true }), || "the store has the newest schema".to_owned())
        }
        StoreCommand::Backup { file } => backup(arguments, file, screen).await,
        StoreCommand::Restore { file } => restore(arguments, file, screen),
        StoreCommand::Archive(args) => {
            reject_url(&args.to, "`--to`")?;
            super::archive::perform(&operator(arguments, true).await?, args, screen).await
        }
        StoreCommand::Keys(args) => keys(arguments, args, screen).await,
        StoreCommand::Purge { ended_for, reason } => {
            purge(&operator(arguments, false).await?, *ended_for, &reason.text, screen).await
        }
    }
}

/// Returns the migration script in the dialect of the store. Without a store, that is PostgreSQL's.
fn migrations(arguments: &Arguments) -> Result<String, Exit> {
    let has_store = arguments.store.as_ref().is_some_and(|store| !store.is_empty()) || arguments.shards.is_some();
    let servers = if has_store { Some(StoreAddress::of(arguments)?.servers()) } else { None };
    match servers {
        Some(Servers { mysql: true, postgres: true }) => {
            Err(Exit::Usage("the table has PostgreSQL and MySQL shards: add `--shard NAME`".to_owned()))
        }
        Some(Servers { mysql: true, .. }) => Ok(MySqlStore::migrations()),
        _ => Ok(PgStore::migrations(&arguments.schema)?),
    }
}

fn refuse(refusal: Option<String>) -> Result<(), Exit> {
    refusal.map_or(Ok(()), |reason| Err(Exit::Refused(format!("refused: {reason}"))))
}

#[derive(Serialize)]
struct BackedUp<'a> {
    file: &'a Path,
}

/// Returns the path of the SQLite store. For a server, fails with a message that names its own tool for the `action`.
fn sqlite_path(arguments: &Arguments, action: &str, postgres_tool: &str, mysql_tool: &str) -> Result<String, Exit> {
    let use_instead = |server, tool| {
        Err(Exit::Usage(format!("this command {action} only SQLite stores. For {server}, use `{tool}`")))
    };
    match StoreAddress::of(arguments)? {
        StoreAddress::File(store) => Ok(store),
        StoreAddress::Postgres(_) => use_instead("PostgreSQL", postgres_tool),
        StoreAddress::MySql(_) => use_instead("MySQL", mysql_tool),
        StoreAddress::Shards(_) => Err(Exit::Usage("this works on one shard: add `--shard NAME`".to_owned())),
    }
}

async fn backup(arguments: &Arguments, file: &Path, screen: Screen) -> Result<(), Exit> {
    reject_url(file, "the backup")?;
    let postgres_tool = "pg_dump --format=custom --file=sagas.dump DATABASE";
    let mysql_tool = "mysqldump --single-transaction --hex-blob --result-file=sagas.sql DATABASE";
    let store = &sqlite_path(arguments, "backs up", postgres_tool, mysql_tool)?;
    let refused = maintenance_refusal(arguments, "back up a store");
    if screen.dry_run {
        return dry_run(screen, refused, &format!("copy {store} into {}", file.display()).into(), (), "");
    }
    // This release cannot write to a store that is damaged or not migrated yet, but a backup of it must still work. A
    // failure to write the audit record is therefore only a warning.
    let audited = async {
        let reader = reader(arguments, false).await?;
        let record = AuditRecord {
            detail: format!("to {}", file.display()),
            ..reader.principal().audit_record("backup", None, "")
        };
        let change = refused.clone().map_or(Change::Record, Change::Refuse);
        client(arguments).await?.store().act(change, record).await?.map_err(|refused| Exit::Failed(refused.to_string()))
    };
    let audited = audited.await;
    refuse(refused)?;
    saga_sqlite::backup(store, file)?;
    if let Err(Exit::Failed(error) | Exit::Refused(error) | Exit::Usage(error)) = audited {
        print_message(&format!("warning: the backup is not in the audit log: {error}"));
    }
    screen.one(&BackedUp { file }, || format!("{store} is backed up to {}", file.display()))
}

#[derive(Serialize)]
struct Restored {
    kept: Option<PathBuf>,
}

fn restore(arguments: &Arguments, file: &Path, screen: Screen) -> Result<(), Exit> {
    reject_url(file, "the backup")?;
    let postgres_tool = "pg_restore --exit-on-error --dbname=DATABASE sagas.dump";
    let store = &sqlite_path(arguments, "restores", postgres_tool, "mysql DATABASE < sagas.sql")?;
    let refused = maintenance_refusal(arguments, "replace a store");
    let intent = Intent::from(format!("replace {store} by the backup {}", file.display()));
    let warning = "The journals lose everything that happened after the backup, so a recovery starts. A backup with a schema older than 9 is migrated for that. Read \"After a restore\" in the book before you start workers.";
    if screen.dry_run {
        return dry_run(screen, refused, &intent, (), warning);
    }
    refuse(refused)?;
    screen.confirm(&format!("This will {}. {warning}", intent.text))?;
    let kept = saga_sqlite::restore(file, store)?;
    let replaced = kept.as_ref().map(|kept| format!("; the store that it replaced is kept as {}", kept.display()));
    screen.one(&Restored { kept }, || {
        format!("{store} is restored{}\na recovery has started: see `saga recovery show`", replaced.unwrap_or_default())
    })
}

#[derive(Serialize)]
struct HealthReport {
    runs: BTreeMap<String, u64>,
    retrying: u64,
    /// The causes for which runs keep retrying. These do not fail the check, because a retry needs no person.
    failing: Vec<FailureCause>,
    due: u64,
    longest_claim_wait_seconds: f64,
    runs_taken_over: u64,
    open_reviews: u64,
    oldest_review: Option<String>,
    #[serde(rename = "set_aside")]
    quarantined: Vec<QuarantinedRun>,
    workers: Vec<String>,
    runs_without_worker: u64,
    paused: Vec<String>,
    dead_letters: usize,
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    recoveries: Vec<RecoveryView>,
    /// These do not fail the check, because a failover that lost nothing is healthy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    server_changes: Vec<String>,
}

#[derive(Serialize)]
struct QuarantinedRun {
    run: String,
    reason: String,
    cause: String,
}

async fn check(operator: &Operator, screen: Screen) -> Result<(), Exit> {
    let Overview { health, oldest, workers, paused, now } = operator.overview().await?;
    let quarantined = operator.quarantined(Page::first(100)).await?;
    // Dead letters are listed first, so one page is enough.
    let undelivered = operator.undelivered(Page::first(LONGEST_BATCH)).await?;
    let dead = undelivered.iter().filter(|message| message.dead_since.is_some());
    let waited = workers.iter().map(|worker| worker.claims.waited).max().unwrap_or_default();
    let listed = operator.count_listed(RunQuery::default()).await?;
    let failing = operator.failing_runs(None, None).await?;
    let report = HealthReport {
        runs: health.runs.iter().map(|(state, count)| (state.to_string(), *count)).collect(),
        retrying: failing.retrying.len() as u64,
        failing: failing.causes.into_iter().filter(|cause| cause.is_lasting(now)).collect(),
        due: health.due,
        longest_claim_wait_seconds: waited.as_secs_f64(),
        runs_taken_over: workers.iter().map(|worker| worker.claims.taken_over).sum(),
        open_reviews: health.open_reviews,
        oldest_review: oldest.as_ref().map(|oldest| oldest.opened.to_string()),
        quarantined: quarantined
            .into_iter()
            .map(|row| QuarantinedRun { run: row.run, reason: row.reason.name().to_owned(), cause: row.cause })
            .collect(),
        workers: workers.into_iter().map(|worker| worker.worker.0).collect(),
        runs_without_worker: health.without_worker,
        paused: paused
            .into_iter()
            .map(|row| format!("{} v{} by {}: {}", row.saga, row.version, row.by, row.why))
            .collect(),
        dead_letters: dead.count(),
        warnings: operator.warnings().await?,
        recoveries: operator.recoveries().await?.into_iter().filter(RecoveryView::needs_attention).collect(),
        server_changes: operator.server_changes().await?,
    };
    screen.one(&report, || {
        let states: Vec<String> = listed.iter().map(|(state, count)| format!("{count} {state}")).collect();
        let age = oldest.map_or_else(String::new, |oldest| format!(", the oldest for {}", age(now, oldest.opened)));
        let mut text = String::new();
        let mut fact = |name: &str, value: String| text.push_str(&format!("{name:<16}{value}\n"));
        fact("runs", if states.is_empty() { "none".to_owned() } else { states.join(", ") });
        if report.retrying > 0 {
            fact("retrying", format!("{} of the open runs", report.retrying));
        }
        fact(
            "due",
            format!("{} {} for a worker", run_count(report.due), if report.due == 1 { "waits" } else { "wait" }),
        );
        fact("longest wait", format!("{:.3} s until a worker claimed a due run", report.longest_claim_wait_seconds));
        fact("taken over", format!("{}, from workers that lost their lease", run_count(report.runs_taken_over)));
        fact("open reviews", format!("{}{age}", report.open_reviews));
        fact("workers", report.workers.len().to_string());
        fact(
            "without worker",
            format!("{}: no worker has registered their saga", run_count(report.runs_without_worker)),
        );
        for recovery in &report.recoveries {
            text.push_str(&format!("recovery: {}\n", super::store_recovery::summary(recovery)));
        }
        for change in &report.server_changes {
            text.push_str(&format!("note: {change}\n"));
        }
        for cause in &report.failing {
            text.push_str(&format!("failing: {}\n", super::causes::describe(cause, now)));
        }
        for row in &report.quarantined {
            text.push_str(&format!("quarantined: {} ({}): {}\n", row.run, row.reason, row.cause));
        }
        for row in &report.paused {
            text.push_str(&format!("paused: {row}\n"));
        }
        if report.dead_letters > 0 {
            text.push_str(&format!("dead letters: {}, see `saga outbox list`\n", report.dead_letters));
        }
        for warning in &report.warnings {
            text.push_str(&format!("warning: {warning}\n"));
        }
        text
    })?;
    verdict(&report)
}

/// Fails if the report has anything that needs attention.
fn verdict(report: &HealthReport) -> Result<(), Exit> {
    if !report.recoveries.is_empty() {
        return Err(Exit::Partial("the store needs attention: see `saga recovery show`".to_owned()));
    }
    if report.dead_letters > 0 || !report.warnings.is_empty() {
        return Err(Exit::Partial("the store needs attention: see the last lines of the report".to_owned()));
    }
    let hint = if report.open_reviews > 0 || !report.quarantined.is_empty() {
        "see `saga review list`"
    } else if report.runs_without_worker > 0 {
        "start a worker that registers those sagas"
    } else {
        return Ok(());
    };
    Err(Exit::Partial(format!("the store needs attention: {hint}")))
}

async fn keys(arguments: &Arguments, args: &Keys, screen: Screen) -> Result<(), Exit> {
    let differ = |advice: &str| Exit::Usage(format!("the shards have different key policies: {advice}"));
    if args.remember_for.is_none() && args.derive_run_ids.is_none() {
        let policy = reader(arguments, false).await?.key_policy().await?.ok_or_else(|| differ("add `--shard NAME`"))?;
        let json =
            json!({ "remember_for_seconds": policy.remember_for.as_secs(), "derive_run_ids": policy.derive_run_ids });
        return screen.one(&json, || key_policy(Some(policy)));
    }
    let operator = operator(arguments, false).await?;
    let old = operator.key_policy().await?;
    let period = args.remember_for.or(old.map(|old| old.remember_for));
    let derives = args.derive_run_ids.or(old.map(|old| old.derive_run_ids));
    let (period, derives) =
        period.zip(derives).ok_or_else(|| differ("give both `--remember-for` and `--derive-run-ids`"))?;
    let new = KeyPolicy::default().remember_for(period).derive_run_ids(derives);
    let notes = format!("Before: {}\nAfter: {}", key_policy(old), key_policy(Some(new)));
    let action = OperatorAction::SetKeyPolicy(new);
    let intent = "change the key policy".to_owned();
    Request::new(&operator, action, &args.reason.text, intent).await?.confirmed(Confirm::Yes, notes).run(screen).await
}

async fn purge(operator: &Operator, ended_for: Duration, reason: &str, screen: Screen) -> Result<(), Exit> {
    let mut request = Request::new(operator, OperatorAction::Purge { ended_for }, reason, String::new()).await?;
    let before = match request.plan.details.cutoff {
        Some(cutoff) => cutoff,
        // A refused plan has no cutoff.
        None => operator.client().now().await?.minus(ended_for),
    };
    let count = operator.total(ended_before(before)).await?;
    let mut keys = ", and their keys with them";
    // Reading the key policy needs a database privilege that the purge itself does not, so an error is ignored.
    if let Ok(policy) = operator.key_policy().await
        && policy != Some(KeyPolicy::default())
    {
        keys = "";
        request.notes = key_policy(policy);
    }
    request.intent = Intent::counting("remove", count, "run", &format!(" that ended before {before}{keys}"));
    request.confirm = Confirm::Typed(count.to_string());
    if !request.confirm_or_dry_run(screen, json!({ "count": count }))? {
        return Ok(());
    }
    let mut removed = 0;
    loop {
        let runs_removed =
            if let ActionOutcome::Removed { runs, .. } = request.apply(screen).await? { runs } else { Vec::new() };
        removed += runs_removed.len() as u64;
        if runs_removed.is_empty() || removed >= count {
            return screen.one(&json!({ "removed": removed }), || format!("removed {}", run_count(removed)));
        }
    }
}
