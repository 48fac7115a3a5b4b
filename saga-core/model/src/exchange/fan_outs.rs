//! The fan-outs that a body has reached. The journal limit and the bound on attempts in flight depend on them.

use crate::run::CallNumber;

/// The sizes and the declared bounds of a body's fan-outs.
#[derive(Debug, Clone, Default)]
pub struct FanOuts {
    /// The first call and the number of items of each fan-out that is wider than all later ones.
    widths: Vec<(CallNumber, u64)>,
    largest_bound: usize,
}

impl FanOuts {
    /// Adds a fan-out whose calls start at `first`, which is not below that of any earlier one.
    pub(super) fn add(&mut self, first: CallNumber, items: u64, bound: Option<usize>) {
        self.largest_bound = self.largest_bound.max(bound.unwrap_or(0));
        // An earlier fan-out that is no wider can never be the widest again. The widths thus descend, and the first
        // match in `widest_from` is the maximum.
        while self.widths.pop_if(|(_, narrower)| *narrower <= items).is_some() {}
        self.widths.push((first, items));
    }

    /// Returns the largest `at most` of any fan-out, or 0 if none has one.
    pub(crate) fn largest_bound(&self) -> usize {
        self.largest_bound
    }

    /// Returns the most items of any fan-out.
    pub(crate) fn widest(&self) -> u64 {
        self.widest_from(CallNumber(0))
    }

    /// Returns the most items of a fan-out that has made no call before `call`.
    pub(crate) fn widest_from(&self, call: CallNumber) -> u64 {
        self.widths.iter().find(|(first, _)| *first >= call).map_or(0, |(_, items)| *items)
    }
}
