//! Which states are alike: whatever can follow from one of them can follow from the other.
//!
//! Decides what of a run still matters. How a settled step came about does not, nor which worker it was, nor at which time; what is left of an attempt
//! that goes on does. A walk goes on from one of several states that are alike.

use super::stage::Stage;
use super::world::World;
use saga_engine::authoring::{FailureReport, Found, StepErrorRecord};
use saga_model::contract::StepContract;
use saga_model::decide::Outcome;
use saga_model::journal::{
    Attempts, CallState, Cause, End, Entry, Phase, ReviewKind, Run, RunPhase, StepState, StepStatus, ValueKind,
    WaitKind,
};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{InboxItem, NewEntry, RunRow};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;

impl Stage {
    /// A number for the whole state in which `run` comes to a place. `pending`: what a worker has in memory and in no journal yet.
    pub(crate) async fn state(&self, run: RunId, place: &str, pending: &[NewEntry]) -> u64 {
        let rows = self.family().await;
        let now = self.now();
        let names: Vec<String> = rows.iter().map(|row| row.run.to_string()).collect();
        let mut alike = Alike { names: &names, now, stage: self, hasher: DefaultHasher::new() };
        place.hash(&mut alike.hasher);
        rows.iter().position(|row| row.run == run).hash(&mut alike.hasher);
        alike.world(&self.world);
        if let Some(schedules) = self.store.schedules().filter(|_| self.is_scheduled) {
            for schedule in schedules.schedules_from("", 1).await.unwrap_or_default() {
                alike.until(schedule.due);
                alike.is(schedule.waits_for.is_some());
            }
        }
        if self.has_events {
            let ids: Vec<RunId> = rows.iter().map(|row| row.run).collect();
            alike.is(self.record().digest(&ids, self.definitions.values().any(|definition| definition.is_endless())));
            // Reviews that do not stop their run are in no journal.
            let side =
                self.open_reviews().await.into_iter().filter(|review| ReviewKind::of(review.review).is_non_blocking());
            let mut side: Vec<_> =
                side.map(|review| (ids.iter().position(|id| *id == review.run), review.review)).collect();
            side.sort_unstable();
            alike.is(side);
        }
        self.director.held().hash(&mut alike.hasher);
        self.director.was_cancelled().hash(&mut alike.hasher);
        for (number, _) in self.messages.iter().enumerate().filter(|(_, message)| message.times.is_some()) {
            self.director.times(number).hash(&mut alike.hasher);
        }
        for row in &rows {
            let ahead = if row.run == run { pending } else { &[] };
            alike.row(row, row.run == run);
            let inbox = self.store.inbox(row.run, 0, u32::MAX).await.unwrap_or_default();
            let _ = self.with_run(row.run, |folded| alike.run(folded, ahead, &inbox)).await;
        }
        if rows.is_empty() {
            // The run is being created.
            pending.iter().for_each(|entry| entry.kind.hash(&mut alike.hasher));
        }
        alike.hasher.finish()
    }
}

struct Alike<'a> {
    /// The runs of this family: they have other names in every schedule.
    names: &'a [String],
    now: Timestamp,
    stage: &'a Stage,
    hasher: DefaultHasher,
}

impl Alike<'_> {
    fn is(&mut self, value: impl Hash) {
        value.hash(&mut self.hasher);
    }

    fn world(&mut self, world: &World) {
        self.is(world.digest(self.names));
    }

    fn row(&mut self, row: &RunRow, acts: bool) {
        // Who is lost for the first time is not lost again and again.
        self.is((row.quarantined.is_some(), row.claims / 3));
        if !acts {
            self.until(row.due);
        }
    }

    /// How long it is until then, roughly: an hour more or less of a week changes nothing.
    fn until(&mut self, until: Option<Timestamp>) {
        self.is(until.map(|until| until.since(self.now).as_secs().checked_ilog2()));
    }

    /// How long ago that was, likewise.
    fn since(&mut self, since: Option<Timestamp>) {
        self.is(since.map(|since| self.now.since(since).as_secs().checked_ilog2()));
    }

    fn text(&mut self, bytes: &[u8]) {
        let text = std::str::from_utf8(bytes).unwrap_or_default();
        match self.names.iter().any(|name| text.contains(name)) {
            false => self.is(bytes),
            true => {
                let nameless =
                    |text: String, (number, name): (usize, &String)| text.replace(name, &format!("run {number}"));
                let nameless = self.names.iter().enumerate().fold(text.to_owned(), nameless);
                self.is(nameless);
            }
        }
    }

    fn payload(&mut self, payload: &Payload) {
        self.text(payload.bytes());
    }

    fn run(&mut self, run: &Run, pending: &[NewEntry], inbox: &[InboxItem]) {
        if pending.is_empty() {
            return self.folded(run, inbox);
        }
        let mut run = run.clone();
        for entry in pending {
            match serde_json::from_slice::<Entry>(&entry.body) {
                Ok(entry) if run.apply(&entry, self.now).is_ok() => {}
                // It will be refused; then it counts as it is.
                _ => self.text(&entry.body),
            }
        }
        self.folded(&run, inbox);
    }

    fn folded(&mut self, run: &Run, inbox: &[InboxItem]) {
        match &run.phase {
            RunPhase::Forward => self.forward(run),
            RunPhase::Unwinding(cause) => self.cause(cause),
            RunPhase::Ended(end) => {
                self.is(discriminant(end));
                if let End::Completed { output: payload } | End::Refused { error: payload } = end {
                    self.payload(payload);
                }
            }
        }
        let forward = run.phase == RunPhase::Forward;
        // Nobody takes up a signal behind the body's end.
        let waits = inbox.iter().filter(|item| forward || !item.body.starts_with(b"{\"signal\""));
        waits.filter(|item| !run.inbox_taken.contains(&item.number)).for_each(|item| self.text(&item.body));
        run.held.iter().for_each(|held| self.payload(held));
        self.is((run.released, run.paused().is_some()));
        if run.turn > 1 {
            self.payload(&run.inputs);
        }
        if let Some(review) = run.open_review() {
            self.is((review.call, review.reason.name(), review.actions.len()));
        }
        let definition = self.stage.definitions.get(&*run.saga);
        for (call, step) in run.steps() {
            let contract = definition.and_then(|definition| definition.step(&step.step));
            self.step(run, call, step, contract);
        }
        // What the worker knows, and will write next.
        for (call, outcome) in self.stage.director.ended(run.id) {
            if run.step(call).is_some_and(|step| step.running().is_some()) {
                self.is((call, discriminant(&outcome)));
                self.outcome(&outcome);
            }
        }
        // An unwind goes back in this order.
        run.unsettled_steps().for_each(|(call, _)| self.is(call));
    }

    /// What matters only to the body, and to a run that may still go forward.
    fn forward(&mut self, run: &Run) {
        self.is((run.cancel.is_some(), run.calls.len()));
        self.until(run.deadline);
        // A replay answers in this order.
        let mut settled: Vec<(u64, usize)> =
            run.calls.iter().enumerate().filter_map(|(number, call)| Some((call.settled()?, number))).collect();
        settled.sort_unstable();
        settled.into_iter().for_each(|(_, number)| self.is(number));
        for call in &run.calls {
            match call {
                CallState::Step(_) => {}
                CallState::Wait(wait) => {
                    match &wait.kind {
                        WaitKind::Signal { name, .. } => self.is(name),
                        WaitKind::Sleep { .. } => self.is("sleep"),
                    }
                    match &wait.ended {
                        Some(came) => {
                            self.is(came.is_some());
                            came.iter().for_each(|came| self.payload(came));
                        }
                        None => self.until(wait.until),
                    }
                }
                // Which value was drawn is chance; when it was, matters to whoever compares times.
                CallState::Value(value) => {
                    self.is(value.kind());
                    let drawn =
                        if value.kind() == ValueKind::Now { value.value.read::<Timestamp>().ok() } else { None };
                    self.is(drawn.map(|drawn| drawn.since(run.started).as_secs().checked_ilog2()));
                }
            }
        }
    }

    fn cause(&mut self, cause: &Cause) {
        match cause {
            Cause::Refused { error, .. } => self.payload(error),
            Cause::Cancelled { .. } => self.is("cancelled"),
            Cause::DeadlineExceeded => self.is("deadline"),
            Cause::Decided { .. } => self.is("decided"),
        }
    }

    fn step(&mut self, run: &Run, call: CallNumber, step: &StepState, contract: Option<&StepContract>) {
        let left_alone = step.undone.is_some() || step.consumed_by.is_some() || step.kept;
        self.is((&step.step, step.consumed_by, step.undone.is_some(), step.kept, step.neutralise));
        self.is(step.child.map(|child| (child.recalled, child.gone)));
        self.is(run.has_lost(call));
        let forward = run.phase == RunPhase::Forward;
        match &step.status {
            StepStatus::Done { .. } if left_alone && !forward => {}
            StepStatus::Done { output, .. } => {
                self.payload(output);
                self.payload(&step.inputs);
            }
            StepStatus::Failed { .. } if !forward => self.is("failed"),
            StepStatus::Failed { error: StepErrorRecord::Failed(error) } => self.payload(error),
            StepStatus::Failed { error: StepErrorRecord::Unanswered(message) } => self.is(message),
            StepStatus::Open => {
                self.payload(&step.inputs);
                self.attempts(&step.forward);
                self.attempts(&step.check);
                self.is((step.doubt.is_some(), step.first_unknown.is_some()));
                if contract.and_then(|contract| contract.verification).is_some_and(|known| known.declares_settle()) {
                    self.since(step.doubt);
                }
                if contract.is_some_and(|contract| contract.within.is_some()) {
                    self.since(Some(step.intended));
                }
                self.is(self.stage.director.has_disturbed((run.id, call, Phase::Forward)));
            }
        }
        // Once it is settled for good, it does not matter how.
        if !left_alone && !matches!(step.status, StepStatus::Failed { .. }) {
            self.attempts(&step.undo);
            self.is(self.stage.director.has_disturbed((run.id, call, Phase::Undo)));
        }
    }

    fn outcome(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Done(output) => self.payload(output),
            Outcome::Found(found) => {
                self.is(discriminant(found));
                if let Found::Applied(output) = found {
                    self.payload(output);
                }
            }
            Outcome::Failed(report, error) | Outcome::Deferred(report, error, _) => {
                self.failure(report, error.as_ref());
            }
            Outcome::Undone | Outcome::Interrupted => {}
            // Comparing all of an unknown variant can only keep two states apart, never merge them.
            other => self.is(format!("{other:?}")),
        }
    }

    fn failure(&mut self, FailureReport { class, code, .. }: &FailureReport, error: Option<&Payload>) {
        self.is((class, code));
        error.into_iter().for_each(|error| self.payload(error));
    }

    fn attempts(&mut self, attempts: &Attempts) {
        let Attempts { started: _, failed, lost, running, again, last, look, urge } = attempts;
        self.is((failed, lost, running, look.as_ref().map(discriminant), discriminant(urge)));
        self.until(*again);
        if let Some((report, error)) = last.as_deref() {
            self.failure(report, error.as_ref());
        }
    }
}
