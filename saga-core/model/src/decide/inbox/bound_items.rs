//! Keeps a signal or a cancel from acting on another state than the one that it is bound to: see [`Binding`].

use crate::decide::inputs::binding::Binding;
use crate::decide::{Item, Next, Situation};
use crate::journal::Entry;
use crate::run::CallNumber;

/// Dismisses the first item whose state the run has left. No later rule sees such an item.
pub(crate) fn dismiss_stale(at: &Situation<'_>) -> Option<Next> {
    let (item, binding) = at.bindings.iter().find(|(_, binding)| !binding.holds(at.run))?;
    let why = match binding {
        Binding::Wait { .. } => "a signal was meant for a wait that has ended",
        Binding::Progress { .. } => "a cancel was meant for a state that the run has left",
    };
    Some(Next::Write(vec![Entry::Dismissed { item: *item, why: why.to_owned() }]))
}

/// Returns whether the item is bound to another wait than `wait`, such as that of a concurrent branch.
pub(crate) fn is_for_another_wait(at: &Situation<'_>, item: &Item, wait: CallNumber) -> bool {
    matches!(at.bindings.get(&item.number), Some(Binding::Wait { call, .. }) if *call != wait)
}
