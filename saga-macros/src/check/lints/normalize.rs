//! Rewrites a two-armed `match` with a catch-all arm as `if let`, so that the lints treat both forms alike.

use super::callees::is_predicate;
use super::syntax::is_wildcard_in;
use crate::model::{Branches, called, cover, names};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Arm, Block, Expr, ExprIf, ExprMatch, Ident, Macro, Pat, parse_quote};

pub(super) fn normalized(body: &Block, handle: &str) -> Block {
    let mut body = body.clone();
    Normalizer { handle }.visit_block_mut(&mut body);
    body
}

struct Normalizer<'a> {
    handle: &'a str,
}

impl VisitMut for Normalizer<'_> {
    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        visit_mut::visit_expr_mut(self, expr);
        if let Expr::Match(choice) = &*expr
            && let Some(mut normal) = as_if_let(choice)
        {
            rewrite_result_test(&mut normal);
            *expr = Expr::If(normal);
        }
    }

    fn visit_expr_if_mut(&mut self, choice: &mut ExprIf) {
        visit_mut::visit_expr_if_mut(self, choice);
        rewrite_result_test(choice);
    }

    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        if let Some(Ok(mut branches)) = Branches::of(mac, self.handle) {
            branches.blocks_mut().iter_mut().for_each(|block| self.visit_block_mut(block));
            branches.write_into(mac);
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}

/// Rewrites `if let Ok(_) = is_solvent(cx).await` as `if is_solvent(cx).await.is_ok()`.
fn rewrite_result_test(choice: &mut ExprIf) {
    if let Expr::Let(binding) = &*choice.cond
        && let (Pat::TupleStruct(ok), Expr::Await(wait)) = (&*binding.pat, &*binding.expr)
        && (is_wildcard_in(&binding.pat, "Ok") || is_wildcard_in(&binding.pat, "Err"))
        && called(wait).and_then(|(step, _)| step.segments.last()).is_some_and(|step| is_predicate(&step.ident))
    {
        let method = Ident::new(if ok.path.is_ident("Ok") { "is_ok" } else { "is_err" }, ok.path.span());
        *choice.cond = parse_quote!(#wait.#method());
    }
}

fn as_if_let(choice: &ExprMatch) -> Option<ExprIf> {
    let [one, other] = &choice.arms[..] else { return None };
    // In `Ok(_) => {}, Err(_) => ..`, the second arm becomes the condition.
    let (first, rest) = match (is_catch_all(one, other, true), is_catch_all(other, one, false)) {
        (true, true) if is_empty(&one.body) => (other, one),
        (_, true) => (one, other),
        (true, false) => (other, one),
        (false, false) => return None,
    };
    let (pat, then, otherwise) = (&first.pat, block(&first.body), block(&rest.body));
    let mut normal: ExprIf = match is_empty(&rest.body) {
        true => parse_quote!(if let #pat = () #then),
        false => parse_quote!(if let #pat = () #then else #otherwise),
    };
    let Expr::Let(binding) = &mut *normal.cond else { return None };
    binding.expr = choice.expr.clone();
    Some(normal)
}

/// Returns whether an arm binds nothing, and matches exactly the values that `other` does not.
fn is_catch_all(arm: &Arm, other: &Arm, comes_first: bool) -> bool {
    let (own, theirs) = (cover(&arm.pat), cover(&other.pat));
    let is_plain = |arm: &Arm| arm.attrs.is_empty() && !matches!(arm.pat, Pat::Guard(_) | Pat::Or(_));
    let is_opposite = own.all_ok && !own.err && theirs.all_err && !theirs.ok
        || own.all_err && !own.ok && theirs.all_ok && !theirs.err;
    let binds_nothing = names(&arm.pat).iter().all(|name| name == "None");
    is_plain(arm)
        && is_plain(other)
        && binds_nothing
        && (is_opposite || !comes_first && matches!(arm.pat, Pat::Wild(_)))
}

fn is_empty(body: &Expr) -> bool {
    matches!(body, Expr::Block(block) if block.block.stmts.is_empty())
        || matches!(body, Expr::Tuple(unit) if unit.elems.is_empty())
}

fn block(body: &Expr) -> Block {
    match body {
        Expr::Block(block) if block.label.is_none() => block.block.clone(),
        value => parse_quote!({ #value }),
    }
}
