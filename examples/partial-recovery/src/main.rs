//! An import and payments whose replies get lost, and the morning after: `cargo run -p partial-recovery`. With `-- --console` the reviews are left to
//! you, in the console.
//!
//! Decides the order of the show and how it is reckoned at the end. `partial-recovery saga ..` is the `saga` command itself.

#![allow(clippy::print_stdout, clippy::print_stderr, reason = "it is a show")]

use partial_recovery::billing::invoice::collect;
use partial_recovery::billing::{Billing, INVOICES, ShowResult};
use partial_recovery::import::import_record;
use partial_recovery::outside::{Outside, Record};
use std::error::Error;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};
use typed_sagas::journal::Reason;
use typed_sagas::store::{OperatorStore, Page, ReviewFilter, RunFilter};
use typed_sagas::{Amount, Engine, RunOutcome, Settings, SqliteStore, decide::State};

/// What is done in the morning: what people say (`#`), what they type (`$`), with which number it ends if not 0 (`=`), and what happens
/// elsewhere (`!`).
const MORNING: &str = include_str!("morning.txt");

/// The second half of the morning, in the same form.
const BILLING: &str = include_str!("billing.txt");

const STORE: &str = "sagas.db";

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1).peekable();
    if arguments.peek().is_some_and(|first| first == "saga") {
        return saga_cli::run(arguments, |desk| desk);
    }
    let runtime = match tokio::runtime::Runtime::new() {
        Ok(runtime) => runtime,
        Err(error) => return failed(&error),
    };
    let by_hand = match arguments.next() {
        None => false,
        Some(first) if first == "--console" => true,
        Some(other) => {
            return failed(&*Box::<dyn Error>::from(format!("{}: say `--console`, or nothing", other.display())));
        }
    };
    match runtime.block_on(show(by_hand)) {
        Ok(agrees) => {
            println!("{}", if agrees { "Everything agrees." } else { "Something differs." });
            ExitCode::from(u8::from(!agrees))
        }
        Err(error) => failed(&*error),
    }
}

fn failed(error: &dyn Error) -> ExitCode {
    eprintln!("partial-recovery: {error}");
    ExitCode::FAILURE
}

async fn show(by_hand: bool) -> ShowResult<bool> {
    let temporary = tempfile::tempdir()?;
    let folder = temporary.path();
    let outside = Outside::default();
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(50);
    let store = Arc::new(SqliteStore::open(folder.join(STORE))?);
    let engine = Engine::builder(store.clone(), outside.clone()).saga::<import_record>().settings(settings);
    let engine = engine.start().await?;

    for number in 1..=20 {
        let tax_number = if number == 9 { "10000009".to_owned() } else { format!("1000000{number:02}") };
        let record = Record { id: format!("r{number:02}"), customer: format!("customer {number}"), tax_number };
        engine.start(import_record(record.clone())).key(record.id).await?;
    }
    settled(&*store).await?;
    if by_hand {
        ["the registry answers again", "the mail server works again", "the parcel of r09 is taken off the belt"]
            .into_iter()
            .try_for_each(|event| happens(&outside, event))?;
        let _billing = Billing::start(store, folder).await?;
        println!("Seven records and five invoices wait for you. Ctrl-C ends the show, and everything in it.");
        performed("saga console", folder).await?;
        return reckoned(&engine, &outside).await;
    }

    play(MORNING, folder, async |event| happens(&outside, event)).await?;
    settled(&*store).await?;
    let records_agree = reckoned(&engine, &outside).await?;

    println!();
    let billing = Billing::start(store.clone(), folder).await?;
    settled(&*store).await?;
    play(BILLING, folder, async |event| {
        settled(&*store).await?;
        billing.happens(event).await?.inspect(|answer| println!("{answer}"));
        settled(&*store).await
    })
    .await?;
    Ok(counted(&billing).await? && records_agree)
}

/// Plays a script, line by line.
async fn play(script: &str, folder: &Path, happens: impl AsyncFn(&str) -> ShowResult<()>) -> ShowResult<()> {
    let mut lines = script.lines().peekable();
    while let Some(line) = lines.next() {
        println!("{line}");
        if let Some(event) = line.strip_prefix("! ") {
            happens(event).await?;
        }
        if let Some(command) = line.strip_prefix("$ ") {
            let expected =
                lines.next_if(|line| line.starts_with("= ")).map_or(Ok(0), |line| line[2..].parse::<i32>())?;
            let ended = performed(command, folder).await?;
            if ended != expected {
                return Err(format!("that ended with {ended} and not with {expected}").into());
            }
        }
    }
    Ok(())
}

/// Waits until nothing moves by itself any more: every run is over, or asks a person.
async fn settled(store: &dyn OperatorStore) -> ShowResult<()> {
    let until = Instant::now() + Duration::from_secs(60);
    let moving =
        || RunFilter { states: vec![State::Running, State::Unwinding, State::Waiting], ..RunFilter::default() };
    loop {
        let asking = ReviewFilter { reason: Some(Reason::AnswerWanted), ..ReviewFilter::default() };
        let runs = store.list(moving(), Page::first(100)).await?;
        let asking = store.questions(asking, Page::first(100)).await?;
        if runs.iter().all(|row| asking.iter().any(|asked| asked.review.run == row.run)) {
            return Ok(());
        }
        if Instant::now() > until {
            return Err("the runs do not come to rest".into());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn happens(outside: &Outside, event: &str) -> ShowResult<()> {
    match event {
        "the registry answers again" => outside.registry_answers(),
        "the mail server works again" => outside.mail_works(),
        "the parcel of r09 is taken off the belt" => outside.take_off_the_belt("r09"),
        other => return Err(format!("nothing of that kind can happen: {other}").into()),
    }
    Ok(())
}

/// Performs a command as somebody in a shell would, in a process of its own; the number that it ended with.
async fn performed(command: &str, folder: &Path) -> ShowResult<i32> {
    let mut process = tokio::process::Command::new(std::env::current_exe()?);
    process.current_dir(folder);
    process.args(words(command)).env("SAGA_STORE", STORE).env("SAGA_ACTOR", "anna").stdin(std::process::Stdio::null());
    Ok(process.status().await?.code().unwrap_or(-1))
}

/// The words of a command, as a shell divides them; no more of a shell than that.
fn words(command: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for letter in command.chars() {
        match (quote, letter) {
            (Some(open), letter) if open == letter => quote = None,
            (None, '\'' | '"') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

/// Compares what the runs say with what stands in the books of the others.
async fn reckoned(engine: &Engine<Outside>, outside: &Outside) -> ShowResult<bool> {
    let ended = State::ALL.into_iter().filter(|state| state.is_terminal()).collect();
    let ended = RunFilter { states: ended, saga: Some("import_record".to_owned()), ..RunFilter::default() };
    let runs = engine.store().list(ended, Page::first(100)).await?;
    let mut agrees = true;
    println!("\nThe reckoning: {} runs have ended", runs.len());
    for row in runs.iter().rev() {
        let outcome = engine.run::<import_record>(row.run).await?.outcome().await?;
        let record = if row.key == "r09-corrected" { "r21" } else { row.key.as_str() };
        let books = outside.books();
        let there = (
            books.orders.contains_key(record),
            books.registrations.contains_key(record),
            books.mails.values().filter(|mail| *mail == record).count(),
        );
        let expected = match &outcome {
            RunOutcome::Completed(()) => (true, true, 1),
            RunOutcome::Refused(_) | RunOutcome::Cancelled(_) => (false, false, 0),
            // The run says which effects are left: here, the order and the registration.
            RunOutcome::Abandoned { left, .. } => (left.len() == 2, left.len() == 2, 0),
        };
        let word = if there == expected { "ok" } else { "DIFFERS" };
        agrees &= there == expected;
        println!(
            "  {word:<8}{:<14}{:<10} order {}, registration {}, messages {}",
            row.key,
            row.state.to_string(),
            there.0,
            there.1,
            there.2
        );
    }
    Ok(agrees)
}

/// Compares what the runs have collected with what the provider has taken.
async fn counted(billing: &Billing) -> ShowResult<bool> {
    let (mut agrees, mut total) = (true, 0);
    println!("\nThe invoices, in cents");
    for (number, _) in INVOICES {
        let run = billing.engine.find::<collect>(number).await?.ok_or("an invoice has no run")?;
        let state = run.status().await?.state;
        let here = match state {
            State::Completed if let RunOutcome::Completed(cents) = run.outcome().await? => cents,
            _ => 0,
        };
        let there = billing.provider.taken(number);
        let is_right = state.is_terminal() && i64::try_from(here) == Ok(there);
        (agrees, total) = (agrees && is_right, total + here);
        println!(
            "  {:<8}{number:<14}{:<10} here {here:>6}, there {there:>6}",
            if is_right { "ok" } else { "DIFFERS" },
            state.to_string()
        );
    }
    println!("Collected: {}", Amount::new(total, "EUR"));
    Ok(agrees)
}
