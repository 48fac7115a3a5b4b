//! Decides which parameters of a saga operators may see although one of its steps redacts a value.

use saga_model::definition::outline::Chain;
use saga_model::definition::{Definition, NodeKind};
use std::collections::BTreeSet;

/// The parameters that reach nothing but inputs of steps, as `#[saga]` found them. See `SagaType::INPUT_USES`.
#[derive(Clone, Copy)]
pub(super) struct InputUses {
    /// Each parameter's name, with its uses. A use is an index into `steps`, and a position among that step's inputs.
    pub(super) parameters: &'static [(&'static str, &'static [(usize, usize)])],
    pub(super) steps: Chain<NodeKind>,
}

impl InputUses {
    /// Returns the parameters that reach only inputs that operators see anyway. A parameter with the name of a redacted
    /// value stays hidden, even if the body does not use it.
    pub(super) fn unredacted(self, definition: &Definition) -> BTreeSet<String> {
        let mut shown = BTreeSet::new();
        if !definition.redacts() {
            return shown;
        }
        for (name, uses) in self.parameters {
            let reaches_only_shown_inputs = uses.iter().all(|&(step, position)| self.is_shown(step, position));
            if reaches_only_shown_inputs && definition.redactor_of(&[name]).is_none() {
                shown.insert((*name).to_owned());
            }
        }
        shown
    }

    /// Returns whether operators see the input at `position` of the step with this index.
    fn is_shown(self, index: usize, position: usize) -> bool {
        let NodeKind::Step(step) = self.steps.get(index) else { return false };
        step.inputs.iter().nth(position).is_some_and(|input| !step.redacted.contains(&input))
    }
}
