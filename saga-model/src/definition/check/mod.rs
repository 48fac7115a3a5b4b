//! The compile-time checks of a definition. `#[saga]` evaluates [`Checked`] once, and asks it at each of the user's
//! calls.
//!
//! Everything here is a `const fn`. Constant evaluation is slow and has a budget, so each analysis is a few passes over
//! the nodes, with sets of nodes as its values. `rules` finds errors, `warnings` what may be right and seldom is, and
//! `messages` has the texts of the errors.

mod layout;
mod messages;
mod open;
mod pivots;
mod required;
mod rules;
mod warnings;

pub(super) use layout::Layout;
pub(super) use required::is_loop;
pub(super) use rules::{Analysis, Violation};
pub use warnings::PartSummary;

use super::const_str::{Text, same_text};
use super::markers::AGAIN;
use super::node_set::{NodeSet, nodes_where};
use super::notes::Note;
use super::parts::Offsets;
use super::{Definition, NodeKind};
use crate::contract::StepName;
use open::Search;

/// A machine with its flow, computed once while the user's crate compiles. Used by generated code.
#[derive(Debug)]
pub struct Checked {
    definition: &'static Definition,
    notes: &'static [Note],
    /// The machine before its parts were put in place, if it has any. Generated code names the nodes of this one.
    written: Option<(&'static Definition, Offsets)>,
    analysis: Analysis,
    /// The nodes with a violation.
    broken: NodeSet,
    /// The ends of turns that may leave an undo open.
    open_turns: NodeSet,
    /// Whether the machine says too little to be checked.
    is_incomplete: bool,
}

impl Checked {
    /// Walks the machine.
    pub const fn of(definition: &'static Definition) -> Checked {
        Checked::with_notes(definition, &[])
    }

    #[doc(hidden)]
    pub const fn with_notes(definition: &'static Definition, notes: &'static [Note]) -> Checked {
        let (mut is_incomplete, mut rest) = (false, notes);
        while let [note, others @ ..] = rest {
            (is_incomplete, rest) = (is_incomplete || matches!(note, Note::Incomplete), others);
        }
        let analysis = Analysis::of(definition, notes);
        let (mut broken, mut turns, mut open_turns) = (NodeSet::NONE, NodeSet::NONE, NodeSet::NONE);
        let (mut node, count) = (0, if is_incomplete { 0 } else { definition.nodes.len() });
        while node < count {
            if analysis.violation(definition, node).is_some() {
                broken = broken.with(node);
            } else if matches!(&definition.nodes[node].kind, kind @ NodeKind::Value(_) if kind.is_mark(AGAIN)) {
                turns = turns.with(node);
            }
            node += 1;
        }
        if !turns.is_empty() {
            let search = Search::of_turn(definition, &analysis.layout, notes);
            while let Some(end) = turns.pop() {
                if !search.open_undos(end).is_empty() {
                    open_turns = open_turns.with(end);
                }
            }
        }
        Checked { definition, notes, written: None, analysis, broken, open_turns, is_incomplete }
    }

    /// Walks a machine whose parts are in place.
    #[doc(hidden)]
    pub const fn with_parts(
        definition: &'static Definition,
        notes: &'static [Note],
        written: &'static Definition,
    ) -> Checked {
        Checked { written: Some((written, Offsets::of(written))), ..Checked::with_notes(definition, notes) }
    }

    /// The first and the last node that the written node `index` has become.
    const fn span(&self, index: usize) -> (usize, usize) {
        match &self.written {
            Some((_, offsets)) => (offsets.first(index), offsets.first(index + 1) - 1),
            None => (index, index),
        }
    }

    const fn nodes(&self, index: usize) -> NodeSet {
        let (first, last) = self.span(index);
        NodeSet::range(first, last)
    }

    const fn part_at(&self, index: usize) -> Option<&'static Definition> {
        match &self.written {
            Some((written, _)) => written.part_at(index),
            None => None,
        }
    }

    /// Whether no node is at fault, and no two signals have one name; two of one type have.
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
        self.broken.is_empty()
    }

    /// Ends the compilation if node `index` is at fault; `words` are the user's own at this place.
    #[track_caller]
    pub const fn at(&self, index: usize, words: &str) {
        if self.broken.is_empty() {
            return;
        }
        let mut broken = self.broken.and(self.nodes(index));
        while let Some(node) = broken.pop() {
            match (self.analysis.violation(self.definition, node), self.part_at(index)) {
                (Some(violation), None) => self.message(violation, node, words).report(),
                (Some(violation), Some(part)) if !violation.is_local() => {
                    Text::of(&["in the part `", part.name, "`: ", self.message(violation, node, words).as_str()])
                        .report()
                }
                _ => {}
            }
        }
    }

    /// The same in a part, for the faults that do not depend on where it is called.
    #[track_caller]
    #[doc(hidden)]
    pub const fn in_part(&self, index: usize, words: &str) {
        let node = self.span(index).0;
        if self.broken.has(node)
            && let Some(violation) = self.analysis.violation(self.definition, node)
            && violation.is_local()
        {
            self.message(violation, node, words).report()
        }
    }

    /// Ends the compilation if the turn that ends at node `index` may leave an undo open.
    #[track_caller]
    #[doc(hidden)]
    pub const fn turn_ends(&self, index: usize) {
        let end = self.span(index).0;
        if self.open_turns.has(end)
            && let Some(call) =
                Search::of_turn(self.definition, &self.analysis.layout, self.notes).open_undos(end).first()
        {
            self.open_undo_message(call).report()
        }
    }

    /// Ends the compilation if one of the `names` in the expression of a label is redacted.
    #[track_caller]
    #[doc(hidden)]
    pub const fn label_of(&self, names: &[&str]) {
        if let Some((step, name)) = self.definition.redactor_of(names) {
            let rest = "`, and a label is stored and shown in clear text: make the label from another value";
            Text::of(&["`", step, "` redacts `", name, rest]).report()
        }
    }

    /// Ends the compilation if the signal awaited at node `index` has the name of one at `others`, which are of other
    /// types: a run's inbox knows signals by name only.
    #[track_caller]
    pub const fn signal_apart_from(&self, index: usize, mut others: &[usize]) {
        let name = self.signal(self.span(index).0);
        while let [other, rest @ ..] = others {
            if !name.is_empty() && same_text(name, self.signal(self.span(*other).0)) {
                let rest =
                    "`, so a message for one could be read as the other: rename one with `#[signal(name = \"..\")]`";
                Text::of(&["another signal of this saga is also called `", name, rest]).report()
            }
            others = rest;
        }
    }

    /// The signal's name; empty if it is no signal, which the body itself reports.
    const fn signal(&self, node: usize) -> &'static str {
        match self.definition.nodes[node].kind {
            NodeKind::Signal { name, .. } => name,
            _ => "",
        }
    }

    /// What [`Checked::at`] would end with; nothing where there is no fault.
    #[cfg(feature = "fuzzing")]
    #[doc(hidden)]
    pub fn words(&self, index: usize, words: &str) -> String {
        let violation = self.analysis.violation(self.definition, index);
        violation.map(|violation| self.message(violation, index, words).as_str().to_owned()).unwrap_or_default()
    }
}

impl Violation {
    /// Whether a part reports it itself, because it does not depend on the caller.
    const fn is_local(self) -> bool {
        matches!(
            self,
            Violation::NotJournaled
                | Violation::EndlessChild
                | Violation::NothingToUndo { is_local: true, .. }
                | Violation::EndlessWait
        )
    }
}

/// The step that `requires(..)` names; no name where it is none, which [`can_be_required`] reports. Used by generated
/// code.
pub const fn required(node: NodeKind) -> StepName {
    match node {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.id(),
        _ => StepName { name: "", module: "" },
    }
}

/// Ends the compilation if what `requires(..)` names is no step; `words` are the user's own. Used by generated code.
#[track_caller]
pub const fn can_be_required(node: NodeKind, words: &str) {
    if !matches!(node, NodeKind::Step(_)) {
        let rest = "` is not a step, and only a step can be required: declare it with `#[step(..)]`";
        Text::of(&["`", words, rest]).report()
    }
}
