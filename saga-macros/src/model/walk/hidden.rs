//! Finds the evidence that a body moves out of the walk's sight: into a constructor, an enum, a map or a helper.
//!
//! An `undo` of an untracked value may then settle its effect, which only the engine can confirm.

use super::Walk;
use super::evidence::Holds;
use crate::model::calls::is_handle;
use crate::syntax::{MacroKind, as_ident, as_path, ends_in, is_among, is_one_of};
use syn::punctuated::Punctuated;
use syn::{Expr, Token};

impl Walk<'_> {
    /// Records the evidence in the operands of an expression whose own value is not tracked.
    pub(super) fn hide_operands(&mut self, expr: &Expr) {
        let held_by_each =
            |operands: &Punctuated<Expr, Token![,]>| operands.iter().map(|operand| self.held(operand)).collect();
        let hidden = match expr {
            Expr::Call(call) if !is_handle(call.args.first(), self.handle) => held_by_each(&call.args),
            Expr::Await(wait)
                if let Expr::Call(call) = &*wait.base
                    && as_path(&call.func).is_some_and(|callee| is_among(callee, self.context.parts)) =>
            {
                // A part derives the evidence of other parameters from their types.
                let mut arguments: Vec<Holds> = held_by_each(&call.args);
                arguments.retain(|holds| {
                    matches!(holds, Holds::OfPart { .. }) || holds.fields().iter().any(|(name, _)| !name.is_empty())
                });
                arguments
            }
            // A push to a variable is tracked.
            Expr::MethodCall(call)
                if as_ident(&call.receiver).is_some() && is_one_of(&call.method, &["push", "push_back"]) =>
            {
                return;
            }
            Expr::MethodCall(call) if let fields @ Holds::Struct(_) = self.held(&call.receiver) => {
                [vec![fields], held_by_each(&call.args)].concat()
            }
            Expr::MethodCall(call) => held_by_each(&call.args),
            // A list has no fields, so this is a user's type with a `push` method.
            Expr::Field(field) if let pushed @ Holds::List(_) = self.held(&field.base) => vec![pushed],
            Expr::Reference(borrowed)
                if borrowed.mutability.is_some()
                    && let fields @ Holds::Struct(_) = self.held(&borrowed.expr) =>
            {
                vec![fields]
            }
            Expr::Assign(assign) if let Expr::Field(field) = &*assign.left => {
                vec![self.held(&field.base), self.held(&assign.right)]
            }
            Expr::Struct(variant) => variant.fields.iter().map(|field| self.held(&field.expr)).collect(),
            Expr::Macro(call)
                if ends_in(&call.mac.path, &["vec"]) || MacroKind::of(&call.mac) == MacroKind::Unknown =>
            {
                call.mac
                    .parse_body_with(Punctuated::parse_terminated)
                    .map(|items| held_by_each(&items))
                    .unwrap_or_default()
            }
            _ => return,
        };
        for settle in hidden.iter().flat_map(Holds::settles) {
            if !self.graph.hidden.contains(&settle.source) {
                self.graph.hidden.push(settle.source);
            }
        }
    }
}
