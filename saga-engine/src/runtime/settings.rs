//! Decides the default settings of a worker.

use saga_store::TenantLimits;
use std::time::Duration;

/// The settings of a worker. The defaults suit a service with one process.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Settings {
    /// The name of the worker, for people. Each start adds a unique ID to it.
    pub name: String,
    /// How long the worker keeps a run without renewing its lease. After a crash, another worker takes over its runs after at most this
    /// time and one `poll`.
    pub lease: Duration,
    /// How often the worker renews its leases: at most half of `lease`.
    pub renew: Duration,
    /// How often the worker looks for due runs in the store. It learns at once of those that become due in its own process.
    pub poll: Duration,
    /// How many runs the worker works on at once. If you start runs on this engine and the number is 8 or more, it keeps one slot in eight for
    /// them, so that a new run does not wait behind all due ones.
    pub concurrency: usize,
    /// How many runs of one tenant all workers of the store together work on at once. By default there is no limit.
    pub tenants: TenantLimits,
    /// How long a run may be due while no running worker has its saga. Then the run is quarantined, and a review asks its owner. Set it longer
    /// than a deployment takes.
    pub missing_after: Duration,
    /// How long a notifier may take for one notice. After a failure or a crash, the engine tries again after this time, which doubles with
    /// each try up to an hour.
    pub notify_within: Duration,
    /// How many bytes of resting runs the worker keeps in memory, so that it need not read their journals again when they go on.
    pub keep_in_memory: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            name: "worker".to_owned(),
            lease: Duration::from_secs(15),
            renew: Duration::from_secs(2),
            poll: Duration::from_millis(200),
            concurrency: 128,
            tenants: TenantLimits::none(),
            missing_after: Duration::from_secs(60),
            notify_within: Duration::from_secs(30),
            keep_in_memory: 64 << 20,
        }
    }
}

impl Settings {
    /// The defaults, with leases that outlast the fail-over of a replicated database: 60 seconds, renewed every 10. In return, the runs of a worker that
    /// crashes wait that long for another one.
    pub fn replicated() -> Settings {
        Settings { lease: Duration::from_secs(60), renew: Duration::from_secs(10), ..Settings::default() }
    }
}
