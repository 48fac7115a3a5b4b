//! A run at the time when its typed state was read.

use crate::client::Client;
use crate::client::error::{ClientError, ClientFuture};
use crate::client::untyped_handle::UntypedHandle;
use crate::runtime::completion::Completion;
use crate::storage::codec;
use saga_model::decide::State;
use saga_model::definition::States;
use saga_model::journal::{End, Run, WaitKind};
use saga_model::position::Position;
use saga_model::run::{CallNumber, RunId};
use saga_store::{Refused, RunRow};
use std::fmt;
use std::sync::Arc;

/// The position of a run, and the facts to which a signal or a cancel is bound.
#[derive(Clone)]
pub struct StateSnapshot {
    pub(super) handle: Arc<UntypedHandle>,
    /// The ID of the run. For an endless saga, the turn that was read.
    pub run: RunId,
    /// The variant of the state type.
    pub position: Position,
    /// The number of calls that the run had made.
    pub calls: usize,
    /// The open waits for signals, each with its stored name.
    pub(super) waits: Vec<(CallNumber, String)>,
}

impl fmt::Debug for StateSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateSnapshot")
            .field("run", &self.run)
            .field("position", &self.position)
            .finish_non_exhaustive()
    }
}

/// Returns the position of a run if its row tells it, so that its journal need not be read.
pub(super) fn position_of_row(row: &RunRow) -> Option<Position> {
    match row.state {
        State::Completed => Some(Position::Completed),
        State::Refused => Some(Position::Refused),
        State::Cancelled => Some(Position::Cancelled),
        State::Abandoned => Some(Position::Abandoned),
        // A quarantine is not in the journal, which may even be unreadable.
        _ if row.quarantined.is_some() => Some(Position::InReview),
        State::Review => Some(Position::InReview),
        State::Unwinding => Some(Position::Unwinding),
        State::Running | State::Waiting => None,
    }
}

impl UntypedHandle {
    /// Reads the position of the run, or of its current turn.
    pub fn snapshot(&self, states: &'static States) -> ClientFuture<'_, StateSnapshot> {
        Box::pin(async move {
            let mut row = self.row().await?;
            loop {
                let handle = Arc::new(UntypedHandle { definition: row.definition.clone(), ..self.clone() });
                if let Some(position) = position_of_row(&row) {
                    return Ok(StateSnapshot { handle, run: row.run, position, calls: 0, waits: Vec::new() });
                }
                let run = self.client.load_without_payloads(&row).await?;
                // The turn has ended since its row was read.
                if run.next_turn.is_some() {
                    row = self.row().await?;
                    continue;
                }
                let position = Position::of(&run, states);
                return Ok(StateSnapshot { handle, run: run.id, position, calls: run.calls.len(), waits: waits(&run) });
            }
        })
    }
}

fn waits(run: &Run) -> Vec<(CallNumber, String)> {
    let signals = run.open_waits().filter_map(|(call, wait)| match &wait.kind {
        WaitKind::Signal { name, .. } => Some((call, name.clone())),
        WaitKind::Sleep { .. } => None,
    });
    signals.collect()
}

impl StateSnapshot {
    /// Reads the outcome of a run that has ended, or of a child that has completed.
    pub(super) fn completion(&self) -> ClientFuture<'_, Completion> {
        Box::pin(async move {
            let client = &self.handle.client;
            let row = client.store.run(self.run).await?.ok_or(Refused::NoSuchRun(self.run))?;
            if row.state.is_terminal() {
                return self.handle.ended(row).await;
            }
            match client.inspect(self.run).await?.held {
                Some(output) => Ok(Completion { end: End::Completed { output }, error: None }),
                None => Err(ClientError::Journal("the run has neither ended nor returned an output".to_owned())),
            }
        })
    }
}

impl Client {
    /// Loads a run without its blobs, and even if its payloads cannot be decoded. The run is at least as new as `row`.
    pub(super) async fn load_without_payloads(&self, row: &RunRow) -> Result<Run, ClientError> {
        match codec::load_many(&*self.store, self.encoding(), std::slice::from_ref(row)).await?.pop().flatten() {
            Some(run) => Ok(run),
            // This fails with the reason why the journal is unreadable.
            None => self.inspect(row.run).await,
        }
    }
}
