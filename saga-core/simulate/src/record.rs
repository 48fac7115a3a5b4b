//! The ground truth of one execution: the requests that the provider saw, and the accepted actions and messages.
//!
//! A *provider* is the remote service that a step calls. The simulated providers and operators derive truthful reports
//! and decisions from this record, and the invariants compare the engine's state with it.

use super::choice::event::Kind;
use super::runs::RunSnapshot;
use saga_model::contract::Limit;
use saga_model::decide::Binding;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_operator::RewindPreview;
use saga_store::{DefinitionRow, RunRow, WorkerId};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;
use tokio::time::Instant;

pub(crate) type Call = (RunId, CallNumber);

#[derive(Debug, Default)]
pub(crate) struct Record {
    pub(crate) long_retries: super::long_retries::LongRetries,
    pub(crate) provider: BTreeMap<Call, Requests>,
    pub(crate) faults: super::provider::ProviderFaults,
    /// When the latest attempt of each call started.
    pub(crate) attempt_starts: HashMap<Call, Instant>,
    /// The backoff after each step, check or undo whose latest attempt has failed.
    pub(crate) backoffs: HashMap<(Call, Phase), Backoff>,
    /// Confirmed effects that the provider has lost, as revealed by a report or a dispute.
    pub(crate) missing: BTreeSet<Call>,
    /// The subset of `missing` that only a reconciliation has found. These open a review without pausing the run.
    pub(crate) only_disputed: BTreeSet<Call>,
    /// Calls that must get a review, each with the reason.
    pub(crate) needs_review: Vec<(Call, &'static str)>,
    /// Calls with a report that the engine may legitimately treat as a discrepancy.
    pub(crate) ambiguous: BTreeSet<Call>,
    /// Calls that were adopted, or sent by code without `once`, and that their key does not cover yet.
    pub(crate) unclaimed: BTreeSet<Call>,
    /// Effects that do not count for their `once` key: an operator has reversed them outside their run, or has let them
    /// stand for the holder's effect. The world has them nevertheless, so that it agrees with their journals.
    pub(crate) uncounted: BTreeSet<Call>,
    /// The provisional effects that an operator has chosen to keep.
    pub(crate) kept: BTreeSet<Call>,
    /// The inbox items of accepted actions, each with the name of its event.
    pub(crate) accepted: Vec<(RunId, u64, &'static str)>,
    /// The calls that an operator has taken over, each with the inbox item of that request.
    pub(crate) taken_over: Vec<(Call, u64)>,
    /// The runs that got an unreadable signal from a program, until a person has closed its review.
    pub(crate) unreadable: Vec<RunId>,
    pub(crate) pauses: Vec<Pause>,
    pub(crate) saga_pause: Option<SagaPause>,
    pub(crate) rewinds: Vec<RewindPreview>,
    pub(crate) messages: Vec<Sent>,
    pub(crate) bound_signals: Vec<BoundSignal>,
    pub(crate) state_cancels: Vec<StateCancel>,
    /// Runs whose timer expired before a person answered, each with its journal length at that time.
    pub(crate) late_answers: Vec<(RunId, u64)>,
    pub(crate) second_answers: Vec<SecondAnswer>,
    /// The waits and reviews that the simulated operator or sender has already responded to or chosen to ignore.
    pub(crate) handled: BTreeSet<(RunId, Topic)>,
    /// The competing runs, and all runs that they have started.
    pub(crate) competitors: BTreeSet<RunId>,
    pub(crate) limited: Vec<LimitedAttempt>,
    pub(crate) downtime: Option<Downtime>,
    /// The start of the latest attempt under each circuit breaker.
    pub(crate) breaker_attempts: BTreeMap<&'static str, Timestamp>,
    /// The runs that have made calls, each with the generation of the worker that committed its last call.
    pub(crate) active: HashMap<RunId, Generation>,
    pub(crate) rollout: Rollout,
    pub(crate) has_rolled_back: bool,
    /// Empty until an old worker has started.
    pub(crate) old_definitions: Vec<DefinitionRow>,
    /// The new worker that started last.
    pub(crate) new_worker: Option<WorkerId>,
    /// The runs that an old worker has left to another one, until they continue or are quarantined.
    pub(crate) handed_over: BTreeSet<RunId>,
    /// The runs that are quarantined for a crash loop, until the operator retries them.
    pub(crate) crash_loops: Vec<RunId>,
    /// The generation whose workers must stop cleanly.
    pub(crate) stopping: Option<Generation>,
    /// The call whose attempt that stop cuts off at the end of a budget, and the length of its run's journal.
    pub(crate) out_of_budget: Option<(Call, u64)>,
    pub(crate) restarts: u32,
    pub(crate) archived: Vec<RunSnapshot>,
    /// The invariants ignore delays until this time, because a lost worker, a pause or an outage explains them.
    pub(crate) delays_allowed_until: Option<Timestamp>,
    /// The time to which the clock last jumped, to simulate an expired deadline.
    pub(crate) jumped_to: Option<Timestamp>,
    pub(crate) killed: Vec<Killed>,
    /// Whether workers claim runs and take keys as part of their writes. Otherwise they behave as they do when they are
    /// full, or on a store without that support.
    pub(crate) has_direct_claims: bool,
    /// Whether a sweep is among the events.
    pub(crate) has_sweeps: bool,
    pub(crate) second_run: SecondRun,
}

/// What a second run with the same inputs has learned about the steps' checks.
#[derive(Debug, Default)]
pub(crate) struct SecondRun {
    /// The steps that the first run has undone.
    pub(crate) undone: BTreeSet<String>,
    /// Those of them whose checks the second run has called.
    pub(crate) checked: BTreeSet<String>,
    pub(crate) mistake: Option<String>,
}

/// The shortest delay that must follow a failed attempt.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Backoff {
    pub(crate) since: Timestamp,
    pub(crate) delay: Duration,
    /// The length of the journal before the failure was recorded.
    pub(crate) length: u64,
}

/// A worker that the store knows to be dead, and the call whose request it had in flight.
#[derive(Debug, Clone)]
pub(crate) struct Killed {
    pub(crate) worker: WorkerId,
    pub(crate) call: Call,
    pub(crate) lease_end: Timestamp,
}

/// The requests of one call, as the provider saw them.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    /// When the request took effect, and its output.
    pub(crate) applied: Option<(Timestamp, Payload)>,
    /// The times of attempts that definitely failed while no other attempt could take effect.
    pub(crate) failed: Vec<Timestamp>,
    /// The reports that were sent. Each is the index of a failed attempt, or `None` for a report of success.
    pub(crate) reported: BTreeSet<Option<usize>>,
    /// Whether any report reached the run's inbox.
    pub(crate) has_settled: bool,
    pub(crate) losses: u64,
    /// Whether the provider has reported that an accepted undo has failed.
    pub(crate) has_failed_undo: bool,
}

/// A wait or a review of a run, to which a simulated sender or operator can respond.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Topic {
    Wait(CallNumber),
    Review(u32),
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Pause {
    pub(crate) run: RunId,
    /// When it was accepted. The journal may record it much later.
    pub(crate) since: Timestamp,
    /// Whether the workers have had time to process it.
    pub(crate) is_effective: bool,
    /// Whether the operator has chosen how it ends.
    pub(crate) is_handled: bool,
    pub(crate) is_cancelled: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct SagaPause {
    pub(crate) definition: DefinitionRow,
    pub(crate) since: Timestamp,
    pub(crate) until: Timestamp,
}

/// A period in which the service of a circuit breaker is down.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Downtime {
    pub(crate) breaker: &'static str,
    pub(crate) since: Timestamp,
    pub(crate) until: Timestamp,
    /// The event that has started it.
    pub(crate) kind: Kind,
}

/// A message that a run accepted.
#[derive(Debug, Clone)]
pub(crate) struct Sent {
    pub(crate) run: RunId,
    pub(crate) item: u64,
    pub(crate) message: usize,
    pub(crate) id: String,
    /// Whether a rewind has dropped it, so that it must be resent.
    pub(crate) is_dropped: bool,
}

/// A wait that a person has answered just after a program had sent its signal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SecondAnswer {
    pub(crate) run: RunId,
    pub(crate) wait: CallNumber,
    /// The signal's number in the inbox.
    pub(crate) signal: u64,
}

/// A signal that the handle of a typed state has posted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BoundSignal {
    pub(crate) run: RunId,
    pub(crate) item: u64,
    pub(crate) binding: Binding,
    /// Whether its sender was told that it applies. `None` if the sender had to wait for a worker.
    pub(crate) applies: Option<bool>,
}

/// A cancel that the handle of a typed state has posted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StateCancel {
    pub(crate) run: RunId,
    pub(crate) item: u64,
    /// The number of calls that the run had made when its state was read.
    pub(crate) calls: usize,
}

/// A limit, and the value of a call's `limit_key` if its step has one.
pub(crate) type KeyedLimit = (Limit, Option<String>);

#[derive(Debug, Clone)]
pub(crate) struct LimitedAttempt {
    pub(crate) limit: KeyedLimit,
    pub(crate) worker: u32,
    pub(crate) began: Timestamp,
    pub(crate) ended: Option<Timestamp>,
}

/// The version of the code that a worker runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Generation {
    Old,
    New,
}

/// The stage of a rolling deploy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) enum Rollout {
    /// The execution has had no old workers so far.
    #[default]
    None,
    /// Only old workers run, and the deploy is still to come.
    Before,
    /// Only new workers run.
    Deployed,
    /// Old and new workers run, and an old one makes the next claim.
    Overlap,
    /// Only old workers run again.
    RolledBack,
}

impl Rollout {
    /// Returns the generations that must have a worker. The first one starts runs.
    pub(crate) fn generations(self) -> &'static [Generation] {
        match self {
            Rollout::None | Rollout::Deployed => &[Generation::New],
            Rollout::Before | Rollout::RolledBack => &[Generation::Old],
            Rollout::Overlap => &[Generation::New, Generation::Old],
        }
    }
}

impl Record {
    pub(crate) fn allow_delays_until(&mut self, until: Timestamp) {
        self.delays_allowed_until = self.delays_allowed_until.max(Some(until));
    }

    pub(crate) fn downtime_at(&self, now: Timestamp) -> Option<Downtime> {
        self.downtime.filter(|downtime| downtime.until > now)
    }

    /// Returns the killed workers whose leases have not ended yet.
    pub(crate) fn killed_at(&self, now: Timestamp) -> Vec<Killed> {
        self.killed.iter().filter(|killed| killed.lease_end > now).cloned().collect()
    }

    /// Whether a pause, a discrepancy or a deploy may currently delay runs.
    pub(crate) fn may_delay_runs(&self) -> bool {
        let has_pause = !self.pauses.is_empty() || self.saga_pause.is_some();
        let has_discrepancy = !self.missing.is_empty() || !self.ambiguous.is_empty();
        let is_deploy_unfinished = matches!(self.rollout, Rollout::Overlap | Rollout::RolledBack);
        has_pause || has_discrepancy || is_deploy_unfinished
    }

    /// Whether a worker of this generation may claim runs of this definition at the current stage of the deploy.
    pub(crate) fn is_served_by(&self, generation: Generation, definition: &DefinitionRow) -> bool {
        if !self.rollout.generations().contains(&generation) {
            return false;
        }
        let is_known_to_old = self.old_definitions.contains(definition);
        match generation {
            Generation::Old => is_known_to_old,
            // During an overlap, new workers leave to old ones every run that those can execute. An overlap can begin
            // before the first old worker has told which sagas it has. Until then, new workers claim nothing.
            Generation::New if self.rollout == Rollout::Overlap => !self.old_definitions.is_empty() && !is_known_to_old,
            Generation::New => true,
        }
    }

    /// Whether any worker may claim this run at the current stage of the deploy.
    pub(crate) fn can_be_claimed(&self, row: &RunRow) -> bool {
        let is_paused = self.saga_pause.as_ref().is_some_and(|pause| pause.definition == row.definition);
        let is_left_to_new = row.quarantined.is_some() && self.rollout == Rollout::RolledBack;
        if is_paused || is_left_to_new {
            return false;
        }
        self.rollout.generations().iter().any(|generation| self.is_served_by(*generation, &row.definition))
    }

    /// Hashes the parts of the record that can affect the future. Runs are hashed by position, because their IDs differ
    /// between schedules.
    pub(crate) fn digest(&self, runs: &[RunId], has_turns: bool) -> u64 {
        let position = |id: &RunId| runs.iter().position(|run| run == id);
        let mut parts: Vec<u64> = Vec::new();
        for ((run, call), requests) in &self.provider {
            let failures = (position(run), call, requests.failed.len());
            if !requests.failed.is_empty() {
                parts.push(hash(("failed", failures)));
            }
            // Reports matter in an endless saga, because their deduplication IDs carry over to later turns.
            if has_turns && requests.has_settled {
                parts.push(hash(("settled", failures)));
            }
        }
        for missing @ (run, call) in &self.missing {
            parts.push(hash(("missing", position(run), call, self.only_disputed.contains(missing))));
        }
        parts.extend(self.needs_review.iter().map(|((run, call), _)| hash(("review", position(run), call))));
        for (name, calls) in [("unclaimed", &self.unclaimed), ("uncounted", &self.uncounted), ("kept", &self.kept)] {
            parts.extend(calls.iter().map(|(run, call)| hash((name, position(run), call))));
        }
        for Pause { run, is_effective, is_handled, is_cancelled, .. } in &self.pauses {
            parts.push(hash(("pause", position(run), is_effective, is_handled, is_cancelled)));
        }
        for (run, topic) in &self.handled {
            // Review numbers depend on the run's history, which is irrelevant here.
            let wait = if let Topic::Wait(call) = topic { Some(call) } else { None };
            parts.push(hash(("handled", position(run), wait)));
        }
        parts.extend(self.late_answers.iter().map(|(run, _)| hash(("late", position(run)))));
        parts.extend(self.second_answers.iter().map(|answer| hash(("second", position(&answer.run), answer.wait))));
        parts.extend(self.archived.iter().map(|run| hash(("archived", position(&run.id)))));
        parts.extend(self.unreadable.iter().map(|run| hash(("unreadable", position(run)))));
        parts.extend(self.bound_signals.iter().map(|bound| hash(("bound", position(&bound.run), bound.applies))));
        parts.extend(self.state_cancels.iter().map(|cancel| hash(("cancel", position(&cancel.run), cancel.calls))));
        parts.sort_unstable();
        let paused_saga = self.saga_pause.as_ref().map(|pause| &pause.definition.saga);
        hash((parts, paused_saga, self.rollout, self.restarts, self.has_direct_claims))
    }
}

/// Hashes a value, with the same result in every execution.
pub(crate) fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
