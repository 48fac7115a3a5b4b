//! Undo and marker nodes of a definition, encoded in the name of a [`NodeKind::Value`].
//!
//! `NodeKind` is exhaustive, and fingerprints cover these names. `now` and `new_uuid` are real values. A name with a
//! space is one of `definition::markers`. Any other name is the step that the node undoes, or `undo` if that is
//! unknown.

use crate::contract::outline::split;
use crate::definition::NodeKind;
use crate::definition::const_str::same_text;

impl NodeKind {
    /// The node of a call of `now`.
    #[doc(hidden)]
    pub const NOW: NodeKind = NodeKind::Value("now");
    /// The node of a call of `new_uuid`.
    #[doc(hidden)]
    pub const NEW_UUID: NodeKind = NodeKind::Value("new_uuid");
    /// The node of a call of `undo` whose step is unknown.
    #[doc(hidden)]
    pub const UNDO: NodeKind = NodeKind::Value(NodeKind::UNKNOWN_STEP);

    /// The name that [`NodeKind::undoes`] returns if the step is unknown.
    pub(crate) const UNKNOWN_STEP: &str = "undo";

    /// Turns an undo of an unknown step into the undo of `step`. Returns any other node unchanged.
    pub(crate) const fn of(self, step: &NodeKind) -> NodeKind {
        match (self, step) {
            (NodeKind::Value(name), NodeKind::Step(step)) if same_text(name, NodeKind::UNKNOWN_STEP) => {
                NodeKind::Value(step.name)
            }
            (other, _) => other,
        }
    }

    /// If this is an undo, returns the name of its step, or [`NodeKind::UNKNOWN_STEP`].
    pub(crate) const fn undoes(&self) -> Option<&'static str> {
        match *self {
            // A name with a space is a marker.
            NodeKind::Value(name) if !split(name, b' ').1.is_empty() => None,
            NodeKind::Value(name) if !same_text(name, "now") && !same_text(name, "new_uuid") => Some(name),
            _ => None,
        }
    }

    /// Returns whether this is the marker with the given name.
    pub(crate) const fn is_mark(&self, mark: &str) -> bool {
        matches!(self, NodeKind::Value(name) if same_text(name, mark))
    }

    /// Returns the label of a value, marker or undo in a diagram.
    pub(crate) fn value(&self) -> String {
        match (self, self.undoes()) {
            (_, Some(NodeKind::UNKNOWN_STEP)) => "undo".to_owned(),
            (_, Some(step)) => format!("undo {step}"),
            (NodeKind::Value(name), None) => (*name).to_owned(),
            _ => String::new(),
        }
    }
}
