//! Rewrites the shorthands of a body for the compiler. The graph is already built, so this cannot change a definition.
//!
//! - A branch that ends in a bare `step(cx, ..).await` returns the step's evidence, or the saga's error.
//! - An unused result is bound to `_`, because the macro has its own warning for it.
//! - Each branch of `first!` gets a type check, so that a mismatch is reported at the branch's last statement.
//! - An `undo` whose step the graph does not name gets a check that the step is compensable.
//! - If the body handles the error of a part or branching macro, the calls inside that part or macro are recorded for
//!   the simulator.

use super::branches::{Branches, is_block, is_first};
use super::calls::{answers_with_a_result, called};
use super::krate::krate_span;
use crate::syntax::{is_among, is_named, place_of};
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Ident, Macro, Path, Stmt, parse_quote_spanned};

pub(super) struct Desugarer<'a> {
    pub(super) krate: &'a Path,
    pub(super) handle: &'a Ident,
    pub(super) parts: &'a [Path],
    /// Whether to record the calls of failed parts and branching macros.
    pub(super) records_failures: bool,
    /// The [`place_of`] of each `undo` whose step the graph does not name.
    pub(super) unnamed_undos: &'a [String],
    pub(super) changed: bool,
}

impl Desugarer<'_> {
    fn branch(&mut self, block: &mut Block) {
        if let Some(Stmt::Expr(last, None)) = block.stmts.last_mut()
            && matches!(&*last, Expr::Await(wait) if answers_with_a_result(wait, self.handle).is_some())
        {
            *last = parse_quote_spanned!(last.span()=> ::core::result::Result::Ok(#last?));
            self.changed = true;
        }
        self.visit_block_mut(block);
    }

    fn is_compound(&self, expr: &Expr) -> bool {
        let Expr::Await(wait) = expr else { return false };
        match &*wait.base {
            Expr::Macro(call) => !is_block(&call.mac) && Branches::of(&call.mac, &self.handle.to_string()).is_some(),
            _ => called(wait).is_some_and(|(path, _)| is_among(path, self.parts)),
        }
    }
}

impl VisitMut for Desugarer<'_> {
    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        if let Stmt::Expr(dropped, Some(_)) = &*statement
            && matches!(dropped, Expr::Await(wait) if answers_with_a_result(wait, self.handle).is_some())
        {
            *statement = parse_quote_spanned!(dropped.span()=> let _ = #dropped;);
            self.changed = true;
        }
        visit_mut::visit_stmt_mut(self, statement);
    }

    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        // A compound that is followed by `?` has its error propagated, so visit only its children and do not record it.
        if let Expr::Try(attempt) = expr {
            return visit_mut::visit_expr_mut(self, &mut attempt.expr);
        }
        let is_recorded = self.records_failures && self.is_compound(expr);
        visit_mut::visit_expr_mut(self, expr);
        if is_recorded {
            let krate = krate_span(self.krate, expr.span());
            let handle = self.handle;
            *expr = parse_quote_spanned!(expr.span()=> #krate::__private::Compound::begin(#handle).end(#expr));
            self.changed = true;
        }
    }

    fn visit_expr_call_mut(&mut self, call: &mut syn::ExprCall) {
        visit_mut::visit_expr_call_mut(self, call);
        if call.args.len() == 2
            && is_named(&call.func, &["undo"])
            && self.unnamed_undos.contains(&place_of(&call.func.to_token_stream()))
        {
            let evidence = &call.args[1];
            let at = call.args[1].span();
            let krate = krate_span(self.krate, at);
            call.args[1] = parse_quote_spanned!(at=> #krate::__private::generated::Undone(#evidence).checked());
            self.changed = true;
        }
    }

    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        let Some(Ok(mut branches)) = Branches::of(mac, &self.handle.to_string()) else { return };
        let before = std::mem::take(&mut self.changed);
        branches.blocks_mut().iter_mut().for_each(|block| self.branch(block));
        if let (Branches::Join(blocks), true) = (&branches, is_first(mac)) {
            let end = |block: &Block| block.stmts.last().map_or_else(|| block.span(), Spanned::span);
            let handle = mac.tokens.clone().into_iter().next();
            let checks = blocks.iter().map(|block| quote_spanned!(end(block)=> __branch => __branch.same_type() =>));
            mac.tokens = quote!(@each_of #handle, #(#checks #blocks),*);
            self.changed = true;
        } else if self.changed {
            branches.write_into(mac);
        }
        self.changed |= before;
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}
