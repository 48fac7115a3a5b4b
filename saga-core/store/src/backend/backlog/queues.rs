//! The queues into which due runs are divided, and the lookups that a backend provides for them.

use crate::{Claimed, DefinitionRow};
use saga_model::decide::State;
use saga_model::run::{Priority, RunId, Timestamp};
use std::collections::HashMap;

/// A due time and a run ID. Each queue is in this order.
pub type Position = (Timestamp, RunId);

/// How far a due run has come. Claims prefer the runs that have work to finish.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Stage {
    /// The run is undoing its effects, or has accepted a cancel.
    Unwinding,
    /// A worker has held the run before.
    Started,
    /// The run was created waiting, for example for its start time, and has never been claimed.
    Scheduled,
    /// The run has never been claimed.
    New,
}

impl Stage {
    /// A SQL expression for the [name](Stage::name) of the stage of the run with the alias `r`. It mirrors [`Stage::of`].
    pub const SQL: &str = "CASE WHEN r.state = 'unwinding' OR r.cancel IS NOT NULL THEN 'unwinding' \
        WHEN r.fence > 0 THEN 'started' WHEN r.state <> 'running' THEN 'scheduled' ELSE 'new' END";

    /// Returns the stage of a run, given its state, whether it has accepted a cancel, and its fence.
    pub fn of(state: State, cancel_requested: bool, fence: u64) -> Stage {
        if state == State::Unwinding || cancel_requested {
            Stage::Unwinding
        } else if fence > 0 {
            Stage::Started
        } else if state == State::Running {
            Stage::New
        } else {
            Stage::Scheduled
        }
    }

    /// Returns the name, such as `started`.
    pub fn name(self) -> &'static str {
        match self {
            Stage::Unwinding => "unwinding",
            Stage::Started => "started",
            Stage::Scheduled => "scheduled",
            Stage::New => "new",
        }
    }

    /// Parses a name.
    pub fn named(name: &str) -> Option<Stage> {
        [Stage::Unwinding, Stage::Started, Stage::Scheduled, Stage::New].into_iter().find(|stage| stage.name() == name)
    }
}

/// A request for the due runs of one definition.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Scan {
    /// The definition that the runs follow.
    pub definition: DefinitionRow,
    /// The first position to include, or `None` to start with the oldest run.
    pub from: Option<Position>,
    /// The maximum number of runs.
    pub limit: u32,
}

/// A run that a [`Scan`] found.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DueRun {
    /// Its due time and ID.
    pub position: Position,
    /// Its tenant.
    pub tenant: String,
    /// Its stage.
    pub stage: Stage,
    /// Its priority: see [`PRIORITY_KIND`](super::PRIORITY_KIND).
    pub priority: Priority,
}

impl DueRun {
    /// Creates a value from its fields.
    pub fn new(position: Position, tenant: String, stage: Stage, priority: Priority) -> DueRun {
        DueRun { position, tenant, stage, priority }
    }
}

/// A request to lease the oldest due runs of one queue: those with this definition, tenant, stage and priority.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Share {
    /// The definition that the runs follow.
    pub definition: DefinitionRow,
    /// The tenant of the runs.
    pub tenant: String,
    /// The stage of the runs.
    pub stage: Stage,
    /// The priority of the runs.
    pub priority: Priority,
    /// The first position to include.
    pub first: Position,
    /// The last position to include.
    pub last: Position,
    /// The maximum number of runs.
    pub limit: u32,
}

/// The position of a run that matched a [`Share`], and its lease. A run that was locked or undecodable has no lease.
pub type Taken = (Position, Option<Claimed>);

/// The lookups that [`Backlog::claim`](super::Backlog::claim) needs for one [`Claim`](crate::Claim).
///
/// A run is due here if its due time has passed, and the claiming worker does not hold it. Two indexes cover the
/// lookups: `(definition, due, run)` and `(definition, tenant, due, run)`. The stage and the priority need none.
pub trait Queues {
    /// The driver's error.
    type Error;

    /// Returns the due runs of each scan, in order of position.
    fn scan(&mut self, scans: &[Scan]) -> impl Future<Output = Result<Vec<Vec<DueRun>>, Self::Error>>;

    /// Returns, for each tenant, the number of runs with an unexpired lease. It is called only for a claim with
    /// [limits](crate::Claim::limits), and before it leases any run. Such claims must be serialized from this call on.
    fn leased(&mut self) -> impl Future<Output = Result<HashMap<String, usize>, Self::Error>>;

    /// Leases the runs of each share in order of position, as [`Backend::claim`](crate::backend::Backend::claim)
    /// describes.
    fn lease(&mut self, shares: &[Share]) -> impl Future<Output = Result<Vec<Vec<Taken>>, Self::Error>>;
}
