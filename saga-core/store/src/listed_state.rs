//! The state under which a run is listed for operators.

use crate::RunRow;
use saga_model::decide::{RunSummary, State};
use serde::{Serialize, Serializer};
use std::fmt;

/// The state of a run in lists and filters. A quarantine or a pause takes the place of the stored state, because
/// such a run makes no progress whatever that state is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ListedState {
    /// The run is neither quarantined nor paused.
    Stored(State),
    /// The run is open, and no worker can continue it.
    Quarantined,
    /// The run is open and not quarantined, and its [`why`](RunRow::why) starts with [`ListedState::PAUSED_PREFIX`].
    Paused,
    /// The run is open, is not paused, quarantined or in review, and is retrying a step, a check or an undo.
    ///
    /// This state only selects runs. They also keep their stored state, so [`ListedState::of`] and
    /// [`ListedState::all`] never return it, and a backend never receives it.
    Retrying,
}

impl ListedState {
    /// The start of the summary of a paused run. All releases have written it.
    pub const PAUSED_PREFIX: &str = RunSummary::PAUSED;

    /// Returns all states: first those of open runs, then those of ended runs.
    pub fn all() -> impl Iterator<Item = ListedState> {
        let stored = |ended| State::ALL.into_iter().filter(move |state| state.is_terminal() == ended).map(Self::Stored);
        stored(false).chain([ListedState::Paused, ListedState::Quarantined]).chain(stored(true))
    }

    /// Returns the states that a filter can name: [`ListedState::Retrying`], then [all](ListedState::all) others.
    pub fn selectable() -> impl Iterator<Item = ListedState> {
        [ListedState::Retrying].into_iter().chain(ListedState::all())
    }

    /// Returns the state of a run.
    pub fn of(row: &RunRow) -> ListedState {
        match row.state {
            state if state.is_terminal() => ListedState::Stored(state),
            _ if row.quarantined.is_some() => ListedState::Quarantined,
            _ if row.why.as_ref().is_some_and(|why| why.starts_with(Self::PAUSED_PREFIX)) => ListedState::Paused,
            state => ListedState::Stored(state),
        }
    }

    /// Returns the state with this name.
    pub fn named(name: &str) -> Option<ListedState> {
        ListedState::selectable().find(|state| state.name() == name)
    }

    /// Returns the name of the state, such as `running` or `paused`.
    pub fn name(self) -> &'static str {
        match self {
            ListedState::Stored(state) => state.name(),
            ListedState::Quarantined => "quarantined",
            ListedState::Paused => "paused",
            ListedState::Retrying => "retrying",
        }
    }

    /// Returns whether runs in this state have ended.
    pub fn is_terminal(self) -> bool {
        matches!(self, ListedState::Stored(state) if state.is_terminal())
    }

    /// Returns whether a run with this stored state can be listed under `self`.
    pub(crate) fn can_be(self, stored: State) -> bool {
        match self {
            ListedState::Stored(state) => state == stored,
            ListedState::Retrying => !stored.is_terminal() && stored != State::Review,
            ListedState::Quarantined | ListedState::Paused => !stored.is_terminal(),
        }
    }
}

impl From<State> for ListedState {
    fn from(state: State) -> ListedState {
        ListedState::Stored(state)
    }
}

impl fmt::Display for ListedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for ListedState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
