//! The form in which the latest attempts of a call received its recorded values.

use super::entry_fields::Phase;
use super::state::{ConvertedValues, Run};
use crate::run::CallNumber;

impl Run {
    /// Returns how the values were converted for the latest attempt of this phase. The default means "as recorded".
    #[doc(hidden)]
    pub fn converted(&self, call: CallNumber, phase: Phase) -> ConvertedValues {
        self.rare.as_ref().and_then(|rare| rare.conversions.get(&(call, phase.name()))).cloned().unwrap_or_default()
    }

    /// Returns whether a step in doubt was retried with other values than an earlier attempt had.
    pub(crate) fn was_converted_in_doubt(&self, call: CallNumber) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.converted_in_doubt.contains(&call))
    }

    pub(super) fn note_conversion(&mut self, call: CallNumber, phase: Phase, values: ConvertedValues) {
        if phase == Phase::Forward && self.step(call).is_some_and(|step| step.doubt.is_some()) {
            self.rare().converted_in_doubt.insert(call);
        }
        self.rare().conversions.insert((call, phase.name()), values);
    }
}
