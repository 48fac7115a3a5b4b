//! The registers of one exclusive key, and the operations on them.
//!
//! | register | value |
//! | --- | --- |
//! | `alone DIGEST` | the [`Holders`] |
//! | `alone DIGEST SINCE RUN` | the ID of a waiting run. These registers form the queue, and sort oldest first |
//! | `alone DIGEST/FAMILY SINCE RUN` | the [`Member`] of a waiting child. This per-family queue is used while that family holds the key |
//!
//! Only the first register grants the key; the others determine the order. A run stays in the registers until it ends,
//! so the registers need no expiry, and any worker may remove those of a run that has ended.

use super::holders::{Hold, Holders, Member};
use super::stale_hold;
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use saga_model::decide::directive::Directive;
use saga_model::run::{RunId, Timestamp};
use saga_store::registers::families::EXCLUSIVE_KEY;
use saga_store::registers::{self, Register};
use saga_store::{RegisterStore, StoreError, limits};
use std::time::Duration;

/// The size of the first page of a queue.
const PAGE: u32 = 8;

/// How far a worker's view of the store's clock may lag.
const CLOCK_LAG: Duration = Duration::from_secs(1);

/// A run that needs a key.
#[derive(Debug, Clone)]
pub(super) struct Applicant {
    /// The name of the register that lists the key's holders.
    pub(super) register_name: String,
    pub(super) member: Member,
    /// The run's creation time, or the start time of its body if that is delayed.
    pub(super) since: Timestamp,
}

impl Applicant {
    /// Returns the names and values of the registers with which the run waits.
    fn queue_registers(&self) -> Result<Vec<(String, String)>, StoreError> {
        let key = &self.register_name;
        let run = self.member.run;
        let since = self.since.0;
        let mut queue_registers = vec![(format!("{key} {since:020} {run}"), run.to_string())];
        if !self.member.ancestors.is_empty() {
            let value = serde_json::to_string(&self.member).map_err(unreadable)?;
            queue_registers.push((format!("{key}/{} {since:020} {run}", self.member.family()), value));
        }
        Ok(queue_registers)
    }
}

struct Waiter {
    member: Member,
    /// `None` if an earlier release has queued the run.
    since: Option<Timestamp>,
}

pub(super) enum Acquired {
    Yes,
    /// The run must wait for `blocker`.
    No {
        blocker: Member,
    },
    /// Another worker has taken the run over.
    Superseded,
}

/// The registers of one key.
pub(super) struct ExclusiveKey<'a> {
    pub(super) shared: &'a Shared,
    pub(super) registers: &'a dyn RegisterStore,
    /// The name of the register with the holders. The names of the queues start with it.
    pub(super) name: &'a str,
}

fn unreadable(error: serde_json::Error) -> StoreError {
    StoreError::Unavailable(format!("a register of an `exclusive` key has an unexpected value: {error}"))
}

/// Parses the value of a register in either queue. Returns `None` if it is unreadable.
pub(super) fn waiting_member(value: &str) -> Option<Member> {
    match value.parse() {
        Ok(run) => Some(Member::root(run)),
        Err(_) => serde_json::from_str(value).ok(),
    }
}

impl ExclusiveKey<'_> {
    /// Acquires the key or joins its queue, under the lease with this `fence`.
    pub(super) async fn acquire(
        &self,
        me: &Applicant,
        has_made_calls: bool,
        fence: u64,
    ) -> Result<Acquired, StoreError> {
        let member = &me.member;
        let mut is_queued = false;
        loop {
            // A run that holds the key already confirms that under its new lease. A run that has made calls does not
            // wait in the queue: it becomes a pending holder, and `update` activates it as soon as nothing blocks it.
            let holders = self.update(Some(member.run), |holders| match holders.hold_of(member.run) {
                Some(Hold::Active) => holders.set_fenced(fence, member, Hold::Active),
                _ if has_made_calls => holders.set_fenced(fence, member, Hold::Pending),
                _ => {}
            });
            let holders = holders.await?;
            if holders.is_superseded(member.run, fence) {
                return Ok(Acquired::Superseded);
            }
            if holders.hold_of(member.run) == Some(Hold::Active) {
                return Ok(Acquired::Yes);
            }
            let blocker = holders.blocker(member);
            if has_made_calls && let Some(other) = blocker {
                return Ok(Acquired::No { blocker: other.clone() });
            }
            // Join the queue before checking again, so that a holder that ends in between finds this run and wakes it.
            if !is_queued {
                is_queued = true;
                self.enqueue(me).await?;
                if blocker.is_some() {
                    continue;
                }
            }
            let ahead = if holders.family() == Some(member.family()) {
                self.first_in_family(&holders, member.family()).await?
            } else {
                self.first_in_queue(&holders).await?
            };
            let ahead = ahead.map(|waiter| waiter.member).filter(|other| other.run != member.run);
            if let Some(other) = blocker.or(ahead.as_ref()) {
                return Ok(Acquired::No { blocker: other.clone() });
            }
            // The run is first in the queue. Another run may still take the key first, so the update checks again.
            let take = |holders: &mut Holders| {
                if holders.blocker(member).is_none() {
                    holders.set_fenced(fence, member, Hold::Active);
                }
            };
            let is_taken = self.update(Some(member.run), take).await?.hold_of(member.run) == Some(Hold::Active);
            if is_taken {
                self.dequeue(me).await?;
                return Ok(Acquired::Yes);
            }
        }
    }

    /// Adds a run to the queue, unless it is already queued.
    pub(super) async fn enqueue(&self, applicant: &Applicant) -> Result<(), StoreError> {
        for (name, value) in applicant.queue_registers()? {
            self.register(name).swap_text(None, Some(value)).await?;
        }
        Ok(())
    }

    async fn dequeue(&self, applicant: &Applicant) -> Result<(), StoreError> {
        for (name, value) in applicant.queue_registers()? {
            self.register(name).delete(value).await?;
        }
        Ok(())
    }

    /// Removes the registers of a run that has ended, and wakes the run that is next, unless that is `woken`.
    pub(super) async fn release(&self, ended: &Applicant, woken: Option<RunId>) -> Result<(), StoreError> {
        // The key's registers share a prefix. If there is none, the key is free and no run waits for it.
        if !registers::any_with_prefix(self.registers, self.name).await? {
            return Ok(());
        }
        let run = ended.member.run;
        let end = |holders: &mut Holders| {
            // Keep a holder that has successors: `remove_ended` hands its key to the next turn.
            let has_successors = holders.iter().any(|holder| holder.member.run == run && !holder.successors.is_empty());
            if !has_successors {
                holders.end(run, None);
            }
        };
        let (_, has_woken) = self.update_and_wake(woken, end).await?;
        self.dequeue(ended).await?;
        // In earlier releases, a queue register's name has the run ID but no timestamp.
        self.register(format!("{} {run}", self.name)).delete(run.to_string()).await?;
        if has_woken {
            return Ok(());
        }
        // The run may have ended while it was first in the queue for a free key. The next run then needs waking.
        self.wake_next(&self.holders().await?, woken).await
    }

    /// Returns the run that gets the key when `run` ends, if `run` is the only holder and has no next turn.
    pub(super) async fn next_holder_after(&self, run: RunId) -> Result<Option<RunId>, StoreError> {
        // One read returns the holders, and shows whether a queue follows them.
        let page = self.registers.registers_from(self.name, 2).await?;
        let [(holders_name, text), (queued, _)] = &page[..] else { return Ok(None) };
        if holders_name != self.name || !queued.starts_with(self.name) {
            return Ok(None);
        }
        let holders = Holders::parse(text).map_err(unreadable)?;
        let frees_key = holders.iter().all(|holder| holder.member.run == run && holder.successors.is_empty());
        if !frees_key {
            return Ok(None);
        }
        Ok(self.first_in_queue(&holders).await?.filter(|next| self.has_begun(next)).map(|next| next.member.run))
    }

    /// Returns one of the key's registers. They are read and written as text, because earlier releases wrote no JSON.
    fn register(&self, name: String) -> Register<'_, ()> {
        EXCLUSIVE_KEY.named(self.registers, name)
    }

    pub(super) async fn holders(&self) -> Result<Holders, StoreError> {
        Ok(self.read().await?.1)
    }

    /// Returns the text of the register with the holders, and its value.
    async fn read(&self) -> Result<(Option<String>, Holders), StoreError> {
        let text = self.register(self.name.to_owned()).read_text().await?;
        let holders = text.as_deref().map(Holders::parse).transpose().map_err(unreadable)?;
        Ok((text, holders.unwrap_or_default()))
    }

    /// Brings the holders up to date with their runs, applies `change`, and wakes the runs that this unblocks, except
    /// `me`.
    pub(super) async fn update(&self, me: Option<RunId>, change: impl Fn(&mut Holders)) -> Result<Holders, StoreError> {
        Ok(self.update_and_wake(me, change).await?.0)
    }

    /// Like [`ExclusiveKey::update`], and also returns whether it tried to wake the next run in the queue.
    async fn update_and_wake(
        &self,
        me: Option<RunId>,
        change: impl Fn(&mut Holders),
    ) -> Result<(Holders, bool), StoreError> {
        loop {
            let (text, before) = self.read().await?;
            let mut holders = before.clone();
            self.remove_ended(&mut holders).await?;
            stale_hold::retain_completed(self.shared, &mut holders, me).await?;
            change(&mut holders);
            let promoted = holders.promote();
            if holders == before {
                return Ok((holders, false));
            }
            let new_text = holders.to_text().map_err(unreadable)?;
            if !self.register(self.name.to_owned()).swap_text(text, new_text).await? {
                continue;
            }
            for run in promoted.into_iter().filter(|run| Some(*run) != me) {
                RunWaker::of(self.shared).wake(run, Directive::Wake).await?;
            }
            // A holder has left or has changed its hold, so a run in the queue may now get the key.
            let is_freed = before.iter().any(|holder| holders.hold_of(holder.member.run) != Some(holder.hold));
            if is_freed {
                self.wake_next(&holders, me).await?;
            }
            return Ok((holders, is_freed));
        }
    }

    async fn remove_ended(&self, holders: &mut Holders) -> Result<(), StoreError> {
        let store = &self.shared.store;
        let runs: Vec<RunId> = holders.iter().map(|holder| holder.member.run).collect();
        for runs in runs.chunks(limits::LONGEST_BATCH as usize) {
            for run in store.ended(runs.to_vec()).await? {
                let holder = holders.iter().find(|holder| holder.member.run == run);
                let successors = holder.map(|holder| holder.successors.clone()).unwrap_or_default();
                // One commit ends a turn and creates the next. We have already seen this turn end, so its successor, if
                // any, is visible now.
                let gone = if successors.is_empty() { Vec::new() } else { store.ended(successors.clone()).await? };
                holders.end(run, successors.into_iter().find(|next| !gone.contains(next)));
            }
        }
        Ok(())
    }

    async fn wake_next(&self, holders: &Holders, me: Option<RunId>) -> Result<(), StoreError> {
        match self.next(holders).await?.filter(|next| Some(*next) != me) {
            Some(next) => RunWaker::of(self.shared).wake(next, Directive::Wake).await,
            None => Ok(()),
        }
    }

    /// Returns the waiting run that may take the key now.
    pub(super) async fn next(&self, holders: &Holders) -> Result<Option<RunId>, StoreError> {
        let next = match holders.family() {
            Some(family) => self.first_in_family(holders, family).await?,
            None => self.first_in_queue(holders).await?,
        };
        Ok(next.filter(|next| self.has_begun(next)).map(|next| next.member.run))
    }

    /// Returns the run at the front of the queue, whether or not the key is free.
    pub(super) async fn front(&self, holders: &Holders) -> Result<Option<RunId>, StoreError> {
        if let Some(pending) = holders.iter().find(|holder| holder.hold == Hold::Pending) {
            return Ok(Some(pending.member.run));
        }
        Ok(self.first_in_queue(holders).await?.map(|first| first.member.run))
    }

    /// Returns whether a run's start time has come. A delayed run wakes by itself at that time.
    fn has_begun(&self, waiter: &Waiter) -> bool {
        waiter.since.is_none_or(|since| since <= self.shared.clock.now().plus(CLOCK_LAG))
    }

    async fn first_in_queue(&self, holders: &Holders) -> Result<Option<Waiter>, StoreError> {
        self.first(format!("{} ", self.name), holders, |_| true).await
    }

    /// Returns the oldest waiting member of a family that may use the key now. An older member is skipped if it is
    /// blocked: its blocker may be an ancestor that awaits the eligible member, so strict order could deadlock.
    async fn first_in_family(&self, holders: &Holders, family: RunId) -> Result<Option<Waiter>, StoreError> {
        self.first(format!("{}/{family} ", self.name), holders, |member| holders.blocker(member).is_none()).await
    }

    /// Returns the first `eligible` run in a queue. Removes the registers of runs that have ended or hold the key.
    async fn first(
        &self,
        queue: String,
        holders: &Holders,
        eligible: impl Fn(&Member) -> bool,
    ) -> Result<Option<Waiter>, StoreError> {
        let mut from = queue.clone();
        let mut size = PAGE;
        loop {
            let mut page = self.registers.registers_from(&from, size).await?;
            page.retain(|(name, _)| name.starts_with(&queue));
            for (name, value) in &page {
                let Some(member) = waiting_member(value).filter(&eligible) else { continue };
                let is_holder = holders.hold_of(member.run).is_some();
                let is_waiting = !is_holder && self.shared.store.ended(vec![member.run]).await?.is_empty();
                if is_waiting {
                    let since = name[queue.len()..].split_once(' ').and_then(|(since, _)| since.parse().ok());
                    return Ok(Some(Waiter { member, since: since.map(Timestamp) }));
                }
                self.register(name.clone()).delete(value.clone()).await?;
            }
            let Some(next) = registers::next_page(&page, size) else { return Ok(None) };
            from = next;
            size = limits::LONGEST_BATCH;
        }
    }
}
