//! The counts of a scenario, and their verdicts.

use crate::harness::database::StoreKind;
use crate::harness::report::{Spread, Threshold};
use serde::Serialize;
use std::fmt;

/// The largest ratio between the two sizes for a count that should not depend on the size.
const MAX_GROWTH: f64 = 2.0;

#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Value {
    number: f64,
    /// Whether the scenario gave up waiting. The number is then provisional, and misses any threshold.
    timed_out: bool,
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = if self.number >= 100.0 || self.number.fract() == 0.0 { 0 } else { 2 };
        write!(f, "{:.digits$}{}", self.number, if self.timed_out { " (timed out)" } else { "" })
    }
}

#[derive(Debug, Clone, Copy, Serialize)]
enum Rule {
    /// The threshold applies at each size.
    Each(Threshold),
    /// The threshold applies to the large size's count divided by the small size's.
    Growth(Threshold),
}

/// One count at one size.
#[derive(Debug)]
pub(super) struct Count {
    pub(super) what: String,
    pub(super) value: Value,
    rule: Rule,
}

impl Count {
    /// Creates a count without a threshold.
    pub(super) fn new(what: impl Into<String>, number: impl Into<f64>) -> Count {
        let value = Value { number: number.into(), timed_out: false };
        Count { what: what.into(), value, rule: Rule::Each(Threshold::None) }
    }

    pub(super) fn at_most(self, bound: impl Into<f64>) -> Count {
        Count { rule: Rule::Each(Threshold::AtMost(bound.into())), ..self }
    }

    pub(super) fn at_least(self, bound: impl Into<f64>) -> Count {
        Count { rule: Rule::Each(Threshold::AtLeast(bound.into())), ..self }
    }

    pub(super) fn independent_of_size(self) -> Count {
        Count { rule: Rule::Growth(Threshold::AtMost(MAX_GROWTH)), ..self }
    }

    pub(super) fn timed_out_if(mut self, timed_out: bool) -> Count {
        self.value.timed_out = timed_out;
        self
    }
}

/// Divides a total by a number of events. Without any event, returns the total.
pub(super) fn per(total: f64, events: u32) -> f64 {
    total / f64::from(events.max(1))
}

/// One count at both sizes.
#[derive(Debug, Serialize)]
pub(super) struct Figure {
    scenario: &'static str,
    database: StoreKind,
    what: String,
    sizes: [u32; 2],
    values: [Value; 2],
    rule: Rule,
}

impl Figure {
    pub(super) const HEADER: [&str; 7] = ["scenario", "database", "sizes", "count", "small", "large", "threshold"];

    pub(super) fn new(
        scenario: &'static str,
        database: StoreKind,
        sizes: [u32; 2],
        small: Count,
        large: &Count,
    ) -> Figure {
        Figure { scenario, database, what: small.what, sizes, values: [small.value, large.value], rule: small.rule }
    }

    /// Returns the threshold, and the number to compare with it.
    fn judged(&self) -> (Threshold, Spread) {
        let [small, large] = self.values.map(|value| value.number);
        let (threshold, number) = match self.rule {
            Rule::Each(threshold @ Threshold::AtLeast(_)) => (threshold, small.min(large)),
            Rule::Each(threshold) => (threshold, small.max(large)),
            Rule::Growth(threshold) => (threshold, if large == small { 1.0 } else { large / small }),
        };
        // NaN meets no bound.
        let timed_out = self.values.iter().any(|value| value.timed_out);
        (threshold, Spread::of(vec![if timed_out { f64::NAN } else { number }]))
    }

    pub(super) fn is_met(&self) -> bool {
        let (threshold, number) = self.judged();
        threshold.accepts(number)
    }

    pub(super) fn row(&self) -> Vec<String> {
        let (threshold, number) = self.judged();
        let subject = if matches!(self.rule, Rule::Growth(_)) { "large / small " } else { "" };
        vec![
            self.scenario.to_owned(),
            self.database.to_string(),
            format!("{} / {}", self.sizes[0], self.sizes[1]),
            self.what.clone(),
            self.values[0].to_string(),
            self.values[1].to_string(),
            format!("{subject}{}", threshold.verdict(number)),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_met(small: u32, large: u32, rule: impl Fn(Count) -> Count) -> bool {
        let count = |number| rule(Count::new("claims", number));
        Figure::new("queue", StoreKind::Sqlite, [1, 10], count(small), &count(large)).is_met()
    }

    #[test]
    fn a_bound_applies_at_both_sizes() {
        assert!(is_met(3, 2, |count| count.at_most(3)));
        assert!(!is_met(4, 2, |count| count.at_most(3)));
        assert!(!is_met(20, 19, |count| count.at_least(20)));
    }

    #[test]
    fn growth_compares_the_sizes() {
        assert!(is_met(50, 100, Count::independent_of_size));
        assert!(is_met(0, 0, Count::independent_of_size));
        assert!(!is_met(50, 101, Count::independent_of_size));
    }

    #[test]
    fn a_count_that_timed_out_misses_its_threshold() {
        assert!(!is_met(0, 0, |count| count.at_most(3).timed_out_if(true)));
    }
}
