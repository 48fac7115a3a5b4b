//! Folds what the effects of a run are worth.

use super::amount::Amount;
use super::state::Run;
use crate::run::CallNumber;

impl Run {
    /// What the effect of a call is worth, if its step says so.
    pub fn amount(&self, call: CallNumber) -> Option<&Amount> {
        let amounts = &self.rare.as_ref()?.amounts;
        amounts.binary_search_by_key(&call, |(call, _)| *call).ok().map(|place| &amounts[place].1)
    }

    pub(super) fn value(&mut self, call: CallNumber, amount: &Amount) -> Result<(), &'static str> {
        if call.0 as usize + 1 != self.calls.len() || self.step(call).is_none() || self.amount(call).is_some() {
            return Err("only a step that has just begun gets an amount");
        }
        self.rare().amounts.push((call, amount.clone()));
        Ok(())
    }
}
