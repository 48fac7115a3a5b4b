//! The words for a fault in a machine, as the compiler prints them at the user's own tokens.
//!
//! Decides texts only; what is a fault is decided by `Flow`. Everything is a `const fn` that ends in a panic, because that is
//! how a constant speaks.

use super::flow::{DEADLINE, same_text};
use super::{Definition, Fault, Flow, Lasting, NodeKind, On};
use crate::contract::StepName;

/// A machine with its flow, computed once while the user's crate compiles. Used by generated code.
#[derive(Debug)]
pub struct Checked {
    definition: &'static Definition,
    /// The machine before its parts were put in place, if it has any. Generated code names the nodes of this one.
    written: Option<&'static Definition>,
    flow: Flow,
}

impl Checked {
    /// Walks the machine.
    pub const fn of(definition: &'static Definition) -> Checked {
        Checked { definition, written: None, flow: Flow::of(definition) }
    }

    /// Walks a machine whose parts are in place.
    pub(crate) const fn with_parts(definition: &'static Definition, written: &'static Definition) -> Checked {
        Checked { written: Some(written), ..Checked::of(definition) }
    }

    const fn spliced(&self, index: usize) -> usize {
        match self.written {
            Some(written) => written.spliced_index(index),
            None => index,
        }
    }

    const fn part_at(&self, index: usize) -> Option<&'static Definition> {
        match self.written {
            Some(written) => written.part_at(index),
            None => None,
        }
    }

    /// Whether no node is at fault, and no two signals have one name; two of one type have.
    pub const fn is_sound(&self) -> bool {
        let mut node = 0;
        while node < self.definition.nodes.len() {
            let mut other = 0;
            while other < node && !self.signal(node).is_empty() {
                if same_text(self.signal(node), self.signal(other)) {
                    return false;
                }
                other += 1;
            }
            if !matches!(self.flow.fault(self.definition, node), Fault::None) {
                return false;
            }
            node += 1;
        }
        true
    }

    /// Ends the compilation if node `index` is at fault; `words` are the user's own at this place.
    #[track_caller]
    #[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
    pub const fn at(&self, index: usize, words: &str) {
        let first = self.spliced(index);
        let Some(part) = self.part_at(index) else {
            match self.flow.fault(self.definition, first) {
                Fault::None => return,
                fault => panic!("{}", self.text(fault, first, words).as_str()),
            }
        };
        let mut node = first;
        while node < first + part.nodes.len() {
            match self.flow.fault(self.definition, node) {
                // The part reports these itself.
                Fault::None | Fault::NotJournaled | Fault::EndlessWait => node += 1,
                fault => {
                    let inner = self.text(fault, node, words);
                    panic!(
                        "{}",
                        Text::new().and("in the part `").and(part.name).and("`: ").and(inner.as_str()).as_str()
                    )
                }
            }
        }
    }

    /// The same in a part, for the faults that do not depend on where it is called.
    #[track_caller]
    pub(crate) const fn in_part(&self, index: usize, words: &str) {
        if matches!(self.flow.fault(self.definition, self.spliced(index)), Fault::NotJournaled | Fault::EndlessWait) {
            self.at(index, words);
        }
    }

    /// Ends the compilation if the turn that ends at node `index` may leave an undo open.
    #[track_caller]
    #[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
    pub(crate) const fn turn_ends(&self, index: usize, keeps: &[&str]) {
        if let Some(name) = self.definition.open_undo(self.spliced(index), keeps) {
            let text = Text::new().and("the undo of `").and(name).and("` may still be open here, and the next turn cannot carry it out: `undo` the variable that its call bound, or pass an \
                      irreversible step on every path; if its effect is meant to stay, add `keeps(").and(name).and(")` to `#[saga(..)]`");
            panic!("{}", text.as_str())
        }
    }

    /// Ends the compilation if one of the `names` in the expression of a label is redacted.
    #[track_caller]
    #[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
    pub(crate) const fn label_of(&self, names: &[&str]) {
        if let Some((step, name)) = self.definition.redactor_of(names) {
            let text = Text::new()
                .and("`")
                .and(step)
                .and("` redacts `")
                .and(name)
                .and("`, and a label is stored and shown in clear text: make the label from another value");
            panic!("{}", text.as_str())
        }
    }

    /// Ends the compilation if the signal awaited at node `index` has the name of one at `others`, which are of other types: a
    /// run's inbox knows signals by name only.
    #[track_caller]
    #[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
    pub const fn signal_apart_from(&self, index: usize, others: &[usize]) {
        let name = self.signal(self.spliced(index));
        let mut other = 0;
        while other < others.len() {
            if !name.is_empty() && same_text(name, self.signal(self.spliced(others[other]))) {
                let text = Text::new()
                    .and("another signal of this saga is also called `")
                    .and(name)
                    .and("`: a message for one could be read as the other; rename one with `#[signal(name = \"..\")]`");
                panic!("{}", text.as_str())
            }
            other += 1;
        }
    }

    /// The signal's name; empty if it is no signal, which the body itself reports.
    const fn signal(&self, index: usize) -> &'static str {
        match self.definition.nodes[index].kind {
            NodeKind::Signal { name, .. } => name,
            _ => "",
        }
    }

    /// What [`Checked::at`] would end with; nothing where there is no fault.
    #[cfg(feature = "fuzzing")]
    pub(crate) fn words(&self, index: usize, words: &str) -> String {
        self.text(self.flow.fault(self.definition, index), index, words).as_str().to_owned()
    }

    const fn text(&self, fault: Fault, index: usize, words: &str) -> Text {
        let name = self.step(index);
        match fault {
            Fault::None => Text::new(),
            Fault::NotJournaled if matches!(self.definition.nodes[index].kind, NodeKind::NotJournaled(name) if same_text(name, "again")) => Text::new()
                .and("`again` begins this very saga anew: write its call in place, `again(cx, this_saga(..))`, in the saga's own body"),
            Fault::NotJournaled if !name.is_empty() => Text::new()
                .and("`")
                .and(name)
                .and("` is endless, so a parent could not undo its earlier turns: start it with `start_detached`"),
            Fault::NotJournaled if matches!(self.definition.nodes[index].kind, NodeKind::NotJournaled(name) if same_text(name, "part")) => Text::new()
                .and("`")
                .and(words)
                .and("` is a part, and this body does not name it: add `parts(")
                .and(words)
                .and(")` to its attribute"),
            Fault::NotJournaled if self.is_saga(index) => Text::new()
                .and("`")
                .and(words)
                .and("` is a saga, and a saga is not called like a step: begin it as a child, `child(cx, ")
                .and(words)
                .and("(..)).await`"),
            Fault::NotJournaled if let Some(undone) = self.definition.nodes[index].kind.undoes() => Text::new()
                .and("`")
                .and(undone)
                .and("` is not compensable, so nothing undoes it: declare its undo, `compensable(undo = ..)`"),
            Fault::NotJournaled => Text::new()
                .and("`")
                .and(words)
                .and("` is not a step. If it has an effect outside, declare it with `#[step(..)]`; if it awaits steps, with `#[part]`, and \
                      add `parts(")
                .and(words)
                .and(")` to the saga's attribute; if it undoes a step, write `undo(cx, ..)` with the evidence of that step; else call it without `.await`"),
            Fault::EndlessWait => {
                Text::new().and("this wait has no end: add `.within(..)`, or say `.forever()` if that is meant")
            }
            Fault::SameName => Text::new()
                .and("another step of this saga is also called `")
                .and(name)
                .and("`: the journal could not tell them apart; rename one"),
            Fault::Missing(DEADLINE) => Text::new()
                .and("what `")
                .and(name)
                .and("` does can be undone only for a time (`until`), and this saga may take longer: give it a `deadline` that ends before, by the step's \
                      `timeout` or more, so that an undo still comes in time"),
            Fault::Missing(required) => Text::new()
                .and("`")
                .and(name)
                .and("` requires `")
                .and(self.module_of_required(index, required).as_str())
                .and(self.required(index, required))
                .and(if self.is_awaited(index, required) {
                    "`, which has not completed on every path to here. Around it leads a branch, `&&` or `||`, a loop over what may be empty, a refusal, an \
                      `undo` (also of what took it over), a changed variable, or a `return` inside of `join!` or `all!`: leave the saga on that path, as in \
                      `if items.is_empty() { return Err(..); }`, or await it outside of the branch or loop, as no flag is followed"
                } else {
                    "`, which has not completed on every path to here: await it first, in this saga and not in a child"
                }),
            Fault::PivotBeside if let Some(step) = self.definition.told_before_an_undo(index) => Text::new()
                .and("if this branch loses, `")
                .and(step)
                .and("` is undone, and what was told here would stay: let the branch end with its signal or request, and do the work behind the branches"),
            Fault::PivotBeside
                if let NodeKind::Child { contract, definition } = self.definition.nodes[index].kind
                    && contract.is_compensable()
                    && let Some(lasting) = definition.family().lasting =>
            {
                let (verb, effect) = match lasting {
                    Lasting::Step(step) => ("` calls `", step),
                    Lasting::Start(saga) => ("` starts `", saga),
                };
                Text::new().and("the child `").and(name).and(verb).and(effect).and(
                    "`, which cannot be undone, and this branch may lose: move that out of the child, or start the child after the race",
                )
            }
            Fault::PivotBeside if self.definition.would_outlive_its_branch(index) => Text::new()
                .and("`")
                .and(name)
                .and("` cannot be undone, and its branch may lose: call it behind the branches, when it is known which one was first"),
            Fault::PivotBeside => Text::new()
                .and("`")
                .and(name)
                .and("` is irreversible and goes on beside other branches, which may still be refused: call it before or behind them; for each item of a list, in a \
                      `for` loop, declared `retriable`"),
            Fault::SecondPivot(pivot) if pivot == index => Text::new()
                .and("`")
                .and(name)
                .and("` is irreversible, and a loop may call it again: if it is refused then, nothing can be undone; go on where it is refused \
                      instead of returning its error, leave the loop behind it, or declare it `retriable` if it is a step"),
            Fault::SecondPivot(pivot) if self.goes_on_where_refused(pivot) => Text::new()
                .and("`")
                .and(name)
                .and("` is irreversible, and it also follows where the irreversible `")
                .and(self.step(pivot))
                .and("` took place: if it is meant only where that was refused, put it into `else` or the arm of `Err(..)`; if both are meant, declare \
                      it `retriable` (a person decides about a refusal)"),
            Fault::SecondPivot(pivot) => Text::new()
                .and("`")
                .and(name)
                .and("` is a second irreversible step after `")
                .and(self.step(pivot))
                .and("`: if it is refused, nothing can be undone; call it first, declare it `retriable` (a person decides about a refusal), or \
                      declare the one `may_stay` whose effect may stay when the run is undone; if only one of the two is meant, put one into `else`"),
            Fault::RefusableAfterPivot(pivot) if self.definition.nodes[index].kind.undoes().is_some() => Text::new()
                .and("nothing is undone after the irreversible `")
                .and(self.step(pivot))
                .and("`: undo it before; to give back what is no longer needed, call a `retriable` step that takes it over"),
            Fault::RefusableAfterPivot(pivot) => Text::new()
                .and("`")
                .and(name)
                .and("` may be refused after the irreversible `")
                .and(self.step(pivot))
                .and("`, and then nothing can be undone: call it first, go on without it where it is refused, or declare it `retriable` (a \
                      person decides about a refusal)"),
            Fault::ErrAfterPivot(pivot) => Text::new()
                .and("this returns an error after the irreversible `")
                .and(self.step(pivot))
                .and("`, which cannot be undone: decide before it, or return `Ok` with what happened"),
            Fault::MaybeErrAfterPivot(pivot) => Text::new()
                .and("this may return an error after the irreversible `")
                .and(self.step(pivot))
                .and("`, which cannot be undone: write `Ok(..)` where it cannot fail, and decide before it where it can"),
        }
    }

    /// Whether the body goes on where this step was refused.
    const fn goes_on_where_refused(&self, step: usize) -> bool {
        let next = self.definition.next(step);
        let mut edge = 0;
        while edge < next.len() {
            let leads_out = matches!(self.definition.nodes[next[edge].to as usize].kind, NodeKind::Return(_));
            if !matches!(next[edge].on, On::Done) && !leads_out {
                return true;
            }
            edge += 1;
        }
        false
    }

    const fn is_saga(&self, index: usize) -> bool {
        match self.definition.nodes[index].kind {
            NodeKind::NotJournaled(name) => !name.is_empty(),
            _ => false,
        }
    }

    const fn step(&self, index: usize) -> &'static str {
        match self.definition.nodes[index].kind {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.name,
            _ => "",
        }
    }

    /// Whether a required step is awaited somewhere.
    const fn is_awaited(&self, index: usize, required: usize) -> bool {
        let mut other = 0;
        while other < self.definition.nodes.len() {
            if let NodeKind::Step(contract) = self.definition.nodes[other].kind
                && same_text(contract.name, self.required(index, required))
            {
                return true;
            }
            other += 1;
        }
        false
    }

    /// The module of a required step, with `::` behind it, where a step of another module has the same name.
    const fn module_of_required(&self, index: usize, required: usize) -> Text {
        let (NodeKind::Step(contract) | NodeKind::Child { contract, .. }) = self.definition.nodes[index].kind else {
            return Text::new();
        };
        let wanted = contract.requires[required];
        let mut other = 0;
        while other < self.definition.nodes.len() {
            if let NodeKind::Step(contract) | NodeKind::Child { contract, .. } = self.definition.nodes[other].kind
                && same_text(contract.name, wanted.name)
                && !same_text(contract.id().module, wanted.module)
            {
                return Text::new().and(wanted.module).and("::");
            }
            other += 1;
        }
        Text::new()
    }

    const fn required(&self, index: usize, required: usize) -> &'static str {
        match self.definition.nodes[index].kind {
            NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.requires[required].name,
            _ => "",
        }
    }
}

/// The step that `requires(..)` names; no name where it is none, which [`can_be_required`] reports. Used by generated code.
pub const fn required(node: NodeKind) -> StepName {
    match node {
        NodeKind::Step(contract) | NodeKind::Child { contract, .. } => contract.id(),
        _ => StepName { name: "", module: "" },
    }
}

/// Ends the compilation if what `requires(..)` names is no step; `words` are the user's own. Used by generated code.
#[track_caller]
#[allow(clippy::panic, reason = "it is evaluated while the user's crate compiles: a panic there is the message")]
pub const fn can_be_required(node: NodeKind, words: &str) {
    if !matches!(node, NodeKind::Step(_)) {
        let text = Text::new()
            .and("`")
            .and(words)
            .and("` is not a step, and only a step can be required: declare it with `#[step(..)]`, or name the step that calls it");
        panic!("{}", text.as_str())
    }
}

/// The longest message; a longer one is cut, which no name in a real program reaches.
const LONGEST: usize = 640;

/// A text that is put together in a constant.
pub(super) struct Text {
    bytes: [u8; LONGEST],
    length: usize,
}

impl Text {
    pub(super) const fn new() -> Text {
        Text { bytes: [0; LONGEST], length: 0 }
    }

    pub(super) const fn and(mut self, more: &str) -> Text {
        let more = more.as_bytes();
        let mut index = 0;
        while index < more.len() && self.length < LONGEST {
            self.bytes[self.length] = more[index];
            self.length += 1;
            index += 1;
        }
        self
    }

    pub(super) const fn as_str(&self) -> &str {
        match core::str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => "the order rules of this saga are not met",
        }
    }
}
