//! Storage for schedules. A schedule's progress and the runs that it starts are committed together.

use super::audit::AuditRecord;
use super::{NewRun, Refused, StoreFuture};
use saga_model::run::{RunId, Timestamp};

/// A store that keeps schedules: see [`Store::schedules`](super::Store::schedules).
pub trait ScheduleStore: Send + Sync {
    /// Returns up to `limit` schedules, in byte order of their names, starting at `from`.
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;

    /// Returns up to `limit` schedules that are due at `at`, or whose [`ScheduleRow::waits_for`] run is no longer open,
    /// earliest due first. `None` for `sagas` selects all sagas.
    fn due_schedules(&self, sagas: Option<Vec<String>>, at: Timestamp, limit: u32)
    -> StoreFuture<'_, Vec<ScheduleRow>>;

    /// Applies the write atomically. Returns `false`, and changes nothing, if the stored plan is not the expected one.
    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool>;
}

/// A stored schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScheduleRow {
    /// The schedule's unique name.
    pub name: String,
    /// The saga that it starts.
    pub saga: String,
    /// The time at which a worker must next evaluate it.
    pub due: Option<Timestamp>,
    /// A run whose end also makes the schedule due.
    pub waits_for: Option<RunId>,
    /// Its declaration and its progress, as JSON text.
    pub plan: String,
}

/// A compare-and-swap on one schedule.
#[derive(Debug, Clone)]
pub struct ScheduleWrite {
    /// The schedule's name.
    pub name: String,
    /// The plan that the change was computed from, or `None` for a new schedule.
    pub expected: Option<String>,
    /// The new row, or `None` to delete the schedule.
    pub row: Option<ScheduleRow>,
    /// The runs to create: see [`ScheduleWrite::started`].
    pub starts: Vec<NewRun>,
    /// The audit record, if an operator made the change.
    pub record: Option<AuditRecord>,
}

impl ScheduleWrite {
    /// Checks the result of creating one of the `starts`. A taken key is not an error: it means that the run for this
    /// scheduled time already exists.
    pub fn started<T>(result: Result<T, Refused>) -> Result<(), Refused> {
        match result {
            Ok(_) | Err(Refused::KeyTaken { .. }) => Ok(()),
            Err(refused) => Err(refused),
        }
    }
}
