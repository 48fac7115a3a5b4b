//! A demo in which operators resolve the unknown outcomes that an import and a billing run left overnight:
//! `cargo run -p partial-recovery`. With `-- --console`, you resolve the reviews yourself in the console.
//!
//! `partial-recovery saga ..` runs the `saga` command, which the demo's scripts use.

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "the demo prints its progress")]

use partial_recovery::billing::invoice::collect;
use partial_recovery::billing::{Billing, INVOICES, ShowResult};
use partial_recovery::import::import_record;
use partial_recovery::services::{Record, Services};
use std::error::Error;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};
use typed_sagas::journal::Reason;
use typed_sagas::store::{OperatorStore, Page, ReviewFilter, RunFilter};
use typed_sagas::{Amount, Defaults, Engine, RunOutcome, Settings, SqliteStore, decide::State};

/// The script for the import. The first character of a line gives its kind:
///
/// - `#`: a comment
/// - `$`: a command
/// - `=`: the expected exit status of the preceding command, if it is not 0
/// - `!`: an external event
const MORNING: &str = include_str!("morning.txt");

/// The script for the invoices, in the same format.
const BILLING: &str = include_str!("billing.txt");

const STORE: &str = "sagas.db";

const USAGE: &str = "Operators resolve the unknown outcomes that an import and a billing run left overnight.

Usage: partial-recovery             runs the whole demo
       partial-recovery --console   leaves the reviews to you, in the web console
       partial-recovery saga ARGS   runs the `saga` command";

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1).peekable();
    if arguments.peek().is_some_and(|first| first == "saga") {
        return saga_cli::run(arguments, |client| client);
    }
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return report_error(&error),
    };
    let is_interactive = match arguments.next() {
        None => false,
        Some(first) if first == "--console" => true,
        Some(first) if first == "--help" || first == "-h" => {
            println!("{USAGE}");
            return ExitCode::SUCCESS;
        }
        Some(other) => {
            return report_error(&*Box::<dyn Error>::from(format!(
                "{}: expected `--console` or no argument",
                other.display()
            )));
        }
    };
    match runtime.block_on(show(is_interactive)) {
        Ok(agrees) => {
            println!("{}", if agrees { "Everything agrees." } else { "Something differs." });
            ExitCode::from(u8::from(!agrees))
        }
        Err(error) => report_error(&*error),
    }
}

fn report_error(error: &dyn Error) -> ExitCode {
    eprintln!("partial-recovery: {error}");
    ExitCode::FAILURE
}

async fn show(is_interactive: bool) -> ShowResult<bool> {
    let temporary = tempfile::tempdir()?;
    let folder = temporary.path();
    let services = Services::default();
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(50);
    let store = Arc::new(SqliteStore::open(folder.join(STORE))?);
    let engine = Engine::builder(store.clone(), services.clone()).defaults(Defaults::V1).settings(settings);
    let engine = engine.saga::<import_record>().start().await?;

    for number in 1..=20 {
        let tax_number = if number == 9 { "10000009".to_owned() } else { format!("1000000{number:02}") };
        let record = Record { id: format!("r{number:02}"), customer: format!("customer {number}"), tax_number };
        engine.start(import_record(record.clone())).key(record.id).await?;
    }
    wait_until_idle(&*store).await?;
    if is_interactive {
        ["the registry works again", "the mail server works again", "the parcel of r09 is taken off the belt"]
            .into_iter()
            .try_for_each(|event| simulate(&services, event))?;
        let _billing = Billing::start(store, folder).await?;
        println!("Seven records and five invoices are waiting for you. Ctrl-C ends the demo and discards its data.");
        run_command("saga console", folder).await?;
        return check_records(&engine, &services).await;
    }

    run_script(MORNING, folder, async |event| simulate(&services, event)).await?;
    wait_until_idle(&*store).await?;
    let records_agree = check_records(&engine, &services).await?;

    println!();
    let billing = Billing::start(store.clone(), folder).await?;
    wait_until_idle(&*store).await?;
    run_script(BILLING, folder, async |event| {
        wait_until_idle(&*store).await?;
        billing.simulate(event).await?.inspect(|answer| println!("{answer}"));
        wait_until_idle(&*store).await
    })
    .await?;
    Ok(check_invoices(&billing).await? && records_agree)
}

/// Runs a script line by line.
async fn run_script(script: &str, folder: &Path, on_event: impl AsyncFn(&str) -> ShowResult<()>) -> ShowResult<()> {
    let mut lines = script.lines().peekable();
    while let Some(line) = lines.next() {
        println!("{line}");
        if let Some(event) = line.strip_prefix("! ") {
            on_event(event).await?;
        }
        if let Some(command) = line.strip_prefix("$ ") {
            let expected =
                lines.next_if(|line| line.starts_with("= ")).map_or(Ok(0), |line| line[2..].parse::<i32>())?;
            let status = run_command(command, folder).await?;
            if status != expected {
                return Err(format!("the command exited with {status}, expected {expected}").into());
            }
        }
    }
    Ok(())
}

/// Waits until no run can make progress without a person.
async fn wait_until_idle(store: &dyn OperatorStore) -> ShowResult<()> {
    let deadline = Instant::now() + Duration::from_secs(60);
    let active =
        || RunFilter { states: vec![State::Running, State::Unwinding, State::Waiting], ..RunFilter::default() };
    loop {
        let awaiting_answer = ReviewFilter { reason: Some(Reason::AnswerWanted), ..ReviewFilter::default() };
        let runs = store.list(active(), Page::first(100)).await?;
        let awaiting_answer = store.questions(awaiting_answer, Page::first(100)).await?;
        if runs.iter().all(|row| awaiting_answer.iter().any(|listed| listed.review.run == row.run)) {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err("timed out while waiting for the runs to become idle".into());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn simulate(services: &Services, event: &str) -> ShowResult<()> {
    match event {
        "the registry works again" => services.restore_registry(),
        "the mail server works again" => services.restore_mail(),
        "the parcel of r09 is taken off the belt" => services.remove_packed_order("r09"),
        other => return Err(format!("unknown event: {other}").into()),
    }
    Ok(())
}

/// Runs a `saga` command line in a child process, and returns its exit status.
async fn run_command(command: &str, folder: &Path) -> ShowResult<i32> {
    let mut process = tokio::process::Command::new(std::env::current_exe()?);
    process.current_dir(folder);
    process
        .args(split_arguments(command))
        .env("SAGA_STORE", STORE)
        .env("SAGA_ACTOR", "anna")
        .stdin(std::process::Stdio::null());
    Ok(process.status().await?.code().unwrap_or(-1))
}

/// Splits a command line into arguments. It handles spaces and quotes, and no other shell syntax.
fn split_arguments(command: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for character in command.chars() {
        match (quote, character) {
            (Some(open), character) if open == character => quote = None,
            (None, '\'' | '"') => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    words
}

/// Compares the outcomes of the runs with the state of the services. Returns whether they agree.
async fn check_records(engine: &Engine<Services>, services: &Services) -> ShowResult<bool> {
    let ended = State::ALL.into_iter().filter(|state| state.is_terminal()).collect();
    let ended = RunFilter { states: ended, saga: Some("import_record".to_owned()), ..RunFilter::default() };
    let runs = engine.store().list(ended, Page::first(100)).await?;
    let mut agrees = true;
    println!("\nThe records: {} runs have ended", runs.len());
    for row in runs.iter().rev() {
        let outcome = engine.run::<import_record>(row.run).await?.outcome().await?;
        let record = if row.key == "r09-corrected" { "r21" } else { row.key.as_str() };
        let books = services.books();
        let actual = (
            books.orders.contains_key(record),
            books.registrations.contains_key(record),
            books.mails.values().filter(|mail| *mail == record).count(),
        );
        let expected = match &outcome {
            RunOutcome::Completed(()) => (true, true, 1),
            RunOutcome::Refused(_) | RunOutcome::Cancelled(_) => (false, false, 0),
            // The outcome lists the effects that remain. Here, those are the order and the registration.
            RunOutcome::Abandoned { left, .. } => (left.len() == 2, left.len() == 2, 0),
        };
        let verdict = if actual == expected { "ok" } else { "DIFFERS" };
        agrees &= actual == expected;
        println!(
            "  {verdict:<8}{:<14}{:<10} order {}, registration {}, messages {}",
            row.key,
            row.state.to_string(),
            actual.0,
            actual.1,
            actual.2
        );
    }
    Ok(agrees)
}

/// Compares the amounts that the runs collected with the provider's ledger. Returns whether they agree.
async fn check_invoices(billing: &Billing) -> ShowResult<bool> {
    let (mut agrees, mut total) = (true, 0);
    println!("\nThe invoices, in cents");
    for (number, _) in INVOICES {
        let run = billing.engine.find::<collect>(number).await?.ok_or("an invoice has no run")?;
        let state = run.status().await?.state;
        let collected = match state {
            State::Completed if let RunOutcome::Completed(cents) = run.outcome().await? => cents,
            _ => 0,
        };
        let charged = billing.provider.charged_cents(number);
        let is_equal = state.is_terminal() && i64::try_from(collected) == Ok(charged);
        (agrees, total) = (agrees && is_equal, total + collected);
        println!(
            "  {:<8}{number:<14}{:<10} run {collected:>6}, provider {charged:>6}",
            if is_equal { "ok" } else { "DIFFERS" },
            state.to_string()
        );
    }
    println!("Collected: {}", Amount::new(total, "EUR"));
    Ok(agrees)
}
