//! Records each metric with both versions of the `metrics` facade that applications use.
//!
//! An exporter sees only the version that it was built on. For example, `metrics-exporter-prometheus` 0.18 sees 0.24, and
//! 0.19 sees 0.25. With one version, the users of the other would get no error, no metrics, and so no alerts.
//!
//! The macros take a part of the facade's syntax: a name, and then `"key" => value` pairs, a slice of labels or a
//! description. They evaluate the name twice, so pass a literal, a constant or a variable.

pub use crate::{
    __counter as counter, __describe_counter as describe_counter, __describe_gauge as describe_gauge,
    __describe_histogram as describe_histogram, __gauge as gauge, __histogram as histogram,
};
pub use {::metrics as v0_24, metrics_0_25 as v0_25};

/// A counter in both facades.
#[derive(Debug)]
pub struct Counter(pub (v0_24::Counter, v0_25::Counter));

impl Counter {
    /// Adds to the count.
    pub fn increment(&self, value: u64) {
        let (older, newer) = &self.0;
        older.increment(value);
        newer.increment(value);
    }
}

/// A gauge in both facades.
#[derive(Debug)]
pub struct Gauge(pub (v0_24::Gauge, v0_25::Gauge));

impl Gauge {
    /// Adds to the value.
    pub fn increment(&self, value: f64) {
        let (older, newer) = &self.0;
        older.increment(value);
        newer.increment(value);
    }

    /// Replaces the value.
    pub fn set(&self, value: f64) {
        let (older, newer) = &self.0;
        older.set(value);
        newer.set(value);
    }
}

/// A histogram in both facades.
#[derive(Debug)]
pub struct Histogram(pub (v0_24::Histogram, v0_25::Histogram));

impl Histogram {
    /// Adds a sample.
    pub fn record(&self, value: f64) {
        let (older, newer) = &self.0;
        older.record(value);
        newer.record(value);
    }
}

/// Calls a macro of both facades, and returns both results. The labels, or the description, are evaluated once.
#[doc(hidden)]
#[macro_export]
macro_rules! __in_both_facades {
    ($call:ident, $name:expr) => {
        ($crate::metrics::v0_24::$call!($name), $crate::metrics::v0_25::$call!($name))
    };
    ($call:ident, $name:expr, $($key:literal => $value:expr),+) => {{
        let labels = [$(($key, ::std::borrow::Cow::<'static, str>::from($value))),+];
        $crate::__in_both_facades!($call, $name, &labels)
    }};
    ($call:ident, $name:expr, $argument:expr) => {{
        let argument = $argument;
        ($crate::metrics::v0_24::$call!($name, argument), $crate::metrics::v0_25::$call!($name, argument))
    }};
}

/// Returns the [`Counter`] with this name and these labels.
#[doc(hidden)]
#[macro_export]
macro_rules! __counter {
    ($($arguments:tt)+) => { $crate::metrics::Counter($crate::__in_both_facades!(counter, $($arguments)+)) };
}

/// Returns the [`Gauge`] with this name and these labels.
#[doc(hidden)]
#[macro_export]
macro_rules! __gauge {
    ($($arguments:tt)+) => { $crate::metrics::Gauge($crate::__in_both_facades!(gauge, $($arguments)+)) };
}

/// Returns the [`Histogram`] with this name and these labels.
#[doc(hidden)]
#[macro_export]
macro_rules! __histogram {
    ($($arguments:tt)+) => { $crate::metrics::Histogram($crate::__in_both_facades!(histogram, $($arguments)+)) };
}

/// Sets the description of a counter.
#[doc(hidden)]
#[macro_export]
macro_rules! __describe_counter {
    ($name:expr, $text:expr) => {{
        $crate::__in_both_facades!(describe_counter, $name, $text);
    }};
}

/// Sets the description of a gauge.
#[doc(hidden)]
#[macro_export]
macro_rules! __describe_gauge {
    ($name:expr, $text:expr) => {{
        $crate::__in_both_facades!(describe_gauge, $name, $text);
    }};
}

/// Sets the description of a histogram.
#[doc(hidden)]
#[macro_export]
macro_rules! __describe_histogram {
    ($name:expr, $text:expr) => {{
        $crate::__in_both_facades!(describe_histogram, $name, $text);
    }};
}
