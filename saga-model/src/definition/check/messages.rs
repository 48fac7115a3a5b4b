//! The messages of the compile-time errors. Each names one cause, and a fix that applies to the kind of call.

use super::Checked;
use super::required::{Cause, Missing};
use super::rules::Violation;
use crate::contract::StepName;
use crate::definition::const_str::{Text, same_text};
use crate::definition::node_set::{Follow, NodeSet, nodes_where};
use crate::definition::notes::{Note, noted};
use crate::definition::{Lasting, NodeKind};

impl Checked {
    /// Builds the message for a violation. `source` is the user's source text at this node.
    pub(super) const fn message(&self, violation: Violation, node: usize, source: &str) -> Text {
        let (name, kind) = (self.definition.name_at(node), &self.definition.nodes[node].kind);
        match violation {
            Violation::NotJournaled => not_journaled(kind, source),
            Violation::EndlessChild => Text::of(&[
                "`",
                name,
                "` is endless, so a parent could not undo its earlier turns: start it with `start_detached`",
            ]),
            Violation::NothingToUndo { step, .. } => {
                Text::of(&["`", self.definition.name_at(step), "` has no undo: declare it `compensable(undo = ..)`"])
            }
            Violation::EndlessWait => {
                Text::of(&["this wait has no time limit: add `.within(..)`, or `.forever()` if that is intended"])
            }
            Violation::SameName => Text::of(&[
                "another step of this saga is also called `",
                name,
                "`, and the journal could not tell them apart: rename one",
            ]),
            Violation::Unmet { requirement } => match kind.contract() {
                Some(contract) => self.unmet(node, contract.requires[requirement]),
                None => Text::of(&[]),
            },
            Violation::UndoTooLate => Text::of(&[
                "`",
                name,
                "` can be undone only for a limited time (`until`), and this saga may take longer: give the saga a \
                 `deadline` of at most `until` minus the step's `timeout`",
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
                Text::of(&[
                    when,
                    self.definition.name_at(call),
                    "` is undone, but the state or answer that this call publishes would stay: ",
                    remedy,
                ])
            }
            Violation::RefusedAfter { pivot } => self.refused_after(node, pivot),
            Violation::UndoAfter { pivot } if self.is_concurrent(node, pivot) => Text::of(&[
                "nothing can be undone while the irreversible `",
                self.definition.name_at(pivot),
                "` may run in another branch: undo it before the branches, or use `undo_on_error!` in the branch",
            ]),
            Violation::UndoAfter { pivot } => Text::of(&[
                "nothing can be undone after the irreversible `",
                self.definition.name_at(pivot),
                "`: to release something afterwards, call a `retriable` step that takes its `Done<..>` by value",
            ]),
            Violation::ErrorAfter { pivot } => Text::of(&[
                "this returns an error after the irreversible `",
                self.definition.name_at(pivot),
                "`, when the saga can no longer be undone: return `Ok` with a value that says what happened",
            ]),
            Violation::PerhapsErrorAfter { pivot } => Text::of(&[
                "this may return an error after the irreversible `",
                self.definition.name_at(pivot),
                "`, when the saga can no longer be undone: write `Ok(..)` here, so that the compiler sees that it cannot fail",
            ]),
        }
    }

    pub(super) const fn fails_fast(&self, fork: usize) -> bool {
        noted!(self.notes, Note::FailsFast).has(fork)
    }

    const fn is_concurrent(&self, node: usize, pivot: usize) -> bool {
        self.analysis.layout.concurrent_with(node, self.analysis.layout.forks).has(pivot)
    }

    const fn refused_after(&self, call: usize, pivot: usize) -> Text {
        let (definition, kind) = (self.definition, &self.definition.nodes[call].kind);
        let (name, other) = (definition.name_at(call), definition.name_at(pivot));
        let Some(contract) = kind.contract() else { return Text::of(&[]) };
        let is_child = matches!(kind, NodeKind::Child { .. });
        let text = Text::of(&[if is_child { "the child `" } else { "`" }, name, "` may be refused "]);
        let (is_concurrent, is_in_a_loop) = (self.is_concurrent(call, pivot), call <= pivot);
        let text = match (is_concurrent, is_in_a_loop) {
            (true, _) if call == pivot => {
                text.and(&["for one item after it has had its irreversible effect for another item"])
            }
            (true, _) => text.and(&["after the irreversible `", other, "` has completed in another branch"]),
            (_, true) => {
                text.and(&["in a later iteration, after the irreversible `", other, "` of an earlier iteration"])
            }
            _ if same_text(name, other) => text.and(&["after an earlier call to it has had an irreversible effect"]),
            _ => text.and(&["after the irreversible `", other, "`"]),
        };
        let text = text.and(&[", when the saga can no longer be undone: "]);
        let is_alternative = contract.is_irreversible() && !is_in_a_loop && self.continues_when_refused(pivot);
        let text = if is_concurrent {
            text.and(&[
                "handle the refusal in the branch, as in `Ok(",
                if is_child { "child" } else { name },
                "(..).await.is_ok())`",
            ])
        } else if is_alternative {
            return text.and(&["if this call is a fallback, make it only when the earlier call was refused"]);
        } else if contract.is_compensable() && !is_in_a_loop && !self.requires(call, pivot) {
            text.and(&["call it before `", other, "`"])
        } else {
            text.and(&["handle its `Err` instead of returning it"])
        };
        // Neither a child nor a step that is only `may_stay` can be `retriable`.
        if is_child || contract.may_be_left_unknown() {
            text
        } else {
            text.and(&[", or declare it `retriable`, so that a person decides about a refusal"])
        }
    }

    const fn continues_when_refused(&self, call: usize) -> bool {
        let (definition, pivots) = (self.definition, self.analysis.layout.pivots);
        let returns = nodes_where!(definition, NodeKind::Return(_));
        let Some(next) = definition.successors(call, Follow::Refused).without(returns).first() else { return false };
        definition.nodes[call].kind.can_be_refused()
            && definition.reach(NodeSet::one(next), NodeSet::NONE, Follow::Done).meets(pivots)
    }

    const fn requires(&self, call: usize, other: usize) -> bool {
        let Some(contract) = self.definition.nodes[call].kind.contract() else { return false };
        let mut required = contract.requires;
        while let [first, others @ ..] = required {
            if same_text(first.name, self.definition.name_at(other)) {
                return true;
            }
            required = others;
        }
        false
    }

    const fn outlives(&self, call: usize, scope: usize) -> Text {
        let (name, kind) = (self.definition.name_at(call), &self.definition.nodes[call].kind);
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
                ", and `fail fast` undoes the other branches if one fails: remove `fail fast`"
            }
            true => ", and its branch may lose the race: move it after the race",
            false => ", and `undo_on_error!` may fail after it: move it to the end of the block, or after the block",
        }])
    }

    const fn unmet(&self, call: usize, id: StepName) -> Text {
        let (definition, layout, step) = (self.definition, &self.analysis.layout, id.name);
        let text = Text::of(&["`", definition.name_at(call), "` requires `"]);
        let has_name_clash =
            layout.find_step(definition, id).is_none() && !layout.steps_named(definition, step).is_empty();
        let text = if has_name_clash { text.and(&[id.module, "::", step, "`, "]) } else { text.and(&[step, "`, "]) };
        match Missing::of(definition, layout, &self.analysis.pivots).cause(definition, layout, call, id) {
            Cause::NeverCalled => text.and(&["which this saga never calls: call it first"]),
            Cause::InChild(child) => {
                text.and(&["which only the child `", child, "` calls: call it in this saga, or make the child a `#[part]`"])
            }
            Cause::CalledLater => text.and(&["which is not called before this point: call it first"]),
            Cause::InAnotherBranch => {
                text.and(&["which runs in another branch, and branches have no order: call it before the branches"])
            }
            Cause::Undone => text.and(&["which is undone on at least one path to this call: call it again after the `undo`"]),
            Cause::UndoneInAnotherBranch => {
                text.and(&["which another branch may undo at any time: move that `undo` after the branches"])
            }
            Cause::PerhapsUndone => text.and(&[
                "and the compiler cannot tell whether an earlier `undo` undoes that step: pass `undo` a variable \
                 bound directly by `let x = step(..).await?`, or call `",
                step,
                "` after the `undo`",
            ]),
            Cause::BlockFailed => text.and(&["which is undone if its `undo_on_error!` block fails: return the block's error"]),
            Cause::Refused => text.and(&[
                "but the saga also gets here if that step is refused: write `?` after its `.await`, or return if its result is `Err`",
            ]),
            Cause::Loop(head) => text.and(&[
                "and the loop `",
                head,
                "` may end without calling it: call it outside of the loop, or rule out an empty list directly before \
                 the loop with `if items.is_empty() { return Err(..); }`",
            ]),
            Cause::NoItems => text.and(&[
                "which is not called if there are no items: rule out an empty list first with `if items.is_empty() { \
                 return Err(..); }`",
            ]),
            Cause::RaceLost => {
                text.and(&["which is undone if its branch loses the race: call it before or after the race"])
            }
            Cause::BranchFailed => {
                text.and(&["which may not have completed if a branch fails: write `?` after the branches"])
            }
            Cause::Condition(node) => {
                let text = text.and(&["which is skipped depending on "]);
                let text = match definition.nodes[node].kind {
                    NodeKind::Branch(label) => text.and(&["`", label, "`"]),
                    NodeKind::Signal { name, .. } => text.and(&["the wait for `", name, "`"]),
                    NodeKind::Step(contract) | NodeKind::Child { contract, .. } => {
                        text.and(&["the result of `", contract.name, "`"])
                    }
                    _ => text.and(&["a condition"]),
                };
                text.and(&[": call it on every path, or return early on the path that skips it"])
            }
        }
    }

    pub(super) const fn open_undo_message(&self, call: usize) -> Text {
        let (name, is_child) =
            (self.definition.name_at(call), matches!(self.definition.nodes[call].kind, NodeKind::Child { .. }));
        let text = Text::of(&["the effect of `", name, "` may still exist, but the next turn cannot undo it"]);
        if self.is_left_by_a_failure(call) {
            return text.and(&[
                ", because a part or a branch can fail after `",
                name,
                "` has completed: wrap that part or those branches in `undo_on_error!(cx, { .. }).await`",
            ]);
        }
        let remedy = if is_child {
            ": put the child and the calls that can be refused after it into one `undo_on_error!`, or, "
        } else {
            ": pass its result to `undo` first, or, "
        };
        text.and(&[remedy, "if it is meant to stay, add `keeps(", name, ")` to `#[saga(..)]`"])
    }
}

const fn not_journaled(kind: &NodeKind, source: &str) -> Text {
    let NodeKind::NotJournaled(reason) = kind else { return Text::of(&[]) };
    if same_text(reason, "again") {
        Text::of(&[
            "`again` starts the next turn of the saga that calls it: write `again(cx, this_saga(..))` in the saga's own body",
        ])
    } else if same_text(reason, "part") {
        Text::of(&[
            "`",
            source,
            "` is a part that this body does not declare: add `parts(",
            source,
            ")` to its attribute",
        ])
    } else if reason.is_empty() {
        Text::of(&[
            "`",
            source,
            "` is not a step: declare it with `#[step(..)]` if it has an effect, or with `#[part]` if it awaits steps",
        ])
    } else {
        Text::of(&["`", source, "` is a saga, not a step: run it as a child, `child(cx, ", source, "(..)).await`"])
    }
}
