//! Rejects a test of only the outer `Result` of `.or_duplicate()`. With `redeem(cx).or_duplicate().await.is_ok()`, every
//! customer would win the one coupon.

use super::branches::branch_blocks;
use super::call_values::CallValue;
use super::saga::SagaModel;
use crate::errors::Errors;
use crate::messages;
use crate::syntax::is_one_of;
use syn::visit::{self, Visit};
use syn::{Expr, ExprLet, ExprMatch, ExprMethodCall, Ident, Local, Macro, Pat};

impl SagaModel {
    pub(super) fn reject_duplicates_as_successes(&self, errors: &mut Errors) {
        if let (Some(body), Some(handle)) = (&self.body, &self.handle) {
            Tests { handle, errors }.visit_block(body);
        }
    }
}

struct Tests<'a> {
    handle: &'a Ident,
    errors: &'a mut Errors,
}

impl Tests<'_> {
    fn reject_outer_result(&mut self, tested: &Expr) {
        if let Some(value) = CallValue::of(tested)
            && value.is_ok_for_duplicate()
        {
            self.errors.at(value.callee, messages::DUPLICATE_AS_SUCCESS);
        }
    }

    /// `Ok(_)` is fine beside an arm such as `Ok(Err(_))`, which tells a duplicate from a success.
    fn check_patterns(&mut self, tested: &Expr, patterns: &[&Pat]) {
        let inner = Vec::from_iter(patterns.iter().flat_map(|pattern| inside_ok(pattern)));
        let ignores_inner_result = inner.iter().all(|pattern| matches!(pattern, Pat::Wild(_) | Pat::Rest(_)));
        if !inner.is_empty() && ignores_inner_result {
            self.reject_outer_result(tested);
        }
    }
}

/// Returns the `inner` of each `Ok(inner)` that the pattern offers.
fn inside_ok(pattern: &Pat) -> Vec<&Pat> {
    match pattern {
        Pat::Guard(guarded) => inside_ok(&guarded.pat),
        Pat::Or(or) => or.cases.iter().flat_map(inside_ok).collect(),
        Pat::TupleStruct(variant) if variant.path.is_ident("Ok") => variant.elems.iter().collect(),
        _ => Vec::new(),
    }
}

impl Visit<'_> for Tests<'_> {
    fn visit_local(&mut self, local: &Local) {
        if let Some(init) = &local.init {
            self.check_patterns(&init.expr, &[&local.pat]);
        }
        visit::visit_local(self, local);
    }

    fn visit_expr_let(&mut self, test: &ExprLet) {
        self.check_patterns(&test.expr, &[&test.pat]);
        visit::visit_expr_let(self, test);
    }

    fn visit_expr_match(&mut self, test: &ExprMatch) {
        self.check_patterns(&test.expr, &Vec::from_iter(test.arms.iter().map(|arm| &arm.pat)));
        visit::visit_expr_match(self, test);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if is_one_of(&call.method, &["is_ok", "is_err"]) {
            self.reject_outer_result(&call.receiver);
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        for block in branch_blocks(mac, self.handle) {
            self.visit_block(&block);
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
