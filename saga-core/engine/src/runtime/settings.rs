//! Worker settings and their defaults.

use saga_store::TenantLimits;
use std::time::Duration;

/// The settings of a worker. The defaults suit a service with one process.
///
#[doc = include_str!("../docs/scheduling.md")]
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Settings {
    /// A human-readable name for the worker. A unique ID is appended at each start. Defaults to `worker`.
    pub name: String,
    /// How long the worker keeps a run without renewing its lease. After a crash, another worker takes over its runs
    /// within this time plus one `poll`. On SQLite, most runs wait only for the `poll`. Defaults to 15 seconds.
    ///
    /// Make it longer than a restart or failover of the database. Otherwise all workers lose their runs, and the
    /// attempts in flight get an unknown outcome.
    pub lease: Duration,
    /// How often the worker renews its leases. Must be at most half of `lease`. Defaults to 2 seconds.
    pub renew: Duration,
    /// How often the worker polls the store for due runs. It notices runs that become due in its own process
    /// immediately. Defaults to 200 milliseconds.
    pub poll: Duration,
    /// The most runs that the worker executes at once. Defaults to 128.
    ///
    /// If `concurrency` is at least 8, one slot in eight is [reserved](#reserved-slots), so that a backlog or a hanging
    /// service cannot block all other runs.
    pub concurrency: usize,
    /// The most runs of one tenant that all workers of the store execute at once. By default there is no limit.
    pub tenants: TenantLimits,
    /// How long a run may be due while no live worker has its saga, or can read its values in full. After that, the run
    /// is quarantined and a review is opened for its owner. Set it longer than a deploy takes to start its first worker.
    /// Defaults to 60 seconds.
    pub missing_after: Duration,
    /// The timeout for one call of the notifier. It is also the first retry delay after a failure or a crash. That
    /// delay doubles with each attempt, up to an hour. Defaults to 30 seconds.
    pub notify_within: Duration,
    /// The size in bytes of the cache of suspended runs, which resume without rereading their journals. Defaults to
    /// 64 MiB.
    ///
    /// It counts only the values in those journals. The actual memory use is two to three times as high.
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
    /// Returns the defaults with leases that outlast a database failover: 60 seconds, renewed every 10.
    ///
    /// The trade-off is that the runs of a crashed worker wait that long for another one.
    pub fn replicated() -> Settings {
        Settings { lease: Duration::from_secs(60), renew: Duration::from_secs(10), ..Settings::default() }
    }
}
