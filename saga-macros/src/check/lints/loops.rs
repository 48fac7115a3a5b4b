//! Lints for loops: polling without a delay, repeating an effect, and continuing after the last iteration has failed.

use super::callees::Callees;
use super::syntax::{is_none, is_one_answer_of_several, is_variant, is_wildcard_in};
use crate::errors::Errors;
use crate::messages;
use crate::model::{branch_blocks, child_called, names, step_called};
use crate::syntax::{Nodes, as_tried_await, last_ident, mentions, mentions_any, words};
use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, ExprCall, Ident, Macro, Stmt};

pub(super) fn check(callees: Callees<'_>, handle: &Ident, body: &Block, errors: &mut Errors) {
    Finder { callees, handle, errors }.visit_block(body);
}

struct Finder<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    errors: &'a mut Errors,
}

impl Finder<'_> {
    /// Warns about a loop whose only `.await` is the same `read_only` call in every iteration.
    fn check_busy_loop(&mut self, loop_expr: &TokenStream, nodes: Nodes<'_>) {
        let waits: Vec<_> = nodes.exprs.into_iter().filter(|expr| matches!(expr, Expr::Await(_))).collect();
        let [Expr::Await(wait)] = waits[..] else { return };
        let Some((step, call)) = step_called(wait, self.handle) else { return };
        if has_invariant_arguments(loop_expr, call, self.handle) {
            let only_polls = self.callees.only_reads(step);
            self.errors.warn_if(step.span(), &only_polls, messages::POLLS_WITHOUT_DELAY);
        }
    }

    /// Warns about `if step(cx, ..).await.is_ok() { break; }` and `Ok(_) => break`. The code after the loop cannot tell
    /// whether the step has succeeded.
    fn check_break_on_success(&mut self, statement: &Stmt) {
        let Stmt::Expr(expr, _) = statement else { return };
        let breaks_on_success = |arm: &syn::Arm| is_wildcard_in(&arm.pat, "Ok") && matches!(&*arm.body, Expr::Break(_));
        let wait = match expr {
            Expr::If(branch) if only_breaks(&branch.then_branch) && continues_otherwise(branch) => {
                match &*branch.cond {
                    Expr::MethodCall(call) if call.method == "is_ok" => &*call.receiver,
                    Expr::Let(binding) if is_wildcard_in(&binding.pat, "Ok") => &*binding.expr,
                    _ => return,
                }
            }
            Expr::Match(branch) if branch.arms.iter().any(breaks_on_success) => &*branch.expr,
            _ => return,
        };
        if let Expr::Await(wait) = wait {
            self.warn_last_refused(wait);
        }
    }

    fn warn_last_refused(&mut self, wait: &ExprAwait) {
        if let Some((_, saga)) = child_called(wait) {
            self.errors.warn(saga.span(), messages::last_iteration_refused(saga));
        }
        let Some((path, _)) = step_called(wait, self.handle) else { return };
        if let Some(step) = last_ident(path) {
            let matters = self.callees.has_an_effect_and_can_fail(path);
            self.errors.warn_if(step.span(), &matters, messages::last_iteration_refused(step));
        }
    }

    /// Warns about a loop that can end in success or failure, if the statements `after` it do not check which one
    /// happened. An example is `while charge(cx, 900).await.is_err() && tries < 3`.
    fn check_exit(&mut self, loop_expr: &Expr, after: &[Stmt]) {
        let (body, cond) = match loop_expr {
            Expr::While(loop_expr) => (&loop_expr.body, Some(&*loop_expr.cond)),
            Expr::Loop(loop_expr) => (&loop_expr.body, None),
            _ => return,
        };
        let is_checked = |name: &String| after.iter().any(|statement| mentions(statement, name));
        if assigned_variables(body).iter().any(is_checked) {
            return;
        }
        let leaves_otherwise = cond.is_some_and(|cond| !mentions(cond, "true"))
            || body.stmts.iter().filter(|statement| mentions(statement, "break")).count() > 1;
        if leaves_otherwise {
            body.stmts.iter().for_each(|statement| self.check_break_on_approval(statement));
        }
        if mentions(body, "return") {
            return;
        }
        if let Some(Expr::Binary(both)) = cond
            && matches!(both.op, syn::BinOp::And(_))
        {
            for side in [&both.left, &both.right] {
                if let Expr::MethodCall(call) = &**side
                    && call.method == "is_err"
                    && let Expr::Await(wait) = &*call.receiver
                {
                    self.warn_last_refused(wait);
                }
            }
        }
        if leaves_otherwise {
            body.stmts.iter().for_each(|statement| self.check_break_on_success(statement));
        }
    }

    /// Warns about a loop that breaks on approval, but also reaches the code after it without any approval. Examples
    /// are `if *is_paid(cx).await? { break; }`, and a `match` on a signal with
    /// `Some(Answer::Yes) => break, None => {}`.
    fn check_break_on_approval(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(Expr::If(branch), _) if only_breaks(&branch.then_branch) && continues_otherwise(branch) => {
                match &*branch.cond {
                    Expr::Let(binding) if is_one_answer_of_several(&binding.pat) => {
                        self.may_time_out(&binding.expr, binding.pat.span())
                    }
                    Expr::Unary(yes)
                        if matches!(yes.op, syn::UnOp::Deref(_))
                            && let Some(step) = self.tried_callee(&yes.expr) =>
                    {
                        self.errors.warn(step.span(), messages::LAST_ITERATION_REJECTED);
                    }
                    answer if let Some(part) = self.tried_callee(answer) => {
                        self.errors.warn(part.span(), messages::LAST_ITERATION_REJECTED)
                    }
                    _ => {}
                }
            }
            Stmt::Expr(Expr::Match(branch), _) => {
                let breaks = branch.arms.iter().any(|arm| matches!(&*arm.body, Expr::Break(out) if out.expr.is_none()));
                let timeout_arm = branch.arms.iter().find(|arm| is_none(&arm.pat));
                if let Some(timeout_arm) = timeout_arm.filter(|arm| breaks && !leaves(&arm.body)) {
                    self.may_time_out(&branch.expr, timeout_arm.pat.span());
                }
            }
            _ => {}
        }
    }

    /// Returns the step or part in `callee(cx, ..).await?`.
    fn tried_callee<'e>(&self, expr: &'e Expr) -> Option<&'e syn::Path> {
        step_called(as_tried_await(expr)?, self.handle).map(|(callee, _)| callee)
    }

    /// Warns if the value comes from a wait with a timeout, or from a part that waits for a signal.
    fn may_time_out(&mut self, value: &Expr, at: proc_macro2::Span) {
        let krate = self.callees.krate;
        if matches!(value, Expr::Await(wait) if matches!(&*wait.base, Expr::MethodCall(limit) if limit.method == "within"))
        {
            self.errors.warn(at, messages::LAST_ITERATION_TIMED_OUT);
        } else if let Some(part) = self.tried_callee(value).filter(|part| self.callees.is_part(part)) {
            let waits = quote::quote!(<#part as #krate::__private::Part>::SUMMARY.awaits_a_signal);
            self.errors.warn_if(at, &waits, messages::LAST_ITERATION_TIMED_OUT);
        }
    }

    /// Warns about a loop that repeats a call after it has succeeded, as in `for _ in 0..3 { if let Ok(slot) =
    /// reserve(cx, 1).await { found = Some(slot); } }`.
    fn check_repeat_after_success(&mut self, loop_expr: &syn::ExprForLoop, statement: &Stmt) {
        let Some(TestedCall { wait, .. }) = tested_call(statement) else { return };
        let Some((path, call)) = step_called(wait, self.handle) else { return };
        let loop_variables = names(&loop_expr.pat);
        let arguments = call.args.to_token_stream();
        let leaves = mentions_any(&loop_expr.body, &["break", "continue", "return"]);
        if leaves || loop_variables.iter().any(|name| mentions(arguments.clone(), name)) {
            return;
        }
        if let Some(step) = last_ident(path) {
            self.errors.warn_if(step.span(), &self.callees.has_an_effect(path), messages::repeated_after_success(step));
        }
    }

    /// Warns about a retry such as `if text(cx, phone).await.is_ok() { return Ok(()); }`, if the failed call may have
    /// taken effect.
    fn check_retry(&mut self, loop_expr: &TokenStream, statement: &Stmt) {
        let Some(TestedCall { wait, on_success }) = tested_call(statement) else { return };
        if mentions_any(on_success.clone(), &["break", "return"]) {
            self.warn_repeated_effect(loop_expr, wait);
        }
    }

    fn warn_repeated_effect(&mut self, loop_expr: &TokenStream, wait: &ExprAwait) {
        let Some((path, call)) = step_called(wait, self.handle) else { return };
        if let Some(step) = last_ident(path)
            && has_invariant_arguments(loop_expr, call, self.handle)
        {
            self.errors.warn_if(step.span(), &self.callees.may_be_there_twice(path), messages::sent_again(step));
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (index, statement) in block.stmts.iter().enumerate() {
            if let Stmt::Expr(loop_expr, _) = statement {
                self.check_exit(loop_expr, &block.stmts[index + 1..]);
            }
        }
        visit::visit_block(self, block);
    }

    fn visit_expr_loop(&mut self, loop_expr: &syn::ExprLoop) {
        let tokens = loop_expr.to_token_stream();
        self.check_busy_loop(&tokens, Nodes::in_block(&loop_expr.body));
        loop_expr.body.stmts.iter().for_each(|statement| self.check_retry(&tokens, statement));
        visit::visit_expr_loop(self, loop_expr);
    }

    fn visit_expr_while(&mut self, loop_expr: &syn::ExprWhile) {
        let tokens = loop_expr.to_token_stream();
        self.check_busy_loop(&tokens, Nodes::in_expr(&Expr::While(loop_expr.clone())));
        loop_expr.body.stmts.iter().for_each(|statement| self.check_retry(&tokens, statement));
        let refused = match &*loop_expr.cond {
            Expr::MethodCall(call) if call.method == "is_err" => Some(&*call.receiver),
            Expr::Let(binding) if is_variant(&binding.pat, "Err") => Some(&*binding.expr),
            _ => None,
        };
        if let Some(Expr::Await(wait)) = refused {
            self.warn_repeated_effect(&tokens, wait);
        }
        visit::visit_expr_while(self, loop_expr);
    }

    fn visit_expr_for_loop(&mut self, loop_expr: &syn::ExprForLoop) {
        if !mentions(&loop_expr.body, "return") {
            loop_expr.body.stmts.iter().for_each(|statement| self.check_break_on_success(statement));
        }
        loop_expr.body.stmts.iter().for_each(|statement| self.check_break_on_approval(statement));
        loop_expr.body.stmts.iter().for_each(|statement| self.check_repeat_after_success(loop_expr, statement));
        let tokens = loop_expr.to_token_stream();
        loop_expr.body.stmts.iter().for_each(|statement| self.check_retry(&tokens, statement));
        visit::visit_expr_for_loop(self, loop_expr);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

fn assigned_variables(body: &Block) -> Vec<String> {
    let assigned = Nodes::in_block(body).exprs.into_iter().filter_map(|expr| match expr {
        Expr::Assign(assign) => Some(&assign.left),
        Expr::Binary(both) if matches!(both.op, syn::BinOp::AddAssign(_) | syn::BinOp::SubAssign(_)) => {
            Some(&both.left)
        }
        _ => None,
    });
    assigned.flat_map(words).collect()
}

/// Returns whether the arguments of a call are loop-invariant, that is, mentioned nowhere else in the loop.
fn has_invariant_arguments(loop_expr: &TokenStream, call: &ExprCall, handle: &Ident) -> bool {
    let (arguments, all) = (words(&call.args), words(loop_expr.clone()));
    let count = |names: &[String], name: &String| names.iter().filter(|other| *other == name).count();
    arguments.iter().all(|name| handle == name || count(&all, name) == count(&arguments, name))
}

fn leaves(expr: &Expr) -> bool {
    mentions_any(expr, &["return", "break"])
}

/// Returns whether the loop continues when the condition is false.
fn continues_otherwise(branch: &syn::ExprIf) -> bool {
    branch.else_branch.as_ref().is_none_or(|(_, otherwise)| !leaves(otherwise))
}

fn only_breaks(block: &Block) -> bool {
    matches!(block.stmts.as_slice(), [Stmt::Expr(Expr::Break(out), _)] if out.expr.is_none())
}

/// A call whose result is tested, and the code that runs if it is `Ok`.
struct TestedCall<'a> {
    wait: &'a ExprAwait,
    on_success: TokenStream,
}

/// Matches `if step(cx, ..).await.is_ok() { .. }`, `if let Ok(..) = step(cx, ..).await { .. }`, or the equivalent
/// `match`.
fn tested_call(statement: &Stmt) -> Option<TestedCall<'_>> {
    let Stmt::Expr(expr, _) = statement else { return None };
    let (value, on_success) = match expr {
        Expr::If(branch) => match &*branch.cond {
            Expr::MethodCall(call) if call.method == "is_ok" => (&*call.receiver, branch.then_branch.to_token_stream()),
            Expr::Let(binding) if is_variant(&binding.pat, "Ok") => {
                (&*binding.expr, branch.then_branch.to_token_stream())
            }
            _ => return None,
        },
        Expr::Match(branch) => {
            let on_success = branch.arms.iter().find(|arm| is_variant(&arm.pat, "Ok"))?;
            (&*branch.expr, on_success.body.to_token_stream())
        }
        _ => return None,
    };
    match value {
        Expr::Await(wait) => Some(TestedCall { wait, on_success }),
        _ => None,
    }
}
