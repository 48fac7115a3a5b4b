//! The intervals and switches in which a simulated worker differs from a real one.
//!
//! Three facts about a simulation explain most differences. Its virtual time skips to the next timer, so a task that
//! polls would fire millions of times during a wait of a year. Each store request is a point at which the simulator can
//! inject a fault, so a further request changes the meaning of the schedules that users have saved. And it starts
//! thousands of engines in one process.

use std::time::Duration;

/// How a worker paces itself, and which of its optional work it does. Users choose [`Settings`](crate::Settings) instead.
#[derive(Debug, Clone)]
pub(crate) struct Profile {
    // Starting an engine.
    /// Whether the settings must be in their documented ranges. The simulator chooses its own.
    pub(crate) validates_settings: bool,
    /// Whether the engine logs advice about the program, such as that it has not selected its defaults. A simulation
    /// would repeat that for each schedule, and some advice needs further store requests.
    pub(crate) logs_advice: bool,
    /// Whether the engine registers its counters at 0. Nobody scrapes a simulation.
    pub(crate) registers_metrics: bool,
    /// Whether the engine stores the descriptions of its sagas. The simulator renders and stores them once itself.
    pub(crate) stores_descriptions: bool,
    /// Whether the engine gives a store without a policy for start keys that of its defaults. A simulation purges no run.
    pub(crate) sets_start_key_policy: bool,
    /// Whether a blob store records which store uses it. A simulation has only one of each.
    pub(crate) records_blob_ownership: bool,
    /// Whether the engine creates the store's ID ahead of its first use, so that backups have it. A simulated worker
    /// starts with a fixed ID, or needs none.
    pub(crate) creates_store_id: bool,

    // Background tasks.
    /// Whether tasks read the store at intervals to notice what other processes have changed: due runs, paused sagas,
    /// breakers, and the queues and settings of limits. The simulator tells its workers of each change instead.
    pub(crate) polls_store: bool,
    /// Whether the worker looks out for a runtime with paused time, and for steps that block their threads. Both need
    /// the system clock, which a simulation must not read.
    pub(crate) watches_real_time: bool,
    /// Whether the worker runs the jobs of `worker::housekeeping` at their intervals. Otherwise it does what each job
    /// declares for a simulation.
    pub(crate) schedules_housekeeping: bool,
    /// Whether a step that keeps failing starts an incident, given `Defaults::V1`. A simulation notifies nobody.
    pub(crate) reports_failing_steps: bool,
    /// Whether the worker looks for commits that the store has lost. The simulator starts each recovery itself.
    pub(crate) detects_losses: bool,

    // Limits and breakers.
    /// Whether limits and breakers apply. Only a simulation with events has competing runs; the summary of any other
    /// lists them as skipped.
    pub(crate) enforces_limits: bool,
    /// Whether a worker that waits for capacity reads a limit many times a second. A simulated one reads it only as
    /// often as it has to report.
    pub(crate) polls_limits_eagerly: bool,
    /// Whether the time between the probes of an open breaker grows. In a simulation, hundreds of equal probes would
    /// show nothing new.
    pub(crate) backs_off_probes: bool,

    // Executing a run.
    /// The longest sleep during which a run keeps its lease, because releasing and retaking it would cost two commits.
    /// In a simulation, every sleep releases the lease, so that every sleep can move the run to another worker.
    pub(crate) short_sleep: Duration,
    /// Whether a run that is taken again while its previous driver is still parking waits for that driver, to reuse its
    /// state. A simulated worker reads the journal instead, as it does in the saved schedules.
    pub(crate) awaits_parking_drivers: bool,
    /// Whether the worker reads the stored descriptions for the longer timeouts of other workers. Simulated workers all
    /// have the same overrides.
    pub(crate) inherits_timeouts: bool,
    /// The least time after which a run that waits in a queue checks it without being woken.
    ///
    /// For a real worker this is a last resort, as for registers that were deleted by hand, because a sweep repeats the
    /// wakeups that a crash has lost. Most simulated schedules have no sweep, so their runs check at its interval.
    pub(crate) min_queue_recheck: Duration,
    /// Whether jitter lengthens that time, to keep the runs of a long queue from checking together. Simulated queues
    /// are short.
    pub(crate) spreads_queue_rechecks: bool,
    /// Whether a start may do the first scan for the runs with an exclusive key. In a real store that scan can be long,
    /// and the caller would wait for it. A simulation has only one start, which would otherwise never take the fast path.
    pub(crate) scans_exclusive_keys_on_start: bool,
    /// Whether the worker remembers in which form each step sends its key. Without that, a simulation reports mismatched
    /// forms as a mistake.
    pub(crate) remembers_key_forms: bool,
    /// Whether the write of an attempt's register gets its own task. In a simulation, that task would change the order
    /// of concurrent attempts in saved schedules.
    pub(crate) spawns_register_writes: bool,
}

impl Profile {
    pub(crate) const fn production() -> Profile {
        Profile {
            validates_settings: true,
            logs_advice: true,
            registers_metrics: true,
            stores_descriptions: true,
            sets_start_key_policy: true,
            records_blob_ownership: true,
            creates_store_id: true,
            polls_store: true,
            watches_real_time: true,
            schedules_housekeeping: true,
            reports_failing_steps: true,
            detects_losses: true,
            enforces_limits: true,
            polls_limits_eagerly: true,
            backs_off_probes: false,
            short_sleep: Duration::from_secs(1),
            awaits_parking_drivers: true,
            inherits_timeouts: true,
            min_queue_recheck: Duration::from_secs(3_600),
            spreads_queue_rechecks: true,
            scans_exclusive_keys_on_start: false,
            remembers_key_forms: true,
            spawns_register_writes: true,
        }
    }

    pub(crate) const fn simulation() -> Profile {
        Profile {
            validates_settings: false,
            logs_advice: false,
            registers_metrics: false,
            stores_descriptions: false,
            sets_start_key_policy: false,
            records_blob_ownership: false,
            creates_store_id: false,
            polls_store: false,
            watches_real_time: false,
            schedules_housekeeping: false,
            reports_failing_steps: false,
            detects_losses: false,
            enforces_limits: false,
            polls_limits_eagerly: false,
            backs_off_probes: true,
            short_sleep: Duration::ZERO,
            awaits_parking_drivers: false,
            inherits_timeouts: false,
            min_queue_recheck: Duration::from_secs(30),
            spreads_queue_rechecks: false,
            scans_exclusive_keys_on_start: true,
            remembers_key_forms: false,
            spawns_register_writes: false,
        }
    }
}
