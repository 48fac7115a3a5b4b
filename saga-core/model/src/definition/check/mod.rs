//! The compile-time checks of a definition. `#[saga]` evaluates [`Checked`] once, and queries it at each call site.
//!
//! Everything here is a `const fn`. Constant evaluation is slow and has a budget, so each analysis is a few passes over
//! the nodes, with bit sets as its values. `rules` finds errors, `messages` has their texts, and `warnings` finds code
//! that is legal but probably wrong.
//!
//! A *part* is a `#[part]` function, whose nodes are inlined into its caller's graph. Generated code knows only the
//! body as it is *written*, before inlining. In the methods of [`Checked`], `index` is a written node, and `node` is an
//! inlined one. A *turn* is one execution of an endless saga's body, up to `continue_as_new`.

mod layout;
mod messages;
mod open;
mod pivots;
mod provisional;
mod required;
mod rules;
mod warnings;
mod wrapper;

pub(super) use layout::Layout;
pub(super) use pivots::after_a_pivot;
pub(super) use required::is_loop;
pub(super) use rules::{Analysis, Violation};
pub use warnings::PartSummary;

use super::const_str::{Text, same_text};
use super::markers::AGAIN;
use super::node_set::{NodeSet, nodes_where};
use super::notes::Note;
use super::parts::Offsets;
use super::{Definition, NodeKind};
use crate::contract::{Keep, StepName};
use open::Search;

/// A definition with the results of its flow analysis, computed once at compile time. Used by generated code.
#[derive(Debug)]
pub struct Checked {
    definition: &'static Definition,
    notes: &'static [Note],
    /// The definition before its parts were inlined, if it has parts. Generated code uses its node indices.
    written: Option<(&'static Definition, Offsets)>,
    analysis: Analysis,
    /// The nodes with a violation.
    violating: NodeSet,
    /// The `continue_as_new` nodes at which an effect may still need an undo, which the next turn could not perform.
    open_turns: NodeSet,
    keeps: &'static [Keep],
    /// The calls whose effects may remain only if `keeps` allows it.
    provisional: NodeSet,
    /// Whether an earlier error has left the definition too incomplete to check.
    is_incomplete: bool,
}

impl Checked {
    /// Analyzes a definition.
    pub const fn of(definition: &'static Definition) -> Checked {
        Checked::with_notes(definition, &[])
    }

    /// Analyzes a definition with the macro's notes about its body.
    #[doc(hidden)]
    pub const fn with_notes(definition: &'static Definition, notes: &'static [Note]) -> Checked {
        let mut is_incomplete = false;
        let mut keeps = [].as_slice();
        let mut rest = notes;
        while let [note, others @ ..] = rest {
            if let Note::Keeps(items) = note {
                keeps = items;
            }
            is_incomplete |= matches!(note, Note::Incomplete);
            rest = others;
        }
        let analysis = Analysis::of(definition, notes);
        let mut violating = NodeSet::NONE;
        let mut turn_ends = NodeSet::NONE;
        let mut node = 0;
        let count = if is_incomplete { 0 } else { definition.nodes.len() };
        while node < count {
            if analysis.violation(definition, node).is_some() {
                violating = violating.with(node);
            } else if matches!(&definition.nodes[node].kind, kind @ NodeKind::Value(_) if kind.is_mark(AGAIN)) {
                turn_ends = turn_ends.with(node);
            }
            node += 1;
        }
        let mut checked = Checked {
            definition,
            notes,
            written: None,
            analysis,
            violating,
            open_turns: NodeSet::NONE,
            keeps,
            provisional: NodeSet::NONE,
            is_incomplete,
        };
        checked.provisional = checked.provisional_calls();
        if !turn_ends.is_empty() {
            let search = Search::of_turn(&checked);
            let mut open_turns = NodeSet::NONE;
            while let Some(end) = turn_ends.pop() {
                if !search.open_undos(end).is_empty() {
                    open_turns = open_turns.with(end);
                }
            }
            checked.open_turns = open_turns;
        }
        checked
    }

    /// Analyzes a definition whose parts have been inlined. `written` is the definition before inlining.
    #[doc(hidden)]
    pub const fn with_parts(
        definition: &'static Definition,
        notes: &'static [Note],
        written: &'static Definition,
    ) -> Checked {
        Checked { written: Some((written, Offsets::of(written))), ..Checked::with_notes(definition, notes) }
    }

    /// Returns the first and the last inlined node for `index`, a node of the definition before inlining.
    const fn node_range(&self, index: usize) -> (usize, usize) {
        match &self.written {
            Some((_, offsets)) => (offsets.first(index), offsets.first(index + 1) - 1),
            None => (index, index),
        }
    }

    /// The inverse of [`Checked::node_range`].
    const fn written_index(&self, node: usize) -> usize {
        let mut index = 0;
        while self.node_range(index).1 < node {
            index += 1;
        }
        index
    }

    /// Returns the inlined nodes for the written node `index`: all nodes of the part that it calls, or else just one.
    const fn nodes(&self, index: usize) -> NodeSet {
        let (first, last) = self.node_range(index);
        NodeSet::range(first, last)
    }

    const fn part_at(&self, index: usize) -> Option<&'static Definition> {
        match &self.written {
            Some((written, _)) => written.part_at(index),
            None => None,
        }
    }

    /// Returns whether no rule is violated and all signal waits have distinct names. This is conservative: it also
    /// returns `false` for two waits on the same signal type, and for any provisional step.
    pub const fn is_sound(&self) -> bool {
        let mut signals = nodes_where!(self.definition, NodeKind::Signal { name, .. } if !name.is_empty());
        while let Some(signal) = signals.pop() {
            let mut others = signals;
            while let Some(other) = others.pop() {
                if same_text(self.signal(signal), self.signal(other)) {
                    return false;
                }
            }
        }
        self.violating.is_empty() && self.provisional.is_empty()
    }

    /// Fails compilation if node `index` violates a rule. `source` is the user's source text at this node.
    #[track_caller]
    pub const fn at(&self, index: usize, source: &str) {
        self.at_with_lines(index, source, &[]);
    }

    /// Like [`Checked::at`], but also names related places. `lines` has the source line of each node, or 0.
    #[track_caller]
    #[doc(hidden)]
    pub const fn at_with_lines(&self, index: usize, source: &str, lines: &[u32]) {
        if self.violating.is_empty() {
            // Provisional effects are checked only in a body that has no other error.
            if !self.provisional.is_empty() && self.open_turns.is_empty() && !self.is_incomplete {
                self.check_provisional(self.provisional.and(self.nodes(index)), lines);
            }
            return;
        }
        let mut violating = self.violating.and(self.nodes(index));
        while let Some(node) = violating.pop() {
            match (self.analysis.violation(self.definition, node), self.part_at(index)) {
                (Some(violation), None) => self.message(violation, node, source, lines).report(),
                (Some(violation), Some(part)) if !violation.is_local() => self
                    .message(violation, node, source, lines)
                    .and(&["\nnote: this happens in the part `", part.name, "`"])
                    .report(),
                _ => {}
            }
        }
    }

    /// Like [`Checked::at`] for a part. Reports only the violations that do not depend on the caller.
    #[track_caller]
    #[doc(hidden)]
    pub const fn in_part(&self, index: usize, source: &str) {
        let node = self.node_range(index).0;
        if self.violating.has(node)
            && let Some(violation) = self.analysis.violation(self.definition, node)
            && violation.is_local()
        {
            self.message(violation, node, source, &[]).report()
        }
    }

    /// Fails compilation if an effect may still need an undo when the turn ends at node `index`.
    #[track_caller]
    #[doc(hidden)]
    pub const fn turn_ends(&self, index: usize, lines: &[u32]) {
        let end = self.node_range(index).0;
        if self.open_turns.has(end)
            && let Some(call) = Search::of_turn(self).open_undos(end).first()
        {
            self.open_undo_message(call, lines).report()
        }
    }

    /// Fails compilation if one of the `names` in a label's expression is redacted.
    #[track_caller]
    #[doc(hidden)]
    pub const fn label_of(&self, names: &[&str]) {
        if let Some((step, name)) = self.definition.redactor_of(names) {
            let rest = "`, and a label is stored and shown in clear text\nhelp: make the label from another value";
            Text::of(&["`", step, "` redacts `", name, rest]).report()
        }
    }

    /// Fails compilation if the signal at node `index` has the same name as a signal at one of the nodes `others`.
    /// Pass only nodes with other signal types. The names must differ, because an inbox identifies signals by name.
    #[track_caller]
    pub const fn signal_apart_from(&self, index: usize, others: &[usize]) {
        self.signal_apart_with_types(index, others, &[]);
    }

    /// Like [`Checked::signal_apart_from`], but names both types. `types` has that of `index`, then those of `others`.
    #[track_caller]
    #[doc(hidden)]
    pub const fn signal_apart_with_types(&self, index: usize, others: &[usize], types: &[&str]) {
        let name = self.signal(self.node_range(index).0);
        let mut position = 0;
        while position < others.len() {
            if !name.is_empty() && same_text(name, self.signal(self.node_range(others[position]).0)) {
                let text = match types {
                    [own, of_others @ ..] => {
                        Text::of(&["the signals `", of_others[position], "` and `", own, "` are both called `"])
                    }
                    [] => Text::of(&["another signal of this saga is also called `"]),
                };
                let rest = "`\nnote: a message for one could be read as the other\nhelp: rename one with `#[signal(name = \"..\")]`\nhelp: if neither is yours, wait for one in a child saga, or for a newtype of it that derives `Signal`";
                text.and(&[name, rest]).report()
            }
            position += 1;
        }
    }

    /// Returns the signal's name, or `""` if the type is not a signal. The body already fails to compile in that case.
    const fn signal(&self, node: usize) -> &'static str {
        match self.definition.nodes[node].kind {
            NodeKind::Signal { name, .. } => name,
            _ => "",
        }
    }

    /// Returns the message that [`Checked::at`] would report, or an empty string if there is no violation.
    #[cfg(feature = "fuzzing")]
    #[doc(hidden)]
    pub fn words(&self, index: usize, source: &str) -> String {
        let violation = self.analysis.violation(self.definition, index);
        violation.map(|violation| self.message(violation, index, source, &[]).as_str().to_owned()).unwrap_or_default()
    }
}

impl Violation {
    /// Returns whether the violation does not depend on the caller, so that a part reports it itself.
    const fn is_local(self) -> bool {
        matches!(
            self,
            Violation::NotJournaled
                | Violation::EndlessChild
                | Violation::NothingToUndo { .. }
                | Violation::EndlessWait
        )
    }
}

/// Returns the step that `requires(..)` names. If the argument is not a step, the name is empty and [`can_be_required`]
/// reports the error. Used by generated code.
pub const fn required(node: NodeKind) -> StepName {
    match node {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.id(),
        _ => StepName { name: "", module: "" },
    }
}

/// Fails compilation if `requires(..)` does not name a step. `source` is the user's text. Used by generated code.
#[track_caller]
pub const fn can_be_required(node: NodeKind, source: &str) {
    if !matches!(node, NodeKind::Step(_)) {
        let rest = "` is not a step\nnote: only a step can be required\nhelp: declare it with `#[step(..)]`";
        Text::of(&["`", source, rest]).report()
    }
}
