//! What a store keeps of schedules. Decides that a schedule's progress and the runs that it starts are one commit. Knows no cron text.

use super::audit::AuditRecord;
use super::{NewRun, Refused, StoreFuture};
use saga_model::run::{RunId, Timestamp};

/// A store that keeps schedules: see [`Store::schedules`](super::Store::schedules).
pub trait ScheduleStore: Send + Sync {
    /// The schedules whose names are not before `from`, by the bytes of their names, at most `limit`.
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;

    /// The schedules of these sagas, or of all, that are due at `at` or wait for a run that is no longer open. The earliest due come first, at most `limit`.
    fn due_schedules(&self, sagas: Option<Vec<String>>, at: Timestamp, limit: u32)
    -> StoreFuture<'_, Vec<ScheduleRow>>;

    /// Does all of the write, or nothing. Answers `false` if the schedule is no longer as expected.
    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool>;
}

/// A stored schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScheduleRow {
    /// Its name.
    pub name: String,
    /// The saga that it starts.
    pub saga: String,
    /// When a worker has to look at it next.
    pub due: Option<Timestamp>,
    /// A worker also has to look when this run has ended.
    pub waits_for: Option<RunId>,
    /// Its declaration and its progress, as JSON text.
    pub plan: String,
}

/// A change of one schedule.
#[derive(Debug, Clone)]
pub struct ScheduleWrite {
    /// Its name.
    pub name: String,
    /// The plan that the change was computed from; none for a new schedule.
    pub expected: Option<String>,
    /// The schedule afterwards; none to delete it.
    pub row: Option<ScheduleRow>,
    /// The runs to create: see [`ScheduleWrite::started`].
    pub starts: Vec<NewRun>,
    /// Who did it, if an operator did.
    pub record: Option<AuditRecord>,
}

impl ScheduleWrite {
    /// Whether the write goes on after this answer to one of its starts. A key that is taken means that the time has its run.
    ///
    /// # Errors
    /// Every other refusal.
    pub fn started<T>(answer: Result<T, Refused>) -> Result<(), Refused> {
        match answer {
            Ok(_) | Err(Refused::KeyTaken { .. }) => Ok(()),
            Err(refused) => Err(refused),
        }
    }
}
