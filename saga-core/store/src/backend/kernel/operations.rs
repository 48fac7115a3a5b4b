//! Operations on runs: load a working set, apply the rules to it, and store the differences.
//!
//! A *working set* is an in-memory copy of the runs that a transaction touches. A *turn* is one run of an endless saga.
//! A *register* is a named value that is stored apart from the runs.

use super::register_changes::RegisterChanges;
use super::{Reader, key_registers, load};
use crate::backend::{Handover, Load, Mutation, Query, Transaction};
use crate::working::{Changes, LoadedItem, LoadedRun, ToTell, Touched, WorkingSet};
use crate::{
    Append, Delivery, Extras, InboxPost, NewRun, QuarantineRequest, Refused, RegisterChange, ReviewRow, StoreFuture,
    StoredEntry, WorkerRow, Write, Written, rules,
};
use saga_model::run::{RunId, Timestamp};
use std::borrow::Borrow;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// The kind of the journal entry that records a rewind.
const REWIND: &str = "went_back";

/// A change to a run that is accepted or refused as a whole. Pass it to [`execute`].
#[derive(Debug, Clone)]
pub struct Operation(pub(super) Kind);

#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "almost every operation is a write, so a box would only add a cost")]
pub(super) enum Kind {
    Write(Write),
    Extended(Box<(Write, Extras)>),
    /// Ends a turn of an endless saga and starts the next one.
    NextTurn(Box<(Append, NewRun)>),
    PostIfUnchanged {
        post: InboxPost,
        length: u64,
        inbox_last: u64,
    },
    Quarantine(QuarantineRequest, Duration),
    /// Quarantines a run if its definition has had no live worker for this long.
    Orphan(RunId, Duration),
}

/// The result of an accepted [`Operation`].
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Outcome {
    /// The result of a write.
    Written(Written),
    /// The result of a write with [`Extras`].
    #[doc(hidden)]
    Delivered(Written, Vec<Delivery>),
    /// The operation has no further result.
    Done,
}

/// A store that commits [`Operation`]s.
pub trait OperationStore: Send + Sync {
    /// Like [`Store::commit`](crate::Store::commit), for writes that may have [`Extras`].
    fn commit_operations(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>>;
}

impl Outcome {
    /// Returns the result of an operation that was made from a [`Write`], and an error for any other operation.
    pub fn into_written(self) -> Result<Written, Refused> {
        match self {
            Outcome::Written(written) | Outcome::Delivered(written, _) => Ok(written),
            Outcome::Done => Err(Refused::Rejected("the storage backend returned no result for a write".to_owned())),
        }
    }
}

impl From<Write> for Operation {
    fn from(write: Write) -> Operation {
        Operation(Kind::Write(write))
    }
}

impl Operation {
    /// Creates a write with extras.
    #[doc(hidden)]
    pub fn with_extras(write: Write, extras: Extras) -> Operation {
        match extras {
            Extras { claim: None, register: None } => write.into(),
            extras => Operation(Kind::Extended(Box::new((write, extras)))),
        }
    }

    /// Returns the extras of a write, if it has any.
    #[doc(hidden)]
    pub fn extras(&self) -> Option<&Extras> {
        let Kind::Extended(extended) = &self.0 else { return None };
        Some(&extended.1)
    }

    pub(super) fn register_change(&self) -> Option<&RegisterChange> {
        self.extras()?.register.as_ref()
    }

    /// Returns the write, if the operation is one.
    pub fn as_write(&self) -> Option<&Write> {
        match &self.0 {
            Kind::Write(write) => Some(write),
            Kind::Extended(extended) => Some(&extended.0),
            _ => None,
        }
    }

    /// Returns the write, if the operation is one without extras.
    #[doc(hidden)]
    pub fn into_write(self) -> Option<Write> {
        let Kind::Write(write) = self.0 else { return None };
        Some(write)
    }

    /// Returns the write if applying it needs only a working set. Otherwise returns the operation unchanged.
    #[allow(clippy::result_large_err, reason = "the error returns the argument to the caller")]
    pub(crate) fn into_self_contained_write(self) -> Result<Write, Operation> {
        match self.0 {
            Kind::Write(write) if !is_rewind(&write) => Ok(write),
            kind => Err(Operation(kind)),
        }
    }

    pub(super) fn touch(&self, touched: &mut Touched) {
        match &self.0 {
            Kind::Write(write) => touched.add(write),
            Kind::Extended(extended) => {
                touched.add(&extended.0);
                touched.runs.extend(extended.1.claim.iter().flat_map(|claim| &claim.runs));
            }
            Kind::NextTurn(turns) => {
                touched.append(&turns.0);
                touched.runs.insert(turns.1.run);
            }
            Kind::PostIfUnchanged { post, .. } => touched.post(post),
            Kind::Quarantine(QuarantineRequest { run, .. }, _) | Kind::Orphan(run, _) => touched.add_aside(*run),
        }
    }
}

pub(super) fn is_rewind(write: &Write) -> bool {
    matches!(write, Write::Append(append) if append.entries.iter().any(|entry| entry.kind == REWIND))
}

/// Applies operations in a transaction, and returns their results in order. The number of statements hardly depends on
/// the number of operations. The caller commits, or rolls back after an error.
pub async fn execute<T: Transaction>(
    tx: &mut T,
    operations: &[impl Borrow<Operation>],
) -> Result<Vec<Result<Outcome, Refused>>, T::Error> {
    // Lock and load what the operations need.
    let mut touched = Touched::default();
    for operation in operations {
        operation.borrow().touch(&mut touched);
    }
    let (mut set, now) = load_set(tx, touched).await?;
    let changes: Vec<_> = operations.iter().filter_map(|operation| operation.borrow().register_change()).collect();
    let mut registers = RegisterChanges::load(tx, &changes).await?;
    let mut results = Vec::with_capacity(operations.len());
    let mut turns = NextTurns::default();
    let mut workers: HashMap<Duration, Vec<WorkerRow>> = HashMap::new();
    // For each operation, the run that it starts under a key that no stored run has, if any.
    let start_in = |operation| set.with_free_key(Operation::as_write(operation)?);
    let starts = Vec::from_iter(operations.iter().map(Borrow::borrow).map(start_in));
    let keys = Vec::from_iter(starts.iter().flatten().map(|new| (&*new.tenant, &*new.key)));
    let key_policy = key_registers(tx, keys).await?;
    // Apply each operation in memory. The key policy may refuse a start first, as for the key of a purged run.
    for (operation, start) in operations.iter().zip(starts) {
        if let Some(new) = start
            && let Err(refused) = key_policy.check_start(new, now)
        {
            results.push(Err(refused));
            continue;
        }
        results.push(match &operation.borrow().0 {
            Kind::Write(write) => set.write(write.clone(), now).map(Outcome::Written),
            Kind::Extended(extended) => write_with_extras(&mut set, &mut registers, &extended.0, &extended.1, now),
            Kind::NextTurn(both) => turns.add(&mut set, &both.0, &both.1, now).map(Outcome::Written),
            Kind::PostIfUnchanged { post, length, inbox_last } => {
                post_if_unchanged(&mut set, post, *length, *inbox_last, now)
            }
            Kind::Quarantine(request, retry_in) => set.quarantine(request, *retry_in, now).map(|()| Outcome::Done),
            Kind::Orphan(run, grace) => {
                if !workers.contains_key(grace) {
                    workers.insert(*grace, tx.rows(Query::Workers { grace: *grace }).await?);
                }
                quarantine_orphan(&mut set, *run, &workers[grace], *grace, now)
            }
        });
    }
    store_set(tx, set).await?;
    // The new turns come after the set, in which their predecessors have ended.
    turns.store(tx).await?;
    registers.store(tx).await?;
    Ok(results)
}

/// Like [`execute`], for one write. Call it to commit a transactional step's outcome in the step's transaction.
pub async fn execute_write<T: Transaction>(tx: &mut T, write: Write) -> Result<Result<Written, Refused>, T::Error> {
    let result = execute(tx, &[Operation::from(write)]).await?.pop();
    Ok(result.unwrap_or(Ok(Outcome::Done)).and_then(Outcome::into_written))
}

fn write_with_extras(
    set: &mut WorkingSet,
    registers: &mut RegisterChanges,
    write: &Write,
    Extras { claim, register }: &Extras,
    now: Timestamp,
) -> Result<Outcome, Refused> {
    if let Some(change) = register {
        registers.check(change)?;
    }
    let (written, deliveries) = match claim {
        Some(claim) => set.write_and_claim(write.clone(), claim, now)?,
        None => (set.write(write.clone(), now)?, Vec::new()),
    };
    if let Some(change) = register {
        registers.apply(change, &written);
    }
    Ok(Outcome::Delivered(written, deliveries))
}

fn post_if_unchanged(
    set: &mut WorkingSet,
    post: &InboxPost,
    length: u64,
    inbox_last: u64,
    now: Timestamp,
) -> Result<Outcome, Refused> {
    set.get(post.run)?.standing().is_unchanged(length, inbox_last)?;
    set.write(Write::Post(post.clone()), now).map(Outcome::Written)
}

/// Quarantines a run if it still has no worker. Since the sweep chose it, one may have enrolled, or another sweep won.
fn quarantine_orphan(
    set: &mut WorkingSet,
    run: RunId,
    workers: &[WorkerRow],
    grace: Duration,
    now: Timestamp,
) -> Result<Outcome, Refused> {
    let definition = &set.get(run)?.row.definition;
    let has_worker = workers.iter().any(|worker| worker.definitions.contains(definition));
    if !has_worker && set.definition_missing(run, grace, now) {
        return Ok(Outcome::Done);
    }
    Err(Refused::Rejected(format!("run {run} no longer lacks a worker")))
}

/// The turns that start in one transaction. They are stored last, after the ended turns have released their keys.
#[derive(Default)]
struct NextTurns {
    handovers: Vec<Handover>,
    changes: Changes,
}

impl NextTurns {
    fn add(
        &mut self,
        set: &mut WorkingSet,
        append: &Append,
        next: &NewRun,
        now: Timestamp,
    ) -> Result<Written, Refused> {
        let ended = &set.get(append.run)?.row;
        let tenant = ended.tenant.clone();
        let key = ended.key.clone();
        // On a retry the next turn already exists. `end_turn` must then report that this turn has ended.
        if set.get(next.run).is_ok() && !ended.state.is_terminal() {
            return Err(rules::identity_taken(next.run));
        }
        let (written, changes) = set.end_turn(append.clone(), next.clone(), now)?;
        let retired_key = rules::retired_key(&key, append.run);
        self.handovers.push(Handover { ended: append.run, next: next.run, tenant, key, retired_key });
        self.changes.created.extend(changes.created);
        self.changes.entries.extend(changes.entries);
        Ok(written)
    }

    async fn store<T: Transaction>(self, tx: &mut T) -> Result<(), T::Error> {
        if !self.handovers.is_empty() {
            tx.apply(&Mutation::RetireKeys(self.handovers.clone())).await?;
            tx.store(self.changes).await?;
            tx.apply(&Mutation::HandOverInboxes(self.handovers)).await?;
        }
        Ok(())
    }
}

/// Locks the touched runs, and loads as much of their inboxes and reviews as the rules need. Also returns the time.
pub(super) async fn load_set<T: Transaction>(
    tx: &mut T,
    touched: Touched,
) -> Result<(WorkingSet, Timestamp), T::Error> {
    let Touched { runs, keys, mut inboxes, once, mut reviews } = touched;
    let mut set = WorkingSet::default();
    let mut quarantined = Vec::new();
    for run in load::<_, LoadedRun>(tx, Load::Runs(Vec::from_iter(runs.clone()))).await? {
        if run.row.quarantined.is_some() {
            quarantined.push(run.row.run);
        }
        set.load(run);
    }
    let now = tx.now().await?;
    if !keys.is_empty() {
        for run in load::<_, LoadedRun>(tx, Load::RunsByKey(Vec::from_iter(keys))).await? {
            // Starting an existing run again returns its summary, which counts the unconsumed signals.
            inboxes.insert(run.row.run);
            if !runs.contains(&run.row.run) {
                set.load(run);
            }
        }
    }
    let has_inbox = |run: &RunId| set.get(*run).is_ok_and(|run| run.row.inbox_last > 0);
    let pending: Vec<RunId> = inboxes.into_iter().filter(has_inbox).collect();
    let ids: Vec<(RunId, String)> = once.into_iter().filter(|(run, _)| has_inbox(run)).collect();
    if !pending.is_empty() || !ids.is_empty() {
        let items: Vec<(RunId, LoadedItem)> = load(tx, Load::Items { pending, ids }).await?;
        // An item can be both pending and found by its ID. The map removes such duplicates.
        let distinct = BTreeMap::from_iter(items.into_iter().map(|(run, item)| ((run, item.number), item)));
        for ((run, _), item) in distinct {
            set.load_item(run, item);
        }
    }
    // An append may settle the review of a quarantined run, and abandoning the run writes after its last stored entry.
    // So load its reviews and the real end of its journal.
    if !quarantined.is_empty() {
        reviews.extend(&quarantined);
        for (run, last) in load(tx, Load::JournalEnds(quarantined)).await? {
            set.load_reach(run, last);
        }
    }
    if !reviews.is_empty() {
        let reviews: Vec<(ReviewRow, Option<ToTell>)> = load(tx, Load::Reviews(Vec::from_iter(reviews))).await?;
        for (review, notice) in reviews {
            set.load_review(review, notice);
        }
    }
    Ok((set, now))
}

/// Stores the changes of a working set. A rewind also frees the deduplication IDs of the signals that it discards.
pub(super) async fn store_set<T: Transaction>(tx: &mut T, set: WorkingSet) -> Result<(), T::Error> {
    let changes = set.changes();
    let rewinds: Vec<_> = changes.entries.iter().filter(|(_, entry)| entry.kind == REWIND).cloned().collect();
    tx.store(changes).await?;
    for (run, rewind) in rewinds {
        // Find the signals that were received by the discarded calls: the call `target` and all later ones.
        let Some(target) = number_in(&rewind, "/went_back/to") else { continue };
        let received = Query::EntriesOfKind { runs: vec![run], kind: "signal_received" };
        let mut numbers = Vec::new();
        for (_, entry) in tx.rows::<(RunId, StoredEntry)>(received).await? {
            if entry.sequence < rewind.sequence && entry.call.is_some_and(|call| u64::from(call.0) >= target) {
                numbers.extend(number_in(&entry, "/signal_received/signal"));
            }
        }
        if !numbers.is_empty() {
            tx.apply(&Mutation::ClearDeduplicationIds { run, numbers }).await?;
        }
    }
    Ok(())
}

/// Reads one field by its JSON pointer, so that an encoded or offloaded payload next to it does not matter.
fn number_in(entry: &StoredEntry, pointer: &str) -> Option<u64> {
    serde_json::from_slice::<serde_json::Value>(&entry.body).ok()?.pointer(pointer)?.as_u64()
}
