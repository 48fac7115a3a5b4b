//! Chooses the runs of a claim when more are due than it can take.
//!
//! The due runs of each definition, [`Stage`] and priority form a lane. Lanes share claims by weighted fair queueing, so
//! none starves, and tenants take turns within a lane. A [`Backlog`] remembers which queues have due runs. A claim
//! therefore reads only the runs that became due since the previous one, and never visits a tenant that has only timers.
//!
//! A *claim* is a worker's request to lease due runs. A *queue* holds one tenant's runs of a lane, and a *share* is the
//! part of a claim that one queue gets. A lane's *turn* is a virtual time, which advances with each run that it gets.

mod lane;
mod priority;
mod queues;
mod reader;

pub use priority::{PRIORITY_KIND, PRIORITY_SQL, priority_in};
pub use queues::{DueRun, Position, Queues, Scan, Share, Stage, Taken};

use self::lane::{Lane, Rank};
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
    /// The turn of the lane that was served last.
    clock: u64,
}

#[derive(Debug, Default)]
struct Known {
    reader: Reader,
    lanes: BTreeMap<Rank, Lane>,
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
                unread.extend(known.reader.record(pass, &runs, now, lookback).then_some((definition, pass)));
                for DueRun { position, tenant, stage, priority } in runs {
                    let rank = Rank { stage, priority };
                    let new = || Lane::new(self.clock + rank.cost(), position, claim.after.clone());
                    known.lanes.entry(rank).or_insert_with(new).add(tenant, position);
                }
            }
        }
        Ok(())
    }

    /// Leases known runs until the claim is full, or none is left that it may take.
    async fn serve<Q: Queues>(&mut self, queues: &mut Q, taken: &mut Tally<'_>) -> Result<(), Q::Error> {
        let claim = taken.claim;
        let mut lanes = self.lanes(claim);
        if lanes.is_empty() {
            return Ok(());
        }
        // The caller has one cursor, which can follow only one lane.
        if let [(.., only)] = &mut lanes[..] {
            only.after.clone_from(&claim.after);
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
                let reached =
                    found.last().filter(|_| found.len() >= share.limit as usize).map(|(position, _)| *position);
                self.advance(share, reached);
                found.into_iter().filter_map(|(_, run)| run).for_each(|run| taken.add(run));
            }
        }
        // All rounds are used up, as when other workers have emptied the known queues. Forget these definitions, so
        // that the next claim reads them from the start.
        self.definitions.retain(|definition, _| !claim.definitions.contains(definition));
        Ok(())
    }

    fn lanes(&mut self, claim: &Claim) -> Vec<(&DefinitionRow, Rank, &mut Lane)> {
        let wanted = self.definitions.iter_mut().filter(|(definition, _)| claim.definitions.contains(definition));
        let lanes = wanted
            .flat_map(|(definition, known)| known.lanes.iter_mut().map(move |(rank, lane)| (definition, *rank, lane)));
        lanes.collect()
    }

    /// Divides the rest of a claim among the queues, one run at a time.
    fn plan(&mut self, taken: &Tally<'_>) -> Vec<Share> {
        let mut clock = self.clock;
        let mut lanes = self.lanes(taken.claim);
        // A lane falls behind the clock while it cannot be served, as when its tenants are at their limits. Move it up
        // to the clock, or it would get every run until it had caught up.
        lanes.iter_mut().for_each(|(.., lane)| lane.turn = lane.turn.max(clock));
        // The shares by tenant. A tenant has one for each of its lanes.
        let (mut shares, mut room) = (BTreeMap::<String, Vec<Share>>::new(), taken.room());
        while room > 0
            && let Some(next) = (0..lanes.len()).min_by_key(|index| (lanes[*index].2.turn, lanes[*index].2.opened))
        {
            // The lane with the earliest turn gets one run, from its next tenant that has a run left and is below its
            // limit. A lane without such a tenant drops out of this plan.
            let (definition, rank, lane) = &mut lanes[next];
            let is_own = |share: &Share| Rank::of(share) == *rank && share.definition == **definition;
            let chosen = lane.in_turn().find(|(tenant, extent)| {
                let planned = shares.get(*tenant).map_or(&[][..], Vec::as_slice);
                let is_used_up = extent.first == extent.last && planned.iter().any(is_own);
                !is_used_up && taken.tenant_has_room(tenant, planned.iter().map(|share| share.limit as usize).sum())
            });
            let Some((tenant, extent)) = chosen.map(|(tenant, extent)| (tenant.clone(), *extent)) else {
                lanes.swap_remove(next);
                continue;
            };
            let planned = shares.entry(tenant.clone()).or_default();
            match planned.iter_mut().find(|share| is_own(share)) {
                Some(share) => share.limit += 1,
                None => {
                    let (definition, tenant) = (definition.clone(), tenant.clone());
                    planned.push(Share {
                        definition,
                        tenant,
                        stage: rank.stage,
                        priority: rank.priority,
                        first: extent.first,
                        last: extent.last,
                        limit: 1,
                    });
                }
            }
            // Charge the lane for the run. A higher cost delays its next turn more.
            (clock, lane.after, room) = (lane.turn, tenant, room - 1);
            lane.turn += rank.cost();
        }
        self.clock = clock;
        shares.into_values().flatten().collect()
    }

    /// Records how far a share was served, and forgets the lanes and definitions that are empty.
    fn advance(&mut self, share: &Share, reached: Option<Position>) {
        let Some(known) = self.definitions.get_mut(&share.definition) else { return };
        known.lanes.entry(Rank::of(share)).and_modify(|lane| lane.advance(&share.tenant, reached));
        known.lanes.retain(|_, lane| !lane.is_empty());
        if known.lanes.is_empty() {
            self.definitions.remove(&share.definition);
        }
    }
}
