//! Compares the forecasts with what `next` does, for each review of random walks and each decision that it offers.

use super::*;
use crate::contract::KeyMemory;
use crate::decide::tests::scripts;
use crate::decide::walk::{Walk, refold, world};
use crate::decide::{
    BodyState, ChildReports, Command, Item, Next, PendingRequests, Permits, RetryDefaults, Situation, next,
};
use crate::definition::Definition;
use crate::journal::{By, End};
use proptest::prelude::*;
use std::time::Duration;
use uuid::Uuid;

/// A worker that carries out one decision. The body makes no further call, and no attempt ever ends.
struct Worker {
    run: Run,
    inbox: Vec<Item>,
    now: Timestamp,
    written: Vec<Entry>,
}

impl Worker {
    /// Writes entries until the run has to wait, and returns the time that it waits for.
    fn work(&mut self, definition: &Definition) -> Option<Timestamp> {
        loop {
            let mut under_way: Vec<CallNumber> = self.run.running().map(|(call, _)| call).collect();
            under_way.sort_unstable();
            let decided = next(&Situation {
                run: &self.run,
                definition,
                keeps: &[],
                types: Default::default(),
                body: &BodyState::Pending(PendingRequests::default()),
                inbox: &self.inbox,
                arrived: &[],
                bindings: &Default::default(),
                reports: &ChildReports::default(),
                now: self.now,
                under_way: &under_way,
                previous_lease_end: None,
                fresh: Uuid::nil(),
                store_id: None,
                recovery: None,
                server_change: None,
                worker: "w",
                permits: Permits::default(),
                retries: &RetryDefaults::BUILT_IN,
            });
            match decided {
                Next::Write(entries) => {
                    entries.iter().for_each(|entry| self.run.apply(entry, self.now).unwrap());
                    self.inbox.retain(|item| !self.run.inbox_taken.contains(&item.number));
                    self.written.extend(entries);
                }
                Next::Suspend { until } => return until,
                Next::Ended => return None,
                other => panic!("{other:?}"),
            }
        }
    }

    /// Returns the first thing that has happened to the step, apart from a mark that an undo or a review follows.
    fn step_fate(&self, reviewed: CallNumber, old_key: &str) -> Option<StepFate> {
        let mut fate = None;
        for entry in self.written.iter().filter(|entry| entry.call() == Some(reviewed)) {
            let has_new_key = self.run.key(reviewed, Phase::Forward) != old_key;
            return Some(match entry {
                Entry::AttemptStarted { phase: Phase::Forward, .. } if has_new_key => StepFate::SentUnderNewKey,
                Entry::AttemptStarted { phase: Phase::Forward, .. } => StepFate::Sent,
                Entry::AttemptStarted { phase: Phase::Check, .. } => StepFate::Checked,
                Entry::AttemptStarted { phase: Phase::Undo, .. } => StepFate::UndoSent,
                Entry::StepFailed { .. } => StepFate::NotApplied,
                Entry::Undone { by: By::Person, .. } => StepFate::Undone,
                Entry::ReviewOpened { .. } => StepFate::ReviewedAgain,
                Entry::StepDone { .. } => {
                    fate = Some(StepFate::Applied);
                    continue;
                }
                _ => continue,
            });
        }
        fate
    }
}

fn compare(forecaster: Forecaster<'_>, definition: &Definition, action: Action) {
    let Forecaster { run, now, is_cancelled, .. } = forecaster;
    let review = run.open_review().unwrap();
    let forecast = forecaster.decision(action).unwrap();

    let mut inbox = Vec::new();
    if is_cancelled {
        inbox.push(Item { number: 5_000, command: Command::Cancel { by: "anna".to_owned(), reason: String::new() } });
    }
    let decision = with_placeholders(action);
    let command = Command::Decide { review: review.number, decision, by: "anna".to_owned(), note: "seen".to_owned() };
    inbox.push(Item { number: 5_001, command });
    let mut worker = Worker { run: run.clone(), inbox, now, written: Vec::new() };
    let until = worker.work(definition);
    let case = format!("{action} at {now}, cancelled: {is_cancelled}, {review:?}: {:?}", worker.written);

    let possible: &[RunFate] = if worker.run.reviews[review.number as usize - 1].open {
        &[RunFate::StaysInReview]
    } else if matches!(worker.run.ended(), Some(End::Abandoned { .. })) {
        &[RunFate::Abandoned]
    } else if worker.run.cause.is_some() {
        &[RunFate::Unwinds]
    } else {
        &[RunFate::Continues, RunFate::GetsError, RunFate::GetsErrorAfterPivot]
    };
    assert!(possible.contains(&forecast.run), "{forecast:?} for {case}");

    let (Some(call), Some(expected)) = (review.call, forecast.step) else { return };
    let old_key = run.key(call, Phase::Forward);
    // An undo waits for the step's quiet time.
    if let Some(until) = until.filter(|_| worker.step_fate(call, &old_key) != Some(expected)) {
        worker.now = until;
        worker.work(definition);
    }
    // Another branch comes first if it needs a review too, or if an unwind has to deal with it before this step.
    let happened = worker.step_fate(call, &old_key);
    let is_about_another = |entry: &Entry| entry.call().is_some_and(|other| other != call);
    let waits_for_another = run.has_branched()
        && (worker.written.iter().any(is_about_another) || worker.run.open_steps().any(|(other, _)| other != call));
    if waits_for_another && matches!(happened, None | Some(StepFate::Applied)) {
        return;
    }
    assert_eq!(happened, Some(expected), "{case}");
}

#[test]
fn every_decision_of_every_review_does_what_its_forecast_says() {
    let (contracts, definition) = world();
    let stored = StoredDefinition::of(definition);
    let keys = contracts.iter().filter_map(|step| Some((step.name.to_owned(), KeyMemory::of(step)?)));
    let values = Values { keys: keys.collect(), ..Values::default() };
    proptest!(ProptestConfig::with_cases(ProptestConfig::default().cases.max(1_000)), |(script in scripts())| {
        let mut walk = Walk::new(script, contracts, definition);
        walk.drive();
        for (index, (entry, opened)) in walk.journal.iter().enumerate() {
            let Entry::ReviewOpened { actions, .. } = entry else { continue };
            let mut run = refold(&walk.journal[..=index]);
            // The walk's deadline is an hour, and its keys last for a day.
            for (delay, has_deadline) in [(0, false), (7_200, true), (200_000, false)] {
                let now = opened.plus(Duration::from_secs(delay));
                run.deadline = if has_deadline { walk.run.deadline } else { None };
                for is_cancelled in [false, !run.past_pivot() && run.phase == RunPhase::Forward] {
                    let forecaster = Forecaster { run: &run, definition: &stored, values: &values, is_cancelled, now };
                    actions.iter().for_each(|action| compare(forecaster, definition, *action));
                }
            }
        }
    });
}
