//! `cargo xtask conformance --postgres URL`: runs the conformance suite on a server, and reports each case.
//!
//! Each case gets a new schema, which is dropped afterwards, so nothing else in the database is touched.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a report is printed")]

mod extras;

use extras::Extra;
use saga_core::store::ManualClock;
use saga_core::store::conformance::{Case, Fresh, suite};
use saga_postgres::PgOptions;
use saga_postgres::sqlx::{AssertSqlSafe, Executor};
use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// A generous timeout, because a distributed database can be slow to create tables.
const TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Clone, Copy)]
enum Check {
    Suite(Case),
    Extra(Extra),
}

impl Check {
    async fn run(self, options: PgOptions) -> Outcome<()> {
        let case = match self {
            Check::Extra(extra) => return extra.check(options.clone().open().await?, options.open().await?).await,
            Check::Suite(case) => case,
        };
        // A manual clock makes the case independent of network latency.
        let clock = ManualClock::at(Fresh::START);
        let store = options.listen(false).clock(clock.clone()).open().await?;
        let answer = case.answer(Fresh::with_operators(store).with_clock(clock)).await;
        if answer == case.expected {
            Ok(())
        } else {
            Err(format!("expected {:?}\nfound    {answer:?}", case.expected).into())
        }
    }
}

/// Returns the store's options, and the text that the name of a case must contain.
fn parse_arguments() -> Outcome<(PgOptions, String)> {
    use lexopt::prelude::{Long, ValueExt};
    let (mut url, mut only) = (std::env::var("SAGA_STORE").ok(), String::new());
    let mut durable_storage = false;
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Long("postgres") => url = Some(parser.value()?.string()?),
            Long("only") => only = parser.value()?.string()?,
            Long("durable-storage") => durable_storage = true,
            // Do not print the argument: it may be a URL with a password.
            _ => return Err("expected `--postgres URL`, and optionally `--only TEXT` or `--durable-storage`".into()),
        }
    }
    let url = url.ok_or("a server is required: add `--postgres postgres://user@host/database`, or set SAGA_STORE")?;
    let options = PgOptions::url(&url);
    Ok((if durable_storage { options.durable_storage() } else { options }, only))
}

/// Returns whether all selected cases passed.
async fn run_all() -> Outcome<bool> {
    let (server, only) = parse_arguments()?;
    let suite = suite().into_iter().map(|case| (case.name, Check::Suite(case)));
    let checks = suite.chain(Extra::ALL.map(|(name, extra)| (name, Check::Extra(extra))));
    let checks: Vec<(&str, Check)> = checks.filter(|(name, _)| name.contains(&only)).collect();
    if checks.is_empty() {
        return Err(format!("no case has `{only}` in its name").into());
    }
    let prefix = format!("saga_conformance_{}", uuid::Uuid::new_v4().simple());
    let options = |schema: &str| server.clone().schema(schema).answer_within(TIMEOUT);
    let first = options(&prefix).listen(false).open().await;
    let first = first.map_err(|error| format!("cannot open the store: {error}"))?;
    let drop_schema = async |schema: &str| -> Outcome<()> {
        let dropped =
            first.pool().await?.execute(AssertSqlSafe(format!("DROP SCHEMA IF EXISTS {schema} CASCADE"))).await;
        Ok(dropped.map(drop).map_err(|error| format!("cannot drop the schema {schema}; drop it manually: {error}"))?)
    };
    drop_schema(&prefix).await?;
    let mut failed = 0;
    for (number, (name, check)) in checks.iter().copied().enumerate() {
        let schema = format!("{prefix}_{number}");
        let (options, runtime) = (options(&schema), tokio::runtime::Handle::current());
        // Run on a separate thread, because a case may panic.
        let task =
            tokio::task::spawn_blocking(move || runtime.block_on(tokio::time::timeout(TIMEOUT, check.run(options))));
        match async { task.await?? }.await {
            Ok(()) => println!("ok      {name}"),
            Err(error) => {
                failed += 1;
                println!("FAILED  {name}\n        {}", error.to_string().replace('\n', "\n        "));
            }
        }
        drop_schema(&schema).await?;
    }
    println!("\n{} passed, {failed} failed", checks.len() - failed);
    Ok(failed == 0)
}

#[tokio::main]
async fn main() -> ExitCode {
    match run_all().await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}
