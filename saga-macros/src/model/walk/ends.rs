//! Walks the exits of a body or branch: `?`, `return`, `continue_as_new` and the tail expression.

use super::duplicates::after_try;
use super::evidence::Holds;
use super::{Walk, exit};
use crate::messages;
use crate::model::calls::{called, is_handle, plain};
use crate::model::graph::{Exit, Frontier, Kind, NextInput, On, Outcome, Returned, Source};
use crate::syntax::{as_ident, ends_in, is_among};
use quote::{ToTokens, quote};
use syn::Expr;

impl Walk<'_> {
    pub(super) fn try_operator(&mut self, try_expr: &syn::ExprTry, from: Frontier) -> Outcome {
        let first_new = self.graph.compounds.len();
        let Outcome { ok, mut err, other } = self.expr(&try_expr.expr, from);
        if matches!(*try_expr.expr, Expr::Await(_))
            && self.awaited_a_compound
            && let Some(compound) = self.graph.compounds[first_new..].last_mut()
        {
            compound.is_propagated = true;
        }
        err.extend(other.iter().cloned());
        self.leave(Returned::Err, try_expr.question_token.to_token_stream(), err);
        if other.is_empty() { after_try(&try_expr.expr, ok) } else { Outcome::unknown([ok, other].concat()) }
    }

    /// Walks `continue_as_new(cx, this_saga(..)).await`, which never returns.
    pub(super) fn continue_as_new(&mut self, at: &syn::ExprPath, start: Option<&Expr>, from: Frontier) -> Outcome {
        if self.is_in_a_branch() {
            self.errors.at(at, messages::TURN_ENDS_IN_A_BRANCH);
        }
        let next_input = |(argument, parameter): (&Expr, &Option<syn::Ident>)| {
            let is_parameter = |value: &Expr| parameter.is_some() && as_ident(plain(value)) == parameter.as_ref();
            match plain(argument) {
                Expr::MethodCall(call) if call.method == "clone" && is_parameter(&call.receiver) => NextInput::Same,
                value if is_parameter(value) => NextInput::Same,
                _ => NextInput::Other,
            }
        };
        let inputs = match start.map(plain) {
            Some(Expr::Call(start)) => start.args.iter().zip(&self.parameters).map(next_input).collect(),
            _ => vec![NextInput::Other],
        };
        let node = self.graph.place(Kind::Again { inputs }, at.to_token_stream(), from);
        self.leave(Returned::Ok, quote!(), vec![exit(node)]);
        Outcome::default()
    }

    /// Rejects a saga that returns a step's result unchanged, because that contains evidence.
    pub(super) fn reject_returned_evidence(&mut self, value: &Expr) {
        if self.context.is_part || self.is_in_a_branch() {
            return;
        }
        let Expr::Await(wait) = value else { return };
        let Some((callee, call)) = called(wait) else { return };
        let has_no_generics = callee.segments.last().is_some_and(|last| last.arguments.is_none());
        let is_built_in = ends_in(callee, &["child", "undo", "continue_as_new", "again"]);
        let may_be_a_step = has_no_generics && !is_built_in && !is_among(callee, self.context.parts);
        if may_be_a_step && is_handle(call.args.first(), self.handle) {
            self.inline_errors.instead_of(value, value, messages::EVIDENCE_RETURNED);
        }
    }

    /// Records the calls whose evidence a part returns.
    pub(super) fn record_returned_evidence(&mut self, holds: &Holds) {
        if !self.context.is_part || self.is_in_a_branch() {
            return;
        }
        for (field, holds) in holds.fields() {
            for settle in holds.settles() {
                let is_from_parameter = matches!(settle.source, Source::Step(_));
                let returned = (settle.source, field.clone());
                if !is_from_parameter && !self.graph.returned.contains(&returned) {
                    self.graph.returned.push(returned);
                }
            }
        }
    }

    /// Returns whether `?` and `return` would end a branch or an `undo_on_error!` block instead of the body.
    fn is_in_a_branch(&self) -> bool {
        !self.branch_ends.is_empty()
    }

    /// Ends the body or branch with this value.
    pub(super) fn returns(&mut self, value: Outcome, at: &proc_macro2::TokenStream) {
        let Outcome { ok, err, other } = value;
        self.leave(Returned::Ok, at.clone(), ok);
        self.leave(Returned::Err, at.clone(), err);
        self.leave(Returned::Either, at.clone(), other);
    }

    /// Connects `from` to a return node. Exits that cannot break a rule share nodes: one for success, and one for
    /// propagated refusals.
    pub(super) fn leave(&mut self, returned: Returned, at: proc_macro2::TokenStream, from: Frontier) {
        if from.is_empty() {
            return;
        }
        if let Some(branch) = self.branch_ends.last_mut() {
            match returned {
                Returned::Ok => branch.ok.extend(from),
                Returned::Err => branch.err.extend(from),
                Returned::Either => branch.other.extend(from),
            }
            return;
        }
        // If a part can fail after the pivot, the compile error points at this exit, so the exit needs its own node.
        let is_refusal = |exit: &Exit| exit.on == On::Refused && !self.graph.is_part(exit.from);
        let shared = match returned {
            Returned::Ok => &mut self.completed,
            Returned::Err if from.iter().all(is_refusal) => &mut self.refused,
            _ => {
                self.graph.place(Kind::Return(returned), at, from);
                return;
            }
        };
        match *shared {
            Some(node) => self.graph.connect(from, node),
            None => *shared = Some(self.graph.place(Kind::Return(returned), quote!(), from)),
        }
    }
}
