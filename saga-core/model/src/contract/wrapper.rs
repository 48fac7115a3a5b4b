//! The contract of a step that declares `wraps`. Used by generated code.

use super::StepContract;

impl StepContract {
    /// Returns the contract of `wrapped`, with this step's names and evidence, and with its requirements if it has any.
    #[doc(hidden)]
    pub const fn inheriting(self, wrapped: &StepContract) -> StepContract {
        let mut contract = StepContract { name: self.name, module: self.module, ..*wrapped };
        // `inputs.0` holds a contract's private fields.
        let wrapper = self.inputs.0;
        let fields = &mut contract.inputs.0;
        fields.function = wrapper.function;
        fields.consumed = wrapper.consumed;
        fields.declared_retries.step |= wrapper.declared_retries.step;
        // The service is no faster under a shorter timeout.
        if wrapped.timeout.as_nanos() > fields.earlier_timeout.as_nanos() {
            fields.earlier_timeout = wrapped.timeout;
        }
        if !wrapper.required_functions.is_empty() {
            fields.alternatives = wrapper.alternatives;
            fields.required_functions = wrapper.required_functions;
            contract.requires = self.requires;
        }
        contract
    }
}
