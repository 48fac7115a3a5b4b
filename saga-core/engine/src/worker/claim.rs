//! The loop that leases due runs. In this file, a *claim* is one call of `Store::claim`, and never a `once` claim.
//!
//! An *open* slot is free for any run. The *reserve* is kept for sagas and tenants that hold few slots: see
//! `runtime/slots.rs`.

use super::Worker;
use super::resume::{LeasedRun, resume_leased};
use crate::runtime::leases::with_lease_timeout;
use crate::runtime::paused_time::ClockMonitor;
use crate::runtime::polling::WakeupPacer;
use crate::runtime::shared::Shared;
use crate::runtime::slots::{Opening, Slots};
use crate::runtime::vitals::Request;
use crate::storage::writer::Claimant;
use saga_model::contract::duration::LONGEST;
use saga_store::{Claim, Claimed, ClaimedRuns, DefinitionRow, TenantLimits, limits};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// The name of the task in health reports.
pub(super) const TASK: &str = "claim";

/// The most runs in one claim.
const MAX_CLAIM: usize = limits::LONGEST_BATCH as usize;

/// A worker shrinks its claims to give newly started runs priority. After such a claim, it pauses for this multiple of
/// the time that the claim took, to reduce load on the store.
const PAUSE_FACTOR: u32 = 3;
const MAX_PAUSE: Duration = Duration::from_millis(20);

/// Newly started runs lose their priority once a due run is this late. Otherwise a steady stream of new runs could grow
/// the backlog without bound.
const MAX_DELAY: Duration = Duration::from_secs(10);

/// When only reserved slots are free, the worker waits this long for another one before it claims runs for them.
const RESERVE_DELAY: Duration = Duration::from_millis(20);

/// About this many of a fleet's idle workers answer the store's announcements of due runs.
const ON_CALL: f64 = 3.0;

/// After this many wakeups in a row without a run, a worker counts as idle.
const IDLE_AFTER: u32 = 2;

/// Keeps one start from waking a whole fleet. A worker that finds runs answers every announcement. Idle workers take
/// turns, and otherwise only poll.
#[derive(Default)]
struct Rota {
    /// The number of wakeups in a row after which the worker found no run.
    misses: u32,
    /// Whether the worker is on call, and until when.
    turn: Option<(bool, Instant)>,
}

impl Rota {
    fn record(&mut self, has_found_runs: bool) {
        self.misses = if has_found_runs { 0 } else { self.misses.saturating_add(1) };
    }

    /// Returns whether the worker answers the store's announcements. An idle worker draws lots for each turn.
    fn is_on_call(&mut self, shared: &Shared) -> bool {
        let peers = shared.peers.load(Ordering::Relaxed) as f64;
        let now = Instant::now();
        if self.misses < IDLE_AFTER || peers <= ON_CALL {
            return true;
        }
        if let Some((is_on_call, until)) = self.turn
            && until > now
        {
            return is_on_call;
        }
        let is_on_call = shared.random.jitter() * peers < ON_CALL;
        self.turn = Some((is_on_call, now + shared.settings.poll.min(LONGEST) / 2));
        is_on_call
    }
}

/// Claims due runs until a stop is requested.
pub(crate) async fn claim_loop(worker: Worker) {
    let shared = &worker.shared;
    let mut clocks = ClockMonitor::new();
    let mut claims = Claims::new(&worker);
    let mut wakeups = WakeupPacer::default();
    let mut rota = Rota::default();
    let mut was_woken = false;
    // This loop owns the claimant, so direct claims end with it.
    let claimant: Arc<dyn Claimant> = Arc::new(worker.clone());
    shared.writer.offer_to(&claimant);
    while !shared.is_stopping() {
        if shared.profile.watches_real_time {
            clocks.catch_up(&*shared.store, &shared.paused_time, shared.settings.poll).await;
        }
        shared.vitals.beat(TASK);
        // Subscribe before the claim, so that a change during it is not missed.
        let changed = shared.store.changed();
        // Claims do not acquire their slots in advance. A run that is started on this worker meanwhile would find none.
        let open = shared.slots.open();
        // `None` means that no claim was made. A claim that found no run yields `Some(Taken::Nothing)`.
        let taken = if !shared.can_renew() {
            None
        } else if open == 0 {
            claims.fill_reserve().await
        } else {
            Some(claims.fill_open(open).await)
        };
        let has_claimed = taken.is_some();
        if has_claimed {
            let has_found_runs = taken != Some(Taken::Nothing);
            // An empty claim counts as a miss only if an announcement of the store caused it.
            if was_woken || has_found_runs {
                wakeups.record(has_found_runs);
                rota.record(has_found_runs);
            }
            was_woken = false;
        } else {
            // Without further claims, nothing would show that the store has recovered.
            shared.vitals.forget_error(Request::Claim);
        }
        // The claim got all that it asked for, so more runs may be due. Claim again without waiting for the next poll.
        if taken == Some(Taken::All) {
            if open > 0 && shared.slots.is_full() {
                // If no open slot becomes free in time, the next iteration claims runs for the reserve.
                let _ = tokio::time::timeout(RESERVE_DELAY, shared.slots.wait_for_open()).await;
            }
            continue;
        }
        let poll = time_to_next_poll(shared);
        tokio::select! {
            biased;
            () = shared.paused_time.sleep(poll) => {}
            () = shared.slots.freed.notified(), if open == 0 || !has_claimed => {}
            () = shared.due.notified(), if has_claimed => {}
            () = shared.paused_time.due_changed(), if has_claimed && shared.profile.polls_store => {}
            () = wakeups.pace(changed), if has_claimed && rota.is_on_call(shared) => was_woken = true,
            () = shared.stop_requested() => {}
        }
    }
}

fn time_to_next_poll(shared: &Shared) -> Duration {
    if !shared.profile.polls_store {
        return LONGEST;
    }
    // Jitter keeps the workers of one store from polling in lockstep.
    let poll = shared.settings.poll.mul_f64(0.75 + 0.5 * shared.random.jitter());
    shared.paused_time.adjust(poll, shared.clock.now())
}

/// Makes one claim now, besides those of the loop.
pub(super) async fn claim_once(worker: &Worker) {
    let open = worker.shared.slots.open();
    if worker.shared.can_renew() && open > 0 {
        Claims::new(worker).fill_open(open).await;
    }
}

/// How many of the requested runs a claim got.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Taken {
    Nothing,
    Part,
    All,
}

struct Claims<'a> {
    worker: &'a Worker,
    /// The tenant that was served last.
    after: String,
    /// Whether the last claim had a run that was later than [`MAX_DELAY`].
    is_behind: bool,
}

impl<'a> Claims<'a> {
    fn new(worker: &'a Worker) -> Self {
        Claims { worker, after: String::new(), is_behind: false }
    }

    fn definitions(&self) -> Vec<DefinitionRow> {
        let shared = &self.worker.shared;
        shared.registry.rows().into_iter().filter(|row| !shared.paused.has(row)).collect()
    }

    /// Claims any runs for the `open` slots.
    async fn fill_open(&mut self, open: usize) -> Taken {
        let shared = &self.worker.shared;
        let free = open.min(MAX_CLAIM);
        let started = Instant::now();
        let limit = if self.is_behind { free } else { shared.slots.claim_size(free) };
        let taken = self.claim(self.definitions(), limit, shared.settings.tenants.clone()).await;
        if taken == Taken::All && limit < free {
            tokio::time::sleep((started.elapsed() * PAUSE_FACTOR).min(MAX_PAUSE)).await;
        }
        taken
    }

    /// Claims runs of the sagas and tenants that may use the reserve. Returns `None` if there are none.
    async fn fill_reserve(&mut self) -> Option<Taken> {
        let shared = &self.worker.shared;
        let mut taken = None;
        for opening in [Slots::opening_for_sagas, Slots::opening_for_tenants] {
            if let Some(Opening { definitions, skipped_tenants, limit }) = opening(&shared.slots, self.definitions()) {
                let limits =
                    skipped_tenants.iter().fold(shared.settings.tenants.clone(), |limits, name| limits.skip(name));
                taken = taken.max(Some(self.claim(definitions, limit.min(MAX_CLAIM), limits).await));
            }
        }
        taken
    }

    async fn claim(&mut self, definitions: Vec<DefinitionRow>, limit: usize, limits: TenantLimits) -> Taken {
        let worker = self.worker;
        let shared = &self.worker.shared;
        // Taken before the check, so that a stop either is seen here or waits for the claim.
        let pending = shared.leases.expect_claim();
        if shared.is_stopping() {
            return Taken::Nothing;
        }
        let requested_at = Instant::now();
        let claim = Claim {
            worker: shared.worker.clone(),
            lease: shared.settings.lease,
            limit: u32::try_from(limit).unwrap_or(1),
            definitions,
            after: self.after.clone(),
            limits,
        };
        let claimed = with_lease_timeout(shared.settings.lease, shared.store.claim_with_entries(claim)).await;
        shared.vitals.observe(Request::Claim, &claimed);
        let ClaimedRuns { runs: claimed, mut first_entries } = claimed.unwrap_or_else(|error| {
            shared.losses.note_outage();
            warn_of_outage!(shared.warnings, %error, "could not claim runs; the worker tries again");
            ClaimedRuns::default()
        });
        self.is_behind = claimed.iter().any(|claimed| claimed.due.plus(MAX_DELAY) < claimed.at);
        let Some(last) = last_served(&claimed) else { return Taken::Nothing };
        self.after = last;
        let taken = if claimed.len() == limit { Taken::All } else { Taken::Part };
        let leased_runs = claimed.into_iter().map(|claimed| {
            let prefix = first_entries.remove(&claimed.row.run).unwrap_or_default();
            LeasedRun::of(worker, claimed, requested_at, None).with_prefix(prefix)
        });
        tokio::spawn(resume_leased(worker.clone(), leased_runs.collect()));
        drop(pending);
        taken
    }
}

/// Returns the last tenant of a claim's first round-robin pass.
fn last_served(claimed: &[Claimed]) -> Option<String> {
    let mut served = BTreeSet::new();
    claimed.iter().map(|claimed| &claimed.row.tenant).take_while(|tenant| served.insert(*tenant)).last().cloned()
}
