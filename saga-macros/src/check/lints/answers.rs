//! Lints for ignored results: a dropped refusal, and an *answer* (a value that may mean "no") that the body treats as
//! approval without checking it. Also compares waits and timeouts with the saga's deadline.

use super::callees::Callees;
use super::rejections::Rejections;
use super::syntax::{is_none, is_variant, is_wildcard_in};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, PartFacts, answers_with_a_result, branch_blocks, names, step_called};
use crate::syntax::{
    MacroKind, as_ident, as_int, as_tried_await, ends_in, is_call_of, is_named, is_one_of, last_ident, mentions,
    tail_expr,
};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote};
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, ExprCall, ExprMatch, ExprMethodCall, Ident, Macro, Pat, Path, Stmt};

/// Runs the lints on a body. `deadline` is in microseconds. Returns the facts needed to lint a part's callers.
pub(super) fn check(
    callees: Callees<'_>,
    handle: &Ident,
    body: &Block,
    deadline: Option<u64>,
    errors: &mut Errors,
) -> PartFacts {
    let mut finder = Finder {
        callees,
        handle,
        deadline,
        compared: Vec::new(),
        results: HashMap::new(),
        answers: HashMap::new(),
        facts: PartFacts::default(),
        errors,
    };
    finder.visit_block(body);
    finder.facts
}

/// To save compile time, step timeouts are only compared with deadlines up to this length. Longer timeouts are rare.
const LONGEST_ATTEMPT_MICROS: u64 = 3_600_000_000;

struct Finder<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    deadline: Option<u64>,
    /// The steps whose `timeout` has been compared with the deadline.
    compared: Vec<Path>,
    /// For each variable that holds a result, the `.await` that produced it.
    results: HashMap<String, ExprAwait>,
    /// For each variable that holds a part's return value, a constant expression that is true if it is an answer.
    answers: HashMap<String, TokenStream>,
    facts: PartFacts,
    errors: &'a mut Errors,
}

impl Finder<'_> {
    /// Warns if a wait of this duration cannot end before the deadline.
    fn check_wait(&mut self, duration: &Expr) {
        self.facts.longest_wait = self.facts.longest_wait.max(micros(duration).unwrap_or(0));
        if let Some(deadline) = self.deadline
            && micros(duration).is_some_and(|micros| micros >= deadline)
        {
            self.errors.warn(duration.span(), messages::OUTLASTS_THE_DEADLINE);
        }
    }

    /// Warns if one attempt of a step, or a wait in a part, may last until the deadline. Only a declared `timeout`
    /// counts, not the default.
    fn check_timeout(&mut self, step: &Path) {
        let Some(deadline) = self.deadline.filter(|_| !self.compared.contains(step)) else { return };
        self.compared.push(step.clone());
        let krate = self.callees.krate;
        if self.callees.is_part(step) {
            let lasts = quote!(<#step as #krate::__private::Part>::LONGEST_WAIT >= #deadline);
            self.errors.warn_if(step.span(), &lasts, messages::PART_OUTLASTS_THE_DEADLINE);
        }
        if deadline <= LONGEST_ATTEMPT_MICROS {
            let (timeout, deadline) = (self.callees.declared_timeout(step), u128::from(deadline));
            self.errors.warn_if(step.span(), &quote!(#timeout >= #deadline), messages::ATTEMPT_OUTLASTS_THE_DEADLINE);
        }
    }

    /// Returns the `.await` that produced a result, looking through variables and references.
    fn awaited(&self, result: &Expr) -> Option<ExprAwait> {
        match result {
            Expr::Await(wait) => Some(wait.clone()),
            Expr::Path(name) => self.results.get(&name.path.get_ident()?.to_string()).cloned(),
            Expr::Reference(inner) => self.awaited(&inner.expr),
            _ => None,
        }
    }

    /// Returns a constant expression that is true if the value is an answer. Recognizes only waits and parts.
    fn is_answer(&self, value: &Expr) -> Option<TokenStream> {
        match value {
            _ if let Some(wait) = as_tried_await(value) => {
                let (part, _) = step_called(wait, self.handle).filter(|(part, _)| self.callees.is_part(part))?;
                self.callees.gives_an_answer(part)
            }
            Expr::Path(name) if let Some(answer) = self.answers.get(&name.path.get_ident()?.to_string()) => {
                Some(answer.clone())
            }
            _ => signal_limit(&self.awaited(value)?).map(|_| quote!(true)),
        }
    }

    /// Warns if the error path `failed` calls the same step again, although the failed call may have taken effect.
    fn check_retry(&mut self, result: &Expr, failed: &TokenStream) {
        let Some(wait) = self.awaited(result) else { return };
        if let Some((step, _)) = step_called(&wait, self.handle)
            && let Some(name) = last_ident(step).filter(|name| mentions(failed.clone(), &name.to_string()))
        {
            let twice = self.callees.may_be_there_twice(step);
            self.errors.warn_if(name.span(), &twice, messages::sent_again(name));
        }
    }

    /// Warns about answers that are only logged or counted.
    fn check_unused_answers(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            let Stmt::Local(local) = statement else { continue };
            let (Pat::Ident(name), Some(init)) = (&local.pat, &local.init) else { continue };
            let counted = self.is_answer_list(&init.expr).then(|| (quote!(true), messages::ONLY_COUNTED));
            let logged = || self.is_answer(&init.expr).map(|is_answer| (is_answer, messages::ANSWER_ONLY_LOGGED));
            let Some((is_answer, warning)) = counted.or_else(logged) else { continue };
            let mut uses = Uses { name: &name.ident, logged: false, used: false };
            block.stmts[number + 1..].iter().for_each(|statement| uses.visit_stmt(statement));
            if uses.logged && !uses.used {
                self.errors.warn_if(name.ident.span(), &is_answer, warning);
            }
        }
    }

    /// Returns whether a value is an `all!` that yields one answer for each item.
    fn is_answer_list(&self, value: &Expr) -> bool {
        let Some(Expr::Macro(all)) = as_tried_await(value).map(|wait| &*wait.base) else { return false };
        matches!(Branches::of(&all.mac, &self.handle.to_string()), Some(Ok(Branches::All { branch, .. })) if gives_an_answer(&branch))
    }

    /// Warns if `value` is a wait for a signal that may be a rejection. Called where the body checks only whether the
    /// signal arrived.
    fn check_unread_signal(&mut self, value: &Expr, at: Span) {
        if let Expr::Await(wait) = value
            && let Some(limit) = signal_limit(wait)
        {
            self.errors.warn_if(at, &self.callees.may_say_no(limit), messages::SIGNAL_UNREAD);
        }
    }

    /// Warns about a pattern that matches a specific error of a `retriable` step. Such a step never returns `Err`.
    fn check_unreachable_error(&mut self, wait: &Expr, pat: &Pat) {
        if let Expr::Await(wait) = wait
            && let Some((step, _)) = step_called(wait, self.handle)
            && is_one_error_of_several(pat)
            && !self.callees.is_part(step)
        {
            let can_fail = self.callees.can_fail(step);
            self.errors.warn_if(pat.span(), &quote!(!#can_fail), messages::NEVER_FAILS);
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        if let Stmt::Expr(Expr::Await(wait), Some(_)) = statement
            && let Some(limit) = signal_limit(wait)
        {
            let is_answer = self.callees.wait_gives_an_answer(limit);
            self.errors.warn_if(limit.method.span(), &is_answer, messages::ANSWER_DROPPED);
        }
        if let Stmt::Expr(Expr::Await(wait), Some(_)) = statement
            && let Some(step) = answers_with_a_result(wait, self.handle)
        {
            match step_called(wait, self.handle) {
                Some((path, _)) => {
                    let can_fail = self.callees.can_fail(path);
                    self.errors.warn_if(step.span(), &can_fail, messages::refusal_dropped(step));
                    if !self.callees.is_part(path) {
                        self.errors.warn_if(step.span(), &quote!(!#can_fail), messages::RETRIABLE_DROPPED);
                    }
                }
                None => self.errors.warn(step.span(), messages::refusal_dropped(step)),
            }
        }
        visit::visit_stmt(self, statement);
    }

    fn visit_expr_let(&mut self, binding: &syn::ExprLet) {
        if ignores_the_value(&binding.pat) {
            self.check_unread_signal(&binding.expr, binding.pat.span());
        }
        visit::visit_expr_let(self, binding);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        if let Some(init) = local.init.as_ref().filter(|_| ignores_the_value(&local.pat)) {
            self.check_unread_signal(&init.expr, local.pat.span());
        }
        visit::visit_local(self, local);
        let awaited = local.init.as_ref().and_then(|init| base_of(&init.expr));
        let answer =
            local.init.as_ref().filter(|init| matches!((&local.pat, &*init.expr), (Pat::Ident(_), Expr::Try(_))));
        let answer = answer.and_then(|init| self.is_answer(&init.expr));
        for name in names(&local.pat) {
            self.answers.remove(&name);
            self.answers.extend(answer.clone().map(|is_answer| (name.clone(), is_answer)));
            match awaited {
                Some(wait) if matches!(local.pat, Pat::Ident(_)) => self.results.insert(name, wait.clone()),
                _ => self.results.remove(&name),
            };
        }
    }

    fn visit_block(&mut self, block: &Block) {
        self.check_unused_answers(block);
        visit::visit_block(self, block);
        for (number, statement) in block.stmts.iter().enumerate() {
            let answer = match statement {
                Stmt::Expr(Expr::If(branch), _) if let Expr::Let(binding) = &*branch.cond => {
                    self.is_answer(&binding.expr)
                }
                Stmt::Expr(Expr::Match(branch), _) => self.is_answer(&branch.expr),
                _ => None,
            };
            let mut rejections = Rejections {
                callees: self.callees,
                handle: self.handle,
                rest: &block.stmts[number + 1..],
                errors: self.errors,
            };
            self.facts.ignores_a_rejection.extend(match answer {
                Some(is_answer) => rejections.answer(statement, &is_answer),
                None => rejections.part(statement),
            });
        }
    }

    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        if let Some((step, _)) = step_called(wait, self.handle) {
            self.check_timeout(step);
        }
        visit::visit_expr_await(self, wait);
    }

    fn visit_expr_match(&mut self, branch: &ExprMatch) {
        if let Some(arm) = branch.arms.iter().find(|arm| is_one_error_of_several(&arm.pat)) {
            self.check_unreachable_error(&branch.expr, &arm.pat);
        }
        if let Some(arm) = branch.arms.iter().find(|arm| is_variant(&arm.pat, "Err")) {
            self.check_retry(&branch.expr, &arm.body.to_token_stream());
        }
        visit::visit_expr_match(self, branch);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        branch_blocks(mac, self.handle).iter().for_each(|block| self.visit_block(block));
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        if is_named(&call.func, &["sleep"])
            && let Some(duration) = call.args.get(1)
        {
            self.check_wait(duration);
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        if call.method == "within"
            && is_signal(&call.receiver)
            && let Some(duration) = call.args.first()
        {
            self.check_wait(duration);
        }
        if call.method == "is_some" || call.method == "is_none" {
            self.check_unread_signal(&call.receiver, call.method.span());
        }
        if is_one_of(&call.method, &["or", "and", "unwrap_or", "map_or", "ok_or"])
            && call.args.iter().any(|argument| mentions(argument, "await"))
            && matches!(&*call.receiver, Expr::Await(_))
        {
            self.errors.warn(call.method.span(), messages::runs_both(&call.method));
        }
        if call.method == "or"
            && let (Expr::Path(_), Some(other @ Expr::Path(_))) = (&*call.receiver, call.args.first())
            && let (Some(_), Some(other)) = (self.awaited(&call.receiver), self.awaited(other))
            && let Some((step, _)) = step_called(&other, self.handle)
        {
            let matters = self.callees.has_an_effect(step);
            self.errors.warn_if(call.method.span(), &matters, messages::runs_both(&call.method));
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_if(&mut self, branch: &syn::ExprIf) {
        let then = || Some(branch.then_branch.to_token_stream());
        let otherwise = || branch.else_branch.as_ref().map(|(_, otherwise)| otherwise.to_token_stream());
        let tested = match &*branch.cond {
            Expr::MethodCall(call) if call.method == "is_err" => Some(&call.receiver).zip(then()),
            Expr::MethodCall(call) if call.method == "is_ok" => Some(&call.receiver).zip(otherwise()),
            Expr::Let(binding) if is_variant(&binding.pat, "Err") => Some(&binding.expr).zip(then()),
            Expr::Let(binding) => Some(&binding.expr).zip(otherwise()),
            _ => None,
        };
        if let Some((result, failed)) = tested {
            self.check_retry(result, &failed);
        }
        if let Expr::Let(binding) = &*branch.cond
            && let Expr::Await(wait) = &*binding.expr
            && let Some((path, _)) = step_called(wait, self.handle)
            && let Some(step) = last_ident(path)
            && is_one_error_of_several(&binding.pat)
        {
            self.check_unreachable_error(&binding.expr, &binding.pat);
            let matters = self.callees.has_an_effect_and_can_fail(path);
            self.errors.warn_if(binding.pat.span(), &matters, messages::other_errors_ignored(step));
        }
        visit::visit_expr_if(self, branch);
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

/// Records whether a variable is logged or counted, and whether it has any other use.
struct Uses<'a> {
    name: &'a Ident,
    logged: bool,
    used: bool,
}

/// Matches a branch such as `{ Ok(signal::<Vote>(cx).within(days(2)).await) }`.
fn gives_an_answer(branch: &Block) -> bool {
    let Some(Expr::Call(ok)) = tail_expr(branch) else { return false };
    matches!(ok.args.first(), Some(Expr::Await(wait)) if signal_limit(wait).is_some())
}

/// Matches `signal::<Vote>(cx)`, with or without `.matching(..)` or `.any()`.
fn is_signal(expr: &Expr) -> bool {
    match expr {
        Expr::MethodCall(which) if which.method == "matching" || which.method == "any" => is_signal(&which.receiver),
        _ => is_call_of(expr, "signal"),
    }
}

/// Returns the call of `within` in `signal::<Vote>(cx).within(days(2)).await`.
fn signal_limit(wait: &ExprAwait) -> Option<&ExprMethodCall> {
    let Expr::MethodCall(limit) = &*wait.base else { return None };
    is_signal(&limit.receiver).then_some(limit)
}

impl Visit<'_> for Uses<'_> {
    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        let counts = call.method == "len" || call.method == "is_empty";
        if counts && as_ident(&call.receiver) == Some(self.name) {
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
        if named && MacroKind::of(mac).is_output() {
            self.logged = true;
        } else {
            self.used |= named;
        }
    }
}

/// Returns the `.await` at the start of a chain of `map` and `map_err` calls.
fn base_of(expr: &Expr) -> Option<&ExprAwait> {
    match expr {
        Expr::Await(wait) => Some(wait),
        Expr::MethodCall(call) if is_one_of(&call.method, &["map", "map_err"]) => base_of(&call.receiver),
        _ => None,
    }
}

/// Matches `None` and `Some(_)`.
fn ignores_the_value(pat: &Pat) -> bool {
    is_none(pat) || is_wildcard_in(pat, "Some")
}

/// Matches a pattern for only some errors, such as `Err(StepError::Failed(reason))`.
fn is_one_error_of_several(pat: &Pat) -> bool {
    match pat {
        Pat::TupleStruct(err) if ends_in(&err.path, &["Err"]) => {
            !matches!(err.elems.first(), None | Some(Pat::Ident(_) | Pat::Wild(_) | Pat::Rest(_)))
        }
        _ => false,
    }
}

/// Evaluates a literal duration such as `days(3)`, in microseconds.
fn micros(duration: &Expr) -> Option<u64> {
    let Expr::Call(call) = duration else { return None };
    let unit = [("days", 86_400_000_000), ("hours", 3_600_000_000), ("minutes", 60_000_000), ("seconds", 1_000_000)];
    let (_, unit) = unit.into_iter().find(|(name, _)| is_named(&call.func, &[name]))?;
    as_int(call.args.first()?)?.base10_parse::<u64>().ok()?.checked_mul(unit)
}
