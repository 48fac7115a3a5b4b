//! What a body makes of answers: of a wait whose silence counts as a yes, or that outlasts the saga, and of a step that may be refused.
//!
//! Only warns.

use super::answered::ends_in;
use super::callees::Callees;
use super::passed::Passed;
use crate::errors::Errors;
use crate::messages;
use crate::model::{Branches, PartFacts, answers_with_a_result, mentions, names, step_called};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote};
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, ExprCall, ExprMatch, ExprMethodCall, Ident, Lit, Macro, Pat, Path, Stmt};

/// Warns of answers that are hardly meant as they are written. `deadline`: that of the saga, in microseconds. Returns
/// what the callers of a part need for the same warnings.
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
        timed: Vec::new(),
        results: HashMap::new(),
        answers: HashMap::new(),
        passing: Vec::new(),
        longest_wait: 0,
        errors,
    };
    finder.visit_block(body);
    PartFacts { ignores_a_rejection: finder.passing, longest_wait: finder.longest_wait }
}

/// Hardly a step is given more time for one attempt. With a later deadline, the compiler need not compare each step with it.
const LONGEST_ATTEMPT_MICROS: u64 = 3_600_000_000;

struct Finder<'a> {
    callees: Callees<'a>,
    handle: &'a Ident,
    deadline: Option<u64>,
    /// The steps whose `timeout` was compared with the deadline.
    timed: Vec<Path>,
    /// What was awaited, by the variable that holds its result.
    results: HashMap<String, ExprAwait>,
    /// The variables that hold the value of a part, each with the condition under which that is an answer.
    answers: HashMap<String, TokenStream>,
    passing: Vec<TokenStream>,
    longest_wait: u64,
    errors: &'a mut Errors,
}

impl Finder<'_> {
    /// A wait that cannot end before the saga has to.
    fn lasts(&mut self, span: &Expr) {
        self.longest_wait = self.longest_wait.max(micros(span).unwrap_or(0));
        if let Some(deadline) = self.deadline
            && micros(span).is_some_and(|micros| micros >= deadline)
        {
            self.errors.warn(span.span(), messages::OUTLASTS_THE_DEADLINE);
        }
    }

    /// A step whose one attempt may take as long as the saga. Where it does not say how long, the default is no promise.
    fn attempt_lasts(&mut self, step: &Path) {
        let Some(deadline) = self.deadline.filter(|_| !self.timed.contains(step)) else { return };
        self.timed.push(step.clone());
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

    /// What was awaited for a result: here, or where its variable was bound.
    fn awaited(&self, result: &Expr) -> Option<ExprAwait> {
        match result {
            Expr::Await(wait) => Some(wait.clone()),
            Expr::Path(name) => self.results.get(&name.path.get_ident()?.to_string()).cloned(),
            Expr::Reference(inner) => self.awaited(&inner.expr),
            _ => None,
        }
    }

    /// The condition under which a value is an answer: that of a wait, or of a part.
    fn is_answer(&self, value: &Expr) -> Option<TokenStream> {
        match value {
            Expr::Try(attempt) if let Expr::Await(wait) = &*attempt.expr => {
                let (part, _) = step_called(wait, self.handle).filter(|(part, _)| self.callees.is_part(part))?;
                self.callees.gives_an_answer(part)
            }
            Expr::Path(name) if let Some(answer) = self.answers.get(&name.path.get_ident()?.to_string()) => {
                Some(answer.clone())
            }
            _ => self.awaited(value).filter(is_wait).map(|_| quote!(true)),
        }
    }

    /// A step that is called again where it failed, although its effect may be there.
    fn sent_again(&mut self, result: &Expr, failed: &TokenStream) {
        let Some(wait) = self.awaited(result) else { return };
        let is_named =
            |step: &Path| step.segments.last().is_some_and(|last| mentions(failed.clone(), &last.ident.to_string()));
        if let Some((step, _)) = step_called(&wait, self.handle).filter(|(step, _)| is_named(step))
            && let Some(name) = step.segments.last().map(|last| &last.ident)
        {
            let twice = self.callees.may_be_there_twice(step);
            self.errors.warn_if(name.span(), &twice, messages::sent_again(name));
        }
    }

    /// Answers that are only written to a log, or only counted.
    fn only_logged(&mut self, block: &Block) {
        for (number, statement) in block.stmts.iter().enumerate() {
            let Stmt::Local(local) = statement else { continue };
            let (Pat::Ident(name), Some(init)) = (&local.pat, &local.init) else { continue };
            let counted = self.counts_answers(&init.expr).then(|| (quote!(true), messages::ONLY_COUNTED));
            let logged = || self.is_answer(&init.expr).map(|is_answer| (is_answer, messages::ANSWER_ONLY_LOGGED));
            let Some((is_answer, warning)) = counted.or_else(logged) else { continue };
            let mut uses = Uses { name: &name.ident, logged: false, used: false };
            block.stmts[number + 1..].iter().for_each(|statement| uses.visit_stmt(statement));
            if uses.logged && !uses.used {
                self.errors.warn_if(name.ident.span(), &is_answer, warning);
            }
        }
    }

    /// Whether a value is a list with one answer for each item.
    fn counts_answers(&self, value: &Expr) -> bool {
        let Expr::Try(attempt) = value else { return false };
        let Expr::Await(wait) = &*attempt.expr else { return false };
        let Expr::Macro(all) = &*wait.base else { return false };
        matches!(Branches::of(&all.mac, &self.handle.to_string()), Some(Ok(Branches::All { branch, .. })) if gives_an_answer(&branch))
    }

    /// A wait of whose value the body only asks whether there is one.
    fn only_arrival(&mut self, value: &Expr, at: Span) {
        if let Expr::Await(wait) = value
            && let Expr::MethodCall(limit) = &*wait.base
            && is_signal(&limit.receiver)
        {
            self.errors.warn_if(at, &self.callees.may_say_no(limit), messages::SIGNAL_UNREAD);
        }
    }

    /// An error of a step that is picked out, although a `retriable` step gives none.
    fn never_fails(&mut self, wait: &Expr, pat: &Pat) {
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
            && let Expr::MethodCall(limit) = &*wait.base
            && is_signal(&limit.receiver)
        {
            self.errors.warn_if(
                limit.method.span(),
                &self.callees.wait_gives_an_answer(limit),
                messages::ANSWER_DROPPED,
            );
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

    fn visit_expr_let(&mut self, form: &syn::ExprLet) {
        if ignores_the_value(&form.pat) {
            self.only_arrival(&form.expr, form.pat.span());
        }
        visit::visit_expr_let(self, form);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        if let Some(init) = local.init.as_ref().filter(|_| ignores_the_value(&local.pat)) {
            self.only_arrival(&init.expr, local.pat.span());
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
        self.only_logged(block);
        visit::visit_block(self, block);
        for (number, statement) in block.stmts.iter().enumerate() {
            let answer = match statement {
                Stmt::Expr(Expr::If(choice), _) if let Expr::Let(form) = &*choice.cond => self.is_answer(&form.expr),
                Stmt::Expr(Expr::Match(choice), _) => self.is_answer(&choice.expr),
                _ => None,
            };
            let mut passed = Passed {
                callees: self.callees,
                handle: self.handle,
                rest: &block.stmts[number + 1..],
                errors: self.errors,
            };
            self.passing.extend(match answer {
                Some(is_answer) => passed.answer(statement, &is_answer),
                None => passed.part(statement),
            });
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
        if call.method == "is_some" || call.method == "is_none" {
            self.only_arrival(&call.receiver, call.method.span());
        }
        if ["or", "and", "unwrap_or", "map_or", "ok_or"].iter().any(|name| call.method == name)
            && call.args.iter().any(|argument| mentions(argument.to_token_stream(), "await"))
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

    fn visit_expr_if(&mut self, choice: &syn::ExprIf) {
        match &*choice.cond {
            Expr::MethodCall(call) if call.method == "is_err" => {
                self.sent_again(&call.receiver, &choice.then_branch.to_token_stream());
            }
            Expr::Let(form) if is_err(&form.pat) => {
                self.sent_again(&form.expr, &choice.then_branch.to_token_stream());
            }
            Expr::Let(form) if let Some((_, otherwise)) = &choice.else_branch => {
                self.sent_again(&form.expr, &otherwise.to_token_stream());
            }
            Expr::MethodCall(call)
                if let (true, Some((_, otherwise))) = (call.method == "is_ok", &choice.else_branch) =>
            {
                self.sent_again(&call.receiver, &otherwise.to_token_stream());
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
            let matters = self.callees.has_an_effect_and_can_fail(path);
            self.errors.warn_if(form.pat.span(), &matters, messages::other_errors_pass(step));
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

/// `None` or `Some(_)`.
fn ignores_the_value(pat: &Pat) -> bool {
    match pat {
        Pat::Ident(name) => name.ident == "None",
        Pat::TupleStruct(some) => some.path.is_ident("Some") && matches!(some.elems.first(), Some(Pat::Wild(_))),
        _ => false,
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
