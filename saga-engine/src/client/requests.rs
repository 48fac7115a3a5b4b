//! Reads the state of a run, and the answers to requests, from its journal. Needs no worker for that.
//!
//! Decides when a request is known to get no answer.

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

/// Boxed, because the compiler reports a bound of an `async fn` that does not hold three times.
type Reading<'a, T> = std::pin::Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

impl<S: SagaType> Handle<S> {
    /// Returns the state that the body showed last with [`show_state`](crate::authoring::show_state()), also after the run's end. It reads the journal, and needs no worker.
    ///
    /// A turn of an endless saga that has shown nothing yet has the state of the turn before.
    ///
    /// # Errors
    /// When the store does not answer, or the state cannot be read as this program's type.
    pub fn shown_state<State: Journaled + 'static>(&self) -> Reading<'_, Option<State>>
    where
        S: Shows<State>,
    {
        Box::pin(async move { Ok(self.untyped.shown_state().await?.map(|state| state.read()).transpose()?) })
    }

    /// Sends a request, and waits for its answer. The request is stored like a signal, so it stays if you stop waiting.
    ///
    /// # Errors
    /// As [`Handle::send`], and [`ClientError::Unanswered`] if the run ends or is undone first, or a lost race or a
    /// rewind drops the request.
    pub fn ask<M: AskedOf<S>>(&self, request: M) -> Reading<'_, M::Answer> {
        Box::pin(self.answer_to(request, None))
    }

    /// As [`Handle::ask`], unless this request was sent before under the deduplication ID `once`: then it returns the
    /// answer to that one. So a caller can ask again after its own crash or timeout, and the saga acts once.
    ///
    /// # Errors
    /// As [`Handle::ask`] and [`Handle::send_once`].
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
    /// Reads the state that the run, or an earlier turn, showed last.
    pub fn shown_state(&self) -> ClientFuture<'_, Option<Payload>> {
        Box::pin(async move {
            let mut turn = self.client.inspect(self.row().await?.run).await?;
            // Earlier releases did not carry the state over.
            while let (None, Some(previous)) = (turn.shown_state(), turn.previous_turn) {
                turn = match self.client.inspect(previous).await {
                    Err(ClientError::Refused(Refused::NoSuchRun(_))) => break,
                    previous => previous?,
                };
            }
            Ok(turn.shown_state().cloned())
        })
    }

    /// Waits for the answer to the request with this number in the inbox of `run`.
    pub fn answer_of(
        &self,
        request: &'static str,
        mut run: RunId,
        number: u64,
        mut may_be_old: bool,
    ) -> ClientFuture<'_, Payload> {
        Box::pin(async move {
            let (client, mut poller) = (&self.client, StorePoller::new(&*self.client.store));
            if may_be_old && client.store.deduplication().is_none() {
                run = client.turn_that_has(run, number).await?;
            }
            let mut trail = Trail::at(run, number, may_be_old);
            loop {
                match trail.read_on(client).await? {
                    Some(Fate::Answered(answer)) => return Ok(answer),
                    Some(Fate::Unanswered(why)) => return Err(ClientError::Unanswered { request, why }),
                    Some(Fate::HandedTo(next)) => trail = Trail::at(next, number, may_be_old),
                    Some(Fate::Removed) => {
                        may_be_old = true;
                        trail = Trail::at(client.turn_that_has(self.row().await?.run, number).await?, number, true);
                    }
                    None => poller.wait(|heard| heard.concerns(trail.run)).await,
                }
            }
        })
    }
}

impl Client {
    async fn is_unread(&self, run: RunId, number: u64) -> Result<bool, ClientError> {
        Ok(self.store.inbox(run, number - 1, 1).await?.first().is_some_and(|item| item.number == number))
    }

    /// The turn from which to follow an item that may have been posted to an earlier turn than `run`.
    async fn turn_that_has(&self, mut run: RunId, number: u64) -> Result<RunId, ClientError> {
        loop {
            // The inbox first: an item moves from there into the journal.
            let is_unread = self.is_unread(run, number).await?;
            let turn = self.inspect(run).await?;
            match turn.previous_turn {
                Some(previous)
                    if !is_unread
                        && !turn.inbox_taken.contains(&number)
                        && self.store.run(previous).await?.is_some() =>
                {
                    run = previous
                }
                _ => return Ok(run),
            }
        }
    }
}

/// What became of a request in one run.
enum Fate {
    Answered(Payload),
    Unanswered(&'static str),
    /// It was not read, and the next turn has it.
    HandedTo(RunId),
    /// The run is no longer in the store.
    Removed,
}

/// Follows one request through the journal of one run.
struct Trail {
    run: RunId,
    /// The request's number in the inbox.
    number: u64,
    /// Whether a turn that is removed may have received it, so that this run would never mention it.
    may_be_old: bool,
    /// The wait that has received it.
    received: Option<CallNumber>,
    /// The answer that stands, and the call that gave it.
    answer: Option<(CallNumber, Payload)>,
    /// The first reason why no further answer comes from this run.
    end: Option<Fate>,
    /// How many entries were read.
    read: u64,
}

impl Trail {
    fn at(run: RunId, number: u64, may_be_old: bool) -> Trail {
        Trail { run, number, may_be_old, received: None, answer: None, end: None, read: 0 }
    }

    /// Reads all new entries before it decides: a later one may take an answer back.
    async fn read_on(&mut self, client: &Client) -> Result<Option<Fate>, ClientError> {
        // The inbox first: an item moves from there into the journal.
        let was_taken = std::mem::take(&mut self.may_be_old) && !client.is_unread(self.run, self.number).await?;
        loop {
            // One entry is read again, so that only a removed run gives an empty page.
            let known = self.read;
            let mut page = client.store.journal(self.run, known.saturating_sub(1), limits::LONGEST_BATCH).await?;
            let Some(last) = page.last() else { return Ok(Some(Fate::Removed)) };
            let is_last = page.len() < limits::LONGEST_BATCH as usize;
            self.read = last.sequence;
            // The entries about steps are the most and the largest.
            page.retain(|stored| stored.step.is_none() && stored.sequence > known.max(1));
            client.encoding().restore_entries(self.run, &mut page).await?;
            for stored in &page {
                self.follow(codec::decode(stored, client.encoding()).map_err(LoadError::from)?);
            }
            if is_last {
                let is_lost = was_taken && self.received.is_none();
                let lost = is_lost.then_some(Fate::Unanswered("the turn that received it has ended, and is removed"));
                return Ok(self.answer.take().map(|(_, answer)| Fate::Answered(answer)).or(self.end.take()).or(lost));
            }
        }
    }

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
                // A body that still has the request answers it again.
                if self.received.is_none_or(|wait| wait < to) {
                    return;
                }
                Fate::Unanswered("the run was rewound to a step before it received the request: send it again")
            }
            Entry::BranchesLost { lost, .. } if self.received.is_some_and(|wait| lost.contains(&wait)) => {
                Fate::Unanswered("the branch that received it has lost a race, and is undone")
            }
            Entry::BeganAgain { next, .. } if self.received.is_none() => Fate::HandedTo(next),
            Entry::UnwindStarted { .. } => Fate::Unanswered("the run is being undone"),
            Entry::Held { .. } => Fate::Unanswered("the body of the run has returned"),
            Entry::BeganAgain { .. } | Entry::Ended { .. } => Fate::Unanswered("the run has ended"),
            _ => return,
        };
        self.end.get_or_insert(end);
    }
}
