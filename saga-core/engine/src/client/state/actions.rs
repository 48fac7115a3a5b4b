//! Sends a signal or a cancel that applies only to the state of a snapshot, and finds out whether it takes effect.
//!
//! 1. The client checks that the run has not moved on, and that no signal, answer, cancel or timeout is only waiting
//!    for a worker.
//! 2. The store accepts the post only if the run is unchanged since that check. Otherwise the client checks again.
//!
//! A cancel then takes effect. A signal can still lose its wait, for example to another branch of a race, and has a
//! [`Binding`] so that the run then dismisses it. If a timer or an earlier item can move the run, the sender therefore
//! waits until a worker has decided.

use super::snapshot::StateSnapshot;
use crate::client::Client;
use crate::client::deduplication::Message;
use crate::client::error::{ClientError, ClientFuture};
use crate::runtime::polling::StorePoller;
use crate::storage::{bindings, codec};
use saga_model::decide::{Binding, Command, Item, answered_wait};
use saga_model::journal::{CallState, Entry, Run, WaitKind, WaitName, WaitState};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{Refused, RunRow};

/// An item that the run has not consumed.
struct Unread {
    item: Item,
    arrived: Timestamp,
    binding: Option<Binding>,
}

/// A run and its inbox.
struct Current {
    run: Run,
    unread: Vec<Unread>,
}

/// A bound signal in a run's inbox.
#[derive(Debug)]
pub struct Posted {
    client: Client,
    /// The signal's number in the inbox.
    pub number: u64,
    /// The wait for which the signal is meant.
    pub binding: Binding,
    /// The length of the journal before the post.
    after: u64,
}

impl StateSnapshot {
    /// Posts a signal for a wait of the snapshot. `matching` is the signal's value that waits can match.
    pub(super) fn post_signal(&self, message: Message, matching: Option<String>) -> ClientFuture<'_, Posted> {
        Box::pin(async move {
            let waits = self.waits_for(message.name, matching.as_deref())?;
            self.handle.check_message(&self.handle.definition, &message).await?;
            let client = &self.handle.client;
            loop {
                let (row, current) = client.read_with_row(self.run).await?;
                let now = client.store.now().await?;
                let Some(&call) = waits.iter().find(|call| current.can_receive(**call, now)) else {
                    return Err(self.moved_on());
                };
                let binding = Binding { run: self.run, call };
                let payload = message.payload.clone();
                let post = bindings::signal_post(self.run, message.name, payload, binding, client.encoding())?;
                if let Some(number) = client.post_if_unchanged(post, &row).await? {
                    return Ok(Posted { client: client.clone(), number, binding, after: row.length });
                }
            }
        })
    }

    /// Posts a signal for the simulator, which does not know its type, and therefore not its matched value.
    #[cfg(feature = "simulate")]
    pub fn post_untyped(&self, name: &'static str, payload: saga_model::payload::Payload) -> ClientFuture<'_, Posted> {
        self.post_signal(Message::untyped(name, payload), None)
    }

    /// Cancels the run unless it has moved on, and returns the cancel's inbox number.
    pub fn post_cancel<'a>(&'a self, by: &'a str, reason: &'a str) -> ClientFuture<'a, u64> {
        Box::pin(async move {
            let client = &self.handle.client;
            let post = client.cancel_item(self.run, by, reason)?;
            loop {
                let (row, current) = client.read_with_row(self.run).await?;
                if !current.can_cancel(self.calls, client.store.now().await?) {
                    return Err(self.moved_on());
                }
                if let Some(number) = client.post_if_unchanged(post.clone(), &row).await? {
                    return Ok(number);
                }
            }
        })
    }

    fn moved_on(&self) -> ClientError {
        ClientError::MovedOn { run: self.run }
    }

    /// Returns the snapshot's waits that accept this signal. Fails if they all match other values.
    fn waits_for(&self, signal: &str, matching: Option<&str>) -> Result<Vec<CallNumber>, ClientError> {
        let with_value = WaitName::encode(signal, matching);
        let accepting = self.waits.iter().filter(|(_, name)| *name == signal || *name == with_value);
        let calls: Vec<CallNumber> = accepting.map(|(call, _)| *call).collect();
        if calls.is_empty()
            && let Some((_, awaited)) = self.waits.iter().find(|(_, name)| WaitName(name).is_for(signal))
        {
            let why = format!("the run waits for `{awaited}`, not for `{with_value}`");
            return Err(ClientError::Signal { signal: signal.to_owned(), why });
        }
        Ok(calls)
    }
}

impl Posted {
    /// Returns whether the signal applies, or `None` if only a worker can tell.
    pub async fn applies(&self) -> Result<Option<bool>, ClientError> {
        let run = self.binding.run;
        let current = self.client.read_current(run).await?;
        if current.run.has_taken(self.number) {
            return Ok(Some(!self.client.has_dismissed(run, self.number, self.after).await?));
        }
        if !self.binding.holds(&current.run) {
            return Ok(Some(false));
        }
        Ok(if current.is_next(self.number) { Some(true) } else { None })
    }

    /// Waits until the signal is known to apply, and returns its number. Fails if it does not apply.
    pub(super) fn confirm(self) -> ClientFuture<'static, u64> {
        Box::pin(async move {
            let run = self.binding.run;
            let mut poller = StorePoller::new(&*self.client.store);
            loop {
                match self.applies().await? {
                    Some(true) => return Ok(self.number),
                    Some(false) => return Err(ClientError::MovedOn { run }),
                    None => poller.wait(|updates| updates.concerns(run)).await,
                }
            }
        })
    }
}

impl Current {
    /// Returns whether a signal that is sent at `now` may still end this wait.
    fn can_receive(&self, call: CallNumber, now: Timestamp) -> bool {
        let Some((_, wait)) = self.run.open_waits().find(|(open, _)| *open == call) else { return false };
        self.goes_forward() && !self.is_decided(call, wait, now)
    }

    /// Returns whether a cancel that is sent at `now` finds the run in the state that it had after `calls` calls.
    fn can_cancel(&self, calls: usize, now: Timestamp) -> bool {
        let has_moved_on = self.run.calls.iter().skip(calls).any(|call| !matches!(call, CallState::Value(_)));
        let is_about_to_move_on = self.run.open_waits().any(|(call, wait)| self.is_decided(call, wait, now));
        let can_stop = self.goes_forward() && !self.run.past_pivot() && self.run.open_review().is_none();
        can_stop && !has_moved_on && !is_about_to_move_on
    }

    /// Returns whether the next worker will end an open wait, which has timed out or got its signal or answer.
    ///
    /// A signal without a binding does not count. The saga may be unable to read it, and it then stays unread for good.
    fn is_decided(&self, call: CallNumber, wait: &WaitState, now: Timestamp) -> bool {
        let binding = Binding { run: self.run.id, call };
        let ends_wait = |unread: &Unread| unread.binding == Some(binding) || answered_wait(&unread.item) == Some(call);
        wait.until.is_some_and(|until| until <= now) || self.unread.iter().any(ends_wait)
    }

    /// Returns whether the body is still running, and no cancel is about to stop it.
    fn goes_forward(&self) -> bool {
        let has_unread_cancel = self.unread.iter().any(|unread| matches!(unread.item.command, Command::Cancel { .. }));
        let is_cancelled = (self.run.cancel.is_some() || has_unread_cancel) && !self.run.past_pivot();
        self.run.is_body_running() && !is_cancelled
    }

    /// Returns whether nothing that precedes the unread item `number` can move the run: no timer, and no other item.
    fn is_next(&self, number: u64) -> bool {
        let Some(own) = self.unread.iter().find(|unread| unread.item.number == number) else { return false };
        let deadline = if self.run.past_pivot() { None } else { self.run.deadline };
        let mut timers = self.run.open_waits().filter_map(|(_, wait)| wait.until).chain(deadline);
        let mut earlier = self.unread.iter().filter(|unread| unread.item.number < number);
        timers.all(|timer| timer > own.arrived) && earlier.all(|unread| self.is_for_a_later_wait(&unread.item))
    }

    /// Returns whether the item is a signal that no open wait accepts.
    fn is_for_a_later_wait(&self, item: &Item) -> bool {
        let Some((signal, _)) = item.signal() else { return false };
        let is_awaited =
            |kind: &WaitKind| matches!(kind, WaitKind::Signal { name, .. } if WaitName(name).is_for(signal));
        !self.run.open_waits().any(|(_, wait)| is_awaited(&wait.kind))
    }
}

impl Client {
    /// Returns whether the handle of a typed state has sent the signal for a wait, and no worker has read it yet.
    #[doc(hidden)]
    pub async fn has_bound_signal(&self, run: RunId, wait: CallNumber) -> Result<bool, ClientError> {
        let binding = Binding { run, call: wait };
        Ok(self.read_unread(run).await?.iter().any(|unread| unread.binding == Some(binding)))
    }

    /// Reads the row of a run, and then the rest. While that row is unchanged, so is the rest.
    async fn read_with_row(&self, run: RunId) -> Result<(RunRow, Current), ClientError> {
        let row = self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        let current = Current { unread: self.read_unread(run).await?, run: self.load_without_payloads(&row).await? };
        Ok((row, current))
    }

    async fn read_current(&self, run: RunId) -> Result<Current, ClientError> {
        // Read the inbox first, so that an item that is consumed in between is seen twice instead of missed.
        let unread = self.read_unread(run).await?;
        let row = self.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
        Ok(Current { run: self.load_without_payloads(&row).await?, unread })
    }

    async fn read_unread(&self, run: RunId) -> Result<Vec<Unread>, ClientError> {
        let encoding = self.encoding().clone().lenient();
        let mut unread = Vec::new();
        for stored in self.inbox_items(run).await? {
            let (item, binding) = bindings::decode(&stored, &encoding)?;
            unread.push(Unread { item, arrived: stored.at, binding });
        }
        Ok(unread)
    }

    /// Returns whether an entry after the sequence number `after` dismisses the inbox item `number`.
    async fn has_dismissed(&self, run: RunId, number: u64, mut after: u64) -> Result<bool, ClientError> {
        loop {
            let page = self.store.journal(run, after, LONGEST_BATCH).await?;
            let Some(last) = page.last() else { return Ok(false) };
            after = last.sequence;
            for stored in page.iter().filter(|stored| stored.kind == "dismissed") {
                if matches!(codec::decode(stored, self.encoding()), Ok(Entry::Dismissed { item, .. }) if item == number)
                {
                    return Ok(true);
                }
            }
        }
    }
}
