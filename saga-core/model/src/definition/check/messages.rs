//! The messages of the compile-time errors. Each has a headline, `note:` lines with the cause and its place, and
//! `help:` lines with a fix that applies to the kind of call.

use super::Checked;
use super::open::Search;
use super::required::{Cause, Missing, is_loop};
use super::rules::Violation;
use crate::contract::StepName;
use crate::definition::const_str::{Text, same_text};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::notes::{Note, noted};
use crate::definition::{Lasting, NodeKind};

const OK_UNDOES_NOTHING: &str = "\nnote: a saga that returns `Ok` undoes nothing";
const RULE_OUT_AN_EMPTY_LIST: &str = "rule out an empty list first with `if items.is_empty() { return Err(..); }`";

impl Checked {
    /// Appends the source line of a node, if `lines` has it.
    pub(super) const fn at_line(&self, text: Text, node: usize, lines: &[u32]) -> Text {
        let index = self.written_index(node);
        let text = match self.part_at(index) {
            Some(part) => text.and(&[" in the part `", part.name, "`"]),
            None => text,
        };
        if index < lines.len() && lines[index] > 0 { text.and(&[" at line "]).and_number(lines[index]) } else { text }
    }

    /// Returns the name of a call in Rust, for advice that contains code.
    pub(super) const fn function_at(&self, call: usize) -> &'static str {
        if let Some(contract) = self.definition.nodes[call].kind.contract() { contract.function().1 } else { "" }
    }

    const fn called_at(&self, text: Text, call: usize, lines: &[u32]) -> Text {
        self.at_line(text.and(&["\nnote: `", self.definition.name_at(call), "` is called"]), call, lines)
    }

    /// Appends the place of the pivot. If only a loop leads from there to `node`, also says how to leave that loop.
    const fn pivot_note(&self, text: Text, node: usize, pivot: usize, lines: &[u32]) -> Text {
        let text = self.called_at(text, pivot, lines).and(&[", and after it the saga can no longer be undone"]);
        if !self.is_in_a_later_iteration(node, pivot) {
            return text;
        }
        let name = self.definition.name_at(pivot);
        text.and(&[
            "\nnote: the loop continues after `",
            name,
            "`, and the check assumes that an iteration can take any path",
            "\nhelp: if `",
            name,
            "` completes only once, leave the loop directly after it with `break` or `return`",
        ])
    }

    /// Returns whether `node` follows the pivot only in a later iteration of a loop.
    const fn is_in_a_later_iteration(&self, node: usize, pivot: usize) -> bool {
        let definition = self.definition;
        let earlier = NodeSet::range(0, pivot);
        let later = definition.after(NodeSet::one(pivot), Follow::Done);
        // The code after a `for` or `while` loop follows its head.
        let heads = nodes_where!(definition, NodeKind::Branch(label) if is_loop(label)).and(later);
        let next = definition.successors_of(heads.with(pivot), Follow::Done);
        let is_direct = node > pivot && definition.reach(next, earlier, Follow::Possible).has(node);
        later.has(pivot) && !is_direct && !self.is_concurrent(node, pivot)
    }

    /// Builds the message for an exit or an `undo` after the pivot. `help` applies unless only a loop leads there.
    const fn after_pivot(&self, subject: &[&str], help: &str, node: usize, pivot: usize, lines: &[u32]) -> Text {
        let text = Text::of(subject).and(&[" after the irreversible `", self.definition.name_at(pivot), "`"]);
        let text = self.pivot_note(text, node, pivot, lines);
        if self.is_in_a_later_iteration(node, pivot) {
            text.and(&["\nhelp: otherwise, do this before the loop, or report the failure in `Ok`", OK_UNDOES_NOTHING])
        } else {
            text.and(&[help])
        }
    }

    /// Builds the message for a violation. `source` is the user's source text at this node.
    pub(super) const fn message(&self, violation: Violation, node: usize, source: &str, lines: &[u32]) -> Text {
        let name = self.definition.name_at(node);
        let kind = &self.definition.nodes[node].kind;
        match violation {
            Violation::NotJournaled => not_journaled(kind, source),
            Violation::EndlessChild => Text::of(&[
                "`",
                name,
                "` is endless, so a parent could not undo its earlier turns\nhelp: start it with `start_detached`",
            ]),
            Violation::NothingToUndo { step } => Text::of(&[
                "`",
                self.definition.name_at(step),
                "` has no undo\nhelp: declare it `compensable(undo = ..)`",
            ]),
            Violation::EndlessWait => {
                Text::of(&["this wait has no time limit\nhelp: add `.within(..)`, or `.forever()` if that is intended"])
            }
            Violation::SameName => {
                let mut text = Text::of(&["another step of this saga is also called `", name, "`"]);
                let mut steps = self.analysis.layout.steps_named(self.definition, name);
                while let Some(step) = steps.pop() {
                    text = match self.definition.nodes[step].kind {
                        NodeKind::Step(step) => {
                            text.and(&["\nnote: one is `", step.function().0, "::", step.function().1, "`"])
                        }
                        _ => text.and(&["\nnote: one is a child saga"]),
                    };
                }
                text.and(&[
                    "\nhelp: give one another name with `name = \"..\"` in its attribute, or call it from a child saga",
                    "\nhelp: if neither is yours, call a step of your own that declares `wraps = ..`",
                ])
            }
            Violation::Unmet { requirement } => match kind.contract() {
                Some(contract) if let Some([step]) = contract.requirement(requirement) => {
                    self.unmet(node, *step, lines)
                }
                Some(contract) if let Some(steps) = contract.requirement(requirement) => {
                    self.all_unmet(node, steps, lines)
                }
                _ => Text::of(&[]),
            },
            Violation::UndoTooLate => Text::of(&[
                "`",
                name,
                "` can be undone only for a limited time (`expires_after`)\nnote: this saga may take longer\nhelp: give the saga a \
                 `deadline` of at most `expires_after` minus the step's `timeout`",
            ]),
            Violation::Outlives { scope } => self.outlives(node, scope),
            Violation::PublishedBeforeUndo { scope, call } => {
                let (when, remedy) = match self.analysis.layout.races.has(scope) {
                    true if self.fails_fast(scope) => {
                        ("if another branch fails, `", "move this call after the branches")
                    }
                    true => (
                        "if this branch loses, `",
                        "return the signal or request from the branch, and do the work after the race",
                    ),
                    false => ("if this block fails, `", "move this call after `undo_on_error!`"),
                };
                let text = Text::of(&[
                    when,
                    self.definition.name_at(call),
                    "` is undone, but this state or answer would stay",
                ]);
                self.called_at(text, call, lines).and(&["\nhelp: ", remedy])
            }
            Violation::RefusedAfter { pivot } => self.refused_after(node, pivot, lines),
            Violation::UndoAfter { pivot } if self.is_concurrent(node, pivot) => {
                let text = Text::of(&[
                    "nothing can be undone while the irreversible `",
                    self.definition.name_at(pivot),
                    "` may run in another branch",
                ]);
                self.called_at(text, pivot, lines)
                    .and(&["\nhelp: undo it before the branches, or use `undo_on_error!` in the branch"])
            }
            Violation::UndoAfter { pivot } => {
                let help = "\nhelp: to release something afterwards, call a `retriable` step that takes its \
                            `Done<..>` by value";
                self.after_pivot(&["nothing can be undone"], help, node, pivot, lines)
            }
            Violation::ErrorAfter { pivot } => {
                let help = "\nhelp: fail before that step, or, once it has completed, return `Ok` with a value that \
                            says what happened";
                self.after_pivot(&["this returns an error"], help, node, pivot, lines)
            }
            Violation::PerhapsErrorAfter { pivot } if matches!(source.as_bytes(), [.., b'!']) => {
                let help = "\nnote: the check cannot expand a macro, so it cannot rule out a `return` or a `?` in it\n\
                            help: use the macro before that step, or, if it only builds a value, in a function or a \
                            closure";
                self.after_pivot(&["the macro `", source, "` may return an error"], help, node, pivot, lines)
            }
            Violation::PerhapsErrorAfter { pivot } => {
                let help = "\nhelp: write `Ok(..)` here, so that the compiler sees that it cannot fail";
                self.after_pivot(&["this may return an error"], help, node, pivot, lines)
            }
        }
    }

    pub(super) const fn fails_fast(&self, fork: usize) -> bool {
        noted!(self.notes, Note::FailsFast).has(fork)
    }

    const fn is_concurrent(&self, node: usize, pivot: usize) -> bool {
        self.analysis.layout.concurrent_with(node, self.analysis.layout.forks).has(pivot)
    }

    /// Builds the message for a call whose refusal would fail the saga after the pivot.
    const fn refused_after(&self, call: usize, pivot: usize, lines: &[u32]) -> Text {
        let definition = self.definition;
        let kind = &self.definition.nodes[call].kind;
        let name = definition.name_at(call);
        let other = definition.name_at(pivot);
        let Some(contract) = kind.contract() else { return Text::of(&[]) };
        let is_child = self.is_child(call);
        let text = Text::of(&[if is_child { "the child `" } else { "`" }, name, "` may be refused "]);
        let is_concurrent = self.is_concurrent(call, pivot);
        let is_in_a_loop = call <= pivot;
        let text = match (is_concurrent, is_in_a_loop) {
            (true, _) if call == pivot => text.and(&["for one item after its irreversible effect for another"]),
            (true, _) => text.and(&["after the irreversible `", other, "` of another branch"]),
            (_, true) => text.and(&["after the irreversible `", other, "` of an earlier iteration"]),
            _ if same_text(name, other) => text.and(&["after an earlier call to it has had an irreversible effect"]),
            _ => text.and(&["after the irreversible `", other, "`"]),
        };
        let text = self.pivot_note(text, call, pivot, lines);
        let is_later = self.is_in_a_later_iteration(call, pivot);
        let text = text.and(&[if is_later { "\nhelp: otherwise, " } else { "\nhelp: " }]);
        let is_alternative = contract.is_irreversible() && !is_in_a_loop && self.continues_when_refused(pivot);
        let text = if is_concurrent {
            text.and(&[
                "handle the refusal in the branch, as in `Ok(",
                if is_child { "child" } else { contract.function().1 },
                "(..).await.is_ok())`",
            ])
        } else if is_alternative {
            return text.and(&["if this call is a fallback, make it only when the earlier call was refused"]);
        } else if contract.is_compensable() && !is_in_a_loop && !self.requires(call, pivot) {
            text.and(&["call it before `", other, "`"])
        } else {
            text.and(&["handle its `Err` instead of returning it"])
        };
        // Neither a child nor a step that is only `no_undo` can be `retriable`.
        let text = if is_child || contract.may_be_left_unknown() {
            text
        } else {
            text.and(&[
                ", or declare it `retriable`, so that a person decides about a refusal",
                "\nnote: a step that declares `wraps = ..` can add `retriable` to a library's step",
            ])
        };
        if is_later { text.and(&[OK_UNDOES_NOTHING]) } else { text }
    }

    /// Returns whether the body can go on to an irreversible call after this call is refused, as a fallback does.
    const fn continues_when_refused(&self, call: usize) -> bool {
        let definition = self.definition;
        let pivots = self.analysis.layout.pivots;
        let returns = nodes_where!(definition, NodeKind::Return(_));
        let Some(next) = definition.successors(call, Follow::Refused).without(returns).first() else { return false };
        definition.nodes[call].kind.can_be_refused()
            && definition.reach(NodeSet::one(next), NodeSet::NONE, Follow::Done).meets(pivots)
    }

    /// Returns whether the `requires(..)` of `call` names the step that `other` calls.
    const fn requires(&self, call: usize, other: usize) -> bool {
        let Some(contract) = self.definition.nodes[call].kind.contract() else { return false };
        let mut number = 0;
        while let Some(mut alternatives) = contract.requirement(number) {
            while let [required, others @ ..] = alternatives {
                if same_text(required.name, self.definition.name_at(other)) {
                    return true;
                }
                alternatives = others;
            }
            number += 1;
        }
        false
    }

    /// Builds the message for a call that cannot be undone, inside a race or block that may need to undo it.
    const fn outlives(&self, call: usize, scope: usize) -> Text {
        let name = self.definition.name_at(call);
        let kind = &self.definition.nodes[call].kind;
        let text = match (kind, kind.family().lasting) {
            _ if kind.is_detached() => Text::of(&["the detached run of `", name, "` cannot be undone"]),
            (NodeKind::Child { .. }, Some(Lasting::Step(step))) => {
                Text::of(&["the child `", name, "` calls `", step, "`, which cannot be undone"])
            }
            (NodeKind::Child { .. }, Some(Lasting::Start(saga))) => {
                Text::of(&["the child `", name, "` starts `", saga, "`, which cannot be undone"])
            }
            _ => Text::of(&["`", name, "` cannot be undone"]),
        };
        text.and(&[match self.analysis.layout.races.has(scope) {
            true if self.fails_fast(scope) => {
                "\nnote: `fail fast` undoes the other branches if one fails\nhelp: remove `fail fast`"
            }
            true => "\nnote: its branch may lose the race\nhelp: move it after the race",
            false => {
                "\nnote: `undo_on_error!` may fail after it\n\
                 help: move it to the end of the block, or after the block"
            }
        }])
    }

    /// Builds the message for an unmet requirement with alternatives, as in `requires(a | b)`.
    const fn all_unmet(&self, call: usize, steps: &[StepName], lines: &[u32]) -> Text {
        let mut text = Text::of(&["`", self.definition.name_at(call), "` requires `"]);
        let mut places = Text::of(&[]);
        let mut is_called_for_items = false;
        let mut rest = steps;
        while let [step, others @ ..] = rest {
            let after_name = if others.is_empty() { "`, but a path to it has none of them" } else { "` or `" };
            text = text.and(&[step.name, after_name]);
            if let Some(first) = self.analysis.layout.find_step(self.definition, call, *step) {
                places = self.called_at(places, first, lines);
                is_called_for_items |= self.is_repeated_before(first, call);
            }
            rest = others;
        }
        let text = text.and(&[places.as_str()]);
        let text = if is_called_for_items {
            text.and(&[
                "\nnote: a loop or fan-out calls none of them if it has no items\nhelp: ",
                RULE_OUT_AN_EMPTY_LIST,
            ])
        } else {
            text
        };
        text.and(&[
            "\nhelp: return an error directly where all of them are skipped, refused or undone",
            "\nnote: the check does not follow a `mut` flag that records a success",
        ])
    }

    /// Returns whether `node` is in a loop or a fan-out that ends before `call`.
    const fn is_repeated_before(&self, node: usize, call: usize) -> bool {
        let layout = &self.analysis.layout;
        let fan_out = layout.concurrent_with(node, layout.per_item);
        let next = self.definition.successors(node, Follow::Possible);
        let repeats_without_call = self.definition.reach(next, NodeSet::one(call), Follow::Possible).has(node);
        repeats_without_call || (fan_out.has(node) && !fan_out.has(call))
    }

    /// Builds the message for an unmet requirement of the single step `id`.
    const fn unmet(&self, call: usize, id: StepName, lines: &[u32]) -> Text {
        let definition = self.definition;
        let layout = &self.analysis.layout;
        let step = id.name;
        let text = Text::of(&["`", definition.name_at(call), "` requires `"]);
        let has_name_clash =
            layout.find_step(definition, call, id).is_none() && !layout.steps_named(definition, step).is_empty();
        let text = if has_name_clash { text.and(&[id.module, "::", step, "`, "]) } else { text.and(&[step, "`, "]) };
        let (cause, node) = Missing::of(definition, layout, &self.analysis.pivots).cause(definition, layout, call, id);
        let (text, help) = match cause {
            Cause::NeverCalled if has_name_clash => {
                return text.and(&["which this saga never calls\nnote: it calls another step of that name\nhelp: call the required one first"]);
            }
            Cause::NeverCalled => return text.and(&["which this saga never calls\nhelp: call it first"]),
            Cause::InChild(child) => (
                text.and(&["which only the child `", child, "` calls\nnote: the child is called"]),
                "call it in this saga, or make the child a `#[part]`",
            ),
            Cause::CalledLater => {
                (text.and(&["which is not called before this point\nnote: it is called"]), "call it first")
            }
            Cause::InAnotherBranch => (
                text.and(&["which runs in another branch\nnote: branches have no order, and it is called"]),
                "call it before the branches",
            ),
            Cause::Undone => (
                text.and(&["which may have been undone\nnote: it is undone by the `undo`"]),
                "return after the `undo`, or, to replace the effect, make the new call after it",
            ),
            Cause::UndoneInAnotherBranch => (
                text.and(&["which another branch may undo at any time\nnote: the `undo` is"]),
                "move that `undo` after the branches",
            ),
            Cause::PerhapsUndone => (
                text.and(&["which may have been undone\nnote: the check cannot tell which step is undone"]),
                "pass `undo` a variable bound by `let x = step(..).await?`, or call the required step after the `undo`",
            ),
            Cause::BlockFailed => (
                text.and(&["which is undone if its `undo_on_error!` block fails\nnote: it is called"]),
                "return the block's error",
            ),
            Cause::Refused => (
                text.and(&["which may have been refused\nnote: the saga also gets here after a refusal"]),
                "write `?` after its `.await`, or return if its result is `Err`",
            ),
            Cause::Loop(head) => (
                text.and(&["which a loop may not complete\nnote: the saga also gets here when `", head, "` ends"]),
                "for a list, rule out an empty one first with `if items.is_empty() { return Err(..); }`\n\
                 help: for retries, use a `loop` that breaks on success and returns an error after the last attempt\n\
                 note: the check does not follow a `mut` flag that records the success",
            ),
            Cause::NoItems => (
                text.and(&["which is not called if there are no items\nnote: it is called for each item"]),
                RULE_OUT_AN_EMPTY_LIST,
            ),
            Cause::RaceLost => (
                text.and(&["which is undone if its branch loses the race\nnote: it is called"]),
                "call it before or after the race",
            ),
            Cause::BranchFailed => (
                text.and(&["which may not have completed if a branch fails\nnote: it is called"]),
                "write `?` after the branches",
            ),
            Cause::Condition => {
                let text = text.and(&["which may be skipped\nnote: that depends on "]);
                let text = match definition.nodes[node].kind {
                    NodeKind::Branch(label) => text.and(&["`", label, "`"]),
                    NodeKind::Signal { name, .. } => text.and(&["the wait for `", name, "`"]),
                    NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                        text.and(&["the result of `", contract.name, "`"])
                    }
                    _ => text.and(&["a condition"]),
                };
                (text, "call it on every path, or return early on the path that skips it")
            }
        };
        self.at_line(text, node, lines).and(&["\nhelp: ", help])
    }

    pub(super) const fn open_undo_message(&self, call: usize, lines: &[u32]) -> Text {
        let name = self.definition.name_at(call);
        let is_child = self.is_child(call);
        let text = Text::of(&["the effect of `", name, "` may still exist, but the next turn cannot undo it"]);
        let text = self.called_at(text, call, lines);
        if self.is_left_by_a_failure(call) {
            return text.and(&[
                "\nnote: a part or a branch can fail after `",
                name,
                "` has completed\nhelp: wrap that part or those branches in `undo_on_error!(cx, { .. }).await`",
            ]);
        }
        let untracked = Search::of_turn(self).untracked_settling(call).first();
        let text = match untracked {
            Some(node) => self.at_line(
                text.and(&["\nnote: the check cannot tell that each effect reaches the call"]),
                node,
                lines,
            ),
            None => text,
        };
        let remedy = if untracked.is_some() {
            "\nhelp: pass each result to `undo` on every path, for a list in a plain `for` loop over all of its items"
        } else if is_child {
            "\nhelp: put the child and the calls that can be refused after it into one `undo_on_error!`"
        } else {
            "\nhelp: pass its result to `undo` first"
        };
        text.and(&[
            remedy,
            "\nhelp: if it is meant to stay, add `keeps(",
            self.function_at(call),
            ")` to `#[saga(..)]`",
        ])
    }
}

const fn not_journaled(kind: &NodeKind, source: &str) -> Text {
    let NodeKind::NotJournaled(reason) = kind else { return Text::of(&[]) };
    if same_text(reason, "again") {
        Text::of(&[
            "`continue_as_new` starts the next turn of the saga that calls it\nhelp: write `continue_as_new(cx, this_saga(..))` in the saga's own body",
        ])
    } else if same_text(reason, "part") {
        Text::of(&[
            "`",
            source,
            "` is a part that this body does not declare\nhelp: add `parts(",
            source,
            ")` to its attribute",
        ])
    } else if reason.is_empty() {
        Text::of(&[
            "`",
            source,
            "` is not a step\nhelp: declare it with `#[step(..)]` if it has an effect, or with `#[part]` if it awaits steps",
        ])
    } else {
        Text::of(&[
            "`",
            source,
            "` is a saga, not a step\nhelp: run it as a child, `child(cx, ",
            source,
            "(..)).await`",
        ])
    }
}
