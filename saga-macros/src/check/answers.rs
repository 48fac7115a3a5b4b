//! What a body makes of answers: of a wait whose silence counts as a yes, or that outlasts the saga, and of a step that may be refused.
//!
//! Only warns.

use super::answered::{Steps, ends_in};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, answers_with_a_result, child_called, mentions, names, step_called};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, ExprCall, ExprMatch, ExprMethodCall, Ident, Lit, Macro, Pat, Path, Stmt};

/// Warns of answers that are hardly meant as they are written. `deadline`: that of the saga, in microseconds.
pub(super) fn check(krate: &Path, handle: &Ident, body: &Block, deadline: Option<u64>, errors: &mut Errors) {
    Finder { krate, handle, deadline, timed: Vec::new(), results: HashMap::new(), errors }.visit_block(body);
}

/// Hardly a step is given more time for one attempt. With a later deadline, the compiler need not compare each step with it.
const LONGEST_ATTEMPT_MICROS: u64 = 3_600_000_000;

struct Finder<'a> {
    krate: &'a Path,
    handle: &'a Ident,
    deadline: Option<u64>,
    /// The steps whose `timeout` was compared with the deadline.
    timed: Vec<Path>,
    /// What was awaited, by the variable that holds its result.
    results: HashMap<String, ExprAwait>,
    errors: &'a mut Errors,
}

impl Finder<'_> {
    /// A wait that cannot end before the saga has to.
    fn lasts(&mut self, span: &Expr) {
        if let Some(deadline) = self.deadline
            && micros(span).is_some_and(|micros| micros >= deadline)
        {
            self.errors.warn(span.span(), messages::OUTLASTS_THE_DEADLINE);
        }
    }

    /// A step whose one attempt may take as long as the saga. Where it does not say how long, the default is no promise.
    fn attempt_lasts(&mut self, step: &Path) {
        let short = self.deadline.filter(|deadline| *deadline <= LONGEST_ATTEMPT_MICROS);
        let Some(deadline) = short.map(u128::from).filter(|_| !self.timed.contains(step)) else { return };
        self.timed.push(step.clone());
        let krate = self.krate;
        let lasts = quote!({
            let timeout = <#step as #krate::Step>::CONTRACT.timeout.as_micros();
            timeout >= #deadline && timeout != #krate::contract::DEFAULT_TIMEOUT.as_micros()
        });
        self.errors.warn_if(step.span(), &lasts, messages::ATTEMPT_OUTLASTS_THE_DEADLINE);
    }

    /// What was awaited for a result: here, or where its variable was bound.
    fn awaited(&self, result: &Expr) -> Option<ExprAwait> {
        match result {
            Expr::Await(wait) => Some(wait.clone()),
            Expr::Path(name) => self.results.get(&name.path.get_ident()?.to_string()).cloned(),
            Expr::Reference(inner) => self.awaited(&inner.expr),
            _ => None,
        }
    }

    /// A step that is called again where it failed, although its effect may be there; or steps side by side, of which only one failed.
    fn sent_again(&mut self, result: &Expr, failed: &TokenStream) {
        let Some(wait) = self.awaited(result) else { return };
        let is_named =
            |step: &Path| step.segments.last().is_some_and(|last| mentions(failed.clone(), &last.ident.to_string()));
        if let Expr::Macro(side_by_side) = &*wait.base {
            let mut steps = Steps { handle: self.handle, found: Vec::new() };
            if let Some(Ok(branches)) = Branches::of(&side_by_side.mac, &self.handle.to_string())
                && !branches.race(&side_by_side.mac)
            {
                branches.blocks().iter().for_each(|block| steps.visit_block(block));
            }
            let again = failed.to_string();
            if let Some((step, _)) = steps.found.iter().find(|(_, call)| again.contains(call))
                && let Some(name) = step.segments.last().map(|last| &last.ident)
            {
                let matters = super::has_an_effect(self.krate, step);
                self.errors.warn_if(side_by_side.mac.path.span(), &matters, &messages::all_done_again(name));
            }
        } else if let Some((step, _)) = step_called(&wait, self.handle).filter(|(step, _)| is_named(step))
            && let Some(name) = step.segments.last().map(|last| &last.ident)
        {
            let twice = super::may_be_there_twice(self.krate, step);
            self.errors.warn_if(name.span(), &twice, &messages::sent_again(name));
        }
    }

    /// Answers that are only written to a log, or only counted.
    fn only_logged(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            let Stmt::Local(local) = statement else { continue };
            let (Pat::Ident(name), Some(init)) = (&local.pat, &local.init) else { continue };
            let Some(words) = self.answers(&init.expr) else { continue };
            let mut uses = Uses { name: &name.ident, logged: false, used: false };
            block.stmts[number + 1..].iter().for_each(|statement| uses.visit_stmt(statement));
            if uses.logged && !uses.used {
                self.errors.warn(name.ident.span(), words);
            }
        }
    }

    /// What to say of the answers in a value if nobody looks at them; nothing if there are none.
    fn answers(&self, value: &Expr) -> Option<&'static str> {
        match value {
            Expr::Await(wait) => is_wait(wait).then_some(messages::ANSWER_ONLY_LOGGED),
            Expr::Try(attempt) => {
                let Expr::Await(wait) = &*attempt.expr else { return None };
                let Expr::Macro(all) = &*wait.base else { return None };
                match Branches::of(&all.mac, &self.handle.to_string()) {
                    Some(Ok(Branches::All { branch, .. })) => {
                        gives_an_answer(&branch).then_some(messages::ONLY_COUNTED)
                    }
                    _ => None,
                }
            }
            _ => None,
        }
    }

    /// An error of a step that is picked out, although a `retriable` step gives none.
    fn never_fails(&mut self, wait: &Expr, pat: &Pat) {
        if let Expr::Await(wait) = wait
            && let Some((step, _)) = step_called(wait, self.handle)
            && is_one_error_of_several(pat)
        {
            let krate = self.krate;
            let retriable = quote!(<#step as #krate::Step>::CONTRACT.retriable);
            self.errors.warn_if(pat.span(), &retriable, messages::NEVER_FAILS);
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        if let Stmt::Expr(Expr::Await(wait), Some(_)) = statement
            && let Expr::MethodCall(limit) = &*wait.base
            && (limit.method == "within" || limit.method == "until")
            && is_signal(&limit.receiver)
        {
            self.errors.warn(limit.method.span(), messages::ANSWER_DROPPED);
        }
        if let Stmt::Expr(Expr::Await(wait), Some(_)) = statement
            && let Some(step) = answers_with_a_result(wait, self.handle)
        {
            match step_called(wait, self.handle) {
                Some((path, _)) => {
                    let krate = self.krate;
                    let retriable = quote!(<#path as #krate::Step>::CONTRACT.retriable);
                    self.errors.warn_if(step.span(), &quote!(!#retriable), &messages::refusal_dropped(step));
                    self.errors.warn_if(step.span(), &retriable, messages::RETRIABLE_DROPPED);
                }
                None => self.errors.warn(step.span(), &messages::refusal_dropped(step)),
            }
        }
        if let Stmt::Expr(Expr::Try(attempt), Some(_)) = statement
            && let Expr::Await(wait) = &*attempt.expr
            && let Some((saga, name)) = child_called(wait).filter(|(_, name)| super::is_question(name))
        {
            let krate = self.krate;
            let yes_or_no = super::yes_or_no(krate, &quote!(<#saga as #krate::SagaType>::Output));
            self.errors.warn_if(name.span(), &yes_or_no, &messages::yes_or_no_of_a_child_dropped(name));
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        visit::visit_local(self, local);
        let awaited = local.init.as_ref().and_then(|init| base_of(&init.expr));
        for name in names(&local.pat) {
            match awaited {
                Some(wait) if matches!(local.pat, Pat::Ident(_)) => self.results.insert(name, wait.clone()),
                _ => self.results.remove(&name),
            };
        }
    }

    fn visit_block(&mut self, block: &Block) {
        self.only_logged(block);
        visit::visit_block(self, block);
        for (number, statement) in block.stmts.iter().enumerate() {
            let answer = match statement {
                Stmt::Expr(Expr::If(choice), _) => match &*choice.cond {
                    Expr::Let(form) => &*form.expr,
                    _ => continue,
                },
                Stmt::Expr(Expr::Match(choice), _) => &*choice.expr,
                _ => continue,
            };
            if self.awaited(answer).is_some_and(|wait| is_wait(&wait)) {
                super::passed::check(self.krate, self.handle, statement, &block.stmts[number + 1..], self.errors);
            }
        }
    }

    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        if let Some((step, _)) = step_called(wait, self.handle) {
            self.attempt_lasts(step);
        }
        visit::visit_expr_await(self, wait);
    }

    fn visit_expr_match(&mut self, choice: &ExprMatch) {
        if let Some(arm) = choice.arms.iter().find(|arm| is_one_error_of_several(&arm.pat)) {
            self.never_fails(&choice.expr, &arm.pat);
        }
        if let Some(arm) = choice.arms.iter().find(|arm| is_err(&arm.pat)) {
            self.sent_again(&choice.expr, &arm.body.to_token_stream());
        }
        visit::visit_expr_match(self, choice);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        if let Some(Ok(branches)) = Branches::of(mac, &self.handle.to_string()) {
            branches.blocks().iter().for_each(|block| self.visit_block(block));
        }
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        if ends_in(&call.func, "sleep")
            && let Some(span) = call.args.get(1)
        {
            self.lasts(span);
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if call.method == "within"
            && is_signal(&call.receiver)
            && let Some(span) = call.args.first()
        {
            self.lasts(span);
        }
        if ["or", "and", "unwrap_or", "map_or", "ok_or"].iter().any(|name| call.method == name)
            && call.args.iter().any(|argument| mentions(argument.to_token_stream(), "await"))
            && matches!(&*call.receiver, Expr::Await(_))
        {
            self.errors.warn(call.method.span(), &messages::runs_both(&call.method));
        }
        if call.method == "or"
            && let (Expr::Path(_), Some(other @ Expr::Path(_))) = (&*call.receiver, call.args.first())
            && let (Some(_), Some(other)) = (self.awaited(&call.receiver), self.awaited(other))
            && let Some((step, _)) = step_called(&other, self.handle)
        {
            let matters = super::has_an_effect(self.krate, step);
            self.errors.warn_if(call.method.span(), &matters, &messages::runs_both(&call.method));
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_if(&mut self, choice: &syn::ExprIf) {
        match &*choice.cond {
            Expr::MethodCall(call) if call.method == "is_err" => {
                self.sent_again(&call.receiver, &choice.then_branch.to_token_stream());
            }
            Expr::Let(form) if is_err(&form.pat) => {
                self.sent_again(&form.expr, &choice.then_branch.to_token_stream());
            }
            _ => {}
        }
        if let Expr::Let(form) = &*choice.cond
            && let Expr::Await(wait) = &*form.expr
            && let Some((path, _)) = step_called(wait, self.handle)
            && let Some(step) = path.segments.last().map(|last| &last.ident)
            && is_one_error_of_several(&form.pat)
        {
            self.never_fails(&form.expr, &form.pat);
            let matters = super::has_an_effect(self.krate, path);
            self.errors.warn_if(form.pat.span(), &matters, &messages::other_errors_pass(step));
        }
        visit::visit_expr_if(self, choice);
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

/// What is done with a variable.
struct Uses<'a> {
    name: &'a Ident,
    logged: bool,
    used: bool,
}

/// `{ Ok(signal::<Vote>(cx).within(days(2)).await) }`.
fn gives_an_answer(branch: &Block) -> bool {
    matches!(branch.stmts.last(), Some(Stmt::Expr(Expr::Call(ok), None))
        if matches!(ok.args.first(), Some(Expr::Await(wait)) if is_wait(wait)))
}

/// `signal::<Vote>(cx)`, also where it says which one: `signal::<Vote>(cx).matching(&voter)`.
fn is_signal(expr: &Expr) -> bool {
    match expr {
        Expr::MethodCall(which) if which.method == "matching" || which.method == "any" => is_signal(&which.receiver),
        _ => is_call_of(expr, "signal"),
    }
}

/// `signal::<Vote>(cx).within(days(2)).await`.
pub(super) fn is_wait(wait: &ExprAwait) -> bool {
    matches!(&*wait.base, Expr::MethodCall(limit) if is_signal(&limit.receiver))
}

impl Visit<'_> for Uses<'_> {
    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        let counts = call.method == "len" || call.method == "is_empty";
        if counts && matches!(&*call.receiver, Expr::Path(path) if path.path.is_ident(self.name)) {
            self.logged = true;
        } else {
            visit::visit_expr_method_call(self, call);
        }
    }
    fn visit_ident(&mut self, name: &Ident) {
        self.used |= name == self.name;
    }
    fn visit_macro(&mut self, mac: &Macro) {
        let text = mac.tokens.to_string();
        let named = mentions(mac.tokens.clone(), &self.name.to_string()) || text.contains(&format!("{{{}", self.name));
        if named && super::macros::is_log(mac) {
            self.logged = true;
        } else {
            self.used |= named;
        }
    }
}

/// What is awaited, if methods of its result are all that is behind it: `charge(cx, 900).await.map(..)`.
fn base_of(expr: &Expr) -> Option<&ExprAwait> {
    match expr {
        Expr::Await(wait) => Some(wait),
        Expr::MethodCall(call) if ["map", "map_err"].iter().any(|name| call.method == name) => base_of(&call.receiver),
        _ => None,
    }
}

fn is_err(pat: &Pat) -> bool {
    matches!(pat, Pat::TupleStruct(err) if err.path.is_ident("Err"))
}

/// `Err(StepError::Failed(why))`: others do not match.
fn is_one_error_of_several(pat: &Pat) -> bool {
    match pat {
        Pat::TupleStruct(err) if err.path.segments.last().is_some_and(|last| last.ident == "Err") => {
            !matches!(err.elems.first(), None | Some(Pat::Ident(_) | Pat::Wild(_) | Pat::Rest(_)))
        }
        _ => false,
    }
}

fn is_call_of(expr: &Expr, name: &str) -> bool {
    matches!(expr, Expr::Call(call) if ends_in(&call.func, name))
}

/// A time that is written out: `days(3)`.
fn micros(span: &Expr) -> Option<u64> {
    let Expr::Call(call) = span else { return None };
    let unit = [("days", 86_400_000_000), ("hours", 3_600_000_000), ("minutes", 60_000_000), ("seconds", 1_000_000)];
    let (_, unit) = unit.into_iter().find(|(name, _)| ends_in(&call.func, name))?;
    match call.args.first()? {
        Expr::Lit(number) => match &number.lit {
            Lit::Int(number) => number.base10_parse::<u64>().ok()?.checked_mul(unit),
            _ => None,
        },
        _ => None,
    }
}
