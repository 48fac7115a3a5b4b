//! The connection of one attempt to the network. Each request is a choice point.

use crate::choice::Choice;
use crate::context::Context;
use crate::names::function_name;
use crate::reduction;
use crate::resources::Writer;
use saga_engine::authoring::AttemptCx;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Idempotency, QuietPeriod, StepContract};
use saga_model::journal::Phase;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// The delay of a late effect if the step has no check.
const LATE: Duration = Duration::from_secs(1);

/// With less time than this, a request takes effect at once. Timers have a resolution of one millisecond.
const SHORTEST_PROGRESS: Duration = Duration::from_millis(50);

/// A request of the attempt.
#[derive(Debug, Clone)]
pub(crate) struct Sent {
    /// A description for messages, such as `POST /charges`.
    pub(crate) request: String,
    pub(crate) has_effect: bool,
    pub(crate) choice: Choice,
    /// Whether the mock answered with a 4xx status.
    pub(crate) was_rejected: bool,
}

impl Sent {
    /// Whether the step got no usable response because of a fault.
    pub(crate) fn has_failed(&self) -> bool {
        !matches!(self.choice, Choice::Go | Choice::Duplicated)
    }

    /// Whether the step has seen proof that the request was not processed.
    pub(crate) fn was_turned_away(&self) -> bool {
        let is_stopped_on_the_way =
            matches!(self.choice, Choice::Unreachable | Choice::Throttled | Choice::ProxyNotFound);
        let has_seen_rejection = self.was_rejected && !self.has_failed();
        is_stopped_on_the_way || has_seen_rejection
    }
}

pub(crate) struct Link {
    pub(crate) context: Arc<Context>,
    pub(crate) contract: &'static StepContract,
    pub(crate) phase: Phase,
    pub(crate) cx: AttemptCx,
    /// Whether faults are injected. They are not if the attempt as a whole has one.
    pub(crate) has_faults: bool,
    sent: Mutex<Vec<Sent>>,
}

impl Link {
    pub(crate) fn new(
        context: Arc<Context>,
        contract: &'static StepContract,
        phase: Phase,
        cx: AttemptCx,
        has_faults: bool,
    ) -> Link {
        Link { context, contract, phase, cx, has_faults, sent: Mutex::default() }
    }

    pub(crate) fn sent(&self) -> MutexGuard<'_, Vec<Sent>> {
        self.sent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a fault has hit any request.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.sent().iter().any(|sent| sent.choice != Choice::Go)
    }

    pub(crate) fn is_lookup(&self) -> bool {
        self.phase == Phase::Check || self.contract.is_read_only()
    }

    /// The key under which the world records the step's effect.
    pub(crate) fn effect_name(&self) -> String {
        self.context.world.sent_as(&self.cx.effect_key)
    }

    /// Whether an unaware worker has spoiled the comparison of this attempt with earlier requests and with the world.
    ///
    /// After a restore, that worker may repeat a request with other inputs, such as a later time, or double an effect.
    /// Neither the step nor its undo has to cope with that.
    pub(crate) fn is_excused(&self) -> bool {
        let Some(loss) = self.context.loss() else { return false };
        let is_repeated = self.phase != Phase::Check && loss.repeated.contains(&*self.cx.key);
        is_repeated || loss.doubled.contains_key(&self.effect_name())
    }

    pub(crate) fn writer(&self) -> Writer {
        let step = self.effect_name();
        let phase = self.phase;
        let own = if phase == Phase::Undo { self.context.world.sent_as(&self.cx.key) } else { step.clone() };
        Writer { step, own, phase, is_keyed: self.contract.idempotency == Idempotency::ByKey, delivery: None }
    }

    /// Names the function that is running, for messages.
    pub(crate) fn subject(&self) -> String {
        format!("{} ({})", function_name(self.contract.name, self.phase), self.cx.call)
    }

    /// Chooses what happens to a request. Returns its index in [`Link::sent`] too. `extra` lists the faults that only
    /// the caller's protocol has.
    pub(crate) async fn choose(&self, request: String, has_effect: bool, extra: &[Choice]) -> (usize, Choice) {
        let context = &self.context;
        let cx = &self.cx;
        let mut choice = Choice::Go;
        if self.has_faults {
            let earlier: Vec<Choice> = self.sent().iter().map(|sent| sent.choice).collect();
            // The request's description may contain IDs, which differ between schedules.
            let state = context.state_hash(cx.run, &format!("{} sends after {earlier:?}", self.subject()), &[]).await;
            let mut options = [&self.options(has_effect), extra].concat();
            reduction::filter_secondary_faults(context, cx.attempt, &mut options);
            choice = context.chooser.at(format!("  {} sends {request}", self.subject()), options, state).await;
        }
        (self.note_request(request, has_effect, choice), choice)
    }

    /// Records what happens to a request, and returns its index in [`Link::sent`].
    pub(crate) fn note_request(&self, request: String, has_effect: bool, choice: Choice) -> usize {
        if !choice.is_free() {
            self.context.chooser.mark_disturbed((self.cx.run, self.cx.call, self.phase));
        }
        let mut sent = self.sent();
        sent.push(Sent { request, has_effect, choice, was_rejected: false });
        sent.len() - 1
    }

    pub(crate) fn options(&self, has_effect: bool) -> Vec<Choice> {
        use Choice::{Duplicated, Go, Late, ReplyLost, RequestLost, ServerError, Throttled, Unreachable};
        let mut options = vec![Go, ReplyLost, RequestLost, ServerError, Unreachable, Throttled];
        if has_effect {
            let is_undo = self.phase == Phase::Undo;
            // No code can protect a step that must not be sent twice from a network that repeats it.
            if is_undo || self.contract.idempotency != Idempotency::NotIdempotent {
                options.push(Duplicated);
            }
            if !is_undo && may_be_late(self.contract) {
                options.push(Late);
            }
            if !is_undo {
                options.push(Choice::InProgress);
            }
        }
        options
    }
}

/// Whether the contract claims to handle a late effect. That needs a `settle` to bound the delay, or an undo that
/// removes the effect after the quiet time.
pub(crate) fn may_be_late(contract: &StepContract) -> bool {
    contract.verification.is_some_and(|verification| verification.declares_settle())
        || contract.undo_is_safe_when_absent()
}

/// Returns the delay of a late request, which is within what the contract claims to handle.
pub(crate) fn late_delay(contract: &StepContract) -> Duration {
    contract.verification.map_or(LATE, |verification| verification.settle / 2)
}

/// Keeps the request of a step in progress for as long as it can be: until the attempt's timeout plus the step's
/// `settle`. `arrival` starts just before that time.
pub(crate) async fn keep_in_progress(
    context: &Arc<Context>,
    contract: &StepContract,
    cx: &AttemptCx,
    arrival: impl Future<Output = ()> + Send + 'static,
) {
    let elapsed = context.record().attempt_starts.get(&(cx.run, cx.call)).map(Instant::elapsed).unwrap_or_default();
    let left = QuietPeriod::of(contract).length().saturating_sub(elapsed).min(LONGEST);
    if left < SHORTEST_PROGRESS {
        return arrival.await;
    }
    let margin = (left / 10).min(Duration::from_secs(1));
    context.record().faults.slow.push(((cx.run, cx.call), Instant::now() + left - margin));
    arrive_before_next_attempt(context, contract, cx, left - margin, arrival);
}

/// Like [`arrive_late`], but the call's next attempt waits while `arrival` runs: see [`finish_arrivals`].
pub(crate) fn arrive_before_next_attempt(
    context: &Arc<Context>,
    contract: &StepContract,
    cx: &AttemptCx,
    delay: Duration,
    arrival: impl Future<Output = ()> + Send + 'static,
) {
    let running = Arc::<tokio::sync::Mutex<()>>::default();
    let timeout = contract.timeout.min(LONGEST);
    context.record().faults.arrivals.push(((cx.run, cx.call), running.clone()));
    arrive_late(context.clone(), delay, context.world.sent_as(&cx.effect_key), async move {
        let _running = running.lock().await;
        let _ = tokio::time::timeout(timeout, arrival).await;
    });
}

/// Waits while a slow step or mock finishes a request in progress. Its own duration must not add to the injected delay,
/// so the call's next attempt sees it as if it had started earlier.
pub(crate) async fn finish_arrivals(context: &Context, cx: &AttemptCx) {
    let arrivals = context.record().faults.arrivals.clone();
    for (_, running) in arrivals.iter().filter(|(call, _)| *call == (cx.run, cx.call)) {
        drop(running.lock().await);
    }
}

/// Runs `arrival` after `delay`, and marks the effect with this name as in flight until then.
pub(crate) fn arrive_late(
    context: Arc<Context>,
    delay: Duration,
    name: String,
    arrival: impl Future<Output = ()> + Send + 'static,
) {
    context.world.mark_in_flight(&name);
    tokio::spawn(async move {
        tokio::time::sleep(delay).await;
        context.world.mark_arrived(&name);
        arrival.await;
        if context.has_events {
            context.change();
            context.chooser.wake_driver.notify_one();
        }
    });
}
