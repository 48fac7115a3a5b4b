//! The traits behind `#[saga(state = ..)]`, and the functions that their generated impls share.

use super::snapshot::StateSnapshot;
use crate::authoring::SagaType;
use crate::client::handle::RunOutcome;
use saga_model::definition::States;
use saga_model::position::Position;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// A saga that has a state type. `#[saga(state = ..)]` implements this trait. Do not implement it by hand.
#[diagnostic::on_unimplemented(
    message = "the saga `{Self}` has no state type",
    label = "add `state = YourName` to its `#[saga(..)]`"
)]
pub trait HasState: SagaType {
    /// The enum of the saga's states.
    type State: Send + 'static;

    /// The mapping from the saga's graph to the variants.
    #[doc(hidden)]
    const STATE_MAP: &'static States;

    /// Builds the variant.
    #[doc(hidden)]
    fn state(read: Read<Self>) -> Self::State;
}

/// The data of a variant. Used by generated code.
pub enum Read<S: SagaType> {
    /// The run has no outcome yet.
    Open(Position, StateSnapshot),
    /// The run has this outcome.
    Ended(RunOutcome<S::Output, S::Error>),
}

/// The variants of a state type without their data, such as `TripStateKind` for `TripState`.
///
/// `#[saga(state = ..)]` generates the enum, and implements this trait. Do not implement it by hand.
pub trait StateKind: Copy + Send + 'static {
    /// The saga whose states these are.
    type Saga: HasState;

    /// All variants, each with its name and its position.
    #[doc(hidden)]
    const TABLE: &'static [(Self, &'static str, Position)];

    /// Returns the position of the runs that are in this state.
    #[doc(hidden)]
    fn position(self) -> Position;
}

/// The error from parsing a name that is not one of a saga's states.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected a state of `{saga}`: one of {}", .expected.join(", "))]
#[non_exhaustive]
pub struct UnknownState {
    /// The name of the saga.
    pub saga: &'static str,
    /// The names of its states.
    pub expected: Vec<&'static str>,
}

/// Returns the variant with this name.
pub fn parse_kind<K: StateKind>(name: &str) -> Result<K, UnknownState> {
    match K::TABLE.iter().find(|(_, known, _)| *known == name) {
        Some((kind, ..)) => Ok(*kind),
        None => Err(UnknownState {
            saga: K::Saga::STATE_MAP.definition.name,
            expected: K::TABLE.iter().map(|(_, known, _)| *known).collect(),
        }),
    }
}

/// Deserializes a variant from its name.
pub fn deserialize_kind<'de, K: StateKind, D: Deserializer<'de>>(deserializer: D) -> Result<K, D::Error> {
    parse_kind(&String::deserialize(deserializer)?).map_err(D::Error::custom)
}
