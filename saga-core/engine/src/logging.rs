//! Wrappers of the `tracing` macros that set the target. Use them for every event and span of this crate.
//!
//! Users filter by the released prefix, as in `RUST_LOG=saga_core=debug`. The target is therefore the module path, with
//! `saga_core::engine` in place of this crate's name.

use crate::sync::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

pub(crate) const PREFIX: &str = "saga_core::engine";

pub(crate) const fn target_len(module: &str) -> usize {
    PREFIX.len() + module.len() - env!("CARGO_CRATE_NAME").len()
}

/// Returns the target of a module. `N` is its [`target_len`].
pub(crate) const fn target_bytes<const N: usize>(module: &str) -> [u8; N] {
    let mut target = [0; N];
    let (prefix, rest) = target.split_at_mut(PREFIX.len());
    prefix.copy_from_slice(PREFIX.as_bytes());
    rest.copy_from_slice(module.as_bytes().split_at(module.len() - rest.len()).1);
    target
}

/// Expands to the target of the calling module. `tracing` requires a constant.
macro_rules! target {
    () => {{
        const BYTES: [u8; $crate::logging::target_len(module_path!())] = $crate::logging::target_bytes(module_path!());
        const TARGET: &str = match std::str::from_utf8(&BYTES) {
            Ok(target) => target,
            Err(_) => $crate::logging::PREFIX,
        };
        TARGET
    }};
}

macro_rules! error {
    ($($arguments:tt)*) => { tracing::error!(target: target!(), $($arguments)*) };
}

macro_rules! warn {
    ($($arguments:tt)*) => { tracing::warn!(target: target!(), $($arguments)*) };
}

macro_rules! info {
    ($($arguments:tt)*) => { tracing::info!(target: target!(), $($arguments)*) };
}

macro_rules! debug {
    ($($arguments:tt)*) => { tracing::debug!(target: target!(), $($arguments)*) };
}

/// Warns of a failure of the store, unless this line has done so recently. It then logs at the debug level.
///
/// While the database is away, every run and every key of a limit fails again and again for the same reason.
macro_rules! warn_of_outage {
    ($recent:expr, $($arguments:tt)*) => {
        if $recent.admit((file!(), line!())) { warn!($($arguments)*) } else { debug!($($arguments)*) }
    };
}

macro_rules! info_span {
    ($($arguments:tt)*) => { tracing::info_span!(target: target!(), $($arguments)*) };
}

/// The time after which a failure that goes on is worth another warning.
const WARN_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// When each use of `warn_of_outage!` last warned, by its file and line.
#[derive(Default)]
pub(crate) struct RecentWarnings(Mutex<BTreeMap<(&'static str, u32), Instant>>);

impl RecentWarnings {
    /// Returns whether this line may warn now, and records it if so.
    pub(crate) fn admit(&self, line: (&'static str, u32)) -> bool {
        let mut warned = self.0.lock();
        if warned.get(&line).is_some_and(|at| at.elapsed() < WARN_AGAIN_AFTER) {
            return false;
        }
        warned.insert(line, Instant::now());
        true
    }
}
