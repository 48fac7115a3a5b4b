//! One run at a time for a key: `#[saga(exclusive(..))]`.
//!
//! `decide` determines when a run needs its key. This module acquires the key, and passes it on when the run completes
//! as a child, starts its next turn, or ends.

mod deadlock;
mod holders;
mod key;
mod scan;
mod stale_hold;
mod stall;
mod sweep;
mod uncontended;

pub(crate) use self::sweep::sweep_exclusive_keys;

use self::holders::{Hold, Holders, Member};
use self::key::{Acquired, Applicant, ExclusiveKey};
use self::stall::Verdict;
use self::uncontended::Uncontended;
use super::{RunDriver, Stop};
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use crate::storage::codec;
use crate::storage::family;
use saga_model::decide::directive::Directive;
use saga_model::decide::{KeyStall, child_effects};
use saga_model::definition::Values;
use saga_model::journal::{Entry, Reason, Run};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Due, InboxPost, RelatedWrite, StoreError};
use std::time::Duration;

/// The least time after which a run that has made calls checks on the key's holder, which may have to be recalled.
const RIVAL_CHECK: Duration = Duration::from_secs(2);

/// The driver's view of its run's exclusive key.
#[derive(Default)]
pub(super) struct ExclusiveKeyState {
    /// Set when the run first needs its key.
    applicant: Option<Box<Applicant>>,
    /// The run's hold. While a worker has the run, only that worker gives up an active hold, so this cannot go stale.
    hold: Option<Hold>,
    /// The wait for the key, if it is due for its review. The next `decide` call consumes this value.
    pub(super) stall: Option<Box<KeyStall>>,
    /// Whether an ancestor may hold a key. It is read only after an unanswered attempt.
    is_inherited: Option<bool>,
    uncontended: Uncontended,
}

impl RunDriver {
    pub(super) fn lacks_exclusive_key(&self) -> bool {
        self.registered.exclusive.is_some() && self.exclusive_key.hold != Some(Hold::Active)
    }

    /// Returns whether the run recovers or has an unanswered attempt, and it or an ancestor may hold a key.
    pub(super) fn is_exclusive(&self) -> bool {
        let may_inherit_key = self.run.parent.is_some() && self.exclusive_key.is_inherited != Some(false);
        if self.registered.exclusive.is_none() && !may_inherit_key {
            return false;
        }
        self.run.unanswered().next().is_some() || self.run.lost_period().is_some()
    }

    /// Returns whether [`RunDriver::is_exclusive`] rests on an assumption that the store can replace.
    pub(super) fn must_read_ancestors(&self) -> bool {
        // A transactional attempt may hold the connection that the read needs.
        self.is_exclusive()
            && self.registered.exclusive.is_none()
            && self.exclusive_key.is_inherited.is_none()
            && !self.attempts.has_transaction()
    }

    /// Finds out whether an ancestor may hold a key. It may if the store cannot tell.
    pub(super) async fn read_ancestors(&mut self, shared: &Shared) {
        let is_inherited = may_inherit_key(shared, &self.run).await.unwrap_or(true);
        self.exclusive_key.is_inherited = Some(is_inherited);
    }

    /// Returns the run as an applicant for its key, or `None` if no key can be computed from its inputs.
    async fn applicant(&mut self, shared: &Shared) -> Result<Option<Applicant>, StoreError> {
        if self.exclusive_key.applicant.is_none()
            && let Some(exclusive) = self.registered.exclusive
            && let Some(name) = scan::register_name(exclusive, &self.run.tenant, self.id(), &self.run.inputs)
        {
            self.exclusive_key.applicant = Some(Box::new(scan::applicant(shared, name, &self.run).await?));
        }
        Ok(self.exclusive_key.applicant.as_deref().cloned())
    }

    /// Acquires the key, or suspends the run until it is woken or `until` passes.
    pub(super) async fn wait_for_exclusive_key(
        &mut self,
        shared: &Shared,
        until: Option<Timestamp>,
    ) -> Result<(), Stop> {
        if self.assume_free_key(shared).await {
            return Ok(());
        }
        // Store the run first: other runs treat a holder that is not in the store as ended.
        self.commit(shared).await?;
        let Some(me) = self.applicant(shared).await? else { return self.handle_missing_key() };
        let Some((name, _)) = self.registered.exclusive else { return self.handle_missing_key() };
        let Some(key) = key_of(shared, &me) else {
            self.exclusive_key.hold = Some(Hold::Active);
            return Ok(());
        };
        let has_made_calls = !self.run.calls.is_empty();
        // A run that has made calls and is listed among the holders has passed the queue already.
        let has_passed_queue = has_made_calls && key.holders().await?.hold_of(self.id()).is_some();
        if !has_passed_queue {
            scan::queue_older_runs(shared, key.registers, name, me.since).await?;
        }
        let blocker = match key.acquire(&me, has_made_calls, self.lease.fence).await? {
            Acquired::No { blocker } => blocker,
            Acquired::Superseded => return Err(Stop::Gone),
            Acquired::Yes => {
                self.exclusive_key.hold = Some(Hold::Active);
                return Ok(());
            }
        };
        if has_made_calls {
            self.recall_rival(shared, &me.member, &blocker).await?;
        }
        let verdict = stall::examine(&key, name, &me.member, &self.run).await?;
        if self.run.open_review().is_some() {
            return match verdict {
                Verdict::Review(_) => self.suspend(shared, until).await,
                // A deadlock is resolved, for example, but older runs get the key first.
                Verdict::Wait | Verdict::LookAgain(_) => self.retry_own_review(shared, until).await,
            };
        }
        let until = match verdict {
            Verdict::Wait => until,
            Verdict::LookAgain(time) => Some(until.map_or(time, |until| until.min(time))),
            Verdict::Review(stall) => {
                self.exclusive_key.stall = Some(stall);
                return Ok(());
            }
        };
        // The reason is not updated while the queue moves, so it must stay true.
        self.journal.wait_reason =
            Some(format!("waits for run {} and any other earlier run with the same `{name}`", blocker.run));
        let recheck = if has_made_calls { self.rival_check(shared) } else { self.last_resort(shared) };
        self.park(shared, until, recheck).await
    }

    /// Handles a run from whose inputs no key can be computed.
    fn handle_missing_key(&mut self) -> Result<(), Stop> {
        if !self.registered.inherits_exclusive {
            let reason = "the expression in `exclusive(..)` panicked, or cannot read the input";
            return Err(Stop::Broken(Reason::JournalBroken, reason.to_owned()));
        }
        warn!(run = %self.id(), "the `exclusive(..)` of a later version cannot read this run's input: the run has no key");
        self.exclusive_key.hold = Some(Hold::Active);
        Ok(())
    }

    /// Returns the time after which a run that has made calls checks on the key's holder again. It doubles each time.
    fn rival_check(&self, shared: &Shared) -> Duration {
        RIVAL_CHECK.max(shared.clock.now().since(self.run.updated))
    }

    /// Recalls the child that blocks this run's undo, which tells that child to undo itself. An unwinding run normally
    /// recalls its children one at a time. That would deadlock if the undo of one child needs a key that a sibling or
    /// its descendant holds, so the sibling is recalled early.
    async fn recall_rival(&mut self, shared: &Shared, me: &Member, rival: &Member) -> Result<(), Stop> {
        let Some((ancestor, branch)) = me.fork_towards(rival) else { return Ok(()) };
        let run = match codec::load(&*shared.store, &shared.encoding, ancestor).await {
            Ok(run) => run,
            Err(codec::LoadError::Store(error)) => return Err(error.into()),
            // The ancestor cannot be loaded, so it is quarantined and a person is notified.
            Err(_) => return Ok(()),
        };
        if run.ended().is_some() {
            return Ok(());
        }
        let unwanted = run.open_steps().find(|(call, step)| {
            let is_branch = step.child.is_some_and(|child| child.run == branch && !child.recalled);
            is_branch && !step.pivot && !run.goes_forward(*call)
        });
        let Some((call, _)) = unwanted else { return Ok(()) };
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
    pub(super) fn must_retain_exclusive_key(&self) -> bool {
        self.registered.exclusive.is_some()
            && self.exclusive_key.hold != Some(Hold::Retained)
            && self.run.waits_for_parent().is_some()
    }

    /// Lets a completed child's family use its key. Other families still wait, because the child may be undone.
    pub(super) async fn retain_exclusive_key(&mut self, shared: &Shared) -> Result<(), Stop> {
        // Commit before giving up the key: until its outcome is durable, the run's last step could be retried.
        self.commit(shared).await?;
        self.exclusive_key.hold = Some(Hold::Retained);
        let Some(me) = self.applicant(shared).await? else { return Ok(()) };
        let Some(key) = key_of(shared, &me) else { return Ok(()) };
        // If the lease has expired, another worker may be undoing the run and needs the hold to stay active.
        let retain = |holders: &mut Holders| {
            if self.lease.may_act() {
                holders.set_fenced(self.lease.fence, &me.member, Hold::Retained);
            }
        };
        key.update(Some(me.member.run), retain).await?;
        if self.lease.may_act() { Ok(()) } else { Err(Stop::Gone) }
    }

    /// Commits the end of the run. The key passes to the run's next turn if that turn has the same key, and otherwise
    /// to the queue.
    pub(super) async fn end_with_exclusive_key(&mut self, shared: &Shared) -> Result<(), Stop> {
        if let Some(next) = self.next_turn_with_same_key(shared)
            && let Some(me) = &self.exclusive_key.applicant
            && let Some(key) = key_of(shared, me)
        {
            let run = me.member.run;
            key.update(Some(run), |holders| holders.add_successor(run, next)).await?;
        }
        let woken = self.wake_next_with_end(shared).await;
        self.commit_and_release(shared, Due::Never).await?;
        if let Err(error) = self.release_key(shared, woken).await {
            warn!(run = %self.id(), %error, "could not wake the next run with the same key; the next sweep does");
        }
        Ok(())
    }

    /// Returns the run's next turn, if the buffered end starts one that has the same key.
    fn next_turn_with_same_key(&self, shared: &Shared) -> Option<RunId> {
        let Some(Entry::BeganAgain { next, inputs }) = self.journal.entries().last() else { return None };
        let me = self.exclusive_key.applicant.as_ref()?;
        let saga = shared.registry.newest(&self.run.saga, self.run.version, inputs).ok()?;
        let register_name = scan::register_name(saga.exclusive?, &self.run.tenant, *next, inputs)?;
        if register_name == me.register_name { Some(*next) } else { None }
    }

    /// Removes the registers of the ended run. `woken` is the run that the commit of that end has woken.
    async fn release_key(&mut self, shared: &Shared, woken: Option<RunId>) -> Result<(), StoreError> {
        let Some(me) = self.applicant(shared).await? else { return Ok(()) };
        let Some(key) = key_of(shared, &me) else { return Ok(()) };
        key.release(&me, woken).await
    }

    /// Adds a wakeup of the next run in the queue to the commit that ends this run, and returns that run.
    async fn wake_next_with_end(&mut self, shared: &Shared) -> Option<RunId> {
        if self.exclusive_key.hold != Some(Hold::Active) {
            return None;
        }
        let me = self.exclusive_key.applicant.as_deref()?;
        let key = key_of(shared, me)?;
        // The read must not delay the outcome for long. Without it, the release of the key wakes the next run.
        let read = tokio::time::timeout(shared.settings.renew, key.next_holder_after(me.member.run)).await;
        let Ok(Ok(Some(next))) = read else { return None };
        let wake = codec::directive_post(next, &Directive::Wake, &shared.worker.0, &shared.encoding).ok()?;
        self.journal.post_once(wake);
        Some(next)
    }
}

/// Returns whether the saga of any ancestor declares `exclusive`, or may do so.
async fn may_inherit_key(shared: &Shared, run: &Run) -> Result<bool, StoreError> {
    for ancestor in scan::ancestors(shared, run).await? {
        if has_key(shared, ancestor).await? != Some(false) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether the run's saga declares `exclusive`, if that is known.
async fn has_key(shared: &Shared, run: RunId) -> Result<Option<bool>, StoreError> {
    let Some(row) = shared.store.run(run).await? else { return Ok(None) };
    Ok(match shared.registry.get(&row.definition) {
        Some(saga) => Some(saga.exclusive.is_some()),
        None => shared.store.described(&row.definition).await?.and_then(|text| Values::read(&text)?.is_exclusive),
    })
}

/// Returns `None` only in a simulation whose store has no registers. Any other engine refuses to start on such a store.
fn key_of<'a>(shared: &'a Shared, applicant: &'a Applicant) -> Option<ExclusiveKey<'a>> {
    Some(ExclusiveKey { shared, registers: shared.store.registers()?, name: &applicant.register_name })
}
