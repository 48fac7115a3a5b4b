//! Finds the sagas, steps and signals that share a name, in one worker.

use super::registry::Registry;
use crate::authoring::{Identity, NameClash};
use saga_store::DefinitionRow;

impl Registry {
    /// Fails if a saga has two steps, signals or versioned parts of one name, or starts or continues a namesake.
    pub(crate) fn check_names(&self) -> Result<(), NameClash> {
        for saga in self.sorted() {
            all_apart(&saga.types.steps, "step")?;
            all_apart(&Vec::from_iter(saga.signals.iter().map(|signal| signal.identity)), "signal")?;
            let versioned = saga.types.parts.iter().filter(|(part, _)| part.version > 1);
            all_apart(&Vec::from_iter(versioned.map(|(_, identity)| *identity)), "part")?;
            let earlier = saga.earlier.iter().map(|&(definition, identity, _)| (definition, identity));
            for (definition, other) in saga.types.children.iter().copied().chain(earlier) {
                if let Some(registered) = self.serving(definition) {
                    other.check_apart(registered.identity, "saga")?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn identities(&self) -> Vec<(DefinitionRow, Identity, &'static str)> {
        self.sorted().map(|saga| (saga.row.clone(), saga.identity, saga.definition.owner)).collect()
    }
}

/// Fails if two of the items are different Rust types with the same name.
fn all_apart(items: &[Identity], kind: &'static str) -> Result<(), NameClash> {
    for (index, item) in items.iter().enumerate() {
        for later in &items[index + 1..] {
            item.check_apart(*later, kind)?;
        }
    }
    Ok(())
}
