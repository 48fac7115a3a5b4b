//! Chooses the runs of a claim when more are due than it can take.
//!
//! A *claim* is a worker's request to lease due runs. A *queue* holds one tenant's due runs of one definition,
//! [`Stage`] and priority, and the queues that differ only in their tenant form a *group*. A *share* is the part of a
//! claim that one queue gets. A group's *turn* is a virtual time, which advances with each run that it gets.
//!
//! Groups share claims by weighted fair queueing, so none starves, and the tenants of a group are served round-robin. A
//! [`Backlog`] remembers which queues have due runs. A claim therefore reads only the runs that became due since the
//! previous one, and never visits a tenant that has only timers.

mod priority;
mod queue_group;
mod queues;
mod reader;

pub use priority::{PRIORITY_KIND, PRIORITY_SQL, priority_in};
pub use queues::{DueRun, Position, Queues, Scan, Share, Stage, Taken};

use self::queue_group::{Extent, QueueGroup, Rank};
use self::reader::{Pass, Reader};
use crate::{Claim, Claimed, DefinitionRow};
use saga_model::run::Timestamp;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The most pages that one claim reads. The next claim continues.
const MAX_PAGES: usize = 16;

/// The most times that one claim leases runs. It needs several if other workers have emptied the queues that it knows.
const MAX_ROUNDS: usize = 32;

/// What a backend remembers between claims about the runs that it left. Clones share their state.
///
/// The state is only a cache. A claim that runs out of known runs reads all due runs again, so a rollback or a
/// concurrent claim loses none.
#[derive(Debug, Clone, Default)]
pub struct Backlog {
    state: Arc<Mutex<State>>,
    lookback: Duration,
}

#[derive(Debug, Default)]
struct State {
    /// The definitions that have due runs.
    definitions: HashMap<DefinitionRow, Known>,
    /// The turn of the group that was served last.
    clock: u64,
}

#[derive(Debug, Default)]
struct Known {
    reader: Reader,
    groups: BTreeMap<Rank, QueueGroup>,
}

impl Backlog {
    /// Creates the state for a database in which a claim sees every run whose due time has passed, as with one writer.
    pub fn new() -> Backlog {
        Backlog::default()
    }

    /// Creates the state for a database in which a write computes a due time shortly before others can see it.
    pub fn for_concurrent_writers() -> Backlog {
        Backlog { lookback: Duration::from_millis(250), ..Backlog::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether an earlier claim left due runs of any of these definitions.
    pub fn has_any(&self, definitions: &[DefinitionRow]) -> bool {
        let state = self.state();
        definitions.iter().any(|definition| state.definitions.contains_key(definition))
    }

    /// Leases up to [`Claim::limit`] runs. `now` is the time on the database's clock, or slightly earlier.
    pub async fn claim<Q: Queues>(
        &self,
        queues: &mut Q,
        claim: &Claim,
        now: Timestamp,
    ) -> Result<Vec<Claimed>, Q::Error> {
        if claim.limit == 0 {
            return Ok(Vec::new());
        }
        // The state is dropped if the claim fails or is cancelled.
        let mut state = std::mem::take(&mut *self.state());
        let mut taken = Tally { claim, runs: Vec::new(), leased: None };
        let remembered =
            Vec::from_iter(claim.definitions.iter().filter(|known| state.definitions.contains_key(*known)));
        // Learn of the runs that have become due, and lease from all known queues.
        state.read(queues, claim.definitions.iter().collect(), claim, (now, self.lookback)).await?;
        state.serve(queues, &mut taken).await?;
        // The remembered queues of a definition may have run out while it still has due runs, as after a rolled-back
        // claim. If there is room left, read such definitions again from their oldest run.
        let emptied = Vec::from_iter(remembered.into_iter().filter(|known| !state.definitions.contains_key(*known)));
        if taken.room() > 0 && !emptied.is_empty() {
            state.read(queues, emptied, claim, (now, self.lookback)).await?;
            state.serve(queues, &mut taken).await?;
        }
        *self.state() = state;
        Ok(taken.runs)
    }
}

/// The runs that a claim has leased so far.
struct Tally<'a> {
    claim: &'a Claim,
    runs: Vec<Claimed>,
    /// The leases of each tenant, including those in `runs`. Read on first use, and only for a claim with limits.
    leased: Option<HashMap<String, usize>>,
}

impl Tally<'_> {
    fn room(&self) -> usize {
        (self.claim.limit as usize).saturating_sub(self.runs.len())
    }

    fn tenant_has_room(&self, tenant: &str, planned: usize) -> bool {
        let leased = self.leased.as_ref().and_then(|leased| leased.get(tenant)).copied().unwrap_or(0);
        self.claim.limits.room(tenant, leased + planned, 1) > 0
    }

    fn add(&mut self, run: Claimed) {
        if let Some(leased) = &mut self.leased {
            *leased.entry(run.row.tenant.clone()).or_default() += 1;
        }
        self.runs.push(run);
    }
}

/// A group that a claim may take runs from.
struct Candidate<'a> {
    definition: &'a DefinitionRow,
    rank: Rank,
    group: &'a mut QueueGroup,
}

/// The shares that are planned so far, by tenant. A tenant has at most one for each group.
type SharesByTenant = BTreeMap<String, Vec<Share>>;

impl Candidate<'_> {
    /// Returns whether the share is for one of this group's queues.
    fn owns(&self, share: &Share) -> bool {
        Rank::of(share) == self.rank && share.definition == *self.definition
    }

    /// Returns the next queue, in round-robin order, that may have a run left and whose tenant is below its limit.
    fn next_queue(&self, shares: &SharesByTenant, taken: &Tally<'_>) -> Option<(String, Extent)> {
        for (tenant, extent) in self.group.in_turn() {
            let planned = shares.get(tenant).map_or(&[][..], Vec::as_slice);
            // Only the ends of a queue are known, not its length. If they are equal, it has a single run.
            let has_single_run = extent.first == extent.last;
            if has_single_run && planned.iter().any(|share| self.owns(share)) {
                continue;
            }
            let planned_runs: usize = planned.iter().map(|share| share.limit as usize).sum();
            if taken.tenant_has_room(tenant, planned_runs) {
                return Some((tenant.clone(), *extent));
            }
        }
        None
    }

    /// Adds one run to the share of the tenant's queue in this group.
    fn plan_one_run(&self, shares: &mut SharesByTenant, tenant: &str, extent: Extent) {
        let planned = shares.entry(tenant.to_owned()).or_default();
        match planned.iter_mut().find(|share| self.owns(share)) {
            Some(share) => share.limit += 1,
            None => planned.push(Share {
                definition: self.definition.clone(),
                tenant: tenant.to_owned(),
                stage: self.rank.stage,
                priority: self.rank.priority,
                first: extent.first,
                last: extent.last,
                limit: 1,
            }),
        }
    }
}

/// Returns the index of the group that is served next.
fn earliest_turn(candidates: &[Candidate<'_>]) -> Option<usize> {
    (0..candidates.len()).min_by_key(|index| {
        let group = &candidates[*index].group;
        (group.turn, group.opened)
    })
}

impl State {
    /// Adds the due runs of these definitions that may be unknown.
    async fn read<Q: Queues>(
        &mut self,
        queues: &mut Q,
        definitions: Vec<&DefinitionRow>,
        claim: &Claim,
        (now, lookback): (Timestamp, Duration),
    ) -> Result<(), Q::Error> {
        let mut unread = Vec::new();
        for definition in definitions {
            let passes =
                self.definitions.get_mut(definition).map_or(&[Pass::First][..], |known| known.reader.passes(now));
            unread.extend(passes.iter().map(|pass| (definition, *pass)));
        }
        for _ in 0..MAX_PAGES {
            if unread.is_empty() {
                break;
            }
            let scan = |&(definition, pass): &(&DefinitionRow, Pass)| {
                let from = self.definitions.get(definition).and_then(|known| known.reader.start(pass));
                Scan { definition: definition.clone(), from, limit: pass.page() }
            };
            let found = queues.scan(&Vec::from_iter(unread.iter().map(scan))).await?;
            for ((definition, pass), runs) in std::mem::take(&mut unread).into_iter().zip(found) {
                if runs.is_empty() && !self.definitions.contains_key(definition) {
                    continue;
                }
                let known = self.definitions.entry(definition.clone()).or_default();
                let has_next_page = known.reader.record(pass, &runs, now, lookback);
                if has_next_page {
                    unread.push((definition, pass));
                }
                for DueRun { position, tenant, stage, priority } in runs {
                    let rank = Rank { stage, priority };
                    let new = || QueueGroup::new(self.clock + rank.cost(), position, claim.after.clone());
                    known.groups.entry(rank).or_insert_with(new).add(tenant, position);
                }
            }
        }
        Ok(())
    }

    /// Leases known runs until the claim is full, or none is left that it may take.
    async fn serve<Q: Queues>(&mut self, queues: &mut Q, taken: &mut Tally<'_>) -> Result<(), Q::Error> {
        let claim = taken.claim;
        let mut candidates = self.candidates(claim);
        if candidates.is_empty() {
            return Ok(());
        }
        // The caller has one cursor, which can follow only one group.
        if let [only] = &mut candidates[..] {
            only.group.after.clone_from(&claim.after);
        }
        if claim.limits.counts_leases() && taken.leased.is_none() {
            taken.leased = Some(queues.leased().await?);
        }
        for _ in 0..MAX_ROUNDS {
            let shares = self.plan(taken);
            if shares.is_empty() {
                return Ok(());
            }
            for (share, found) in shares.iter().zip(queues.lease(&shares).await?) {
                // A share that got fewer runs than it asked for has emptied its queue, which `None` stands for.
                let is_filled = found.len() >= share.limit as usize;
                let reached = if is_filled { found.last().map(|(position, _)| *position) } else { None };
                self.advance(share, reached);
                for run in found.into_iter().filter_map(|(_, run)| run) {
                    taken.add(run);
                }
            }
        }
        // All rounds are used up, as when other workers have emptied the known queues. Forget these definitions, so
        // that the next claim reads them from the start.
        self.definitions.retain(|definition, _| !claim.definitions.contains(definition));
        Ok(())
    }

    /// Returns the groups of the claim's definitions.
    fn candidates(&mut self, claim: &Claim) -> Vec<Candidate<'_>> {
        let mut candidates = Vec::new();
        for (definition, known) in &mut self.definitions {
            if !claim.definitions.contains(definition) {
                continue;
            }
            for (rank, group) in &mut known.groups {
                candidates.push(Candidate { definition, rank: *rank, group });
            }
        }
        candidates
    }

    /// Divides the rest of a claim among the queues. Each run goes to the group with the earliest turn.
    fn plan(&mut self, taken: &Tally<'_>) -> Vec<Share> {
        let mut clock = self.clock;
        let mut candidates = self.candidates(taken.claim);
        // A group falls behind the clock while it cannot be served, as when its tenants are at their limits. Move it up
        // to the clock, or it would get every run until it had caught up.
        for candidate in &mut candidates {
            candidate.group.turn = candidate.group.turn.max(clock);
        }
        let mut shares = SharesByTenant::new();
        let mut room = taken.room();
        while room > 0
            && let Some(index) = earliest_turn(&candidates)
        {
            let candidate = &mut candidates[index];
            let Some((tenant, extent)) = candidate.next_queue(&shares, taken) else {
                // None of the group's tenants can get another run, so the group drops out of this plan.
                candidates.swap_remove(index);
                continue;
            };
            candidate.plan_one_run(&mut shares, &tenant, extent);
            room -= 1;
            clock = candidate.group.turn;
            candidate.group.after = tenant;
            // Charge the group for the run. A higher cost delays its next turn more.
            candidate.group.turn += candidate.rank.cost();
        }
        self.clock = clock;
        shares.into_values().flatten().collect()
    }

    /// Records how far a share was served, and forgets the groups and definitions that are empty.
    fn advance(&mut self, share: &Share, reached: Option<Position>) {
        let Some(known) = self.definitions.get_mut(&share.definition) else { return };
        known.groups.entry(Rank::of(share)).and_modify(|group| group.advance(&share.tenant, reached));
        known.groups.retain(|_, group| !group.is_empty());
        if known.groups.is_empty() {
            self.definitions.remove(&share.definition);
        }
    }
}
