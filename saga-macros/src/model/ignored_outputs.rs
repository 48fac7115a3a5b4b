//! Finds the calls whose output a body never uses. An operator may skip such a step.

use super::branches::branch_blocks;
use super::call_values::CallValue;
use super::saga::SagaModel;
use crate::syntax::is_one_of;
use syn::visit::{self, Visit};
use syn::{Expr, ExprLet, ExprMatch, ExprMethodCall, Ident, Macro, Pat, Path, Stmt};

impl SagaModel {
    /// Returns the path indices of the steps of which no call hands its evidence to any code. Examples are
    /// `step(cx).await?;`, `step(cx).await.is_ok()` and `if let Err(error) = step(cx).await`.
    pub(crate) fn steps_with_ignored_output(&self) -> Vec<usize> {
        let (Some(body), Some(handle)) = (&self.body, &self.handle) else { return Vec::new() };
        let mut dropped = DroppedCalls { handle, callees: Vec::new() };
        dropped.visit_block(body);

        let mut steps = Vec::new();
        for (index, path) in self.graph.paths.iter().enumerate() {
            let calls = self.graph.sites().filter(|(_, site)| site.is_step() && site.path == index).count();
            let dropped_calls = dropped.callees.iter().filter(|callee| *callee == path).count();
            if calls > 0 && dropped_calls == calls {
                steps.push(index);
            }
        }
        steps
    }
}

/// Collects the calls whose evidence no code can see.
struct DroppedCalls<'a> {
    handle: &'a Ident,
    callees: Vec<Path>,
}

impl DroppedCalls<'_> {
    /// Records the call in `expr`, unless one of the patterns that it is matched against binds its evidence.
    fn record(&mut self, expr: &Expr, patterns: &[&Pat]) {
        if let Some(value) = CallValue::of(expr)
            && patterns.iter().all(|pattern| drops_evidence(pattern, value.results))
        {
            self.callees.push(value.callee.clone());
        }
    }
}

/// Returns whether the pattern leaves out the evidence that this many `Result`s surround.
fn drops_evidence(pattern: &Pat, results: usize) -> bool {
    match pattern {
        Pat::Wild(_) | Pat::Rest(_) => true,
        Pat::Guard(guarded) => drops_evidence(&guarded.pat, results),
        Pat::Or(or) => or.cases.iter().all(|case| drops_evidence(case, results)),
        Pat::TupleStruct(variant) if results > 0 && variant.path.is_ident("Ok") => {
            variant.elems.iter().all(|inner| drops_evidence(inner, results - 1))
        }
        Pat::TupleStruct(variant) => results > 0 && variant.path.is_ident("Err"),
        _ => false,
    }
}

impl Visit<'_> for DroppedCalls<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(dropped, Some(_)) => self.record(dropped, &[]),
            Stmt::Local(local) if let Some(init) = &local.init => self.record(&init.expr, &[&local.pat]),
            _ => {}
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_expr_let(&mut self, test: &ExprLet) {
        self.record(&test.expr, &[&test.pat]);
        visit::visit_expr_let(self, test);
    }

    fn visit_expr_match(&mut self, test: &ExprMatch) {
        self.record(&test.expr, &Vec::from_iter(test.arms.iter().map(|arm| &arm.pat)));
        visit::visit_expr_match(self, test);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if is_one_of(&call.method, &["is_ok", "is_err"])
            && let Some(value) = CallValue::of_result(&call.receiver)
        {
            self.callees.push(value.callee.clone());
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
