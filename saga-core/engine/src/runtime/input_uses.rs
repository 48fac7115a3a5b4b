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
        let is_shown = |(step, position): &(usize, usize)| match self.steps.get(*step) {
            NodeKind::Step(step) => {
                step.inputs.iter().nth(*position).is_some_and(|input| !step.redacted.contains(&input))
            }
            _ => false,
        };
        if !definition.redacts() {
            return Default::default();
        }
        let shown = self
            .parameters
            .iter()
            .filter(|(name, uses)| uses.iter().all(is_shown) && definition.redactor_of(&[name]).is_none());
        shown.map(|(name, _)| (*name).to_owned()).collect()
    }
}
