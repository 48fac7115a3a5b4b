//! Checks that a parent can rely on the version that continues one of its children.

use super::check::Layout;
use super::{Definition, NodeKind};

impl Definition {
    /// Finds a child whose newer version would invalidate this saga's compile-time checks, and returns that version
    /// with the reason. `serving` maps the child that this saga was compiled with to the version that continues it.
    #[doc(hidden)]
    pub fn broken_by_a_child(
        &self,
        serving: impl Fn(&'static Definition) -> Option<&'static Definition>,
    ) -> Option<(&'static Definition, &'static str)> {
        self.nodes.iter().enumerate().find_map(|(index, node)| {
            let NodeKind::Child { definition, .. } = node.kind else { return None };
            let new = serving(definition).filter(|_| !node.kind.is_detached())?;
            let (before, after) = (definition.family(), new.family());
            if after.has_pivot && !before.has_pivot {
                return Some((new, "has an irreversible step, and the parent counts on undoing its child"));
            }
            let outlives = after.lasting.is_some() && Layout::of(self).revoking_scope(self, index).is_some();
            outlives.then_some((new, "has an effect without an undo, and the parent's branch may lose a race"))
        })
    }
}
