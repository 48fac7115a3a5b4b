//! Plays one case once. Decides which commit counts as the first one after a fault.

use crate::cases::Case;
use crate::scene::Scene;
use saga_crash::acknowledged::now;
use saga_crash::load::{Outcome, Verdict};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long each part of a recovery may take before the trial fails.
const PATIENCE: Duration = Duration::from_secs(150);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    /// Seconds from the fault to the first commit of a bare client.
    pub(crate) bare: f64,
    /// To that of a worker.
    pub(crate) ours: f64,
    /// Until pool, outbox, notices and the reader of journals work.
    pub(crate) outbox: f64,
    pub(crate) verdict: Verdict,
}

pub(crate) async fn play(case: &Case) -> Outcome<Trial> {
    let mut scene = Scene::set_up(case.is_synchronous, case.has_haproxy, case.lease).await?;
    let [bare, ours, outbox] = match recover(case, &mut scene).await {
        Ok(times) => times,
        Err(error) => return Err(format!("{error}\n{}", scene.cluster.logs()).into()),
    };
    let verdict = scene.load.finish(case.runs).await?;
    Ok(Trial { bare, ours, outbox, verdict })
}

async fn recover(case: &Case, scene: &mut Scene) -> Outcome<[f64; 3]> {
    let began = case.fault.happen(scene).await?;
    let commits = |wanted: &dyn Fn(usize) -> bool| {
        let servers = scene.probes.bare.iter().enumerate().filter(|(place, _)| wanted(*place));
        let mut times: Vec<Duration> = servers.flat_map(|(_, times)| times.all()).collect();
        times.sort();
        times
    };
    let bare = if case.fault.moves_the_primary() {
        first("a new primary", began, || Ok(commits(&|place| place != scene.primary))).await?
    } else {
        first("the primary", now() + Duration::from_millis(500), || Ok(commits(&|_| true))).await?;
        let times = commits(&|_| true);
        let pauses = times.windows(2).filter(|pause| pause[1] > began);
        pauses.max_by_key(|pause| pause[1] - pause[0]).map_or(began, |longest| longest[1])
    };
    let ours =
        first("a worker", bare, || Ok(scene.load.acknowledged()?.iter().map(|entry| entry.at).collect())).await?;
    case.fault.afterwards(scene, began).await?;
    let outbox = first("the outbox", bare, || Ok(scene.probes.outbox.all())).await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    Ok([bare, ours, outbox].map(|at| at.saturating_sub(began).as_secs_f64()))
}

/// Waits for the first of these times that is not before `from`.
async fn first(who: &str, from: Duration, times: impl Fn() -> Outcome<Vec<Duration>>) -> Outcome<Duration> {
    let until = now() + PATIENCE;
    while now() < until {
        if let Some(first) = times()?.into_iter().filter(|at| *at >= from).min() {
            return Ok(first);
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    Err(format!("{who} commits nothing").into())
}

impl Trial {
    /// The promises that were broken. Times are no promise: the report shows them.
    pub(crate) fn failures(&self, case: &Case) -> Vec<String> {
        let Verdict { lost, broken, attempts_lost, taken_over, reviews, .. } = &self.verdict;
        if !case.is_synchronous {
            return (*lost == 0).then(|| "the check found no loss: it is blind".to_owned()).into_iter().collect();
        }
        let mut failures = broken.clone();
        failures.extend((*lost > 0).then(|| format!("{lost} acknowledged entries were lost")));
        if case.is_calm && (*attempts_lost, *taken_over, *reviews) != (0, 0, 0) {
            failures.push(format!(
                "{attempts_lost} attempts were lost, {taken_over} runs taken over, {reviews} reviews opened"
            ));
        }
        failures
    }
}
