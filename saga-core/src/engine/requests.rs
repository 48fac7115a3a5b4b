//! Reads the state of a run, and the answers to requests, from its journal. Needs no worker for that.
//!
//! Decides when a request is known to get no answer.

use super::client::Client;
use super::codec::{self, LoadError};
use super::error::ClientError;
use super::handle::Handle;
use super::looks::Looks;
use crate::journal::Entry;
use crate::journaled::Journaled;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use crate::saga::{AskedOf, SagaType, Shows};
use crate::store::{Refused, limits};

/// Boxed, because the compiler reports a bound of an `async fn` that does not hold three times.
type Reading<'a, T> = std::pin::Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

impl<S: SagaType> Handle<S> {
    /// Returns the state that the body showed last with [`show_state`](crate::show_state()), also after the run's end. It reads the journal, and needs no worker.
    ///
    /// A turn of an endless saga that has shown nothing yet has the state of the turn before.
    ///
    /// # Errors
    /// When the store does not answer, or the state cannot be read as this program's type.
    pub fn shown_state<State: Journaled + 'static>(&self) -> Reading<'_, Option<State>>
    where
        S: Shows<State>,
    {
        Box::pin(self.last_state())
    }

    async fn last_state<State: Journaled>(&self) -> Result<Option<State>, ClientError> {
        let mut turn = self.client.inspect(self.row().await?.run).await?;
        while let (None, Some(previous)) = (&turn.shown, turn.previous_turn) {
            turn = match self.client.inspect(previous).await {
                Err(ClientError::Refused(Refused::NoSuchRun(_))) => break,
                previous => previous?,
            };
        }
        Ok(turn.shown.map(|state| state.read()).transpose()?)
    }

    /// Sends a request, and waits for its answer. The request is stored like a signal, so it stays if you stop waiting.
    ///
    /// # Errors
    /// As [`Handle::send`], and [`ClientError::Unanswered`] if the run ends or is undone first.
    pub fn ask<M: AskedOf<S>>(&self, request: M) -> Reading<'_, M::Answer> {
        Box::pin(self.answer_to(request, None))
    }

    /// As [`Handle::ask`], unless a request with the same `once` was sent before: then it returns the answer to that one. So a caller can ask again after
    /// its own crash or timeout, and the saga acts once.
    ///
    /// # Errors
    /// As [`Handle::ask`].
    pub fn ask_once<M: AskedOf<S>>(&self, once: &str, request: M) -> Reading<'_, M::Answer> {
        Box::pin(self.answer_to(request, Some(once.to_owned())))
    }

    async fn answer_to<M: AskedOf<S>>(&self, request: M, once: Option<String>) -> Result<M::Answer, ClientError> {
        let (client, mut looks, may_be_old) = (&self.client, Looks::at(&*self.client.store), once.is_some());
        let (run, number) = self.deliver(request, once).await?;
        let run = if may_be_old { client.turn_that_has(run, number).await? } else { run };
        let mut trail = Trail::at(run, number);
        loop {
            match trail.read_on(client).await? {
                Some(Fate::Answered(answer)) => return Ok(answer.read()?),
                Some(Fate::Unanswered(why)) => return Err(ClientError::Unanswered { request: M::NAME, why }),
                Some(Fate::HandedTo(next)) => trail = Trail::at(next, number),
                None => looks.wait(|heard| heard.concerns(trail.run)).await,
            }
        }
    }
}

impl Client {
    /// The turn from which to follow an item that may have been posted to an earlier turn than `run`.
    async fn turn_that_has(&self, mut run: RunId, number: u64) -> Result<RunId, ClientError> {
        loop {
            // The inbox first: an item moves from there into the journal.
            let is_unread =
                self.store.inbox(run, number - 1, 1).await?.first().is_some_and(|item| item.number == number);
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
}

/// Follows one request through the journal of one run.
struct Trail {
    run: RunId,
    /// The request's number in the inbox.
    number: u64,
    /// The wait that has received it.
    received: Option<CallNumber>,
    /// How many entries were read.
    read: u64,
}

impl Trail {
    fn at(run: RunId, number: u64) -> Trail {
        Trail { run, number, received: None, read: 0 }
    }

    /// Reads the entries that are new.
    async fn read_on(&mut self, client: &Client) -> Result<Option<Fate>, ClientError> {
        loop {
            let mut page = client.store.journal(self.run, self.read, limits::LONGEST_BATCH).await?;
            if page.is_empty() && self.read == 0 {
                return Err(Refused::NoSuchRun(self.run).into());
            }
            let is_last = page.len() < limits::LONGEST_BATCH as usize;
            self.read = page.last().map_or(self.read, |last| last.sequence);
            // The entries about steps are the most and the largest.
            page.retain(|stored| stored.step.is_none() && stored.sequence > 1);
            client.seal.fill(self.run, &mut page).await?;
            for stored in &page {
                if let Some(fate) = self.after(codec::decode(stored, &client.seal).map_err(LoadError::from)?) {
                    return Ok(Some(fate));
                }
            }
            if is_last {
                return Ok(None);
            }
        }
    }

    fn after(&mut self, entry: Entry) -> Option<Fate> {
        match entry {
            Entry::SignalReceived { call, signal, .. } if signal == self.number => {
                self.received = Some(call);
                None
            }
            Entry::RequestAnswered { request, answer, .. } if Some(request) == self.received => {
                Some(Fate::Answered(answer))
            }
            Entry::BranchesLost { lost, .. } if self.received.is_some_and(|wait| lost.contains(&wait)) => {
                Some(Fate::Unanswered("the branch that received it has lost a race, and is undone"))
            }
            Entry::BeganAgain { next, .. } if self.received.is_none() => Some(Fate::HandedTo(next)),
            Entry::UnwindStarted { .. } => Some(Fate::Unanswered("the run is being undone")),
            Entry::BeganAgain { .. } | Entry::Ended { .. } => Some(Fate::Unanswered("the run has ended")),
            _ => None,
        }
    }
}
