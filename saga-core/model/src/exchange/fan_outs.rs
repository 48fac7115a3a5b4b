//! The sizes of the fan-outs that a body has reached, which the journal limit depends on.

use crate::run::CallNumber;

/// The first call and the number of items of each fan-out that is wider than all later ones.
#[derive(Debug, Clone, Default)]
pub struct FanOuts(Vec<(CallNumber, u64)>);

impl FanOuts {
    /// Adds a fan-out whose calls start at `first`, which is not below that of any earlier one.
    pub(super) fn add(&mut self, first: CallNumber, items: u64) {
        // An earlier fan-out that is no wider can never be the widest again. The widths thus descend, and the first
        // match in `widest_from` is the maximum.
        while self.0.pop_if(|(_, narrower)| *narrower <= items).is_some() {}
        self.0.push((first, items));
    }

    /// Returns the most items of any fan-out.
    pub(crate) fn widest(&self) -> u64 {
        self.widest_from(CallNumber(0))
    }

    /// Returns the most items of a fan-out that has made no call before `call`.
    pub(crate) fn widest_from(&self, call: CallNumber) -> u64 {
        self.0.iter().find(|(first, _)| *first >= call).map_or(0, |(_, items)| *items)
    }
}
