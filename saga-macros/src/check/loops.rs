//! Loops that call a step again: those that ask without a pause until the journal is full, and those that go on as if the last turn had been done.
//!
//! Only warns.

use super::answered::is_one_answer_of_several;
use super::callees::Callees;
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, child_called, mentions, names, step_called};
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, ExprCall, Ident, Macro, Pat, Stmt};

/// Warns of loops that are hardly meant as they are written.
pub(super) fn check(callees: Callees<'_>, handle: &Ident, body: &Block, errors: &mut Errors) {
    Finder { callees, handle, errors }.visit_block(body);
}

struct Finder<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    errors: &'a mut Errors,
}

impl Finder<'_> {
    /// A loop that only asks, each time the same.
    fn asks_at_once(&mut self, turns: &TokenStream, waits: &[ExprAwait]) {
        let [wait] = waits else { return };
        let Some((step, call)) = step_called(wait, self.handle) else { return };
        if asks_the_same(turns, call, self.handle) {
            let harmless = self.callees.only_reads(step);
            self.errors.warn_if(step.span(), &harmless, messages::ASKS_AT_ONCE);
        }
    }

    /// `if step(cx, ..).await.is_ok() { break; }`, or `Ok(_) => break`: behind the loop, nobody knows whether it was.
    fn forgets(&mut self, statement: &Stmt) {
        let Stmt::Expr(expr, _) = statement else { return };
        let wait = match expr {
            Expr::If(choice) if only_breaks(&choice.then_branch) && stays(choice) => match &*choice.cond {
                Expr::MethodCall(call) if call.method == "is_ok" => &*call.receiver,
                Expr::Let(form) if keeps_nothing(&form.pat) => &*form.expr,
                _ => return,
            },
            Expr::Match(choice) => {
                let leaves = |arm: &syn::Arm| keeps_nothing(&arm.pat) && matches!(&*arm.body, Expr::Break(_));
                if !choice.arms.iter().any(leaves) {
                    return;
                }
                &*choice.expr
            }
            _ => return,
        };
        if let Expr::Await(wait) = wait {
            self.last_was_refused(wait);
        }
    }

    fn last_was_refused(&mut self, wait: &ExprAwait) {
        if let Some((_, saga)) = child_called(wait) {
            self.errors.warn(saga.span(), messages::last_turn_refused(saga));
        }
        let Some((path, _)) = step_called(wait, self.handle) else { return };
        if let Some(step) = path.segments.last().map(|last| &last.ident) {
            self.errors.warn_if(
                step.span(),
                &self.callees.has_an_effect_and_can_fail(path),
                messages::last_turn_refused(step),
            );
        }
    }

    /// `while charge(cx, 900).await.is_err() && tries < 3 { .. }`, or a loop with a `break` for either end: nothing behind it asks how it ended.
    fn ends_refused(&mut self, turns: &Expr, behind: &[Stmt]) {
        let (body, cond) = match turns {
            Expr::While(turns) => (&turns.body, Some(&*turns.cond)),
            Expr::Loop(turns) => (&turns.body, None),
            _ => return,
        };
        let is_told =
            counted(body).iter().any(|name| behind.iter().any(|statement| mentions(statement.to_token_stream(), name)));
        if is_told {
            return;
        }
        let leaves_otherwise = cond.is_some_and(|cond| !mentions(cond.to_token_stream(), "true"))
            || body.stmts.iter().filter(|statement| mentions(statement.to_token_stream(), "break")).count() > 1;
        if leaves_otherwise {
            body.stmts.iter().for_each(|statement| self.ends_without_a_yes(statement));
        }
        if mentions(body.to_token_stream(), "return") {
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
                    self.last_was_refused(wait);
                }
            }
        }
        if leaves_otherwise {
            body.stmts.iter().for_each(|statement| self.forgets(statement));
        }
    }

    /// A loop that is left on a yes, and goes on behind its last turn all the same: `if *is_paid(cx).await? { break; }`, or
    /// `match signal::<Answer>(cx).within(..).await { Some(Answer::Yes) => break, None => {}, .. }`.
    fn ends_without_a_yes(&mut self, statement: &Stmt) {
        match statement {
            Stmt::Expr(Expr::If(choice), _) if only_breaks(&choice.then_branch) && stays(choice) => match &*choice.cond
            {
                Expr::Let(form) if is_one_answer_of_several(&form.pat) => {
                    self.may_time_out(&form.expr, form.pat.span())
                }
                Expr::Unary(yes)
                    if matches!(yes.op, syn::UnOp::Deref(_))
                        && let Some(step) = self.tried_callee(&yes.expr) =>
                {
                    self.errors.warn(step.span(), messages::LAST_TURN_SAID_NO);
                }
                answer if let Some(part) = self.tried_callee(answer) => {
                    self.errors.warn(part.span(), messages::LAST_TURN_SAID_NO)
                }
                _ => {}
            },
            Stmt::Expr(Expr::Match(choice), _) => {
                let breaks = choice.arms.iter().any(|arm| matches!(&*arm.body, Expr::Break(out) if out.expr.is_none()));
                let silent =
                    choice.arms.iter().find(|arm| matches!(&arm.pat, Pat::Ident(none) if none.ident == "None"));
                if let Some(silent) = silent.filter(|arm| breaks && !leaves(&arm.body)) {
                    self.may_time_out(&choice.expr, silent.pat.span());
                }
            }
            _ => {}
        }
    }

    /// The step or part in `callee(cx, ..).await?`.
    fn tried_callee<'e>(&self, expr: &'e Expr) -> Option<&'e syn::Path> {
        let Expr::Try(attempt) = expr else { return None };
        let Expr::Await(wait) = &*attempt.expr else { return None };
        step_called(wait, self.handle).map(|(callee, _)| callee)
    }

    /// Warns if the value is that of a wait with a limit, or of a part that returns one.
    fn may_time_out(&mut self, value: &Expr, at: proc_macro2::Span) {
        let krate = self.callees.krate;
        if matches!(value, Expr::Await(wait) if matches!(&*wait.base, Expr::MethodCall(limit) if limit.method == "within"))
        {
            self.errors.warn(at, messages::LAST_TURN_WAS_SILENT);
        } else if let Some(part) = self.tried_callee(value).filter(|part| self.callees.is_part(part)) {
            let waits = quote::quote!(<#part as #krate::__private::Part>::SUMMARY.awaits_a_signal);
            self.errors.warn_if(at, &waits, messages::LAST_TURN_WAS_SILENT);
        }
    }

    /// `for _ in 0..3 { if let Ok(slot) = reserve(cx, 1).await { found = Some(slot); } }`: each turn does the same again, also after it was done.
    fn goes_on_when_done(&mut self, turns: &syn::ExprForLoop, statement: &Stmt) {
        let Some(Tried { wait, .. }) = tried(statement) else { return };
        let Some((path, call)) = step_called(wait, self.handle) else { return };
        let of_this_turn = names(&turns.pat);
        let given = call.args.to_token_stream();
        let leaves = ["break", "continue", "return"].iter().any(|word| mentions(turns.body.to_token_stream(), word));
        if leaves || of_this_turn.iter().any(|name| mentions(given.clone(), name)) {
            return;
        }
        if let Some(step) = path.segments.last().map(|last| &last.ident) {
            self.errors.warn_if(step.span(), &self.callees.has_an_effect(path), messages::done_again(step));
        }
    }

    /// `if text(cx, phone).await.is_ok() { return Ok(()); }`: where it fails, the next turn sends it again.
    fn sent_again(&mut self, turns: &TokenStream, statement: &Stmt) {
        let Some(Tried { wait, done }) = tried(statement) else { return };
        if ["break", "return"].iter().any(|word| mentions(done.clone(), word)) {
            self.warn_of_a_second_one(turns, wait);
        }
    }

    fn warn_of_a_second_one(&mut self, turns: &TokenStream, wait: &ExprAwait) {
        let Some((path, call)) = step_called(wait, self.handle) else { return };
        if let Some(step) = path.segments.last().map(|last| &last.ident)
            && asks_the_same(turns, call, self.handle)
        {
            self.errors.warn_if(step.span(), &self.callees.may_be_there_twice(path), messages::sent_again(step));
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            if let Stmt::Expr(turns, _) = statement {
                self.ends_refused(turns, &block.stmts[number + 1..]);
            }
        }
        visit::visit_block(self, block);
    }

    fn visit_expr_loop(&mut self, turns: &syn::ExprLoop) {
        let tokens = turns.to_token_stream();
        self.asks_at_once(&tokens, &waits_in(&turns.body));
        turns.body.stmts.iter().for_each(|statement| self.sent_again(&tokens, statement));
        visit::visit_expr_loop(self, turns);
    }

    fn visit_expr_while(&mut self, turns: &syn::ExprWhile) {
        let mut waits = Waits::default();
        waits.visit_expr_while(turns);
        let tokens = turns.to_token_stream();
        self.asks_at_once(&tokens, &waits.0);
        turns.body.stmts.iter().for_each(|statement| self.sent_again(&tokens, statement));
        let refused = match &*turns.cond {
            Expr::MethodCall(call) if call.method == "is_err" => Some(&*call.receiver),
            Expr::Let(form) if is(&form.pat, "Err") => Some(&*form.expr),
            _ => None,
        };
        if let Some(Expr::Await(wait)) = refused {
            self.warn_of_a_second_one(&tokens, wait);
        }
        visit::visit_expr_while(self, turns);
    }

    fn visit_expr_for_loop(&mut self, turns: &syn::ExprForLoop) {
        if !mentions(turns.body.to_token_stream(), "return") {
            turns.body.stmts.iter().for_each(|statement| self.forgets(statement));
        }
        turns.body.stmts.iter().for_each(|statement| self.ends_without_a_yes(statement));
        turns.body.stmts.iter().for_each(|statement| self.goes_on_when_done(turns, statement));
        let tokens = turns.to_token_stream();
        turns.body.stmts.iter().for_each(|statement| self.sent_again(&tokens, statement));
        visit::visit_expr_for_loop(self, turns);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        if let Some(Ok(branches)) = Branches::of(mac, &self.handle.to_string()) {
            branches.blocks().iter().for_each(|block| self.visit_block(block));
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

/// What a loop counts or sets.
fn counted(body: &Block) -> Vec<String> {
    struct Finder(Vec<String>);
    impl Visit<'_> for Finder {
        fn visit_expr(&mut self, expr: &Expr) {
            let set = match expr {
                Expr::Assign(assign) => Some(&assign.left),
                Expr::Binary(both) if matches!(both.op, syn::BinOp::AddAssign(_) | syn::BinOp::SubAssign(_)) => {
                    Some(&both.left)
                }
                _ => None,
            };
            if let Some(set) = set {
                names_in(set.to_token_stream(), &mut self.0);
            }
            visit::visit_expr(self, expr);
        }
    }
    let mut finder = Finder(Vec::new());
    finder.visit_block(body);
    finder.0
}

#[derive(Default)]
struct Waits(Vec<ExprAwait>);

impl Visit<'_> for Waits {
    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        self.0.push(wait.clone());
        visit::visit_expr_await(self, wait);
    }
}

fn waits_in(block: &Block) -> Vec<ExprAwait> {
    let mut waits = Waits::default();
    waits.visit_block(block);
    waits.0
}

/// Whether a call in a loop takes nothing that the loop may change: what it takes is named nowhere else in it.
fn asks_the_same(turns: &TokenStream, call: &ExprCall, handle: &Ident) -> bool {
    let mut given = Vec::new();
    call.args.iter().for_each(|argument| names_in(argument.to_token_stream(), &mut given));
    let mut all = Vec::new();
    names_in(turns.clone(), &mut all);
    let count = |names: &[String], name: &String| names.iter().filter(|other| *other == name).count();
    given.iter().all(|name| handle == name || count(&all, name) == count(&given, name))
}

fn names_in(tokens: TokenStream, names: &mut Vec<String>) {
    for tree in tokens {
        match tree {
            TokenTree::Ident(name) => names.push(name.to_string()),
            TokenTree::Group(group) => names_in(group.stream(), names),
            _ => {}
        }
    }
}

fn leaves(expr: &Expr) -> bool {
    ["return", "break"].iter().any(|word| mentions(expr.to_token_stream(), word))
}

/// Whether the loop goes on where the condition does not hold.
fn stays(choice: &syn::ExprIf) -> bool {
    choice.else_branch.as_ref().is_none_or(|(_, otherwise)| !leaves(otherwise))
}

fn only_breaks(block: &Block) -> bool {
    matches!(block.stmts.as_slice(), [Stmt::Expr(Expr::Break(out), _)] if out.expr.is_none())
}

fn is(pat: &Pat, variant: &str) -> bool {
    matches!(pat, Pat::TupleStruct(result) if result.path.is_ident(variant))
}

/// A step whose result a statement looks at, and what it does where that is `Ok`.
struct Tried<'a> {
    wait: &'a ExprAwait,
    done: TokenStream,
}

/// `if step(cx, ..).await.is_ok() { .. }`, `if let Ok(..) = step(cx, ..).await { .. }`, or a `match`.
fn tried(statement: &Stmt) -> Option<Tried<'_>> {
    let Stmt::Expr(expr, _) = statement else { return None };
    let (value, done) = match expr {
        Expr::If(choice) => match &*choice.cond {
            Expr::MethodCall(call) if call.method == "is_ok" => (&*call.receiver, choice.then_branch.to_token_stream()),
            Expr::Let(form) if is(&form.pat, "Ok") => (&*form.expr, choice.then_branch.to_token_stream()),
            _ => return None,
        },
        Expr::Match(choice) => {
            let done = choice.arms.iter().find(|arm| is(&arm.pat, "Ok"))?;
            (&*choice.expr, done.body.to_token_stream())
        }
        _ => return None,
    };
    match value {
        Expr::Await(wait) => Some(Tried { wait, done }),
        _ => None,
    }
}

/// `Ok(_)`.
fn keeps_nothing(pat: &Pat) -> bool {
    matches!(pat, Pat::TupleStruct(ok) if ok.path.is_ident("Ok") && matches!(ok.elems.first(), Some(Pat::Wild(_))))
}
