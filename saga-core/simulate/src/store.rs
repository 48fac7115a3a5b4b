//! The store as one simulated worker sees it.
//!
//! Each commit is a choice point at which the worker can die or freeze, the store can fail, or an event can occur. The
//! same faults can hit a write to the register of a `once` claim.
//!
//! Requests are then forwarded to the store that all workers share.

use super::choice::Choice;
use super::context::Context;
use super::events::restores::{self, CommitFate};
use super::events::{self, deploys, handovers};
use super::invariants::{self, Commit, quarantines};
use super::real_env::transaction::Transaction;
use super::real_env_reduction;
use super::record::{Generation, Killed, Rollout};
use super::reduction;
use saga_model::decide::once::{self, ClaimRecord};
use saga_model::definition::Definition;
use saga_model::journal::{Holder, Reason};
use saga_store::backend::{Operation, Outcome};
use saga_store::registers::families::KNOWN_SERVER;
use saga_store::wrappers::signatures::*;

/// The delay of a late write to a register. It lets another run write the register first.
const LATE_SWAP: Duration = Duration::from_millis(20);

type CommitResults = Result<Vec<Result<Outcome, Refused>>, StoreError>;

pub(crate) struct SimulatedStore {
    pub(crate) context: Arc<Context>,
    pub(crate) worker: u32,
    pub(crate) generation: Generation,
    /// The transaction in the user's own store that commits with this store's only append.
    pub(crate) transaction: Option<Transaction>,
}

impl SimulatedStore {
    pub(crate) fn new(context: Arc<Context>, worker: u32, generation: Generation) -> SimulatedStore {
        SimulatedStore { context, worker, generation, transaction: None }
    }

    async fn commit_each(&self, writes: Vec<Operation>) -> CommitResults {
        if !self.context.has_events {
            return self.commit_with_faults(writes, None, &|| ()).await;
        }
        // Commit one at a time, so that events can occur between the writes of different runs.
        let mut results = Vec::new();
        for write in writes {
            match self.commit_with_faults(vec![write], None, &|| ()).await {
                Ok(result) => results.extend(result),
                Err(error) if results.is_empty() => return Err(error),
                Err(_) => break,
            }
        }
        Ok(results)
    }

    /// Commits an append, together with the start of the next turn if there is one. Calls `effect` on success.
    pub(crate) async fn commit_append(
        &self,
        append: Append,
        next_turn: Option<NewRun>,
        effect: &(impl Fn() + Sync),
    ) -> Result<Result<Written, Refused>, StoreError> {
        let mut results = self.commit_with_faults(vec![Write::Append(append).into()], next_turn, effect).await?;
        let result = results.pop().map(|result| result.and_then(Outcome::into_written));
        result.ok_or_else(|| StoreError::Unavailable("the simulated store returned no result".to_owned()))
    }

    /// Chooses a fault or an event for a commit, and acts it out. Calls `effect` if the first write succeeds.
    async fn commit_with_faults(
        &self,
        writes: Vec<Operation>,
        next_turn: Option<NewRun>,
        effect: &(impl Fn() + Sync),
    ) -> CommitResults {
        let commit = async |writes: Vec<Operation>| {
            if let Some(refused) = self.commit_transaction(&writes).await? {
                return Ok(vec![Err(refused)]);
            }
            let results = self.write(writes, next_turn.clone()).await?;
            if matches!(results.first(), Some(Ok(_))) {
                effect();
            }
            Ok(results)
        };
        let context = &self.context;
        let commit_and_wake = async |writes| {
            let written = commit(writes).await;
            context.chooser.wake_driver.notify_one();
            written
        };
        context.chooser.gate(self.worker).await;
        let first = writes.first().and_then(Operation::as_write);
        // The store was restored, and the recovery is not stored yet: see `events::restores`.
        if context.backups().is_some_and(|backups| backups.unnoticed.is_some()) {
            match restores::fate_of_commit(context, &writes).await {
                CommitFate::Continues => return commit_and_wake(writes).await,
                CommitFate::IsLast => drop(commit(writes).await?),
                CommitFate::IsTooLate => {}
            }
            restores::start_late(context).await;
            return context.chooser.die(self.worker).await;
        }
        let (run, entries, then) = match first {
            Some(Write::Create(new)) => (new.run, &new.entries, None),
            Some(Write::Append(append)) if self.is_choice_point(append) => {
                (append.run, &append.entries, Some(append.then))
            }
            _ => return commit_and_wake(writes).await,
        };
        let description = describe_entries(entries) + describe_extras(writes.first().and_then(Operation::extras));
        let definition = context.definition(run).await;
        let mut options = self.options(first, definition);
        if context.has_events
            && let Some(Write::Append(append)) = first
        {
            reduction::filter_commit_faults(context, append, &mut options);
            options.extend(events::before_commit(context, append).await);
        }
        real_env_reduction::filter_commit(context, run, self.transaction.is_some(), &mut options).await;
        if context.restores() == 0 {
            options.extend(restores::options(context));
        }
        let state = context.state_hash_before_commit(run, &description, entries, then).await;
        let choice = context.chooser.at(format!("worker {} commits {description}", self.worker), options, state).await;
        if matches!(choice, Choice::DieBefore | Choice::DieAfter | Choice::Freeze) {
            context.allow_delays_of_lost_worker();
        }
        match choice {
            Choice::DieBefore => return context.chooser.die(self.worker).await,
            Choice::DieAfter => {
                commit(writes).await?;
                return context.chooser.die(self.worker).await;
            }
            Choice::StoreFails => return Err(StoreError::Unavailable("simulated".to_owned())),
            Choice::Freeze => {
                context.chooser.freeze(self.worker, context.lease * 3, state);
                context.chooser.gate(self.worker).await;
            }
            Choice::Disconnect => context.disconnect(self.worker).await,
            Choice::Cancel | Choice::Post(_) => context.send(run, choice).await,
            Choice::Deadline if let Some(deadline) = definition.and_then(|definition| definition.deadline) => {
                self.jump_past_deadline(run, deadline).await?;
            }
            Choice::Event(event) => {
                events::perform(context, event).await;
                if choice.is_restore() {
                    return context.chooser.die(self.worker).await;
                }
            }
            _ => {}
        }
        commit_and_wake(writes).await
    }

    fn is_choice_point(&self, append: &Append) -> bool {
        let context = &self.context;
        !context.pace().is_poll(append)
            && !handovers::leaves_run(append)
            && events::is_explored(context, append.run)
            && !context.record().long_retries.skips_commit(append)
    }

    async fn jump_past_deadline(&self, run: RunId, deadline: Duration) -> Result<(), StoreError> {
        let context = &self.context;
        context.clock.skip(deadline + Duration::from_secs(1));
        context.record().jumped_to = Some(context.now());
        // The worker's timers do not see the jump, so excuse their delay.
        context.allow_delays_of_lost_worker();
        if context.has_events {
            context.change();
        }
        // A healthy worker would have renewed its leases in the skipped time.
        if let Some(worker) = context.store.run(run).await?.and_then(|row| row.worker) {
            context.store.renew(&worker, context.lease).await?;
        }
        Ok(())
    }

    /// Writes to the shared store without a fault, records what was written, and checks the invariants.
    async fn write(&self, operations: Vec<Operation>, next_turn: Option<NewRun>) -> CommitResults {
        let context = &self.context;
        let writes: Vec<Write> = operations.iter().filter_map(Operation::as_write).cloned().collect();
        let commit = if context.has_events { self.describe_commit(&writes, next_turn.as_ref()).await } else { None };
        let has_extras = operations.iter().any(|write| write.extras().is_some());
        let outcome = |result: Result<Written, Refused>| result.map(Outcome::Written);
        let results = match (&writes[..], next_turn, context.store.operations()) {
            ([Write::Append(append)], Some(next), _) => {
                let result = context.store.begin_again(append.clone(), next.clone()).await?;
                if result.is_ok() {
                    context.chooser.trace(|trace| trace.add_new_run(context.now(), &next));
                }
                vec![outcome(result)]
            }
            (_, _, Some(store)) if has_extras => {
                store.commit_operations(operations.into_iter().map(|write| self.limit_leases(write)).collect()).await?
            }
            _ => {
                let plain = operations.into_iter().filter_map(Operation::into_write).collect();
                context.store.commit(plain).await?.into_iter().map(outcome).collect()
            }
        };
        for (write, _) in writes.iter().zip(&results).filter(|(_, result)| result.is_ok()) {
            self.note_write(write).await;
        }
        let is_empty_append = |write: &Write| matches!(write, Write::Append(append) if append.entries.is_empty());
        if !writes.iter().all(is_empty_append) {
            context.take_backup();
        }
        context.changed.notify_waiters();
        let written = results.first().cloned().map(|result| result.and_then(Outcome::into_written));
        if let (Some(commit), Some(Ok(Written::Created { .. } | Written::Appended { .. }))) = (commit, written)
            && let Some(violation) = invariants::after_commit(context, &commit).await
        {
            context.chooser.report_violation(violation);
        }
        let deliveries = results.iter().flat_map(|result| match result {
            Ok(Outcome::Delivered(_, deliveries)) => deliveries.as_slice(),
            _ => &[],
        });
        let lessee = deliveries.filter_map(|delivery| delivery.claimed.as_ref()?.row.worker.clone()).next();
        if let Some(worker) = lessee {
            self.note_leases(&worker).await?;
        }
        Ok(results)
    }

    /// Records a write that the store has accepted, and checks the invariants of an append.
    async fn note_write(&self, write: &Write) {
        let context = &self.context;
        context.chooser.trace(|trace| trace.add_write(context.now(), write));
        let Write::Append(append) = write else {
            context.change();
            return;
        };
        context.pace().appended(append, context.now());
        handovers::note_append(context, append);
        if let Some(violation) = invariants::after_append(context, append, self.generation).await {
            context.chooser.report_violation(violation);
        }
    }

    /// During a deploy, the simulator decides which worker claims a run. A worker that does not serve all runs then
    /// claims none in its commits, as if it were full.
    fn limit_leases(&self, operation: Operation) -> Operation {
        let serves_all = self.context.record().rollout.generations() == [self.generation];
        if serves_all {
            return operation;
        }
        let (Some(write), Some(extras)) = (operation.as_write(), operation.extras()) else { return operation };
        let mut extras = extras.clone();
        extras.claim.iter_mut().for_each(|claim| claim.capacity = 0);
        Operation::with_extras(write.clone(), extras)
    }

    /// Records that this worker has leased runs.
    async fn note_leases(&self, worker: &WorkerId) -> Result<(), StoreError> {
        let context = &self.context;
        context.pace().claim(context.now());
        handovers::announce_new_worker(context, self.generation).await?;
        deploys::claimed(context, self.generation);
        // Renew now, because an idle simulated worker does not renew. Other workers would otherwise consider this worker
        // lost, and take its share of a limit.
        if context.has_events && context.sagas.limits().next().is_some() {
            context.store.renew(worker, context.lease).await?;
            context.changed.notify_waiters();
        }
        Ok(())
    }

    /// Summarises a write for the invariants. Runs that a competitor starts in this write become competitors too.
    async fn describe_commit(&self, writes: &[Write], next_turn: Option<&NewRun>) -> Option<Commit> {
        let context = &self.context;
        let (run, entries, previous) = match writes.first()? {
            Write::Create(new) => (new.run, &new.entries, None),
            Write::Append(append) => {
                if !events::is_explored(context, append.run) {
                    let started = append.relatives.iter().filter_map(|write| match write {
                        RelatedWrite::Begin(new) => Some(&**new),
                        RelatedWrite::Tell(_) => None,
                    });
                    context.record().competitors.extend(started.chain(next_turn).map(|new| new.run));
                }
                (append.run, &append.entries, context.store.run(append.run).await.ok()?.map(|row| row.updated))
            }
            Write::Post(_) => return None,
        };
        if entries.is_empty() {
            return None;
        }
        let entries = entries.iter().map(|entry| (entry.kind, entry.call)).collect();
        Some(Commit { run, entries, previous, generation: self.generation })
    }

    /// Claims due runs, and the runs of killed workers. Those keep their shares of limits until their leases end.
    async fn claim_with_takeovers(&self, claim: Claim) -> Result<Vec<Claimed>, StoreError> {
        let store = &self.context.store;
        let now = self.context.now();
        let killed = self.context.record().killed_at(now);
        for Killed { worker, .. } in &killed {
            store.renew(worker, Duration::ZERO).await?;
        }
        let mut claimed = store.claim(claim).await?;
        for Killed { worker, lease_end, .. } in &killed {
            store.renew(worker, lease_end.since(now)).await?;
            let taken = claimed.iter_mut().filter(|claimed| claimed.lost_by.as_ref() == Some(worker));
            taken.for_each(|claimed| claimed.due = *lease_end);
        }
        Ok(claimed)
    }

    /// Chooses a fault for a write to the register of a `once` claim, and acts it out.
    async fn swap_with_faults(
        &self,
        verb: &str,
        holder: Holder,
        swap: impl Future<Output = Result<bool, StoreError>>,
    ) -> Result<bool, StoreError> {
        let context = &self.context;
        let description = format!("{verb} the `once` claim of call {}", holder.call);
        let mut options = vec![
            Choice::Go,
            Choice::Late,
            Choice::DieBefore,
            Choice::DieAfter,
            Choice::StoreFails,
            Choice::ReplyLost,
            Choice::Freeze,
        ];
        real_env_reduction::filter_once_claim(context, &mut options);
        let state = context.state_hash(holder.run, &description, &[]).await;
        let choice = context.chooser.at(format!("worker {} {description}", self.worker), options, state).await;
        // After a store error, too, the run waits until its lease ends.
        if !matches!(choice, Choice::Go | Choice::Late) {
            context.allow_delays_of_lost_worker();
        }
        let unavailable = Err(StoreError::Unavailable("simulated".to_owned()));
        match choice {
            Choice::Late => tokio::time::sleep(LATE_SWAP).await,
            Choice::DieBefore => return context.chooser.die(self.worker).await,
            Choice::StoreFails => return unavailable,
            Choice::Freeze => context.chooser.freeze(self.worker, context.lease * 3, state),
            _ => {}
        }
        context.chooser.gate(self.worker).await;
        let swapped = swap.await;
        match choice {
            Choice::DieAfter => context.chooser.die(self.worker).await,
            Choice::ReplyLost => unavailable,
            _ => swapped,
        }
    }

    /// Forwards a request that is not a choice point. It blocks only if the worker is dead or frozen.
    fn gated<'a, T: 'a>(
        &'a self,
        _method: &str,
        request: impl FnOnce(&'a dyn OperatorStore) -> StoreFuture<'a, T> + Send + 'a,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            self.context.chooser.gate(self.worker).await;
            request(&*self.context.store).await
        })
    }

    fn register_store(&self) -> Result<&dyn RegisterStore, StoreError> {
        self.context.store.registers().ok_or_else(|| StoreError::Unavailable("the store has no registers".to_owned()))
    }

    fn options(&self, write: Option<&Write>, definition: Option<&Definition>) -> Vec<Choice> {
        let mut options = vec![Choice::Go, Choice::DieBefore, Choice::DieAfter, Choice::StoreFails];
        let (Some(Write::Append(_)), Some(definition)) = (write, definition) else { return options };
        options.push(Choice::Freeze);
        if reduction::may_disconnect(&self.context, false) {
            options.push(Choice::Disconnect);
        }
        if !self.context.chooser.was_cancelled() {
            options.push(Choice::Cancel);
        }
        if definition.deadline.is_some() && self.can_jump_clock() {
            options.push(Choice::Deadline);
        }
        let signals = definition.signals();
        options.extend(self.context.messages_for(|name| signals.contains(&name)).into_iter().map(Choice::Post));
        options
    }

    /// Whether the clock can skip past the run's deadline without distorting an attempt or a request in flight.
    fn can_jump_clock(&self) -> bool {
        let context = &self.context;
        // An attempt occupies a limit that a competitor needs.
        let is_congested = {
            let record = context.record();
            let is_limit_occupied = record.limited.iter().any(|attempt| attempt.ended.is_none());
            context.has_events && !record.competitors.is_empty() && is_limit_occupied
        };
        // A late request does not see the jump, so it would arrive after its quiet time.
        let nodes = context.definitions.values().flat_map(|saga| saga.nodes);
        let mut steps = nodes.filter_map(|node| node.kind.contract());
        let skips_quiet_time = context.world.has_requests_in_flight()
            && (context.has_events || steps.any(|step| step.verification.is_some()));
        !is_congested && !skips_quiet_time && context.record().faults.in_progress().next().is_none()
    }
}

fn describe_entries(entries: &[NewEntry]) -> String {
    let describe = |entry: &NewEntry| match &entry.step {
        Some(step) => format!("{} of {step}", entry.kind),
        None => entry.kind.to_owned(),
    };
    if entries.is_empty() {
        "its release".to_owned()
    } else {
        entries.iter().map(describe).collect::<Vec<_>>().join(", ")
    }
}

fn describe_extras(extras: Option<&Extras>) -> &'static str {
    match extras {
        Some(Extras { claim: Some(_), .. }) => " with a claim",
        Some(_) => " with its key",
        None => "",
    }
}

wrap_store!(
    #[policies(
        through(gated):
            now, journal, inbox, run, list, reviews, notices, sweep, quarantined, workers, health, paused, journals,
            ended, has_removed_runs, recent_open_runs, runs_matching, query_runs, ended_reviews, describe, trouble,
            supports, renew, leave, is_review_taken;
        // These never block, even if the worker is dead or frozen.
        forward(context.store):
            find, notified, remind, report, described, changed, news, has_one_writer, deduplication;
        trait_default("forwarding it could renumber saved schedules"): runs_by_id, last_entries, open_runs;
        trait_default("only a client calls it"): post_if_unchanged;
        trait_default("it reads through the other methods"): descriptions, key_registers, claim_with_entries;
        trait_default("a simulated worker has no shards, failovers or isolation levels"):
            shards, shard_of_tenant, server_identity, transaction_warning;
    )]
    impl Store for SimulatedStore {
        fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
            Box::pin(async move {
                let results = self.commit_each(writes.into_iter().map(Operation::from).collect()).await?;
                Ok(results.into_iter().map(|result| result.and_then(Outcome::into_written)).collect())
            })
        }

        fn operations(&self) -> Option<&dyn OperationStore> {
            let has_operations = self.context.store.operations().is_some() && self.context.record().has_direct_claims;
            if has_operations { Some(self) } else { None }
        }

        fn begin_again(&self, append: Append, mut next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
            Box::pin(async move {
                if self.context.with_run(append.run, |run| run.turn >= self.context.turns).await.unwrap_or(true) {
                    next.then = LeaseAction::Release(Due::Never);
                    next.head.state = State::Waiting;
                }
                self.commit_append(append, Some(next), &|| ()).await
            })
        }

        fn claim(&self, mut claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
            Box::pin(async move {
                let context = &self.context;
                context.chooser.gate(self.worker).await;
                claim.definitions.retain(|definition| context.record().is_served_by(self.generation, definition));
                let worker = claim.worker.clone();
                let claimed = self.claim_with_takeovers(claim).await?;
                if !claimed.is_empty() {
                    self.note_leases(&worker).await?;
                }
                Ok(claimed)
            })
        }

        fn takes_over_early(&self) -> bool {
            !self.context.record().killed_at(self.context.now()).is_empty()
        }

        fn registers(&self) -> Option<&dyn RegisterStore> {
            Some(self)
        }

        fn quarantine(&self, request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
            Box::pin(async move {
                self.context.chooser.gate(self.worker).await;
                let context = &self.context;
                let rollout = context.record().rollout;
                let is_outdated = self.generation == Generation::Old && rollout != Rollout::Before;
                let was_quarantined =
                    context.store.run(request.run).await?.is_some_and(|row| row.quarantined.is_some());
                // A worker that was frozen may have lost the run, in which case the store refuses the quarantine.
                let result = context.store.quarantine(request.clone(), retry_in).await;
                if is_outdated {
                    context.record().allow_delays_until(context.now().plus(retry_in));
                    context.chooser.wake_driver.notify_one();
                }
                if matches!(result, Ok(Ok(()))) {
                    context.chooser.trace(|trace| trace.add_quarantine(context.now(), &request));
                    context.record().handed_over.remove(&request.run);
                    if request.reason == Reason::CrashLoop {
                        context.record().crash_loops.push(request.run);
                    }
                    // An old worker that meets a run in quarantine leaves it there, which tells nobody anything new.
                    let is_repeated = is_outdated && was_quarantined;
                    if !is_repeated && let Some(violation) = quarantines::check(&request, self.generation, rollout) {
                        context.chooser.report_violation(violation);
                    }
                }
                result
            })
        }

        #[cfg(feature = "schedules")]
        fn schedules(&self) -> Option<&dyn ScheduleStore> {
            Some(self)
        }

        fn enroll(
            &self,
            worker: &WorkerId,
            definitions: Vec<DefinitionRow>,
            lease: Duration,
        ) -> StoreFuture<'_, Vec<u64>> {
            match self.generation {
                Generation::Old => self.context.record().old_definitions.clone_from(&definitions),
                Generation::New => self.context.record().new_worker = Some(worker.clone()),
            }
            self.context.store.enroll(worker, definitions, lease)
        }
    }
);

impl OperationStore for SimulatedStore {
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        Box::pin(self.commit_each(operations))
    }
}

impl RegisterStore for SimulatedStore {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        let context = &self.context;
        let from = from.to_owned();
        Box::pin(async move {
            let is_polled = !from.starts_with(once::REGISTER_PREFIX)
                && !breakers::is_register(&from)
                && from != KNOWN_SERVER.prefix;
            let delay = context.pace().throttle(context.now());
            if is_polled && let Some(delay) = delay {
                let _ = tokio::time::timeout(delay, context.changed.notified()).await;
            }
            context.chooser.gate(self.worker).await;
            self.register_store()?.registers_from(&from, limit).await
        })
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        let name = name.to_owned();
        Box::pin(async move {
            self.context.chooser.gate(self.worker).await;
            let claim: Option<ClaimRecord> = match value.as_ref().or(expected.as_ref()) {
                Some(text) if name.starts_with(once::REGISTER_PREFIX) => serde_json::from_str(text).ok(),
                _ => None,
            };
            let verb = if value.is_some() { "takes" } else { "releases" };
            let swap = async { self.register_store()?.swap_register(&name, expected, value).await };
            match claim.filter(|claim| events::is_explored(&self.context, claim.holder.run)) {
                Some(claim) => self.swap_with_faults(verb, claim.holder, swap).await,
                None => swap.await,
            }
        })
    }
}
