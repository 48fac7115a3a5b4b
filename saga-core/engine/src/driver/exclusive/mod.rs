//! One run at a time for a key: `#[saga(exclusive(..))]`.
//!
//! `decide` determines when a run needs its key. This module acquires the key, and passes it on when the run completes
//! as a child, starts its next turn, or ends.

mod holders;
mod key;
mod scan;
mod sweep;
mod uncontended;

pub(crate) use self::sweep::sweep_keys;

use self::holders::{Hold, Member};
use self::key::{Acquired, Applicant, Key};
use self::uncontended::Uncontended;
use super::{RunDriver, Stop};
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use crate::storage::codec;
use crate::storage::family;
use saga_model::decide::directive::Directive;
use saga_model::decide::{State, child_effects};
use saga_model::definition::Values;
use saga_model::journal::{Entry, Reason};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Due, InboxPost, LeaseAction, RelatedWrite, RunRow, StoreError};
use std::time::Duration;

/// How often a run that has made calls checks on the key's holder, which may have to be recalled or may never end.
const RIVAL_CHECK: Duration = Duration::from_secs(2);

/// The driver's view of its run's exclusive key.
#[derive(Default)]
pub(super) struct KeyState {
    /// Set when the run first needs its key.
    applicant: Option<Box<Applicant>>,
    /// The run's hold. Only the run itself gives up an active hold, so this cannot go stale.
    hold: Option<Hold>,
    /// The run that holds the key, if it is a turn of an endless saga. The next `decide` call consumes this value.
    pub(super) endless_holder: Option<RunId>,
    /// Whether an ancestor may hold a key. It is read only after an unanswered attempt.
    is_inherited: Option<bool>,
    uncontended: Uncontended,
}

impl RunDriver {
    pub(super) fn lacks_key(&self) -> bool {
        self.registered.exclusive.is_some() && self.key.hold != Some(Hold::Active)
    }

    /// Returns whether the run recovers or has an unanswered attempt, and it or an ancestor may hold a key.
    pub(super) fn is_exclusive(&self) -> bool {
        (self.run.unanswered().next().is_some() || self.run.lost_period().is_some())
            && (self.registered.exclusive.is_some()
                || self.run.parent.is_some() && self.key.is_inherited != Some(false))
    }

    /// Returns whether [`RunDriver::is_exclusive`] rests on an assumption that the store can replace.
    pub(super) fn must_read_ancestors(&self) -> bool {
        // A transactional attempt may hold the connection that the read needs.
        self.is_exclusive()
            && self.registered.exclusive.is_none()
            && self.key.is_inherited.is_none()
            && !self.attempts.has_transaction()
    }

    /// Finds out whether an ancestor may hold a key. It may if the store cannot tell.
    pub(super) async fn read_ancestors(&mut self, shared: &Shared) {
        let is_inherited = async {
            for ancestor in scan::ancestors(shared, &self.run).await? {
                if has_key(shared, ancestor).await? != Some(false) {
                    return Ok(true);
                }
            }
            Ok::<_, StoreError>(false)
        };
        self.key.is_inherited = Some(is_inherited.await.unwrap_or(true));
    }

    /// Returns the run as an applicant for its key, or `None` if no key can be computed from its inputs.
    async fn applicant(&mut self, shared: &Shared) -> Result<Option<Applicant>, StoreError> {
        if self.key.applicant.is_none()
            && let Some(exclusive) = self.registered.exclusive
            && let Some(name) = scan::key_name(exclusive, &self.run.tenant, self.id(), &self.run.inputs)
        {
            self.key.applicant = Some(Box::new(scan::applicant(shared, name, &self.run).await?));
        }
        Ok(self.key.applicant.as_deref().cloned())
    }

    /// Acquires the key, or suspends the run until it is woken or `until` passes.
    pub(super) async fn wait_for_key(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        if self.assume_free_key(shared).await {
            return Ok(());
        }
        // Store the run first: other runs treat a holder that is not in the store as ended.
        self.persist(shared, LeaseAction::Keep, true).await?;
        let (me, (name, _)) = match self.applicant(shared).await?.zip(self.registered.exclusive) {
            Some(found) => found,
            None if self.registered.inherits_exclusive => {
                warn!(run = %self.id(), "the `exclusive(..)` of a later version cannot read this run's input: the run has no key");
                self.key.hold = Some(Hold::Active);
                return Ok(());
            }
            None => {
                let reason = "the expression in `exclusive(..)` panicked, or cannot read the input";
                return Err(Stop::Broken(Reason::JournalBroken, reason.to_owned()));
            }
        };
        let Some(key) = key_of(shared, &me) else {
            self.key.hold = Some(Hold::Active);
            return Ok(());
        };
        let has_made_calls = !self.run.calls.is_empty();
        if !has_made_calls || key.read().await?.1.hold_of(self.id()).is_none() {
            scan::queue_older_runs(shared, key.registers, name, me.since).await?;
        }
        let blocker = match key.acquire(&me, has_made_calls, self.lease.fence).await? {
            Acquired::No { blocker } => blocker,
            Acquired::Superseded => return Err(Stop::Gone),
            Acquired::Yes => {
                self.key.hold = Some(Hold::Active);
                return Ok(());
            }
        };
        if has_made_calls {
            if is_endless(shared, &blocker).await? {
                self.key.endless_holder = Some(blocker.run);
                return Ok(());
            }
            self.recall_rival(shared, &me.member, &blocker).await?;
        }
        // The reason is not updated while the queue moves, so it must stay true.
        self.journal.wait_reason =
            Some(format!("waits for run {} and any other earlier run with the same `{name}`", blocker.run));
        let recheck = match has_made_calls {
            // A simulated wait can last for years, and each check costs real time.
            true if shared.random.is_simulated() => RIVAL_CHECK.max(shared.clock.now().since(self.run.updated)),
            true => RIVAL_CHECK,
            false => self.last_resort(shared),
        };
        self.park(shared, until, recheck).await
    }

    /// Recalls the child that blocks this run's undo, which tells that child to undo itself. An unwinding run normally
    /// recalls its children one at a time. That would deadlock if the undo of one child needs a key that a sibling or
    /// its descendant holds, so the sibling is recalled early.
    async fn recall_rival(&mut self, shared: &Shared, me: &Member, rival: &Member) -> Result<(), Stop> {
        let common = me.lineage().zip(rival.lineage()).take_while(|(mine, theirs)| mine == theirs).count();
        let Some((ancestor, branch)) = rival.lineage().zip(rival.lineage().skip(1)).take(common).last() else {
            return Ok(());
        };
        let run = match codec::load(&*shared.store, &shared.encoding, ancestor).await {
            Ok(run) => run,
            Err(codec::LoadError::Store(error)) => return Err(error.into()),
            // The ancestor cannot be loaded, so it is quarantined and a person is notified.
            Err(_) => return Ok(()),
        };
        let unwanted = run.open_steps().find(|(call, step)| {
            let is_branch = step.child.is_some_and(|child| child.run == branch && !child.recalled);
            is_branch && !step.pivot && !run.goes_forward(*call)
        });
        let Some((call, _)) = unwanted.filter(|_| run.ended().is_none()) else { return Ok(()) };
        for effect in child_effects(&run, &Entry::ChildRecalled { call }) {
            let recall =
                family::related_write(self.registered.definition, &run, effect, |_| None, Vec::new, &shared.encoding);
            if let Ok(RelatedWrite::Tell(post)) = recall {
                let once = Some(format!("typed_sagas::recall {branch}"));
                RunWaker::of(shared).post(InboxPost { once, ..*post }).await?;
            }
        }
        Ok(())
    }

    /// Returns whether the run is a completed child that may still block its family.
    pub(super) fn must_retain_key(&self) -> bool {
        self.registered.exclusive.is_some()
            && self.key.hold != Some(Hold::Retained)
            && self.run.waits_for_parent().is_some()
    }

    /// Lets a completed child's family use its key. Other families still wait, because the child may be undone.
    pub(super) async fn retain_key(&mut self, shared: &Shared) -> Result<(), Stop> {
        // Commit before giving up the key: until its outcome is durable, the run's last step could be retried.
        self.persist(shared, LeaseAction::Keep, true).await?;
        self.key.hold = Some(Hold::Retained);
        let Some(me) = self.applicant(shared).await? else { return Ok(()) };
        let Some(key) = key_of(shared, &me) else { return Ok(()) };
        // If the lease has expired, another worker may be undoing the run and needs the hold to stay active.
        let retain = |holders: &mut holders::Holders| {
            if self.lease.may_act() {
                holders.set_fenced(self.lease.fence, &me.member, Hold::Retained);
            }
        };
        key.update(Some(me.member.run), retain).await?;
        if self.lease.may_act() { Ok(()) } else { Err(Stop::Gone) }
    }

    /// Commits the end of the run. The key passes to the run's next turn if that turn has the same key, and otherwise
    /// to the queue.
    pub(super) async fn end_with_key(&mut self, shared: &Shared) -> Result<(), Stop> {
        if let Some(Entry::BeganAgain { next, inputs }) = self.journal.entries().last()
            && let Some(me) = &self.key.applicant
            && let Ok(saga) = shared.registry.newest(&self.run.saga, self.run.version, inputs)
            && saga.exclusive.and_then(|exclusive| scan::key_name(exclusive, &self.run.tenant, *next, inputs)).as_ref()
                == Some(&me.key)
            && let Some(key) = key_of(shared, me)
        {
            let (run, next) = (me.member.run, *next);
            key.update(Some(run), |holders| holders.add_successor(run, next)).await?;
        }
        let woken = self.wake_next_with_end(shared).await;
        self.persist(shared, LeaseAction::Release(Due::Never), true).await?;
        let released = async {
            let Some(me) = self.applicant(shared).await? else { return Ok(()) };
            let Some(key) = key_of(shared, &me) else { return Ok(()) };
            key.release(&me, woken).await
        };
        if let Err(error) = released.await {
            warn!(run = %self.id(), %error, "could not wake the next run with the same key; the next sweep does");
        }
        Ok(())
    }

    /// Adds a wakeup of the next run in the queue to the commit that ends this run, and returns that run.
    async fn wake_next_with_end(&mut self, shared: &Shared) -> Option<RunId> {
        let me = self.key.applicant.as_deref().filter(|_| self.key.hold == Some(Hold::Active))?;
        // The read must not delay the outcome for long. Without it, the release of the key wakes the next run.
        let next = tokio::time::timeout(shared.settings.renew, key_of(shared, me)?.heir_of(me.member.run))
            .await
            .ok()?
            .ok()??;
        let wake = codec::directive_post(next, &Directive::Wake, &shared.worker.0, &shared.encoding).ok()?;
        self.journal.post_once(wake);
        Some(next)
    }
}

/// Returns whether the run's saga declares `exclusive`, if that is known.
async fn has_key(shared: &Shared, run: RunId) -> Result<Option<bool>, StoreError> {
    let Some(row) = shared.store.run(run).await? else { return Ok(None) };
    Ok(match shared.registry.get(&row.definition) {
        Some(saga) => Some(saga.exclusive.is_some()),
        None => shared.store.described(&row.definition).await?.and_then(|text| Values::read(&text)?.is_exclusive),
    })
}

/// Returns whether the holder is a turn of an endless saga that is not about to end. If this worker has not registered
/// the saga, it looks for a `turn_began` entry, which the first turn does not have.
async fn is_endless(shared: &Shared, holder: &Member) -> Result<bool, StoreError> {
    let continues = |row: &RunRow| !row.cancel_requested && row.state != State::Unwinding && !row.state.is_terminal();
    let Some(row) = shared.store.run(holder.run).await?.filter(continues) else { return Ok(false) };
    Ok(match shared.registry.get(&row.definition) {
        Some(saga) => saga.definition.is_endless(),
        None => shared.store.journal(row.run, 1, 1).await?.iter().any(|second| second.kind == "turn_began"),
    })
}

/// Returns `None` only in a simulation whose store has no registers. Any other engine refuses to start on such a store.
fn key_of<'a>(shared: &'a Shared, applicant: &'a Applicant) -> Option<Key<'a>> {
    Some(Key { shared, registers: shared.store.registers()?, name: &applicant.key })
}
