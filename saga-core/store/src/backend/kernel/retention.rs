//! Retention: deletes ended runs by the rule that [`OperatorStore::removable`](crate::OperatorStore::removable) states.
//!
//! PostgreSQL's `saga_is_removable` and SQLite's `saga_removable_runs` repeat the rule for purges in SQL. A change to
//! it needs a migration of both, and a case in `tests/databases/sql_purge.rs`.
//!
//! A *turn* is one run of an endless saga. A *family* is a run with its ancestors and descendants. A
//! *register* is a named value that is stored apart from the runs.

use super::{Reader, key_registers, load};
use crate::backend::{Load, Mutation, OpenReview, Query, Transaction};
use crate::limits::LONGEST_BATCH;
use crate::start_keys::{KEY_POLICY_REGISTER, KeyRegisters, PurgedKey, has_key};
use crate::{Refused, RunRow, StoreError, StoredEntry, StoredState, recovery, rules};
use saga_model::identity::is_keyed_run;
use saga_model::journal::Reason;
use saga_model::recovery::Recovery;
use saga_model::run::{RunId, Timestamp};
use std::collections::{BTreeMap, HashMap, HashSet};

/// A run that may be deleted, and the open turn that inherits its deduplication IDs.
type Removable = (RunId, Option<RunId>);

/// A run's ID, tenant and key, and whether it is open.
type RunKey = (RunId, String, String, bool);

/// Deletes up to `limit` removable runs that ended before `before`, oldest first.
pub(super) async fn purge<T: Transaction>(tx: &mut T, before: Timestamp, limit: u32) -> Result<Vec<RunId>, T::Error> {
    let limit = rules::page(limit);
    let mut locked = Vec::new();
    let mut after = (Timestamp(0), RunId(uuid::Uuid::nil()));
    while locked.len() < limit && before > Timestamp(0) {
        let page: Vec<RunRow> = tx.rows(Query::OldRuns { before, after, limit: LONGEST_BATCH }).await?;
        let mut candidates = ids(&removable(tx, &page).await?);
        let remaining = limit - locked.len();
        // Advance the cursor only to the last candidate tried. If some cannot be locked, the next page has the rest.
        let last_used = candidates.get(remaining - 1).and_then(|last| page.iter().find(|row| row.run == *last));
        let Some(last) = last_used.or(page.last()) else { break };
        after = (last.created, last.run);
        candidates.truncate(remaining);
        locked.extend(lock(tx, &candidates).await?);
    }
    delete(tx, locked).await
}

pub(super) async fn remove<T: Transaction>(tx: &mut T, runs: &[RunId]) -> Result<Vec<RunId>, T::Error> {
    let candidates = forecast(tx, runs).await?;
    let mut locked = Vec::new();
    for chunk in candidates.chunks(LONGEST_BATCH as usize) {
        locked.extend(lock(tx, chunk).await?);
    }
    delete(tx, locked).await
}

/// Returns the runs in `runs` that are removable at the moment, in the same order.
pub(super) async fn forecast<R: Reader>(reader: &mut R, runs: &[RunId]) -> Result<Vec<RunId>, R::Error> {
    let rows = in_order(reader.rows_for(runs, Query::RunsById).await?, runs);
    Ok(ids(&removable(reader, &rows).await?))
}

/// Locks the candidates and checks them again, because a review may have opened before they were locked.
/// Remembers the keys of those that it returns, so the caller must delete them.
async fn lock<T: Transaction>(tx: &mut T, candidates: &[RunId]) -> Result<Vec<Removable>, T::Error> {
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let rows = in_order(load(tx, Load::UnlockedRuns(candidates.to_vec())).await?, candidates);
    let locked = removable(tx, &rows).await?;
    remember_keys(tx, in_order(rows, &ids(&locked))).await?;
    Ok(locked)
}

/// Stores digests of these runs' keys, so that the keys stay taken after the purge for as long as the key policy asks.
///
/// A key from which an ID was derived stays taken under any policy. A second run with that ID would inherit the first
/// one's `once` claims, blobs and detached runs, and services would drop its requests as duplicates.
async fn remember_keys<T: Transaction>(tx: &mut T, mut rows: Vec<RunRow>) -> Result<(), T::Error> {
    rows.retain(stands_for_its_key);
    let keys = Vec::from_iter(rows.iter().map(tenant_and_key));
    let stored = key_registers(tx, keys).await?;
    let period = stored.policy().map_err(damaged)?.remember_for;
    if period.is_zero() {
        // The policy remembers no keys, which leaves those from which an ID was derived.
        rows.retain(|row| is_keyed_run(row.run));
    }
    if rows.is_empty() {
        return Ok(());
    }

    // The key of a child is not remembered.
    let maybe_children = Vec::from_iter(rows.iter().filter(may_be_child).map(|row| row.run));
    let parents = read_parents(tx, &maybe_children).await?;
    rows.retain(|row| !parents.contains_key(&row.run));

    let until = tx.now().await?.plus(period);
    let mut values = digest_registers(rows, &stored, until).map_err(damaged)?;
    // A start looks for digests only if the store has a key policy. A restore may have lost the policy while running
    // clients keep deriving IDs, so store an empty one.
    if !stored.0.contains_key(KEY_POLICY_REGISTER) {
        values.insert(KEY_POLICY_REGISTER.to_owned(), "{}".to_owned());
    }

    // `ChangeRegisters` cannot replace a value, so delete the old registers first.
    let delete = Vec::from_iter(stored.0.into_iter().filter(|(name, _)| values.contains_key(name)));
    tx.apply(&Mutation::ChangeRegisters { add: Vec::new(), delete }).await?;
    tx.apply(&Mutation::ChangeRegisters { add: Vec::from_iter(values), delete: Vec::new() }).await.map(drop)
}

/// Returns whether deleting this run may leave a digest of its key.
///
/// The turns of an endless saga pass one key on. Only two of them count: the last turn, which still holds the key, and
/// the first, if its ID was derived from the key.
fn stands_for_its_key(row: &RunRow) -> bool {
    if !has_key(row.run, &row.key) {
        return false;
    }
    is_keyed_run(row.run) || rules::original_key(&row.key, row.run) == row.key
}

/// Returns the tenant and the key that the run was started with.
fn tenant_and_key(row: &RunRow) -> (&str, &str) {
    (&row.tenant, rules::original_key(&row.key, row.run))
}

/// Returns the name and value of the register to write for each key, unless `stored` has a permanent digest of it.
///
/// A new digest is permanent if the run's ID was derived from the key, and otherwise expires at `until`.
fn digest_registers(
    mut rows: Vec<RunRow>,
    stored: &KeyRegisters,
    until: Timestamp,
) -> Result<BTreeMap<String, String>, Refused> {
    // The first and the last turn of an endless saga may be purged together, and share a register. Sort the runs with
    // derived IDs last, so that the permanent digest replaces the one that expires.
    rows.sort_by_key(|row| is_keyed_run(row.run));
    let mut values = BTreeMap::new();
    for row in &rows {
        let (tenant, key) = tenant_and_key(row);
        let name = PurgedKey::register(tenant, key);
        let has_permanent_digest = stored.get::<PurgedKey>(&name)?.is_some_and(|old| old.until.is_none());
        if has_permanent_digest {
            continue;
        }
        let until = if is_keyed_run(row.run) { None } else { Some(until) };
        let purged = PurgedKey { run: row.run, until };
        values.insert(name, serde_json::json!(purged).to_string());
    }
    Ok(values)
}

/// Returns the error for a key register that cannot be deserialized.
fn damaged(refused: Refused) -> StoreError {
    StoreError::NotAStore(refused.to_string())
}

/// Returns whether the key starts with a run ID and a colon, as those of children and detached runs do.
fn may_be_child(row: &&RunRow) -> bool {
    row.key.split_once(':').is_some_and(|(id, _)| id.parse::<RunId>().is_ok())
}

async fn delete<T: Transaction>(tx: &mut T, runs: Vec<Removable>) -> Result<Vec<RunId>, T::Error> {
    let deleted = ids(&runs);
    if !runs.is_empty() {
        tx.apply(&Mutation::DeleteRuns(runs)).await?;
    }
    Ok(deleted)
}

fn ids(runs: &[Removable]) -> Vec<RunId> {
    runs.iter().map(|(run, _)| *run).collect()
}

/// Sorts rows like `order`, and drops duplicates and open runs.
fn in_order(rows: Vec<RunRow>, order: &[RunId]) -> Vec<RunRow> {
    let mut rows: HashMap<RunId, RunRow> = rows.into_iter().map(|row| (row.run, row)).collect();
    order.iter().filter_map(|run| rows.remove(run)).filter(|row| row.state.is_terminal()).collect()
}

/// Returns the runs in `ended` that are no longer needed.
async fn removable<R: Reader>(reader: &mut R, ended: &[RunRow]) -> Result<Vec<Removable>, R::Error> {
    let mut open_turn_of = open_turns(reader, ended).await?;
    // Each purge meets the first turn of every open endless saga, so skip the other queries for those.
    let firsts = first_turns(reader, &open_turn_of).await?;
    open_turn_of.retain(|turn, _| !firsts.contains(turn));
    let ended = &Vec::from_iter(ended.iter().filter(|row| !firsts.contains(&row.run)).cloned());
    let runs: Vec<RunId> = ended.iter().map(|row| row.run).collect();
    let mut needed = HashSet::new();
    for review in reader.rows_for::<_, OpenReview>(&runs, Query::OpenReviews).await? {
        // A review that cannot be decoded may be about a discrepancy, so keep its run.
        if review.row.is_none_or(|row| row.reason == Reason::Discrepancy) {
            needed.insert(review.run);
        }
    }
    for entry in reader.rows_for::<_, StoredEntry>(&runs, Query::BlobUses).await? {
        // An open run uses the blobs of each run whose ID appears in quotes in this entry.
        let body = String::from_utf8_lossy(&entry.body);
        needed.extend(body.split('"').filter_map(|text| text.parse::<RunId>().ok()));
    }
    needed.extend(in_open_recovery(reader, ended).await?);
    needed.extend(in_open_families(reader, ended).await?);
    needed.extend(holding_answers(reader, ended, &open_turn_of).await?);
    let unneeded = runs.into_iter().filter(|run| !needed.contains(run));
    Ok(unneeded.map(|run| (run, open_turn_of.get(&run).copied())).collect())
}

/// Returns the runs in `ended` that an open recovery may list as unguarded.
async fn in_open_recovery<R: Reader>(reader: &mut R, ended: &[RunRow]) -> Result<Vec<RunId>, R::Error> {
    let registers = reader.rows(Query::Registers { from: recovery::register(), limit: 1 }).await?;
    let stored = StoredState::<Recovery>::find(registers, &recovery::register())?;
    let Some(open) = stored.filter(|stored| stored.value.finished.is_none()) else { return Ok(Vec::new()) };
    let changed = ended.iter().filter(|row| open.value.lost.may_have_continued(row.created, row.updated));
    Ok(changed.map(|row| row.run).collect())
}

/// Returns the runs in `ended` that have an open ancestor or descendant. The set may also contain other runs.
///
/// A child's key starts with its parent's ID and a colon. A detached run has the same kind of key, but is not part of
/// the family. Only a run's first journal entry shows whether it is a child.
async fn in_open_families<R: Reader>(reader: &mut R, ended: &[RunRow]) -> Result<HashSet<RunId>, R::Error> {
    // Walk up, one generation at a time, and find the open ancestors.
    let mut parents: HashMap<RunId, RunId> = HashMap::new();
    let mut upwards: Vec<RunId> = ended.iter().filter(may_be_child).map(|row| row.run).collect();
    while !upwards.is_empty() {
        let found = read_parents(reader, &upwards).await?;
        parents.extend(&found);
        let unvisited: HashSet<RunId> = found.into_values().filter(|run| !parents.contains_key(run)).collect();
        upwards = Vec::from_iter(unvisited);
    }
    let ancestors = Vec::from_iter(parents.values().copied().collect::<HashSet<_>>());
    let ended_ancestors: HashSet<RunId> = HashSet::from_iter(reader.rows_for(&ancestors, Query::EndedRuns).await?);
    let mut open: HashSet<RunId> = ancestors.into_iter().filter(|run| !ended_ancestors.contains(run)).collect();
    // Walk down, and find the open descendants. `;` follows `:` in ASCII, so each range covers the keys that start with
    // a run's ID and a colon.
    let mut visited: HashSet<RunId> = ended.iter().map(|row| row.run).collect();
    let mut downwards: Vec<(RunId, String)> = ended.iter().map(|row| (row.run, row.tenant.clone())).collect();
    while !downwards.is_empty() {
        let ranges: Vec<_> =
            downwards.drain(..).map(|(run, tenant)| (tenant, format!("{run}:")..=format!("{run};"))).collect();
        let mut started: Vec<RunKey> = reader.rows_for(&ranges, Query::RunKeys).await?;
        started.retain(|(run, ..)| visited.insert(*run));
        let runs: Vec<RunId> = started.iter().map(|(run, ..)| *run).collect();
        parents.extend(read_parents(reader, &runs).await?);
        for (run, tenant, _, is_open) in started.into_iter().filter(|(run, ..)| parents.contains_key(run)) {
            // `is_open` was read before this run's children are. If the run had ended by then, no child is missed.
            if is_open {
                open.insert(run);
            }
            downwards.push((run, tenant));
        }
    }
    // The bound matters only if damaged journals form a cycle.
    let ancestors = |run: &RunId| std::iter::successors(parents.get(run), |run| parents.get(run)).take(parents.len());
    // An open run keeps all of its ancestors and descendants.
    let descendants_of_open = parents.keys().filter(|run| ancestors(run).any(|ancestor| open.contains(ancestor)));
    Ok(open.iter().flat_map(ancestors).chain(descendants_of_open).copied().collect())
}

/// Maps each child among `runs` to its parent.
async fn read_parents<R: Reader>(reader: &mut R, runs: &[RunId]) -> Result<HashMap<RunId, RunId>, R::Error> {
    let mut parents = HashMap::new();
    // Small chunks, because a first entry holds the run's input.
    for chunk in runs.chunks(100) {
        let journals: Vec<Vec<StoredEntry>> = reader.rows(Query::Journals { runs: chunk.to_vec(), limit: 1 }).await?;
        for (run, journal) in chunk.iter().zip(journals) {
            if let Some(parent) = journal.first().and_then(parent_in) {
                parents.insert(*run, parent);
            }
        }
    }
    Ok(parents)
}

/// Finds the parent's ID by text search. A payload cannot match, because its quotes are escaped.
fn parent_in(first: &StoredEntry) -> Option<RunId> {
    let body = String::from_utf8_lossy(&first.body);
    let (_, rest) = body.split_once(r#""parent":{"run":""#)?;
    let id = rest.split('"').next()?;
    id.parse().ok()
}

/// Maps each ended turn of an endless saga to the open turn that has its key, if there is one.
async fn open_turns<R: Reader>(reader: &mut R, ended: &[RunRow]) -> Result<HashMap<RunId, RunId>, R::Error> {
    let mut turns: HashMap<(String, String), Vec<RunId>> = HashMap::new();
    for row in ended {
        let key = rules::original_key(&row.key, row.run);
        if key != row.key {
            turns.entry((row.tenant.clone(), key.to_owned())).or_default().push(row.run);
        }
    }
    let ranges: Vec<_> = turns.keys().map(|(tenant, key)| (tenant.clone(), key.clone()..=key.clone())).collect();
    // Read the key's current holder and its state in one query. If the next turn started between two queries, the saga
    // would appear to have ended.
    let holders: Vec<RunKey> = reader.rows_for(&ranges, Query::RunKeys).await?;
    let mut open_turn_of = HashMap::new();
    for (holder, tenant, key, _) in holders.into_iter().filter(|(.., is_open)| *is_open) {
        open_turn_of.extend(turns.remove(&(tenant, key)).into_iter().flatten().map(|turn| (turn, holder)));
    }
    Ok(open_turn_of)
}

/// Returns the first turns of open endless sagas. Callers keep their IDs, and only their rows lead to the saga's key.
async fn first_turns<R: Reader>(
    reader: &mut R,
    open_turn_of: &HashMap<RunId, RunId>,
) -> Result<HashSet<RunId>, R::Error> {
    let turns = Vec::from_iter(open_turn_of.keys().chain(open_turn_of.values()).copied().collect::<HashSet<_>>());
    // Every later turn has this entry. Sagas that an earlier release started have no `first_turn` entry.
    let began: Vec<(RunId, StoredEntry)> =
        reader.rows_for(&turns, |runs| Query::EntriesOfKind { runs, kind: "turn_began" }).await?;
    let later: HashSet<RunId> = began.into_iter().map(|(run, _)| run).collect();
    let mut firsts = HashSet::new();
    for (turn, open_turn) in open_turn_of {
        if !later.contains(turn) && later.contains(open_turn) {
            firsts.insert(*turn);
        }
    }
    Ok(firsts)
}

/// Returns the ended turns from which `ask_once` may still read an answer.
async fn holding_answers<R: Reader>(
    reader: &mut R,
    ended: &[RunRow],
    open_turn_of: &HashMap<RunId, RunId>,
) -> Result<Vec<RunId>, R::Error> {
    let created: HashMap<RunId, Timestamp> = ended.iter().map(|row| (row.run, row.created)).collect();
    let turns: Vec<RunId> = open_turn_of.keys().copied().collect();
    let mut items: Vec<(RunId, Timestamp)> = reader.rows_for(&turns, Query::RememberedItems).await?;
    // Ignore items consumed before the turn was created: the turn inherited those items from a deleted turn.
    items.retain(|(run, consumed)| created.get(run).is_some_and(|created| consumed >= created));
    let receivers = Vec::from_iter(items.into_iter().map(|(run, _)| run).collect::<HashSet<_>>());
    let answers: Vec<(RunId, StoredEntry)> =
        reader.rows_for(&receivers, |runs| Query::EntriesOfKind { runs, kind: "request_answered" }).await?;
    Ok(answers.into_iter().map(|(run, _)| run).collect())
}
