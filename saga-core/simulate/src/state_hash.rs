//! State hashing, which lets the search prune equivalent states.
//!
//! The hash covers only what can affect a run's future. It includes the progress of open attempts, and omits worker
//! IDs, absolute times and the history of settled steps.

use super::choice::Choice;
use super::context::Context;
use super::record::{Call, Killed, Rollout};
use saga_engine::authoring::{CheckResult, FailureReport, StepErrorRecord};
use saga_engine::storage::progress;
use saga_model::decide::Outcome;
use saga_model::decide::once::{self, ClaimRecord};
use saga_model::journal::{
    Attempts, CallState, Cause, ClaimStatus, End, Entry, Holder, Phase, ReviewKind, Run, RunPhase, StepState,
    StepStatus, ValueKind, WaitKind,
};
use saga_model::key::UsedForms;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::breakers::StoredBreaker;
use saga_store::limits::LONGEST_BATCH;
use saga_store::registers::RegisterPage;
use saga_store::{InboxItem, LeaseAction, NewEntry, RunRow};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;

impl Context {
    /// Hashes the whole simulation when `run` reaches a choice point, or returns 0 if no hash is needed. `pending`
    /// holds the entries that the run's worker has not committed yet.
    pub(crate) async fn state_hash(&self, run: RunId, label: &str, pending: &[NewEntry]) -> u64 {
        if !self.chooser.needs_state_hash() {
            return 0;
        }
        self.hash_state(run, label, pending).await
    }

    /// Like [`Context::state_hash`], before the commit of `pending`. `then` is the lease action of an append.
    pub(crate) async fn state_hash_before_commit(
        &self,
        run: RunId,
        description: &str,
        pending: &[NewEntry],
        then: Option<LeaseAction>,
    ) -> u64 {
        // A run that queues at a limit commits twice without entries: it keeps its lease, and then releases it. Only
        // the lease action differs, and two equal hashes would look like a loop.
        let label = match then {
            Some(LeaseAction::Release(_)) if pending.is_empty() => "a release",
            _ => description,
        };
        self.state_hash(run, label, pending).await
    }

    /// Like [`Context::state_hash`], even if the next choice point needs no hash.
    pub(crate) async fn hash_state(&self, run: RunId, label: &str, pending: &[NewEntry]) -> u64 {
        let rows = self.run_rows().await;
        let run_ids: Vec<String> = rows.iter().map(|row| row.run.to_string()).collect();
        let mut state = StateHasher { run_ids: &run_ids, now: self.now(), context: self, hasher: DefaultHasher::new() };
        state.add((label, rows.iter().position(|row| row.run == run), self.world.digest(&run_ids)));
        if let Some(env) = &self.real_env {
            state.add((env.digest(), self.chooser.has_taken(|choice| choice == Choice::Slow)));
        }
        if self.is_scheduled
            && let Some(schedules) = self.store.schedules()
        {
            for schedule in schedules.schedules_from("", 1).await.unwrap_or_default() {
                state.until(schedule.due);
                state.add(schedule.waits_for.is_some());
            }
        }
        if self.has_events {
            self.hash_events(&mut state, &rows).await;
        }
        if let Some(registers) = self.store.registers()
            && self.sagas.has_once()
        {
            let claims = registers.registers_from(once::REGISTER_PREFIX, LONGEST_BATCH).await.unwrap_or_default();
            state.claim_registers(&claims);
        }
        // A step that resumes from a checkpoint may have a bug, such as an import that skips a row. It still ends with
        // the same journal and effects as a correct one, and only the test's checks see the rows. Hashing the position
        // of the fault keeps such an execution from being pruned before its end.
        let partial_attempt = self.chooser.position_of(Choice::DieAfterCheckpoint);
        state.add(partial_attempt);
        // Until another worker has claimed the run, only its register shows how far a dead worker's attempt had come.
        if partial_attempt.is_some()
            && let Some(registers) = self.store.registers()
        {
            let page = RegisterPage::read(registers, progress::REGISTER_PREFIX, None).await;
            page.iter().flat_map(|page| &page.entries).for_each(|(_, text)| state.text(text.as_bytes()));
        }
        state.provider_faults();
        state.add((self.chooser.frozen_work(), self.chooser.was_cancelled()));
        for (number, _) in self.messages.iter().enumerate().filter(|(_, message)| message.times.is_some()) {
            state.add(self.chooser.arrivals(number));
        }
        for row in &rows {
            let uncommitted = if row.run == run { pending } else { &[] };
            // The claim count matters only for detecting a crash loop, so hash it coarsely.
            state.add((row.quarantined.is_some(), row.claims / 3));
            if row.run != run {
                state.until(row.due);
            }
            let inbox = self.store.inbox(row.run, 0, u32::MAX).await.unwrap_or_default();
            let _ = self.with_run(row.run, |folded| state.run(folded, uncommitted, &inbox)).await;
        }
        if rows.is_empty() {
            // The run is being created.
            pending.iter().for_each(|entry| state.add(entry.kind));
        }
        state.hasher.finish()
    }

    /// Hashes the state that only events change: killed workers, outages, breakers and non-blocking reviews.
    async fn hash_events(&self, state: &mut StateHasher<'_>, rows: &[RunRow]) {
        let ids: Vec<RunId> = rows.iter().map(|row| row.run).collect();
        let position = |run: RunId| ids.iter().position(|id| *id == run);
        state.add(self.record().digest(&ids, self.definitions.values().any(|definition| definition.is_endless())));
        let killed = self.record().killed_at(self.now());
        for Killed { call: (run, call), lease_end, .. } in killed {
            state.add((position(run), call));
            state.until(Some(lease_end));
        }
        let downtime = self.record().downtime_at(self.now());
        state.add(downtime.map(|downtime| (downtime.breaker, downtime.kind)));
        state.until(downtime.map(|downtime| downtime.until));
        if let Some(registers) = self.store.registers() {
            for breaker in self.sagas.breakers() {
                let stored = StoredBreaker::read(registers, breaker.name, self.now()).await;
                let outage = stored.ok().and_then(|stored| stored.outage);
                state.add(outage.map(|outage| (outage.is_recovering, outage.held)));
            }
        }
        // Non-blocking reviews are not in any journal.
        let reviews = self.open_reviews().await.into_iter();
        let non_blocking = reviews.filter(|review| ReviewKind::of(review.review).is_non_blocking());
        let mut non_blocking: Vec<_> = non_blocking.map(|review| (position(review.run), review.review)).collect();
        non_blocking.sort_unstable();
        state.add(non_blocking);
    }
}

struct StateHasher<'a> {
    /// The run IDs, which differ between schedules and are hashed by position.
    run_ids: &'a [String],
    now: Timestamp,
    context: &'a Context,
    hasher: DefaultHasher,
}

impl StateHasher<'_> {
    fn add(&mut self, value: impl Hash) {
        value.hash(&mut self.hasher);
    }

    /// Hashes the remaining time on a logarithmic scale, because small differences in a long wait do not matter.
    fn until(&mut self, until: Option<Timestamp>) {
        self.add(until.map(|until| until.since(self.now).as_secs().checked_ilog2()));
    }

    /// Hashes the elapsed time on the same scale.
    fn since(&mut self, since: Option<Timestamp>) {
        self.add(since.map(|since| self.now.since(since).as_secs().checked_ilog2()));
    }

    fn provider_faults(&mut self) {
        let record = self.context.record();
        let run_ids = self.run_ids;
        let position = |(run, call): Call| (run_ids.iter().position(|id| *id == run.to_string()), call);
        record.faults.in_progress().for_each(|(call, _)| self.add(("in progress", position(call))));
        for stored in &record.faults.stored {
            self.add((position(stored.call), stored.phase, stored.class, stored.is_marked));
        }
        record.faults.forgotten.iter().for_each(|(call, phase, _)| self.add(("forgotten", position(*call), phase)));
    }

    fn holder(&self, holder: Holder) -> (Option<usize>, CallNumber) {
        (self.run_ids.iter().position(|id| *id == holder.run.to_string()), holder.call)
    }

    /// Omits the names, which can depend on run IDs. The holder determines the name.
    fn claim_registers(&mut self, registers: &[(String, String)]) {
        let records = registers.iter().filter_map(|(_, text)| serde_json::from_str::<ClaimRecord>(text).ok());
        let mut claims = Vec::from_iter(records.map(|record| {
            let next_holders = Vec::from_iter(record.next_holders.iter().map(|next| self.holder(*next)));
            (self.holder(record.holder), next_holders, record.until <= self.now)
        }));
        claims.sort_unstable();
        self.add(claims);
    }

    fn claim(&mut self, run: &Run, call: CallNumber, step: &StepState) {
        let Some(claim) = run.claim(call) else { return };
        self.add((discriminant(&claim.status), run.is_void(call)));
        match claim.status {
            ClaimStatus::Requested { released } => {
                self.add(released.map(|holder| self.holder(holder)));
                // The wait for a holder is limited.
                self.since(Some(step.intended));
            }
            ClaimStatus::Denied { holder, in_progress, can_unwind } => {
                self.add((self.holder(holder), in_progress, can_unwind))
            }
            ClaimStatus::Duplicate { holder } => self.add(self.holder(holder)),
            ClaimStatus::Taken | ClaimStatus::Released => {}
        }
    }

    /// Hashes the bytes, with each run ID in them replaced by the position of its run.
    fn text(&mut self, bytes: &[u8]) {
        let text = std::str::from_utf8(bytes).unwrap_or_default();
        if !self.run_ids.iter().any(|id| text.contains(id)) {
            return self.add(bytes);
        }
        let mut normalized = text.to_owned();
        for (number, id) in self.run_ids.iter().enumerate() {
            normalized = normalized.replace(id, &format!("run {number}"));
        }
        self.add(normalized);
    }

    fn payload(&mut self, payload: &Payload) {
        self.text(payload.bytes());
    }

    /// Hashes a value that the steps produce or receive. In a real environment, it may hold IDs and times that differ
    /// between schedules. It is then left out, because it follows from that environment's history and the signals.
    fn derived(&mut self, payload: &Payload) {
        if self.context.real_env.is_none() {
            self.payload(payload);
        }
    }

    /// Hashes the run as it will be once its `pending` entries are committed.
    fn run(&mut self, run: &Run, pending: &[NewEntry], inbox: &[InboxItem]) {
        if pending.is_empty() {
            return self.journal_state(run, inbox);
        }
        let mut run = run.clone();
        for entry in pending {
            match Entry::from_stored(&entry.body) {
                Ok(read) if read.stored_pieces(&entry.body).is_none() && run.apply(&read, self.now).is_ok() => {}
                // The entry is incomplete or cannot be applied to the run, so hash its raw bytes.
                _ => self.text(&entry.body),
            }
        }
        self.journal_state(&run, inbox);
    }

    fn journal_state(&mut self, run: &Run, inbox: &[InboxItem]) {
        match &run.phase {
            RunPhase::Forward => self.forward(run),
            RunPhase::Unwinding(cause) => self.cause(cause),
            RunPhase::Ended(end) => {
                self.add(discriminant(end));
                match end {
                    End::Completed { output } => self.derived(output),
                    End::Refused { error } => self.payload(error),
                    _ => {}
                }
            }
        }
        if self.context.real_env.is_some() {
            for call in &run.calls {
                if let CallState::Wait(wait) = call {
                    self.add(wait.ended.as_ref().map(|signal| signal.as_ref().map(Payload::bytes)));
                }
            }
        }
        let is_forward = run.phase == RunPhase::Forward;
        // Signals are not consumed after the body has ended.
        let unread = inbox.iter().filter(|item| is_forward || !item.body.starts_with(b"{\"signal\""));
        unread.filter(|item| !run.inbox_taken.contains(&item.number)).for_each(|item| self.text(&item.body));
        run.held.iter().for_each(|held| self.payload(held));
        self.add((run.released, run.paused().is_some()));
        // The code that started a run determines its inputs, the answers of `since`, and the workers that can claim it.
        let depends_on_starter = self.context.record().rollout != Rollout::None && run.ended().is_none();
        if depends_on_starter {
            self.add((run.version, run.fingerprint));
        }
        if run.turn > 1 || depends_on_starter {
            self.payload(&run.inputs);
        }
        if let Some(review) = run.open_review() {
            self.add((review.call, review.reason.name(), review.actions.len()));
        }
        run.steps().for_each(|(call, step)| self.step(run, call, step));
        // Outcomes that the worker has not committed yet.
        for (call, outcome) in self.context.chooser.ended(run.id) {
            if run.step(call).is_some_and(|step| step.running().is_some()) {
                self.add((call, discriminant(&outcome)));
                self.outcome(&outcome);
            }
        }
        // The order of the unsettled steps determines the order of their undos.
        run.unsettled_steps().for_each(|(call, _)| self.add(call));
    }

    /// Hashes the state that matters only while the body is running.
    fn forward(&mut self, run: &Run) {
        self.add((run.cancel.is_some(), run.calls.len()));
        self.until(run.deadline);
        run.open_undos().for_each(|(call, _)| self.add(call));
        // Replay delivers results in this order.
        let mut settled: Vec<(u64, usize)> =
            run.calls.iter().enumerate().filter_map(|(number, call)| Some((call.settled()?, number))).collect();
        settled.sort_unstable();
        settled.into_iter().for_each(|(_, number)| self.add(number));
        for call in &run.calls {
            match call {
                CallState::Step(_) => {}
                CallState::Wait(wait) => {
                    match &wait.kind {
                        WaitKind::Signal { name, .. } => self.add(name),
                        WaitKind::Sleep { .. } => self.add("sleep"),
                    }
                    match &wait.ended {
                        Some(payload) => {
                            self.add(payload.is_some());
                            payload.iter().for_each(|payload| self.payload(payload));
                        }
                        None => self.until(wait.until),
                    }
                }
                // Random values are ignored. A recorded time matters, because the body may compare it.
                CallState::Value(value) => {
                    self.add(value.kind());
                    let time = if value.kind() == ValueKind::Now { value.value.read::<Timestamp>().ok() } else { None };
                    self.add(time.map(|time| time.since(run.started).as_secs().checked_ilog2()));
                }
            }
        }
    }

    fn cause(&mut self, cause: &Cause) {
        match cause {
            Cause::Refused { error, .. } => self.payload(error),
            Cause::Cancelled { .. } => self.add("cancelled"),
            Cause::DeadlineExceeded => self.add("deadline"),
            Cause::Decided { .. } => self.add("decided"),
        }
    }

    fn step(&mut self, run: &Run, call: CallNumber, step: &StepState) {
        let is_settled = step.undone.is_some() || step.consumed_by.is_some() || step.kept;
        self.add((&step.step, step.consumed_by, step.undone.is_some(), step.kept, step.neutralise));
        self.add(step.child.map(|child| (child.recalled, child.gone)));
        self.add((run.has_lost(call), run.is_kept_by_operator(call)));
        self.claim(run, call, step);
        if !is_settled && let Some(checkpoint) = run.checkpoint(call) {
            self.payload(checkpoint);
        }
        if self.context.has_events && self.context.breaker_of(run, call).is_some() {
            self.add(run.breaker_wait(call).map(|wait| wait.pass.is_some()));
            // A failure that the breaker excuses changes nothing else in the hash. Without the number of attempts, a
            // series of such failures would look like a loop.
            self.add(run.delayed_since(call).map(|_| step.forward.started + step.check.started + step.undo.started));
        }
        let is_forward = run.phase == RunPhase::Forward;
        match &step.status {
            StepStatus::Done { .. } if is_settled && !is_forward => {}
            StepStatus::Done { output, .. } => {
                self.derived(output);
                self.derived(&step.inputs);
            }
            StepStatus::Failed { .. } if !is_forward || run.duplicate_of(call).is_some() => self.add("failed"),
            StepStatus::Failed { error: StepErrorRecord::Failed(error) } => self.payload(error),
            StepStatus::Failed { error: StepErrorRecord::Unanswered(message) } => self.add(message),
            StepStatus::Open => {
                let contract = self.context.contract_named(run, &step.step);
                self.derived(&step.inputs);
                self.attempts(&step.forward);
                self.attempts(&step.check);
                let used = run.key_forms(call, Phase::Forward);
                self.add((step.doubt.is_some(), step.first_unknown.is_some(), used.items, used.conflict));
                self.add(run.is_still_pending(call));
                self.first_writes(&used);
                if contract.and_then(|contract| contract.verification).is_some_and(|known| known.declares_settle()) {
                    self.since(step.doubt);
                }
                if contract.is_some_and(|contract| contract.within.is_some()) {
                    self.since(Some(step.intended));
                }
                self.add(self.context.chooser.has_disturbed((run.id, call, Phase::Forward)));
            }
        }
        // The undo attempts of a settled or failed step do not affect the future.
        if !is_settled && !matches!(step.status, StepStatus::Failed { .. }) {
            self.attempts(&step.undo);
            self.add([Phase::Forward, Phase::Undo].map(|phase| run.converted(call, phase) == Default::default()));
            self.first_writes(&run.key_forms(call, Phase::Undo));
            self.add(self.context.chooser.has_disturbed((run.id, call, Phase::Undo)));
        }
    }

    /// Omits the digests, which depend on run IDs. The world has the requests that were delivered.
    fn first_writes(&mut self, used: &UsedForms) {
        let contents = used.first_writes.iter().filter_map(|write| write.content);
        // Only these can make a retry open a review.
        for write in contents.filter(|write| write.is_shared || write.lookups.is_some()) {
            self.add((write.is_shared, write.lookups.is_some()));
        }
    }

    fn outcome(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Done(output) => self.derived(output),
            Outcome::Found(found) => {
                self.add(discriminant(found));
                if let CheckResult::Applied(output) = found {
                    self.derived(output);
                }
            }
            Outcome::Failed(report, error) | Outcome::Deferred(report, error, _) => {
                self.failure(report, error.as_ref());
            }
            Outcome::Undone | Outcome::Interrupted => {}
            // Hash an unknown variant in full. At worst, that keeps two equivalent states apart.
            other => self.add(format!("{other:?}")),
        }
    }

    fn failure(&mut self, FailureReport { class, code, .. }: &FailureReport, error: Option<&Payload>) {
        self.add((class, code));
        error.into_iter().for_each(|error| self.payload(error));
    }

    fn attempts(&mut self, attempts: &Attempts) {
        let Attempts { started: _, failed, lost, running, again, last, look, urge: retry_cause } = attempts;
        self.add((failed, lost, running, look.as_ref().map(discriminant), discriminant(retry_cause)));
        self.until(*again);
        if let Some((report, error)) = last.as_deref() {
            self.failure(report, error.as_ref());
        }
    }
}
