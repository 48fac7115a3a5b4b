//! Finds the calls whose output a body never uses. An operator may skip such a step.

use super::branches::branch_blocks;
use super::calls::{before_or_duplicate, plain, step_called};
use super::saga::SagaModel;
use crate::errors::Errors;
use crate::messages;
use crate::syntax::is_one_of;
use syn::visit::{self, Visit};
use syn::{Expr, ExprLet, ExprMatch, ExprMethodCall, Ident, Macro, Pat, Path, Stmt};

impl SagaModel {
    /// Returns the path indices of the steps of which no call hands its evidence to any code. Examples are
    /// `step(cx).await?;`, `step(cx).await.is_ok()` and `if let Err(error) = step(cx).await`.
    pub(crate) fn steps_with_ignored_output(&self) -> Vec<usize> {
        let dropped = self.dropped_calls();
        let mut steps = Vec::new();
        for (index, path) in self.graph.paths.iter().enumerate() {
            let calls = self.graph.sites().filter(|(_, site)| site.is_step() && site.path == index).count();
            let dropped_calls = dropped.iter().filter(|call| call.callee == *path).count();
            if calls > 0 && dropped_calls == calls {
                steps.push(index);
            }
        }
        steps
    }

    /// Rejects `redeem(cx).or_duplicate().await.is_ok()`, which would let every customer win the one coupon.
    pub(super) fn reject_duplicates_as_successes(&self, errors: &mut Errors) {
        for call in self.dropped_calls() {
            if call.takes_duplicate_for_success {
                errors.at(&call.callee, messages::DUPLICATE_AS_SUCCESS);
            }
        }
    }

    fn dropped_calls(&self) -> Vec<DroppedCall> {
        let (Some(body), Some(handle)) = (&self.body, &self.handle) else { return Vec::new() };
        let mut dropped = DroppedCalls { handle, calls: Vec::new() };
        dropped.visit_block(body);
        dropped.calls
    }
}

/// A call of a step whose evidence no code can see.
struct DroppedCall {
    callee: Path,
    /// Whether the body tests for the outer `Ok` of `.or_duplicate()`, and drops the `Result` in it.
    takes_duplicate_for_success: bool,
}

/// The value of a step's call.
struct CallValue<'a> {
    callee: &'a Path,
    /// The number of `Result`s around the evidence: one after `.await`, two with `.or_duplicate()`, and one less for
    /// each `?`.
    results: usize,
}

struct DroppedCalls<'a> {
    handle: &'a Ident,
    calls: Vec<DroppedCall>,
}

impl DroppedCalls<'_> {
    fn value_of<'e>(&self, expr: &'e Expr) -> Option<CallValue<'e>> {
        match plain(expr) {
            Expr::Await(wait) => {
                let (callee, _) = step_called(wait, self.handle)?;
                let results = if before_or_duplicate(wait).is_some() { 2 } else { 1 };
                Some(CallValue { callee, results })
            }
            Expr::Try(attempt) => {
                let value = self.result_of(&attempt.expr)?;
                Some(CallValue { results: value.results - 1, ..value })
            }
            Expr::MethodCall(call) if is_one_of(&call.method, &["map_err", "inspect_err"]) => {
                self.result_of(&call.receiver)
            }
            _ => None,
        }
    }

    /// Like `value_of`, but not for bare evidence, whose methods are those of the output.
    fn result_of<'e>(&self, expr: &'e Expr) -> Option<CallValue<'e>> {
        self.value_of(expr).filter(|value| value.results > 0)
    }

    fn record(&mut self, value: &CallValue<'_>, tests_for_ok: bool) {
        let takes_duplicate_for_success = tests_for_ok && value.results == 2;
        self.calls.push(DroppedCall { callee: value.callee.clone(), takes_duplicate_for_success });
    }

    /// Records the call in `expr`, unless one of the patterns that it is matched against binds its evidence.
    fn record_match(&mut self, expr: &Expr, patterns: &[&Pat]) {
        if let Some(value) = self.value_of(expr)
            && patterns.iter().all(|pattern| drops_evidence(pattern, value.results))
        {
            self.record(&value, patterns.iter().copied().any(is_any_ok));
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

/// Returns whether the pattern is `Ok(_)`.
fn is_any_ok(pattern: &Pat) -> bool {
    let Pat::TupleStruct(variant) = pattern else { return false };
    variant.path.is_ident("Ok") && matches!(variant.elems.first(), Some(Pat::Wild(_) | Pat::Rest(_)))
}

impl Visit<'_> for DroppedCalls<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(dropped, Some(_)) if let Some(value) = self.value_of(dropped) => self.record(&value, false),
            Stmt::Local(local) if let Some(init) = &local.init => self.record_match(&init.expr, &[&local.pat]),
            _ => {}
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_expr_let(&mut self, test: &ExprLet) {
        self.record_match(&test.expr, &[&test.pat]);
        visit::visit_expr_let(self, test);
    }

    fn visit_expr_match(&mut self, test: &ExprMatch) {
        self.record_match(&test.expr, &Vec::from_iter(test.arms.iter().map(|arm| &arm.pat)));
        visit::visit_expr_match(self, test);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if is_one_of(&call.method, &["is_ok", "is_err"])
            && let Some(value) = self.result_of(&call.receiver)
        {
            self.record(&value, true);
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
