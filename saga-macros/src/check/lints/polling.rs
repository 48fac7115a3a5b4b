//! Lint for a loop whose only `.await` is the same `read_only` call in every iteration.

use super::callees::Callees;
use crate::errors::Errors;
use crate::messages;
use crate::model::step_called;
use crate::syntax::{Nodes, words};
use syn::spanned::Spanned;
use syn::{Expr, ExprCall, Ident};

pub(super) fn check(callees: Callees<'_>, handle: &Ident, expr: &Expr, errors: &mut Errors) {
    if !matches!(expr, Expr::Loop(_) | Expr::While(_)) {
        return;
    }
    let waits: Vec<_> = Nodes::in_expr(expr).exprs.into_iter().filter(|expr| matches!(expr, Expr::Await(_))).collect();
    if let [Expr::Await(wait)] = waits[..]
        && let Some((step, call)) = step_called(wait, handle)
        && has_invariant_arguments(expr, call, handle)
    {
        errors.warn_if(step.span(), &callees.only_reads(step), messages::POLLS_WITHOUT_DELAY);
    }
}

/// Returns whether the arguments of a call are loop-invariant, that is, mentioned nowhere else in the loop.
fn has_invariant_arguments(loop_expr: &Expr, call: &ExprCall, handle: &Ident) -> bool {
    let arguments = words(&call.args);
    let all = words(loop_expr);
    let count = |names: &[String], name: &String| names.iter().filter(|other| *other == name).count();
    arguments.iter().all(|name| handle == name || count(&all, name) == count(&arguments, name))
}
