//! Reads the typed state of a run, for a saga that declares `#[saga(state = ..)]`.
//!
//! | module | contents |
//! | --- | --- |
//! | `traits` | the traits that the macro implements for a saga and its state type |
//! | `at` | [`At`], the handle that a variant carries |
//! | `snapshot` | a run at the time when its state was read, without the types of its saga |
//! | `actions` | sends a signal or a cancel that applies only to that snapshot |
//! | `list` | finds the runs that are in a state |
//! | `effects` | the types with which rustdoc shows a saga's undos and its pivot |

mod actions;
mod at;
mod effects;
mod list;
mod snapshot;
mod traits;

pub use actions::Posted;
pub use at::{Accepts, AnswersAt, At, CallState, Cancellable};
pub use snapshot::StateSnapshot;
pub use traits::{HasState, StateKind, UnknownState};

/// The items that only generated code uses.
pub mod generated {
    pub use super::at::BeforePivot;
    pub use super::effects::{Effect, HasUndo, Irreversible, NoUndo};
    pub use super::traits::{Read, deserialize_kind, parse_kind};
    pub use crate::authoring::MachineOf;
    pub use saga_model::definition::{CallVariant, States};
    pub use saga_model::position::Position;
    pub use serde;
}

use super::error::ClientFuture;
use super::handle::Handle;
use crate::authoring::SagaType;
use saga_model::position::Position;
use traits::Read;

impl<S: SagaType> Handle<S> {
    /// Returns the state of the run, as the enum that the saga names in `#[saga(state = ..)]`.
    ///
    /// It reads the journal, so it needs no worker and writes nothing. For an endless saga, it describes the current
    /// turn. A signal or a cancel changes the state only once a worker has processed it.
    ///
    /// # Errors
    /// Fails like [`Handle::outcome`] if the run's output or error cannot be deserialized.
    // With `S::State` in the return type, rustc would not show the message of `HasState`.
    pub fn state<State>(&self) -> ClientFuture<'_, State>
    where
        S: HasState<State = State>,
    {
        Box::pin(async move {
            let snapshot = self.untyped.snapshot(S::STATE_MAP).await?;
            Ok(S::state(match snapshot.position {
                Position::Completed | Position::Refused | Position::Cancelled | Position::Abandoned => {
                    Read::Ended(snapshot.completion().await?.read()?)
                }
                position => Read::Open(position, snapshot),
            }))
        })
    }
}
