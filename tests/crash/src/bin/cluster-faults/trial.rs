//! One trial of a case: injects the fault and times the recovery.

use crate::cases::Case;
use crate::setup::Setup;
use saga_crash::acknowledged::now;
use saga_crash::load::{Outcome, Verdict};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long each stage of the recovery may take before the trial fails.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(150);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    /// Seconds from the fault to the first commit of a bare client.
    pub(crate) bare: f64,
    /// Seconds from the fault to the first commit of a worker.
    pub(crate) worker: f64,
    /// Seconds from the fault until the pool, the outbox, notices and journal reads all work.
    pub(crate) outbox: f64,
    pub(crate) verdict: Verdict,
}

pub(crate) async fn run(case: &Case) -> Outcome<Trial> {
    let mut setup = Setup::start(case.is_synchronous, case.has_haproxy, case.lease).await?;
    let [bare, worker, outbox] = match recover(case, &mut setup).await {
        Ok(times) => times,
        Err(error) => return Err(format!("{error}\n{}", setup.cluster.logs()).into()),
    };
    let verdict = setup.load.finish(case.runs).await?;
    Ok(Trial { bare, worker, outbox, verdict })
}

async fn recover(case: &Case, setup: &mut Setup) -> Outcome<[f64; 3]> {
    let started_at = case.fault.inject(setup).await?;
    let commits = |wanted: &dyn Fn(usize) -> bool| {
        let servers = setup.probes.bare.iter().enumerate().filter(|(index, _)| wanted(*index));
        let mut times: Vec<Duration> = servers.flat_map(|(_, times)| times.all()).collect();
        times.sort();
        times
    };
    let bare = if case.fault.changes_primary() {
        first_commit("a new primary", started_at, || Ok(commits(&|index| index != setup.primary))).await?
    } else {
        first_commit("the primary", now() + Duration::from_millis(500), || Ok(commits(&|_| true))).await?;
        let times = commits(&|_| true);
        let pauses = times.windows(2).filter(|pause| pause[1] > started_at);
        pauses.max_by_key(|pause| pause[1] - pause[0]).map_or(started_at, |longest| longest[1])
    };
    let worker =
        first_commit("a worker", bare, || Ok(setup.load.acknowledged()?.iter().map(|entry| entry.at).collect()))
            .await?;
    case.fault.after_recovery(setup, started_at).await?;
    let outbox = first_commit("the outbox", bare, || Ok(setup.probes.outbox.all())).await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    Ok([bare, worker, outbox].map(|at| at.saturating_sub(started_at).as_secs_f64()))
}

/// Waits until `times` contains a time at or after `from`, and returns the earliest one.
async fn first_commit(client: &str, from: Duration, times: impl Fn() -> Outcome<Vec<Duration>>) -> Outcome<Duration> {
    let deadline = now() + RECOVERY_TIMEOUT;
    while now() < deadline {
        if let Some(earliest) = times()?.into_iter().filter(|at| *at >= from).min() {
            return Ok(earliest);
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    Err(format!("{client} did not commit in time").into())
}

impl Trial {
    /// Returns the violated guarantees. Recovery times are only reported, not checked.
    pub(crate) fn failures(&self, case: &Case) -> Vec<String> {
        let Verdict { lost, recovery, violations, attempts_lost, taken_over, reviews, .. } = &self.verdict;
        if !case.is_synchronous {
            return match (lost, recovery) {
                (0, _) => {
                    vec!["asynchronous replication lost no entry, so the check may be unable to detect losses".into()]
                }
                (_, None) => vec![format!("{lost} acknowledged entries were lost, but no worker started a recovery")],
                (_, Some(_)) => Vec::new(),
            };
        }
        let mut failures = violations.clone();
        failures.extend((*lost > 0).then(|| format!("{lost} acknowledged entries were lost")));
        failures.extend(recovery.iter().map(|evidence| format!("a worker started a recovery: {evidence}")));
        if case.is_seamless && (*attempts_lost, *taken_over, *reviews) != (0, 0, 0) {
            failures.push(format!(
                "{attempts_lost} attempts were lost, {taken_over} runs taken over, {reviews} reviews opened"
            ));
        }
        failures
    }
}
