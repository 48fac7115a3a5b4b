//! The benchmark's report: totals, marginal costs and ratios.

use super::Kind;
use super::generate::Crate;
use super::measure::Cost;
use std::collections::BTreeMap;
use std::fmt;

/// One row of the table. `marginal` is in milliseconds per saga, the other times are in seconds.
#[derive(Debug, PartialEq)]
struct Row {
    kind: Kind,
    small: f64,
    large: f64,
    wall: f64,
    marginal: f64,
}

/// The results, which print as a table followed by comparisons of its rows.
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
        writeln!(f)?;
        for (kind, base) in [(Kind::States, Kind::Sagas), (Kind::Sagas, Kind::Steps), (Kind::Steps, Kind::Plain)] {
            if let Some(row) = self.row(kind)
                && let Some(base_row) = self.row(base)
            {
                writeln!(f, "{kind}/{base}: {:.2}", row.large / base_row.large)?;
            }
        }
        if let Some(sagas) = self.row(Kind::Sagas)
            && let Some(plain) = self.row(Kind::Plain)
        {
            let added = sagas.marginal - plain.marginal;
            writeln!(f, "a whole saga with its steps adds {added:.1} ms to {:.1} ms", plain.marginal)?;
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
    fn the_table_shows_the_measurements() {
        let text = report(1.0, 1.05).to_string();
        assert!(text.contains("| sagas | 0.10 | 1.05 | 1.05 | 9.5 |"), "{text}");
        assert!(text.contains("sagas/steps: 1.05"), "{text}");
        assert!(text.ends_with("steps/plain: 2.00\na whole saga with its steps adds 5.5 ms to 4.0 ms\n"), "{text}");
    }
}
