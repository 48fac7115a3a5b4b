//! Notices that the store has lost commits, and caches its [`Recovery`] and a change of its server.
//!
//! A store loses its latest commits, and accepts none while it fails over. If this worker has lost any commit, it has
//! therefore lost the last one before a pause. It looks for that one before it acts on the runs that it has taken. A busy
//! worker has no pauses, and so makes no additional reads.
//!
//! A *recovery* is the stored record of such a loss, with the period whose commits may be gone. A *pause* is a gap
//! between two of this worker's commits that is long enough for a failover.

use super::leases::with_lease_timeout;
use super::profile::Profile;
use crate::sync::Mutex;
use saga_model::contract::Defaults;
use saga_model::recovery::{PROPAGATION, Recovery};
use saga_model::run::{RunId, RunMap, Timestamp};
use saga_store::known_server::{self, KnownServer};
use saga_store::{Page, RunFilter, Store, StoreError, WorkerId, recovery, registers};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// No failover or restore is faster than this.
const PAUSE: Duration = Duration::from_millis(250);

/// The oldest copy of the recovery with which a worker loads a run. It leaves time for the run's commit.
const MAX_AGE: Duration = PROPAGATION.saturating_sub(Duration::from_secs(3));

/// After this time, a retention job in SQL may explain a missing run. Such a job leaves no audit record.
const MIN_RETENTION: Duration = Duration::from_secs(3_600);

/// The number of runs in one read. It is small, because a custom store may read them one by one.
const READ_BATCH: usize = 64;

/// A commit that the store has acknowledged. Commits are ordered by their time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Commit {
    pub(crate) at: Timestamp,
    pub(crate) run: RunId,
    pub(crate) length: u64,
    /// Whether it has ended its run, so that a person may have deleted the run since.
    pub(crate) is_last: bool,
}

#[derive(Debug)]
struct State {
    recovery: Option<Arc<Recovery>>,
    /// The time at which the recovery was read.
    read: Instant,
    latest: Option<Commit>,
    /// The time of the latest commit or verification.
    seen: Instant,
    /// The commits to look for.
    suspects: BTreeSet<Commit>,
    /// Whether the store has failed since the last verification.
    had_outage: bool,
    /// The time of a change of server that neither a recovery nor an operator has dealt with.
    server_change: Option<Timestamp>,
}

impl State {
    /// Returns whether the copy of the recovery is too old to rely on at this time.
    fn is_overdue_at(&self, time: Instant) -> bool {
        self.read + MAX_AGE <= time
    }
}

/// The state that one verification has started from.
struct Verification {
    started: Instant,
    /// The commits to look for. The oldest comes first, because the earliest lost commit bounds the period.
    commits: BTreeSet<Commit>,
    had_outage: bool,
}

/// The result of a verification, which holds for all runs that were waiting when it started.
struct Verdict {
    started: Instant,
    result: Result<(), StoreError>,
}

/// One worker's knowledge of lost commits.
pub(crate) struct Losses {
    /// `None` for a custom store without registers, and without [`Profile::detects_losses`].
    store: Option<Arc<dyn Store>>,
    worker: WorkerId,
    /// The length of a lease, which is the timeout of each read and write of a verification.
    lease: Duration,
    /// Whether runs look their steps up after a change of server.
    guards_server_changes: bool,
    // These two spare each decision the lock.
    has_recovery: AtomicBool,
    has_server_change: AtomicBool,
    state: Mutex<State>,
    /// The verdict of the last [`Losses::verify_after_pause`] that has verified. It stays locked during the next one.
    verifying: tokio::sync::Mutex<Option<Verdict>>,
}

impl Losses {
    pub(crate) async fn load(
        store: Arc<dyn Store>,
        worker: WorkerId,
        lease: Duration,
        profile: &Profile,
        defaults: Defaults,
    ) -> Result<Losses, StoreError> {
        let read = Instant::now();
        let registers = registers::of(&*store).await?;
        let recovery = match registers {
            Some(registers) => recovery::read(registers).await?.map(Arc::new),
            None => None,
        };
        let guards_server_changes = defaults >= Defaults::V1;
        let mut server = None;
        if guards_server_changes && let Some(registers) = registers {
            // This may be the first worker on a new server.
            if profile.detects_losses {
                server = known_server::record(&*store).await?;
            }
            if server.is_none() {
                server = known_server::read(registers).await?;
            }
        }
        let losses = Losses {
            store: if registers.is_some() && profile.detects_losses { Some(store) } else { None },
            worker,
            lease,
            guards_server_changes,
            has_recovery: recovery.is_some().into(),
            has_server_change: AtomicBool::new(false),
            state: Mutex::new(State {
                recovery,
                read,
                latest: None,
                seen: Instant::now(),
                suspects: BTreeSet::new(),
                had_outage: false,
                server_change: None,
            }),
            verifying: Default::default(),
        };
        losses.note_server(server.as_ref());
        Ok(losses)
    }

    /// Returns the time of a change of server after which runs look their steps up.
    pub(crate) fn server_change(&self) -> Option<Timestamp> {
        if !self.has_server_change.load(Ordering::Acquire) {
            return None;
        }
        self.state.lock().server_change
    }

    /// Caches the change that this record of the store's server has, or that it has none.
    pub(crate) fn note_server(&self, server: Option<&KnownServer>) {
        if self.guards_server_changes
            && let Some(server) = server
        {
            let mut state = self.state.lock();
            state.server_change = server.change.as_ref().map(|change| change.at);
            self.has_server_change.store(server.change.is_some(), Ordering::Release);
        }
    }

    pub(crate) fn recovery(&self) -> Option<Arc<Recovery>> {
        if !self.has_recovery.load(Ordering::Acquire) {
            return None;
        }
        self.state.lock().recovery.clone()
    }

    /// Returns the recovery, unless an operator has finished it.
    pub(crate) fn open_recovery(&self) -> Option<Arc<Recovery>> {
        self.recovery().filter(|recovery| recovery.finished.is_none())
    }

    pub(crate) fn note_commit(&self, commit: Commit) {
        let mut state = self.state.lock();
        let now = Instant::now();
        let follows_pause = now.duration_since(state.seen) >= PAUSE;
        state.seen = now;
        let previous = state.latest.replace(commit);
        if follows_pause && self.store.is_some() {
            state.suspects.extend(previous);
        }
    }

    pub(crate) fn note_outage(&self) {
        self.state.lock().had_outage = true;
    }

    /// Has the next verification look for this commit.
    pub(crate) fn suspect(&self, commit: Commit) {
        if self.store.is_some() {
            self.state.lock().suspects.insert(commit);
        }
    }

    /// Returns whether the copy of the recovery is too old to rely on.
    pub(crate) fn is_overdue(&self) -> bool {
        self.store.is_some() && self.state.lock().is_overdue_at(Instant::now())
    }

    /// Calls [`Losses::verify`] if the store may have been replaced since the last commit, or if that is overdue.
    ///
    /// After a pause, the worker loads many runs at once. One of them verifies, and the others take its result, so each
    /// waits for at most two verifications. Do not add a timeout that includes this wait: on a slow store, each run
    /// would get its turn with too little time left, and no verification would ever finish.
    pub(crate) async fn verify_after_pause(&self) -> Result<(), StoreError> {
        let requested = Instant::now();
        let is_needed = || {
            let state = self.state.lock();
            let follows_pause = state.seen + PAUSE <= requested;
            let may_have_lost_commits = follows_pause || !state.suspects.is_empty();
            state.is_overdue_at(requested) || may_have_lost_commits
        };
        if self.store.is_none() || !is_needed() {
            return Ok(());
        }
        let mut last = self.verifying.lock().await;
        if !is_needed() {
            return Ok(());
        }
        if let Some(verdict) = &*last
            && verdict.started > requested
        {
            return verdict.result.clone();
        }
        let started = Instant::now();
        let result = Box::pin(self.verify()).await;
        *last = Some(Verdict { started, result: result.clone() });
        result
    }

    /// Reads the store's recovery, and starts one if a commit is gone.
    ///
    /// Each read and write has a timeout, but the whole has none. A verification that is cut off starts over, and has
    /// more commits to look for the next time.
    pub(crate) async fn verify(&self) -> Result<(), StoreError> {
        let Some(store) = self.store.as_deref() else { return Ok(()) };
        let Some(registers) = store.registers() else { return Ok(()) };
        let verification = self.begin_verification();
        let mut current = self.timed(recovery::read(registers)).await?;
        for commit in &self.unconfirmed(store, &verification.commits).await? {
            let covers_commit = |recovery: &Recovery| commit.at <= recovery.lost.until;
            if current.as_ref().is_some_and(covers_commit) {
                continue;
            }
            let evidence = self.timed(evidence_of_loss(store, commit, verification.had_outage)).await?;
            let Some(evidence) = evidence else { continue };
            let since = self.timed(last_survivor(store, commit)).await?;
            let now = self.timed(store.now()).await?.max(commit.at);
            let start = |earlier: Option<&Recovery>| match earlier {
                // Another worker has noticed the same loss first.
                Some(started) if covers_commit(started) => started.clone(),
                _ => Recovery::new(earlier, since, now, &self.worker.0, &evidence),
            };
            current = Some(self.timed(recovery::update(registers, start)).await?);
            error!(%since, evidence, "the store has lost commits, so a recovery has started: see `saga recovery show`");
            self.timed(known_server::accept(store)).await?;
        }
        // The store answers again after a failover. The runs that are due must not wait for the regular look at its server.
        if verification.had_outage && self.guards_server_changes {
            self.note_server(self.timed(known_server::record(store)).await?.as_ref());
        }
        self.finish_verification(verification, current);
        Ok(())
    }

    async fn timed<T>(&self, request: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        with_lease_timeout(self.lease, request).await
    }

    /// Returns the commits that batched reads of their runs do not find, in order.
    ///
    /// Suppose that a worker can commit but not read for ten minutes. It collects hundreds of commits to look for, and
    /// its runs would wait for a read of each.
    async fn unconfirmed(&self, store: &dyn Store, commits: &BTreeSet<Commit>) -> Result<Vec<Commit>, StoreError> {
        let runs = Vec::from_iter(BTreeSet::from_iter(commits.iter().map(|commit| commit.run)));
        let mut lengths = RunMap::default();
        for batch in runs.chunks(READ_BATCH) {
            match self.timed(store.runs_by_id(batch.to_vec())).await {
                Ok(rows) => lengths.extend(rows.into_iter().map(|row| (row.run, row.length))),
                Err(error) if is_outage(&error) => return Err(error),
                // One unreadable row can fail the whole batch, so `evidence_of_loss` reads each by itself.
                Err(_) => {}
            }
        }
        let is_stored = |commit: &Commit| lengths.get(&commit.run).is_some_and(|length| *length >= commit.length);
        Ok(commits.iter().copied().filter(|commit| !is_stored(commit)).collect())
    }

    fn begin_verification(&self) -> Verification {
        let state = self.state.lock();
        let commits = state.suspects.iter().copied().chain(state.latest).collect();
        Verification { started: Instant::now(), commits, had_outage: state.had_outage }
    }

    /// Forgets the commits that were looked for, and caches `current`, the recovery that the store has now.
    fn finish_verification(&self, verification: Verification, current: Option<Recovery>) {
        let Verification { started, commits, had_outage } = verification;
        let mut state = self.state.lock();
        state.suspects.retain(|suspect| !commits.contains(suspect));
        state.seen = state.seen.max(started);
        state.read = state.read.max(started);
        // Clear the flag only if this verification saw it. An outage that was first noted since then is left for the
        // next.
        if had_outage {
            state.had_outage = false;
        }
        // A concurrent verification may have read a later value.
        let order = |recovery: &Recovery| (recovery.lost.until, recovery.finished, recovery.trusted_sagas.len());
        if current.as_ref().map(order) > state.recovery.as_deref().map(order) {
            state.recovery = current.map(Arc::new);
            self.has_recovery.store(true, Ordering::Release);
        }
    }
}

/// Returns whether a read has failed because no current server answers. It then says nothing about a commit.
fn is_outage(error: &StoreError) -> bool {
    matches!(error, StoreError::Unavailable(_) | StoreError::Replaced(_))
}

/// Returns a description of the loss if the store no longer has this commit.
async fn evidence_of_loss(store: &dyn Store, commit: &Commit, had_outage: bool) -> Result<Option<String>, StoreError> {
    let Commit { run, length, at, is_last } = *commit;
    let is_absence_suspect = had_outage || !is_last;
    // The commit is lost if its journal has become shorter, or if its run is missing and a deletion is unlikely.
    let found = match store.run(run).await {
        Ok(Some(row)) if row.length < length => row.length,
        Ok(None) if is_absence_suspect && store.now().await? < at.plus(MIN_RETENTION) => 0,
        Err(error) if is_outage(&error) => return Err(error),
        // An unreadable row must not keep the worker from other runs.
        _ => return Ok(None),
    };
    let is_removed = found == 0 && store.has_removed_runs(at).await?;
    if is_removed {
        return Ok(None);
    }
    Ok(Some(format!("run {run} had {length} journal entries at {at}, and now has {found}")))
}

/// Returns a time before the first lost commit: that of an earlier commit which the store still has.
async fn last_survivor(store: &dyn Store, lost: &Commit) -> Result<Timestamp, StoreError> {
    let filter = RunFilter { created_before: Some(lost.at), ..RunFilter::default() };
    let mut rows = store.list(filter, Page::first(100)).await?;
    rows.extend(store.run(lost.run).await?);
    let times = rows.iter().flat_map(|row| [row.created, row.updated]).filter(|time| *time < lost.at);
    Ok(times.max().unwrap_or(Timestamp(0)))
}
