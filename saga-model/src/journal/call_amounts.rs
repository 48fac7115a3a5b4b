//! Folds the amounts of a run's effects.

use super::amount::Amount;
use super::state::Run;
use crate::run::CallNumber;

impl Run {
    /// Returns the amount of a call's effect, if its step declares one.
    pub fn amount(&self, call: CallNumber) -> Option<&Amount> {
        let amounts = &self.rare.as_ref()?.amounts;
        amounts.binary_search_by_key(&call, |(call, _)| *call).ok().map(|index| &amounts[index].1)
    }

    pub(super) fn set_amount(&mut self, call: CallNumber, amount: &Amount) -> Result<(), &'static str> {
        if call.0 as usize + 1 != self.calls.len() || self.step(call).is_none() || self.amount(call).is_some() {
            return Err("only a step that has just begun gets an amount");
        }
        self.rare().amounts.push((call, amount.clone()));
        Ok(())
    }
}
