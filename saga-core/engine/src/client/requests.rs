//! Reads the state that a run published with `publish_state`, and its answers to requests, from the journal.
//!
//! A *request* is a signal that the body answers. A *turn* is one run of an endless saga. A request that a turn has not
//! read passes to the next turn, and keeps its inbox number.

use super::Client;
use super::error::{ClientError, ClientFuture};
use super::handle::Handle;
use super::untyped_handle::UntypedHandle;
use crate::authoring::{AskedOf, SagaType, Shows};
use crate::runtime::polling::StorePoller;
use crate::storage::codec::{self, LoadError};
use saga_model::journal::Entry;
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Refused, limits};
use tokio::time::{Instant, timeout_at};

/// Boxed, because the compiler reports an unsatisfied bound of an `async fn` three times.
type Reading<'a, T> = std::pin::Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

impl<S: SagaType> Handle<S> {
    /// Returns the state that the body last published with [`publish_state`](crate::authoring::publish_state()).
    ///
    /// It reads the journal, so it needs no worker and works after the run has ended. If the current turn of an endless
    /// saga has published nothing yet, it returns the state of the previous turn.
    ///
    /// # Errors
    /// Fails if the state cannot be deserialized as `State`.
    #[doc(alias = "shown_state")]
    pub fn published_state<State: Journaled + 'static>(&self) -> Reading<'_, Option<State>>
    where
        S: Shows<State>,
    {
        Box::pin(async move { Ok(self.untyped.published_state().await?.map(|state| state.read()).transpose()?) })
    }

    /// The former name of [`Self::published_state`].
    #[doc(hidden)]
    pub fn shown_state<State: Journaled + 'static>(&self) -> Reading<'_, Option<State>>
    where
        S: Shows<State>,
    {
        self.published_state()
    }

    /// Sends a request and waits for its answer. The request is stored like a signal, so it remains if you stop
    /// waiting.
    ///
    /// # Errors
    /// Fails like [`Handle::send`]. It also fails with [`ClientError::Unanswered`] if the run ends or is undone before
    /// it answers, or if the request is dropped by a rewind or by a branch that loses a race.
    pub fn ask<M: AskedOf<S>>(&self, request: M) -> Reading<'_, M::Answer> {
        Box::pin(self.answer_to(request, None))
    }

    /// Like [`Handle::ask`], but sends the request at most once per deduplication ID, as [`Handle::send_once`] does.
    ///
    /// A repeated call returns the answer to the first request, so you can safely retry after a crash or a timeout.
    pub fn ask_once<M: AskedOf<S>>(&self, once: &str, request: M) -> Reading<'_, M::Answer> {
        Box::pin(self.answer_to(request, Some(once.to_owned())))
    }

    async fn answer_to<M: AskedOf<S>>(&self, request: M, once: Option<String>) -> Result<M::Answer, ClientError> {
        let may_be_old = once.is_some();
        let (run, number) = self.deliver(request, once).await?;
        Ok(self.untyped.answer_of(M::NAME, run, number, may_be_old).await?.read()?)
    }
}

impl UntypedHandle {
    /// Reads the state that the run, or an earlier turn, published last.
    pub fn published_state(&self) -> ClientFuture<'_, Option<Payload>> {
        Box::pin(async move {
            let mut turn = self.client.inspect(self.row().await?.run).await?;
            // Search earlier turns, because earlier releases did not copy the state to the next turn.
            while let (None, Some(previous)) = (turn.published_state(), turn.previous_turn) {
                turn = match self.client.inspect(previous).await {
                    Err(ClientError::Refused(Refused::NoSuchRun(_))) => break,
                    previous => previous?,
                };
            }
            Ok(turn.published_state().cloned())
        })
    }

    /// Waits for the answer to the request with this number in the inbox of `run`.
    ///
    /// Set `may_be_old` if the request has a deduplication ID, because an earlier turn may then have received it.
    pub fn answer_of(
        &self,
        request: &'static str,
        mut run: RunId,
        number: u64,
        mut may_be_old: bool,
    ) -> ClientFuture<'_, Payload> {
        Box::pin(async move {
            let client = &self.client;
            let mut poller = StorePoller::new(&*self.client.store);
            if may_be_old && client.store.deduplication().is_none() {
                run = client.find_receiving_turn(run, number).await?;
            }
            let mut tracker = RequestTracker::at(run, number, may_be_old);
            loop {
                match tracker.catch_up(client).await? {
                    Some(RequestResult::Answered(answer)) => return Ok(answer),
                    Some(RequestResult::Unanswered(why)) => return Err(ClientError::Unanswered { request, why }),
                    Some(RequestResult::HandedTo(next)) => tracker = RequestTracker::at(next, number, may_be_old),
                    Some(RequestResult::Purged) => {
                        may_be_old = true;
                        let turn = client.find_receiving_turn(self.row().await?.run, number).await?;
                        tracker = RequestTracker::at(turn, number, true);
                    }
                    None => poller.wait(|updates| updates.concerns(tracker.run)).await,
                }
            }
        })
    }
}

impl Client {
    /// Waits until a run has ended or the deadline has passed. Returns whether it has ended or is gone.
    #[doc(hidden)]
    pub async fn ends_before(&self, run: RunId, deadline: Instant) -> Result<bool, ClientError> {
        let mut poller = StorePoller::new(&*self.store);
        while self.store.ended(vec![run]).await?.is_empty() {
            if timeout_at(deadline, poller.wait(|updates| updates.concerns(run))).await.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Waits for the answer to the request with this number in the inbox of `run`, or for the reason why there will be
    /// none. Returns `None` once the deadline has passed.
    #[doc(hidden)]
    pub async fn answer_before(
        &self,
        run: RunId,
        number: u64,
        deadline: Instant,
    ) -> Result<Option<Result<Payload, &'static str>>, ClientError> {
        let mut tracker = RequestTracker::at(run, number, true);
        let mut poller = StorePoller::new(&*self.store);
        loop {
            match tracker.catch_up(self).await? {
                Some(RequestResult::Answered(answer)) => return Ok(Some(Ok(answer))),
                Some(RequestResult::Unanswered(reason)) => return Ok(Some(Err(reason))),
                Some(RequestResult::Purged) => return Ok(Some(Err("the turn that received it was removed"))),
                Some(RequestResult::HandedTo(next)) => tracker = RequestTracker::at(next, number, true),
                None => {
                    let update = poller.wait(|updates| updates.concerns(tracker.run));
                    if timeout_at(deadline, update).await.is_err() {
                        return Ok(None);
                    }
                }
            }
        }
    }

    /// Returns whether the item with this number is still in the run's inbox.
    async fn is_unread(&self, run: RunId, number: u64) -> Result<bool, ClientError> {
        Ok(self.store.inbox(run, number - 1, 1).await?.first().is_some_and(|item| item.number == number))
    }

    /// Returns the turn that received an inbox item, searching backwards from `run`.
    async fn find_receiving_turn(&self, mut run: RunId, number: u64) -> Result<RunId, ClientError> {
        loop {
            // Read the inbox before the journal, so that an item that is consumed in between is not missed.
            let is_unread = self.is_unread(run, number).await?;
            let turn = self.inspect(run).await?;
            let is_here = is_unread || turn.inbox_taken.contains(&number);
            match turn.previous_turn {
                Some(previous) if !is_here && self.store.run(previous).await?.is_some() => run = previous,
                _ => return Ok(run),
            }
        }
    }
}

enum RequestResult {
    Answered(Payload),
    Unanswered(&'static str),
    /// The request was unread when the turn ended, and passed to this next turn.
    HandedTo(RunId),
    /// The run is no longer in the store.
    Purged,
}

/// Follows one request through the journal of one run.
struct RequestTracker {
    run: RunId,
    /// The request's number in the inbox.
    number: u64,
    /// Whether a purged turn may have received the request, in which case this run never mentions it.
    may_be_old: bool,
    /// The wait that received the request.
    received: Option<CallNumber>,
    /// The current answer, and the call that gave it.
    answer: Option<(CallNumber, Payload)>,
    /// The first event after which this run cannot answer.
    end: Option<RequestResult>,
    /// The sequence number of the last journal entry that was read.
    read: u64,
}

impl RequestTracker {
    fn at(run: RunId, number: u64, may_be_old: bool) -> RequestTracker {
        RequestTracker { run, number, may_be_old, received: None, answer: None, end: None, read: 0 }
    }

    /// Reads all new entries before deciding, because a rewind may revert an answer.
    async fn catch_up(&mut self, client: &Client) -> Result<Option<RequestResult>, ClientError> {
        // Read the inbox before the journal, so that an item that is consumed in between is not missed.
        let was_taken = std::mem::take(&mut self.may_be_old) && !client.is_unread(self.run, self.number).await?;
        loop {
            // Reread one entry, so that an empty page means that the run was purged.
            let known = self.read;
            let mut page = client.store.journal(self.run, known.saturating_sub(1), limits::LONGEST_BATCH).await?;
            let Some(last) = page.last() else { return Ok(Some(RequestResult::Purged)) };
            let is_last = page.len() < limits::LONGEST_BATCH as usize;
            self.read = last.sequence;
            // Skip step entries, which are the most numerous and the largest.
            page.retain(|stored| stored.step.is_none() && stored.sequence > known.max(1));
            client.encoding().restore_entries(self.run, &mut page).await?;
            for stored in &page {
                self.follow(codec::decode(stored, client.encoding()).map_err(LoadError::from)?);
            }
            if is_last {
                return Ok(self.take_result(was_taken));
            }
        }
    }

    /// Returns the result that the entries so far imply, or `None` if an answer may still come. `was_taken` means that
    /// the request had already left the inbox before the journal was read.
    fn take_result(&mut self, was_taken: bool) -> Option<RequestResult> {
        let end = self.end.take();
        if let Some((_, answer)) = self.answer.take() {
            return Some(RequestResult::Answered(answer));
        }
        if end.is_some() {
            return end;
        }
        // The request is neither in the inbox nor in this journal, so an earlier turn has received it.
        if was_taken && self.received.is_none() {
            return Some(RequestResult::Unanswered("the turn that received it has ended and was removed"));
        }
        None
    }

    /// Updates the state of the request with the next journal entry.
    fn follow(&mut self, entry: Entry) {
        let end = match entry {
            Entry::SignalReceived { call, signal, .. } if signal == self.number => {
                self.received = Some(call);
                return;
            }
            Entry::RequestAnswered { call, request, answer } if Some(request) == self.received => {
                self.answer = Some((call, answer));
                return;
            }
            Entry::WentBack { to, .. } => {
                self.answer.take_if(|(call, _)| *call >= to);
                // If the rewind's target comes after the wait that received the request, the body answers again.
                if self.received.is_none_or(|wait| wait < to) {
                    return;
                }
                RequestResult::Unanswered("the run was rewound to a step before it received the request: send it again")
            }
            Entry::SignalDiscarded { item, .. } if item == self.number => {
                RequestResult::Unanswered("the saga cannot read the request, and has discarded it")
            }
            Entry::Dismissed { item, .. } if item == self.number => {
                RequestResult::Unanswered("the run has left the state for which the request was meant")
            }
            Entry::BranchesLost { lost, .. } if self.received.is_some_and(|wait| lost.contains(&wait)) => {
                RequestResult::Unanswered("the branch that received it has lost a race, and is undone")
            }
            Entry::BeganAgain { next, .. } if self.received.is_none() => RequestResult::HandedTo(next),
            Entry::UnwindStarted { .. } => RequestResult::Unanswered("the run is being undone"),
            Entry::Held { .. } => RequestResult::Unanswered("the body of the run has returned"),
            Entry::BeganAgain { .. } | Entry::Ended { .. } => RequestResult::Unanswered("the run has ended"),
            _ => return,
        };
        self.end.get_or_insert(end);
    }
}
