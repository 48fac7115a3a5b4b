//! Lint for a rejection or a timeout after which the body continues as if it had been approved.

use super::callees::Callees;
use super::syntax::{callees_of, is_none, is_one_answer_of_several, variant_path};
use crate::errors::Errors;
use crate::lint::{Lint, Warning};
use crate::messages;
use crate::model::step_called;
use crate::syntax::{MacroKind, Nodes, as_tried_await, ends_in, is_call_of, is_one_of, last_name, mentions, tail_expr};
use proc_macro2::{Span, TokenStream};
use quote::quote;
use syn::spanned::Spanned;
use syn::{Expr, ExprIf, Ident, Pat, Path, Stmt, parse_quote};

/// Checks one statement. `answer` and `part` return a constant expression that is true if the body continues after a
/// rejection. If the body is a part, the lints of its callers evaluate that expression.
pub(super) struct Rejections<'a> {
    pub(super) callees: Callees<'a>,
    pub(super) handle: &'a Ident,
    /// The statements after the checked one.
    pub(super) rest: &'a [Stmt],
    pub(super) errors: &'a mut Errors,
}

impl Rejections<'_> {
    /// Checks an `if let` or a `match`. `is_answer` is the condition under which the matched value is an answer.
    pub(super) fn answer(&mut self, statement: &Stmt, is_answer: &TokenStream) -> Option<TokenStream> {
        match statement {
            Stmt::Expr(Expr::If(choice), _) if let Expr::Let(binding) = &*choice.cond => {
                self.check_timeout(choice, &binding.pat, is_answer);
                let then = &choice.then_branch;
                let otherwise =
                    choice.else_branch.as_ref().map_or_else(|| parse_quote!({}), |(_, other)| (**other).clone());
                self.check_arms(&[(&binding.pat, &parse_quote!(#then)), (&parse_quote!(_), &otherwise)], is_answer)
            }
            Stmt::Expr(Expr::Match(choice), _) => {
                self.check_arms(&choice.arms.iter().map(|arm| (&arm.pat, &*arm.body)).collect::<Vec<_>>(), is_answer)
            }
            _ => None,
        }
    }

    /// Checks a statement of the form `part(cx).await?;`.
    pub(super) fn part(&mut self, statement: &Stmt) -> Option<TokenStream> {
        let Stmt::Expr(expr, _) = statement else { return None };
        let (part, _) =
            step_called(as_tried_await(expr)?, self.handle).filter(|(part, _)| self.callees.is_part(part))?;
        let (krate, name) = (self.callees.krate, &part.segments.last()?.ident);
        let passes = quote!(<#part as #krate::__private::Part>::IGNORES_A_REJECTION);
        self.warn_before_effect(name.span(), &passes, messages::part_ignores_a_rejection(name))
    }

    /// Warns about `if let Some(Decision::Reject) = signal(..).within(..).await { return ..; }`, which treats a timeout
    /// as approval.
    fn check_timeout(&mut self, choice: &ExprIf, pat: &Pat, is_answer: &TokenStream) {
        let Some(Stmt::Expr(Expr::Return(end), _)) = choice.then_branch.stmts.last() else { return };
        // If the block returns `Ok` and no call follows the `if`, the pattern matches the approval. Skipping the block
        // after a timeout is then correct.
        let is_wanted = callees_of(self.handle, self.rest).is_empty()
            && end.expr.as_deref().is_some_and(|value| is_call_of(value, "Ok"));
        if choice.else_branch.is_none() && is_one_answer_of_several(pat) && !is_wanted {
            self.errors.warn_if(pat.span(), is_answer, messages::TIMEOUT_IGNORED);
        }
    }

    /// Warns about an arm for a rejection or a timeout that neither exits nor changes anything.
    fn check_arms(&mut self, arms: &[(&Pat, &Expr)], is_answer: &TokenStream) -> Option<TokenStream> {
        let is_empty = |body: &Expr| matches!(body, Expr::Block(block) if block.block.stmts.is_empty());
        let an_answer_continues = arms.iter().any(|(pat, body)| !is_none(pat) && is_empty(body));
        let has_a_rejection = arms.iter().any(|(pat, body)| is_rejection(pat) || mentions(body, "return"));
        let passes = |(pat, body): &&(&Pat, &Expr)| {
            (is_rejection(pat) || is_none(pat) && an_answer_continues && !is_empty(body)) && changes_nothing(body)
        };
        let (pat, body) = arms.iter().find(passes).filter(|_| arms.len() > 1)?;
        let here = self.any_has_an_effect(&callees_of(self.handle, &[Stmt::Expr((*body).clone(), None)]));
        let passes = quote!(#is_answer && !(#here));
        if has_a_rejection {
            return self.warn_before_effect(pat.span(), &passes, messages::REJECTION_IGNORED);
        }
        // It is normal to send a reminder after a timeout and continue, so warn only if something irreversible follows.
        let later = callees_of(self.handle, self.rest);
        let pivots = later.iter().map(|callee| self.callees.is_irreversible(callee));
        if !later.is_empty() {
            self.errors.warn_if(pat.span(), &quote!(#passes && (#(#pivots)||*)), messages::REJECTION_IGNORED);
        }
        None
    }

    fn warn_before_effect(&mut self, at: Span, passes: &TokenStream, warning: Warning) -> Option<TokenStream> {
        let later = callees_of(self.handle, self.rest);
        let next = self.any_has_an_effect(&later);
        if !later.is_empty() {
            self.errors.warn_if(at, &quote!(#passes && (#next)), warning);
        }
        (!self.errors.is_allowed(Lint::DroppedAnswer)).then(|| quote!(#passes && !(#next)))
    }

    fn any_has_an_effect(&self, callees: &[Path]) -> TokenStream {
        let each = callees.iter().map(|callee| self.callees.has_an_effect(callee));
        quote!(false #(|| #each)*)
    }
}

/// Returns whether a pattern names a rejection, such as `Some(Decision::Reject { .. })`.
fn is_rejection(pat: &Pat) -> bool {
    let name = match pat {
        Pat::TupleStruct(some) if some.path.is_ident("Some") => return some.elems.first().is_some_and(is_rejection),
        _ => variant_path(pat).map(last_name).unwrap_or_default(),
    };
    name == "No" || ["Cancel", "Declin", "Den", "Refus", "Reject"].iter().any(|word| name.starts_with(word))
}

/// Returns whether an arm has no influence on the code after it: it does not exit, assign, undo or produce a value.
fn changes_nothing(body: &Expr) -> bool {
    let has_influence = Nodes::in_expr(body).exprs.iter().any(|expr| match expr {
        Expr::Assign(_) | Expr::Break(_) | Expr::Continue(_) | Expr::Return(_) => true,
        Expr::Macro(call) => !MacroKind::of(&call.mac).is_output() && !ends_in(&call.mac.path, &["format", "vec"]),
        Expr::Binary(both) => matches!(both.op, syn::BinOp::AddAssign(_) | syn::BinOp::SubAssign(_)),
        Expr::MethodCall(call) => is_one_of(&call.method, &["push", "insert"]),
        _ => false,
    });
    // An expression without a semicolon has a value, which the body may use.
    let value = if let Expr::Block(block) = body { tail_expr(&block.block) } else { Some(body) };
    !has_influence && value.is_none_or(|value| matches!(value, Expr::Try(_))) && !mentions(body, "undo")
}
