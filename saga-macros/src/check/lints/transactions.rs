//! Finds the effects of a `transactional` function that its transaction would not roll back.

use crate::messages;
use crate::model::names;
use crate::syntax::{Nodes, is_call_of, mentions};
use proc_macro2::Span;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprMethodCall, Local};

/// Finds an effect that bypasses the transaction of a `transactional` function. That is either an awaited call that
/// does not use the transaction, or file, network or process I/O.
pub(in crate::check) fn effect_outside_transaction(body: &Block, transaction: &str) -> Option<Span> {
    let mut aliases = TransactionNames(vec![transaction.to_owned()]);
    aliases.visit_block(body);
    let bypasses = |call: &Expr| {
        matches!(call, Expr::Call(_) | Expr::MethodCall(_)) && !is_call_of(call, "sleep") && !aliases.are_in(call)
    };
    Nodes::in_block(body).exprs.iter().find_map(|expr| match expr {
        Expr::Await(wait) if bypasses(&wait.base) => Some(wait.base.span()),
        Expr::Call(call) if crate::source::called(call) == Some(&messages::WORK) => Some(call.func.span()),
        _ => None,
    })
}

/// The names of a transaction: its own, and the `conn` of `let conn = &mut **tx` or of `tx.transaction(|conn| ..)`.
struct TransactionNames(Vec<String>);

impl TransactionNames {
    fn are_in(&self, expr: &Expr) -> bool {
        self.0.iter().any(|name| mentions(expr, name))
    }
}

impl Visit<'_> for TransactionNames {
    fn visit_local(&mut self, local: &Local) {
        if let Some(Expr::Reference(borrow)) = local.init.as_ref().map(|init| &*init.expr)
            && matches!(*borrow.expr, Expr::Unary(_))
            && self.are_in(&borrow.expr)
        {
            self.0.extend(names(&local.pat));
        }
        visit::visit_local(self, local);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if let (Expr::Path(_), Some(Expr::Closure(closure))) = (&*call.receiver, call.args.first())
            && self.are_in(&call.receiver)
        {
            self.0.extend(closure.inputs.iter().flat_map(names));
        }
        visit::visit_expr_method_call(self, call);
    }
}
