//! Keeps a signal from ending another wait than that of its [`Binding`](crate::decide::Binding).

use crate::decide::{Item, Next, Situation};
use crate::journal::Entry;
use crate::run::CallNumber;

/// Dismisses the first signal whose wait the run has left. No later rule sees such a signal.
pub(crate) fn dismiss_stale(at: &Situation<'_>) -> Option<Next> {
    let (item, _) = at.bindings.iter().find(|(_, binding)| !binding.holds(at.run))?;
    let why = "a signal was meant for a wait that has ended".to_owned();
    Some(Next::Write(vec![Entry::Dismissed { item: *item, why }]))
}

/// Returns whether the item is bound to another wait than `wait`, such as that of a concurrent branch.
pub(crate) fn is_for_another_wait(at: &Situation<'_>, item: &Item, wait: CallNumber) -> bool {
    at.bindings.get(&item.number).is_some_and(|binding| binding.call != wait)
}
