//! Sends a signal or a cancel that is bound to a snapshot, and finds out whether it takes effect.
//!
//! The run itself enforces the [`Binding`], by dismissing a stale item. The client only has to report that truthfully:
//!
//! 1. If the run has moved on, or a signal, cancel or timeout is only waiting for a worker, it posts nothing.
//! 2. Otherwise it posts the item, and reads the run again. A worker's later commits must all take the item into
//!    account. So the item is accepted if its binding still holds, and nothing that came earlier can move the run.
//! 3. If something can, it waits until a worker has decided.

use super::snapshot::StateSnapshot;
use crate::client::Client;
use crate::client::deduplication::Message;
use crate::client::error::{ClientError, ClientFuture};
use crate::runtime::polling::StorePoller;
use crate::storage::{bindings, codec};
use saga_model::decide::{Binding, Command, Item};
use saga_model::journal::{Entry, Run, WaitKind, WaitName, WaitState};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::limits::LONGEST_BATCH;
use saga_store::{InboxPost, Refused};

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

/// A bound item in a run's inbox.
#[derive(Debug)]
pub struct Posted {
    client: Client,
    run: RunId,
    /// The item's number in the inbox.
    pub number: u64,
    /// The state for which the item is meant.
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
            let current = client.read_current(self.run).await?;
            let now = client.store.now().await?;
            let Some(call) = waits.into_iter().find(|call| current.can_receive(*call, now)) else {
                return Err(self.moved_on());
            };
            let binding = Binding::Wait { run: self.run, call };
            let post = bindings::signal_post(self.run, message.name, message.payload, binding, client.encoding())?;
            self.post(post, binding, &current.run).await
        })
    }

    /// Posts a signal for the simulator, which does not know its type, and therefore not its matched value.
    #[cfg(feature = "simulate")]
    pub fn post_untyped(&self, name: &'static str, payload: saga_model::payload::Payload) -> ClientFuture<'_, Posted> {
        self.post_signal(Message::untyped(name, payload), None)
    }

    /// Posts a cancel that applies until the run moves on.
    pub fn post_cancel<'a>(&'a self, by: &'a str, reason: &'a str) -> ClientFuture<'a, Posted> {
        Box::pin(async move {
            let binding = Binding::Progress { run: self.run, calls: self.calls };
            let post = bindings::cancel_post(self.run, by, reason, binding)?;
            let client = &self.handle.client;
            let current = client.read_current(self.run).await?;
            if !current.can_cancel(client.store.now().await?) {
                return Err(self.moved_on());
            }
            self.post(post, binding, &current.run).await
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

    /// Posts a bound item, unless `run`, which was just read, has already moved on.
    async fn post(&self, post: InboxPost, binding: Binding, run: &Run) -> Result<Posted, ClientError> {
        if !binding.holds(run) {
            return Err(self.moved_on());
        }
        let client = self.handle.client.clone();
        match client.post(post).await {
            Ok(number) => Ok(Posted { client, run: self.run, number, binding, after: run.length }),
            Err(ClientError::Refused(Refused::AlreadyEnded { .. })) => Err(self.moved_on()),
            Err(error) => Err(error),
        }
    }
}

impl Posted {
    /// Returns whether the item applies, or `None` if only a worker can tell.
    pub async fn applies(&self) -> Result<Option<bool>, ClientError> {
        let current = self.client.read_current(self.run).await?;
        if current.run.has_taken(self.number) {
            return Ok(Some(!self.client.has_dismissed(self.run, self.number, self.after).await?));
        }
        if !self.binding.holds(&current.run) {
            return Ok(Some(false));
        }
        Ok(if current.is_next(self.number) { Some(true) } else { None })
    }

    /// Waits until the item is known to apply, and returns its number. Fails if it does not apply.
    pub(super) fn confirm(self) -> ClientFuture<'static, u64> {
        Box::pin(async move {
            let mut poller = StorePoller::new(&*self.client.store);
            loop {
                match self.applies().await? {
                    Some(true) => return Ok(self.number),
                    Some(false) => return Err(ClientError::MovedOn { run: self.run }),
                    None => poller.wait(|updates| updates.concerns(self.run)).await,
                }
            }
        })
    }
}

impl Current {
    /// Returns whether a signal that is sent at `now` may still end this wait.
    fn can_receive(&self, call: CallNumber, now: Timestamp) -> bool {
        let Some((_, wait)) = self.run.open_waits().find(|(open, _)| *open == call) else { return false };
        !self.is_decided(call, wait, now) && !self.is_cancelled()
    }

    /// Returns whether a cancel that is sent at `now` may still find the run in its current state.
    fn can_cancel(&self, now: Timestamp) -> bool {
        !self.run.open_waits().any(|(call, wait)| self.is_decided(call, wait, now)) && !self.is_cancelled()
    }

    /// Returns whether the next worker will end an open wait, because it has timed out or its signal has arrived.
    fn is_decided(&self, call: CallNumber, wait: &WaitState, now: Timestamp) -> bool {
        let is_its_signal = |unread: &Unread| match (unread.binding, unread.item.signal(), &wait.kind) {
            (Some(binding), ..) => binding == Binding::Wait { run: self.run.id, call },
            // A wait that matches a value has another name. Only the body can tell whether it accepts the signal.
            (None, Some((signal, _)), WaitKind::Signal { name, .. }) => name == signal,
            _ => false,
        };
        wait.until.is_some_and(|until| until <= now) || self.unread.iter().any(is_its_signal)
    }

    fn is_cancelled(&self) -> bool {
        let is_cancel = |unread: &Unread| {
            matches!(unread.item.command, Command::Cancel { .. })
                && unread.binding.is_none_or(|binding| binding.holds(&self.run))
        };
        !self.run.past_pivot() && (self.run.cancel.is_some() || self.unread.iter().any(is_cancel))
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
    async fn read_current(&self, run: RunId) -> Result<Current, ClientError> {
        // Read the inbox first, so that an item that is consumed in between is seen twice instead of missed.
        let encoding = self.encoding().clone().lenient();
        let mut unread: Vec<Unread> = Vec::new();
        loop {
            let after = unread.last().map_or(0, |last| last.item.number);
            let page = self.store.inbox(run, after, LONGEST_BATCH).await?;
            for stored in &page {
                let item = codec::decode_item(stored, &encoding)?;
                unread.push(Unread { item, arrived: stored.at, binding: bindings::read(stored) });
            }
            if page.len() < LONGEST_BATCH as usize {
                break;
            }
        }
        Ok(Current { run: self.load_without_payloads(run).await?, unread })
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
