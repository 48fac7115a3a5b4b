//! A task's contribution to a gauge. A process has one worker and one relay per shard, and their contributions add up.

use crate::metrics;

/// Removes its value from the gauge when it is dropped.
#[derive(Debug)]
pub struct GaugeShare(metrics::Gauge, u32);

impl GaugeShare {
    /// Creates a share of zero.
    pub fn of(gauge: metrics::Gauge) -> GaugeShare {
        GaugeShare(gauge, 0)
    }

    /// Replaces the value of this share, which saturates at `u32::MAX`.
    pub fn set(&mut self, value: impl TryInto<u32>) {
        let value = value.try_into().unwrap_or(u32::MAX);
        let previous = std::mem::replace(&mut self.1, value);
        self.0.increment(f64::from(value) - f64::from(previous));
    }
}

impl Drop for GaugeShare {
    fn drop(&mut self) {
        self.set(0);
    }
}
