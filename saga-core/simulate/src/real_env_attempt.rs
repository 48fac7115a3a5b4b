//! Runs one attempt of the user's code in the real environment.
//!
//! The simulator cannot see the effects there. The [`World`](crate::World) only follows what the code reports, so the
//! invariants still check the journal against those reports. Whether a report is true is for the test's check to say.

use super::choice::Choice;
use super::context::Context;
use super::invariants::once;
use super::long_steps;
use super::network::link::{Link, arrive_late, keep_in_progress, late_delay};
use super::real_env::RealEnv;
use super::real_env::hooks::inside_hooks;
use super::real_env::network::{Choose, Delivery};
use super::real_env::runtime::{LONGEST_WAIT, wait_for};
use super::real_env::transaction::Uncommitted;
use super::real_env_reduction;
use super::real_step::unreadable_error;
use super::record::{Generation, hash};
use super::reduction;
use super::store::SimulatedStore;
use saga_engine::authoring::step::{AttemptEnd, Commit};
use saga_engine::authoring::step_table::{AnyStep, ApplyHooks, AttemptInput, AttemptResult};
use saga_engine::authoring::test_hooks::with_test_store;
use saga_engine::authoring::{AttemptCx, CheckResult, DecodeError};
use saga_model::decide::Outcome;
use saga_model::journal::Phase;
use saga_model::run::CallNumber;
use saga_store::backend::Operation;
use saga_store::{Refused, StoreError, Write};
use saga_testing::TransactionRun;
use std::sync::Arc;
use std::time::Duration;

/// An attempt gets at least this much real time, so that a short `timeout` does not fail on a busy machine.
const SHORTEST_WAIT: Duration = Duration::from_secs(5);

/// Identifies a step, check or undo across executions. Run IDs differ between them, so the first field is the position
/// of the run among all runs.
type StableCall = (Option<usize>, CallNumber, Phase);

/// The result of the user's code, and the open transaction of a transactional step that has succeeded.
type Attempted = Result<(AttemptResult, Option<Uncommitted>), DecodeError>;

pub(crate) struct RealEnvAttempt<'a> {
    pub(crate) step: &'a Arc<dyn AnyStep>,
    pub(crate) context: &'a Arc<Context>,
    pub(crate) env: &'a Arc<RealEnv>,
    pub(crate) hooks: &'a Option<ApplyHooks>,
    pub(crate) worker: u32,
    pub(crate) phase: Phase,
    /// Whether faults are injected into the attempt's requests.
    pub(crate) has_faults: bool,
    /// Whether the worker dies after the attempt's first checkpoint.
    pub(crate) stops_at_checkpoint: bool,
}

impl RealEnvAttempt<'_> {
    pub(crate) async fn run(self, mut cx: AttemptCx, input: AttemptInput) -> AttemptEnd {
        let RealEnvAttempt { step, context, env, phase, has_faults, .. } = self;
        let contract = step.contract();
        let chooser = &context.chooser;
        let link = Arc::new(Link::new(context.clone(), contract, phase, cx.clone(), has_faults));
        let run_position = context.run_rows().await.iter().position(|row| row.run == cx.run);
        let call: StableCall = (run_position, cx.call, phase);

        env.transaction.until_closed(|worker| chooser.is_healthy(worker)).await;
        if !link.is_lookup() && env.max_effects == Some(env.effects()) {
            chooser.report_violation("the execution has had its last effect".to_owned());
        }
        if chooser.violation().is_some() || chooser.pruned_at().is_some() {
            return std::future::pending().await;
        }

        // No other attempt may begin from here until the transaction is held, so this must not yield.
        let state = tokio::task::unconstrained(context.hash_state(cx.run, &link.subject(), &[])).await;
        context.executed.note(contract.function(), phase);
        env.network.start_attempt(choose_for(link.clone(), state));
        // The simulated store cannot answer while this thread waits, so the last checkpoint is saved afterwards. A late
        // request of an attempt that has ended stops at its first checkpoint: a real attempt would have got no further.
        let stops_at_checkpoint = self.stops_at_checkpoint || cx.reporter.is_ended();
        let reporter = Arc::new(cx.reporter.for_another_runtime(stops_at_checkpoint));
        cx.reporter = reporter.clone();
        let executed = self.execute(cx, input);
        let delayed = env.network.end_attempt();
        let (mut result, uncommitted) = match (executed, env.network.error()) {
            (Ok(executed), None) => executed?,
            (Err(problem), None) => return self.fail(format!("{} {problem}", link.subject())).await,
            (_, Some(error)) => return self.fail(error).await,
        };

        if let Some(uncommitted) = uncommitted {
            result.commit = Some(self.commit_with_journal(uncommitted, &link, hash(call)));
        } else {
            note_outcome(&link, &result.outcome);
        }
        self.note_in_history(&link, call, &result.outcome);
        if let Some(mistake) = find_mistake(&link, &result) {
            return self.fail(mistake).await;
        }
        self.schedule_delayed(&link, call, delayed).await;
        if let Err(error) = link.cx.reporter.save_checkpoint_of(&reporter).await {
            return self.fail(format!("{} cannot save its checkpoint: {error}", link.subject())).await;
        }
        Ok(result)
    }

    /// Adds the attempt to the history that stands for the state of the database and the mocks.
    fn note_in_history(&self, link: &Link, call: StableCall, outcome: &Outcome) {
        let requests = Vec::from_iter(link.sent().iter().map(|sent| sent.choice));
        if link.contract.is_read_only() {
            self.env.note_read(call, requests);
        } else {
            self.env.note((call, requests, matches!(outcome, Outcome::Interrupted)));
        }
        if !link.is_lookup() && matches!(outcome, Outcome::Done(_) | Outcome::Undone) {
            self.env.note_effect();
        }
    }

    /// Arranges the arrival of the requests that the proxy has held back during the attempt.
    async fn schedule_delayed(&self, link: &Link, call: StableCall, delayed: Vec<(Choice, Delivery)>) {
        let context = self.context;
        for (number, (choice, delivery)) in delayed.into_iter().enumerate() {
            let arrival = deliver_late(context.clone(), self.env.clone(), delivery, hash((call, number)));
            if choice == Choice::Late {
                arrive_late(context.clone(), late_delay(link.contract), link.effect_name(), arrival);
            } else {
                keep_in_progress(context, link.contract, &link.cx, arrival).await;
            }
        }
    }

    /// Reports a bug in the step or the test, and never returns.
    async fn fail<T>(&self, message: String) -> T {
        self.context.report_bug(&**self.step, message);
        std::future::pending().await
    }

    /// Runs the code. A transactional step that succeeds leaves its transaction open.
    ///
    /// Fails if the code panics, hangs or cannot be started.
    fn execute(&self, cx: AttemptCx, input: AttemptInput) -> Result<Attempted, String> {
        let step = self.step.clone();
        let contract = self.step.contract();
        let phase = self.phase;
        let limit = contract.timeout.clamp(SHORTEST_WAIT, LONGEST_WAIT);
        let run = if contract.is_transactional() { Some(TransactionRun::new(limit)?) } else { None };
        let span = tracing::Span::current();
        let hooks = self.hooks.clone();
        let attempt = move || async move {
            // The deadline was in virtual time.
            let mut cx = cx.with_timeout(limit);
            if let Some(run) = &run {
                cx = with_test_store(cx, run.store.clone());
            }
            let reporter = cx.reporter.clone();
            let attempt = inside_hooks(hooks, step.attempt(phase, cx, input), limit);
            let mut result = long_steps::until_checkpoint(reporter, attempt).await?;
            let Some(run) = run else { return Ok((result, None)) };
            match result.commit.take() {
                Some(commit) => Ok((result, Some(Uncommitted { run, commit }))),
                None => {
                    drop(run.finish(None).await);
                    Ok((result, None))
                }
            }
        };
        wait_for(contract.name, limit, move || tracing::Instrument::instrument(attempt(), span))
            .map_err(|stopped| stopped.to_string())
    }

    /// Returns the function that commits the transaction exactly if the simulated store accepts the step's outcome.
    fn commit_with_journal(&self, uncommitted: Uncommitted, link: &Link, call: u64) -> Commit {
        let context = self.context.clone();
        let env = self.env.clone();
        let worker = self.worker;
        let transaction = Some(env.transaction.hold(worker, uncommitted));
        let store = SimulatedStore { context, worker, generation: Generation::New, transaction };
        let phase = self.phase;
        let key = link.effect_name();
        Box::new(move |append| {
            Box::pin(async move {
                let effect = || {
                    env.note(("commit", call));
                    match phase {
                        Phase::Undo => store.context.world.revert_any_form(&key),
                        _ => store.context.world.add(&key),
                    }
                };
                let result = store.commit_append(append, None, &effect).await;
                once::after_effect(&store.context).await;
                result
            })
        })
    }
}

impl SimulatedStore {
    /// Commits the step's real transaction, if there is one and this store will accept the append that follows.
    /// Returns a refusal if the append must not be written.
    pub(crate) async fn commit_transaction(&self, writes: &[Operation]) -> Result<Option<Refused>, StoreError> {
        let Some(transaction) = &self.transaction else { return Ok(None) };
        let Some(Write::Append(append)) = writes.first().and_then(Operation::as_write) else { return Ok(None) };
        // Such an append does not depend on the inbox, so the store refuses it only if the worker has lost the run.
        let row = self.context.store.run(append.run).await?;
        let holds_run = row.is_some_and(|row| {
            let is_unchanged = row.fence == append.fence && row.length == append.length;
            row.worker.is_some() && is_unchanged
        });
        if !holds_run {
            return Ok(Some(Refused::StaleFence { run: append.run, fence: append.fence }));
        }
        if !transaction.is_open() {
            return Err(StoreError::Unavailable(
                "the database has ended the transaction of a stalled worker".to_owned(),
            ));
        }
        transaction.commit().map_err(|error| {
            self.context.chooser.report_violation(format!("a transactional step cannot commit: {error}"));
            StoreError::Unavailable(error)
        })
    }
}

/// Returns a message if the attempt has failed because of a mistake in the test or the step.
fn find_mistake(link: &Link, result: &AttemptResult) -> Option<String> {
    if result.store_failed.is_some()
        && let Outcome::Failed(report, _) | Outcome::Deferred(report, ..) = &result.outcome
    {
        return Some(format!("{} cannot use its database: {}", link.subject(), report.message));
    }
    let mistake = unreadable_error(link, &result.outcome)?;
    if result.returned_class.is_some() { Some(mistake) } else { None }
}

/// Returns the function with which the proxy makes each request a choice point. `state` is the hash of the state at
/// the start of the attempt, which does not change while the simulator's thread waits.
fn choose_for(link: Arc<Link>, state: u64) -> Choose {
    Box::new(move |request, is_safe| {
        let has_effect = !is_safe && !link.is_lookup();
        let mut choice = Choice::Go;
        if link.has_faults {
            let options = request_options(&link, has_effect);
            let earlier = Vec::from_iter(link.sent().iter().map(|sent| sent.choice));
            let label = format!("  {} sends {request}", link.subject());
            // A pruned execution gets no choice. Its request goes through, and it stops after this attempt.
            choice = link.context.chooser.choose(label, options, hash((state, earlier))).unwrap_or(Choice::Go);
        }
        link.context.executed.note_proxied_request();
        link.note_request(request, has_effect, choice);
        choice
    })
}

/// Lists what can happen to a request that has reached the proxy.
fn request_options(link: &Link, has_effect: bool) -> Vec<Choice> {
    let mut options = link.options(has_effect);
    options.retain(|option| match option {
        // The connection exists already, and only the client itself can repeat an HTTP request.
        Choice::Unreachable | Choice::Duplicated => false,
        // For a lookup, this is the same as a lost request.
        Choice::ReplyLost => has_effect,
        _ => true,
    });
    reduction::filter_secondary_faults(&link.context, link.cx.attempt, &mut options);
    real_env_reduction::filter_request(&link.context, &mut options);
    options
}

/// Sends a request that the proxy has held back to its mock.
async fn deliver_late(context: Arc<Context>, env: Arc<RealEnv>, delivery: Delivery, request: u64) {
    // The mock may use the same database, and would then wait for the locks of an open transaction.
    env.transaction.until_closed(|worker| context.chooser.is_healthy(worker)).await;
    env.note(("arrival", request));
    let stopped = wait_for("late request", LONGEST_WAIT, move || delivery).err();
    let delivery_error = stopped.map(|stopped| format!("a late request {stopped}"));
    if let Some(error) = delivery_error.or(env.network.error()) {
        context.chooser.report_violation(error);
    }
}

/// Makes the world agree with what the code has reported.
fn note_outcome(link: &Link, outcome: &Outcome) {
    let world = &link.context.world;
    let key = link.effect_name();
    match outcome {
        _ if link.contract.is_read_only() => {}
        // Two reports may be about one effect, such as a payment that the customer has made before the run.
        Outcome::Done(_) | Outcome::Found(CheckResult::Applied(_)) => drop(world.apply(&key)),
        Outcome::Found(CheckResult::NotApplied) => world.lose(&key),
        Outcome::Undone => world.revert_any_form(&key),
        _ => {}
    }
}
