//! Determines whether the batches without details explain the missing lines. Does no I/O.
//!
//! A bank may book many payments as one *batch*, and list only its total. An effect without a line may then be missing,
//! or may be part of that total. Each such effect *claims* room in the batches that could contain it.

use crate::booking::Booking;
use crate::finding::{Finding, Kind, Money};
use crate::verdict::Case;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The indexes of the batches that could contain a missing line. Never empty.
pub(crate) type Candidates = Vec<usize>;

/// A finding whose kind depends on how many other lines are missing.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Deferred {
    pub(crate) first_line: Option<i64>,
    pub(crate) finding: Finding,
    pub(crate) candidates: Candidates,
}

/// A number of transactions and their absolute sum, as far as they are known.
#[derive(Debug, Clone, Copy)]
struct Size {
    count: Option<i128>,
    units: Option<i128>,
}

impl Size {
    const ZERO: Size = Size { count: Some(0), units: Some(0) };

    fn plus(self, other: &Size) -> Size {
        let add = |one: Option<i128>, other: Option<i128>| Some(one? + other?);
        Size { count: add(self.count, other.count), units: add(self.units, other.units) }
    }

    /// A batch may also have lines that need no finding, but any small sum fits into a large, unrelated one.
    fn fills_half_of(self, batch: Size) -> bool {
        // Compare the sums if both are known, and otherwise the counts.
        let compared = self.units.zip(batch.units).or(self.count.zip(batch.count));
        compared.is_some_and(|(part, whole)| part * 2 >= whole)
    }

    fn fits_into(self, batches: Size) -> bool {
        let spare = |needed: Option<i128>, available: Option<i128>| Some(available? - needed?);
        let spare_count = spare(self.count, batches.count);
        let spare_units = spare(self.units, batches.units);
        let is_overfull = spare_count.is_some_and(|count| count < 0) || spare_units.is_some_and(|units| units < 0);
        // A remaining amount needs a remaining transaction.
        let leaves_unexplained_amount = spare_count == Some(0) && spare_units.is_some_and(|units| units > 0);
        !is_overfull && !leaves_unexplained_amount
    }
}

/// The batch totals that match no effect.
#[derive(Debug)]
pub(crate) struct Batches {
    pub(crate) lines: Vec<Booking>,
    /// The sizes of the batches that are candidates, in the currency of the effects.
    sizes: BTreeMap<usize, Size>,
    missing: BTreeMap<Candidates, Size>,
}

impl Batches {
    pub(crate) fn new(lines: Vec<Booking>) -> Batches {
        Batches { lines, sizes: BTreeMap::new(), missing: BTreeMap::new() }
    }

    /// Counts a difference against the batches that could explain it, if there are any.
    pub(crate) fn claim(&mut self, case: &Case<'_>, kind: Kind) -> Option<Candidates> {
        let mut candidates = Vec::new();
        for (batch, line) in self.lines.iter().enumerate() {
            let Some(total) = case.fitting_total(line, kind) else { continue };
            self.sizes.insert(batch, Size { count: line.batch_size.map(i128::from), units: Some(total.units.abs()) });
            candidates.push(batch);
        }
        if candidates.is_empty() {
            return None;
        }
        let missing = self.missing.entry(candidates.clone()).or_insert(Size::ZERO);
        *missing = missing.plus(&Size { count: Some(1), units: Money::of(case.effect).map(|amount| amount.units) });
        Some(candidates)
    }

    /// Returns the batches that explain the lines which they could contain. Call this after the last claim.
    pub(crate) fn explaining(&self) -> BTreeSet<usize> {
        let mut claimed = vec![Size::ZERO; self.lines.len()];
        for (candidates, missing) in &self.missing {
            for &batch in candidates {
                claimed[batch] = claimed[batch].plus(missing);
            }
        }
        // Batches that could contain the same line form a pool, which must have room for all of its lines.
        let mut pools = Vec::<(BTreeSet<usize>, Size)>::new();
        for (candidates, missing) in &self.missing {
            let is_related = |batch: &usize| claimed[*batch].fills_half_of(self.sizes[batch]);
            let related = BTreeSet::from_iter(candidates.iter().copied().filter(is_related));
            // Merge the earlier pools that share one of these batches into a new pool.
            let mut pool_batches = related.clone();
            let mut pool_missing = *missing;
            for (batches, lines) in pools.extract_if(.., |(batches, _)| !batches.is_disjoint(&related)) {
                pool_batches.extend(batches);
                pool_missing = pool_missing.plus(&lines);
            }
            pools.push((pool_batches, pool_missing));
        }
        let room =
            |batches: &BTreeSet<usize>| batches.iter().map(|batch| &self.sizes[batch]).fold(Size::ZERO, Size::plus);
        pools.retain(|(batches, missing)| missing.fits_into(room(batches)));
        pools.into_iter().flat_map(|(batches, _)| batches).collect()
    }
}
