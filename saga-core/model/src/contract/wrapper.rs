//! The contract of a step that declares `wraps`. Used by generated code.

use super::StepContract;

impl StepContract {
    /// Returns the contract of `wrapped`, with this step's names and evidence, and with its requirements if it has any.
    #[doc(hidden)]
    pub const fn inheriting(self, wrapped: &StepContract) -> StepContract {
        let mut contract = StepContract { name: self.name, module: self.module, ..*wrapped };
        // `inputs.0` holds a contract's private fields.
        let own = self.inputs.0;
        let fields = &mut contract.inputs.0;
        (fields.function, fields.consumed) = (own.function, own.consumed);
        fields.declared_retries.step |= own.declared_retries.step;
        // The service is no faster under a shorter timeout.
        if wrapped.timeout.as_nanos() > fields.earlier_timeout.as_nanos() {
            fields.earlier_timeout = wrapped.timeout;
        }
        if !own.required_functions.is_empty() {
            (fields.alternatives, fields.required_functions) = (own.alternatives, own.required_functions);
            contract.requires = self.requires;
        }
        contract
    }
}
