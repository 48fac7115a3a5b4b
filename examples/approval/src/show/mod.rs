//! The demo. It starts a gateway and a worker as processes, kills the worker, loses replies, acts as the operator, and
//! finally compares the runs with the gateway's ledger.
//!
//! The submissions and their faults come from `submissions.json`.

mod comparison;
mod processes;
mod scenario;

use crate::app::{App, AppResult};
use crate::gateway::Gateway;
use crate::gateway::wire::{Operation, Outcome};
use crate::workflow::{Decision, approval};
use processes::{Child, start_gateway, start_worker};
use scenario::{KillAt, Scenario, Then};
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};
use typed_sagas::{Handle, decide::State, journal};

/// The timeout of each wait in the demo.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The options of the demo.
#[derive(Debug, Default, clap::Args)]
pub struct Arguments {
    /// A JSON file of scenarios, in the format of `submissions.json`; defaults to the built-in ones
    #[arg(long, value_name = "FILE")]
    submissions: Option<PathBuf>,
    /// A folder in which to keep the store and the ledger; defaults to a temporary one
    #[arg(long, value_name = "FOLDER")]
    folder: Option<PathBuf>,
}

struct Show {
    folder: PathBuf,
    url: String,
    gateway: Gateway,
    app: App,
    worker: Child,
    kills: u32,
}

/// Runs the demo. The exit status is 1 if the runs and the ledger disagree.
///
/// # Errors
/// Fails if the scenario file is invalid, a process cannot be started, or a wait takes longer than a minute.
pub async fn show(arguments: Arguments) -> AppResult<ExitCode> {
    let scenarios = scenario::read(arguments.submissions.as_deref())?;
    let temporary = tempfile::tempdir()?;
    let folder = arguments.folder.unwrap_or_else(|| temporary.path().to_owned());
    std::fs::create_dir_all(&folder)?;
    let (_gateway_process, url) = start_gateway(&folder).await?;
    print(&format!("the gateway runs at {url}"));
    let gateway = Gateway::at(&url)?;
    let faults: Vec<_> = scenarios.iter().flat_map(Scenario::gateway_faults).collect();
    gateway.set_faults(&faults).await?;
    let app = App::open(&folder.join("approval.db"))?;
    let worker = start_worker(&folder, &url)?;
    let mut show = Show { folder, url, gateway, app, worker, kills: 0 };

    let mut runs = Vec::new();
    let (killed, rest): (Vec<&Scenario>, Vec<&Scenario>) =
        scenarios.iter().partition(|scenario| scenario.kill.is_some());
    for scenario in rest {
        runs.push((scenario, show.submit(scenario).await?));
    }
    for (scenario, run) in &runs {
        show.decide(scenario, run).await?;
    }
    for scenario in killed {
        let run = show.submit(scenario).await?;
        show.run_with_kill(scenario, &run).await?;
        runs.push((scenario, run));
    }
    for (scenario, run) in &runs {
        show.finish(scenario, run).await?;
    }
    print(&format!("the worker was killed {} times\n", show.kills));
    show.worker.terminate().await?;
    let ledger = show.gateway.ledger().await?;
    let comparison = comparison::compare(&runs, &ledger).await?;
    print(&comparison.table);
    print(&comparison.verdict);
    Ok(if comparison.agrees { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

impl Show {
    async fn submit(&self, scenario: &Scenario) -> AppResult<Handle<approval>> {
        let timeout =
            if scenario.then == Then::Expire { Duration::from_millis(500) } else { Duration::from_secs(3_600) };
        self.app.submit(scenario.submission(), timeout).await
    }

    /// Sends the scenario's decision. Signals are stored on arrival, so the run does not have to be waiting yet.
    async fn decide(&self, scenario: &Scenario, run: &Handle<approval>) -> AppResult<()> {
        match &scenario.then {
            Then::Approve => self.send(run, Decision::Approve).await,
            Then::Reject(reason) => self.send(run, Decision::Reject { reason: reason.clone() }).await,
            Then::Expire => Ok(()),
            Then::Cancel => {
                self.wait_for_state(run, |state| state == State::Waiting).await?;
                let answer = self.app.cancel(run.key(), "author", "withdrawn").await?;
                print(&format!("{}: cancel {answer}", run.key()));
                Ok(())
            }
        }
    }

    async fn send(&self, run: &Handle<approval>, decision: Decision) -> AppResult<()> {
        match run.send(decision).await {
            // The run may have ended already, if its first step failed.
            Err(typed_sagas::ClientError::Refused(typed_sagas::store::Refused::AlreadyEnded { .. })) => Ok(()),
            sent => Ok(sent?),
        }
    }

    /// Waits until the run reaches the scenario's kill point, kills the worker with SIGKILL, and starts another.
    async fn run_with_kill(&mut self, scenario: &Scenario, run: &Handle<approval>) -> AppResult<()> {
        let at = scenario.kill.unwrap_or(KillAt::Wait);
        if at == KillAt::Wait {
            self.wait_for_state(run, |state| state == State::Waiting).await?;
            self.kill().await?;
            self.decide(scenario, run).await?;
            print(&format!("{}: the worker was killed while the run waited; then the editor decided", run.key()));
            return Ok(());
        }
        self.decide(scenario, run).await?;
        let operation = at.operation();
        self.wait_until_applied(&scenario.id, operation).await?;
        self.kill().await?;
        print(&format!(
            "{}: the worker was killed after the {} was applied, but before it was recorded",
            run.key(),
            operation.name()
        ));
        Ok(())
    }

    async fn kill(&mut self) -> AppResult<()> {
        self.worker.kill().await?;
        self.kills += 1;
        self.worker = start_worker(&self.folder, &self.url)?;
        Ok(())
    }

    /// Waits until the ledger shows an operation as applied. The gateway is still delaying its reply at that point.
    async fn wait_until_applied(&self, submission: &str, operation: Operation) -> AppResult<()> {
        let started = Instant::now();
        loop {
            let ledger = self.gateway.ledger().await?;
            let is_applied = ledger.effects.iter().any(|effect| {
                effect.submission == submission && effect.kind == operation && effect.outcome == Outcome::Applied
            });
            if is_applied {
                return Ok(());
            }
            check_timeout(started, || format!("the {} of {submission} was never applied", operation.name()))?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn wait_for_state(&self, run: &Handle<approval>, wanted: impl Fn(State) -> bool) -> AppResult<State> {
        let started = Instant::now();
        loop {
            let status = run.status().await?;
            if wanted(status.state) {
                return Ok(status.state);
            }
            check_timeout(started, || format!("{} is stuck: {status}", run.key()))?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits for a run to end. If it opens a review, acts as the operator.
    async fn finish(&self, scenario: &Scenario, run: &Handle<approval>) -> AppResult<()> {
        let state = self.wait_for_state(run, |state| state.is_terminal() || state == State::Review).await?;
        if state.is_terminal() {
            return Ok(());
        }
        let reviews = self.app.client().reviews(typed_sagas::store::Page::first(100)).await?;
        let Some(review) = reviews.into_iter().find(|review| review.run == run.id()) else {
            return Err(format!("{} is in review, but no review is open", run.key()).into());
        };
        print(&format!("\n{}:", run.key()));
        for line in self.app.reviews().await?.iter().filter(|line| line.contains(&run.id().to_string())) {
            print(line);
        }
        if scenario.settle.is_none() {
            // The review stays open, and the final comparison reports it.
            return Ok(());
        }
        let faults: Vec<_> = Vec::new();
        self.gateway.set_faults(&faults).await?;
        self.app.settle(run.id(), review.review, journal::Decision::Retry, "anna", "the gateway was unlocked").await?;
        print("    anna had the gateway unlocked and chose Retry\n");
        self.wait_for_state(run, State::is_terminal).await?;
        Ok(())
    }
}

fn check_timeout(started: Instant, message: impl FnOnce() -> String) -> AppResult<()> {
    if started.elapsed() < TIMEOUT { Ok(()) } else { Err(message().into()) }
}

fn print(text: &str) {
    // Unlike `println!`, this does not panic if the reader has closed the pipe.
    let _ = writeln!(std::io::stdout(), "{text}");
}
