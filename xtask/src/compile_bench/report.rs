//! The benchmark's report: totals, marginal costs, ratios and goals.

use super::Kind;
use super::generate::Crate;
use super::measure::Cost;
use std::collections::BTreeMap;
use std::fmt;

/// The maximum cost of `#[saga]` relative to `#[step]` alone. Its control-flow analysis and order checks may add 10%.
const MAX_SAGAS_TO_STEPS: f64 = 1.10;
/// The maximum time in milliseconds that the macros of a three-step saga may add to `cargo check`. The limit applies to
/// a machine on which each reference saga costs [`REFERENCE_MS`], and scales with the measured reference cost.
const MAX_ADDED_MS: f64 = 15.0;
const REFERENCE_MS: f64 = 14.5;

/// One row of the table. `marginal` is in milliseconds per saga, the other times are in seconds.
#[derive(Debug, PartialEq)]
struct Row {
    kind: Kind,
    small: f64,
    large: f64,
    wall: f64,
    marginal: f64,
}

/// The results, which print as a table followed by the goals.
#[derive(Debug, PartialEq)]
pub(super) struct Report {
    sagas: usize,
    rows: Vec<Row>,
}

impl Report {
    /// Builds the report from the medians of a small (1 saga) and a large crate of each kind.
    pub(super) fn new(medians: &BTreeMap<Crate, Cost>, sagas: usize) -> Report {
        let row = |kind| {
            let small = medians.get(&Crate { kind, sagas: 1 })?;
            let large = medians.get(&Crate { kind, sagas })?;
            // A `usize` in this range is exact as a float.
            let marginal = (large.cpu - small.cpu) * 1_000.0 / (sagas - 1) as f64;
            Some(Row { kind, small: small.cpu, large: large.cpu, wall: large.wall, marginal })
        };
        Report { sagas, rows: Kind::ALL.into_iter().filter_map(row).collect() }
    }

    fn row(&self, kind: Kind) -> Option<&Row> {
        self.rows.iter().find(|row| row.kind == kind)
    }

    /// Returns the cost of the large crate with `#[saga]`, relative to the one with only `#[step]`.
    fn sagas_to_steps(&self) -> Option<f64> {
        Some(self.row(Kind::Sagas)?.large / self.row(Kind::Steps)?.large)
    }

    /// Returns the milliseconds that the macros add per saga.
    fn added(&self) -> Option<f64> {
        Some(self.row(Kind::Sagas)?.marginal - self.row(Kind::Plain)?.marginal)
    }

    /// Returns the milliseconds that the macros may add per saga on this machine.
    fn allowed(&self) -> f64 {
        self.row(Kind::Reference).map_or(MAX_ADDED_MS, |row| MAX_ADDED_MS * row.marginal / REFERENCE_MS)
    }

    /// Returns a message for each missed goal.
    pub(super) fn missed(&self) -> Vec<String> {
        let ratio = self.sagas_to_steps().filter(|ratio| *ratio > MAX_SAGAS_TO_STEPS);
        let allowed = self.allowed();
        let whole = self.added().filter(|added| *added > allowed);
        let ratio = ratio.map(|ratio| format!("sagas/steps is {ratio:.2}, not <= {MAX_SAGAS_TO_STEPS:.2}"));
        let whole = whole.map(|whole| format!("a whole saga adds {whole:.1} ms, not <= {allowed:.1} ms"));
        ratio.into_iter().chain(whole).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "median CPU time of a non-incremental `cargo check`, with dependencies already built")?;
        writeln!(f, "| crate | 1 saga, s | {} sagas, s | (wall, s) | ms per additional saga |", self.sagas)?;
        writeln!(f, "| --- | --- | --- | --- | --- |")?;
        for row in &self.rows {
            let Row { kind, small, large, wall, marginal } = row;
            writeln!(f, "| {kind} | {small:.2} | {large:.2} | {wall:.2} | {marginal:.1} |")?;
        }
        if let Some(ratio) = self.sagas_to_steps() {
            writeln!(f, "\nsagas/steps: {ratio:.2} (goal <= {MAX_SAGAS_TO_STEPS:.2})")?;
        }
        if let (Some(plain), Some(steps)) = (self.row(Kind::Plain), self.row(Kind::Steps)) {
            writeln!(f, "steps/plain: {:.2}", steps.large / plain.large)?;
        }
        if let (Some(plain), Some(added)) = (self.row(Kind::Plain), self.added()) {
            let without = plain.marginal;
            writeln!(
                f,
                "a whole saga with its steps adds {added:.1} ms to {without:.1} ms (goal <= {:.1} ms: {MAX_ADDED_MS:.1} where the reference takes \
                 {REFERENCE_MS:.1})",
                self.allowed()
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(steps: f64, sagas: f64) -> Report {
        let cost = |cpu| Cost { wall: cpu, cpu };
        let medians = [(Kind::Plain, 0.5), (Kind::Steps, steps), (Kind::Sagas, sagas)]
            .into_iter()
            .flat_map(|(kind, large)| {
                [(Crate { kind, sagas: 1 }, cost(0.1)), (Crate { kind, sagas: 101 }, cost(large))]
            })
            .collect();
        Report::new(&medians, 101)
    }

    #[test]
    fn goals_limit_the_ratio_and_the_marginal_cost() {
        assert_eq!(report(1.0, 1.05).missed(), [""; 0]);
        assert_eq!(report(1.0, 1.2).missed(), ["sagas/steps is 1.20, not <= 1.10"]);
        assert_eq!(report(2.0, 2.1).missed(), ["a whole saga adds 16.0 ms, not <= 15.0 ms"]);
    }

    #[test]
    fn a_slow_machine_is_allowed_more() {
        let mut slow = report(2.0, 2.1);
        slow.rows.push(Row { kind: Kind::Reference, small: 0.1, large: 1.6, wall: 1.6, marginal: 15.6 });
        assert_eq!(slow.missed(), [""; 0]);
    }

    #[test]
    fn the_table_shows_the_measurements() {
        let text = report(1.0, 1.05).to_string();
        assert!(text.contains("| sagas | 0.10 | 1.05 | 1.05 | 9.5 |"), "{text}");
        assert!(text.contains("sagas/steps: 1.05"), "{text}");
        let empty = Report { sagas: 101, rows: vec![] };
        assert_eq!(empty.missed(), [""; 0]);
    }
}
