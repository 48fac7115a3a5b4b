//! Finds the steps whose output a body never uses. An operator may skip such a step.

use super::branches::branch_blocks;
use super::calls::{plain, step_called};
use super::saga::SagaModel;
use syn::visit::{self, Visit};
use syn::{Expr, Ident, Macro, Pat, Path, Stmt};

impl SagaModel {
    /// Returns the path indices of the steps of which every call is a statement that drops the evidence, such as
    /// `step(cx).await?;` or `let _ = step(cx).await;`.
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

struct DroppedCalls<'a> {
    handle: &'a Ident,
    /// One path for each call.
    callees: Vec<Path>,
}

impl DroppedCalls<'_> {
    /// Records the call whose evidence is in the value of `dropped`, if no code can have seen that evidence.
    fn record(&mut self, dropped: &Expr) {
        match plain(dropped) {
            Expr::Try(attempt) => self.record(&attempt.expr),
            Expr::MethodCall(call) if call.method == "map_err" => self.record(&call.receiver),
            Expr::Await(wait) => self.callees.extend(step_called(wait, self.handle).map(|(path, _)| path.clone())),
            _ => {}
        }
    }
}

impl Visit<'_> for DroppedCalls<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(dropped, Some(_)) => self.record(dropped),
            Stmt::Local(local) if let (Pat::Wild(_), Some(init)) = (&local.pat, &local.init) => self.record(&init.expr),
            _ => {}
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        for block in branch_blocks(mac, self.handle) {
            self.visit_block(&block);
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
