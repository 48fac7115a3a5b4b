//! Marks the places where a body, a part or a branch may *give up*, that is, report a failure without an error: in
//! `Ok(None)`, `Ok(Declined)`, or the answer to a request.
//!
//! Each such place becomes a node in the precise graph (`Walked::precise`), so that the flow analysis can tell which
//! effects still exist at that point.

use super::evidence::address;
use super::sides::literal_side;
use super::{Walk, exit};
use crate::model::calls::{is_conversion, plain, result_variant};
use crate::model::failures::{names_a_failure, names_a_verdict};
use crate::model::graph::{Exit, Frontier, GivingUp, Kind, On, Outcome, Report};
use crate::model::jumps;
use crate::syntax::{as_ident, is_capitalized, is_one_of, last_ident, mentions, mentions_any, tail_expr};
use quote::{ToTokens, quote};
use syn::{Expr, FieldValue, Lit};

impl Walk<'_> {
    /// Handles two cases: an `Ok(value)` whose value may report a failure, and a subexpression of that value that is
    /// listed in `self.failures`.
    pub(super) fn giving_up(&mut self, expr: &Expr, from: &Frontier) -> Option<Outcome> {
        if self.failures.contains(&address(expr)) && !jumps::in_expr(expr) {
            return Some(Outcome::on(false, from.clone()));
        }
        let Expr::Call(call) = expr else { return None };
        let value = call.args.first().filter(|_| result_variant(&call.func) == Some(true))?;
        Some(Outcome::on(true, self.reported(value, from, expr, Report::Returned)?))
    }

    /// Walks a value that is returned in `Ok` or answers a request. Returns `None` if it needs no special handling.
    pub(super) fn reported(&mut self, value: &Expr, from: &Frontier, at: &Expr, how: Report) -> Option<Frontier> {
        let has_calls = (self.scope_start..self.graph.nodes.len()).any(|node| self.graph.is_site(node));
        if !has_calls || from.is_empty() {
            return None;
        }
        let failures: Vec<usize> =
            tails(value).into_iter().filter(|tail| self.reports_a_failure(tail)).map(address).collect();
        let is_named = !failures.is_empty();
        let is_neutral =
            how == Report::Returned && !is_named && is_constant(value) && from.iter().all(|exit| self.is_setback(exit));
        let is_a_flag = how == Report::Returned
            && self.is_a_flag(value)
            && (0..self.graph.nodes.len()).any(|node| self.is_wait(node));
        let may_fail = is_named || is_neutral || is_a_flag || tails(value).into_iter().any(is_status);
        let is_a_result = as_ident(plain(value)).is_some_and(|name| self.known.results.contains_key(&name.to_string()));
        self.may_give_up |= may_fail || how == Report::Answered && is_a_result;
        // The ordinary walk ignores an `unwrap` in a value without jumps. Walking it here would add an exit.
        let unwraps = !jumps::in_expr(value) && mentions_any(value, &["unwrap", "expect"]);
        if !self.marks_giving_up || unwraps && !self.reports_a_failure(value) {
            return None;
        }
        let Outcome { ok, err, other } = match plain(value) {
            _ if is_neutral || self.reports_a_failure(value) && !jumps::in_expr(value) => {
                Outcome::on(false, from.clone())
            }
            Expr::Path(path) => self.variable(path.path.get_ident()?, from.clone()),
            _ if may_fail => {
                let outer = std::mem::replace(&mut self.failures, failures);
                let outcome = self.expr(value, from.clone());
                self.failures = outer;
                outcome
            }
            _ => return None,
        };
        // A result that was inspected earlier counts as handled.
        let (mut failed, handled): (Frontier, Frontier) = err
            .into_iter()
            .partition(|exit| is_named || self.is_setback(exit) || is_status(value) && self.is_wait(exit.from));
        let is_skipped = |exit: &Exit| is_a_flag && exit.label == "else";
        if is_status(value) || is_a_flag {
            failed.extend(other.iter().filter(|exit| self.is_wait(exit.from) || is_skipped(exit)).cloned());
        }
        let mut ends = [ok, other, handled].concat();
        // Merging paths loses facts, because the rules use only those that hold on every path. When answering a
        // request, give each failing path its own node, if there are at most four.
        let size = if how == Report::Answered && failed.len() <= 4 { 1 } else { failed.len().max(1) };
        for from in failed.chunks(size) {
            let node = self.graph.place(Kind::Branch("gives up".to_owned()), quote!(), from.to_vec());
            let report = if is_neutral { Report::Neutral } else { how };
            self.graph.giving_up.push(GivingUp { node, at: at.to_token_stream(), report });
            ends.push(exit(node));
        }
        Some(ends)
    }

    /// Returns whether the value is one of `self.flags`, or is a struct with such a flag in a field like `approved`.
    fn is_a_flag(&self, value: &Expr) -> bool {
        let is_tested = |value: &Expr| as_ident(plain(value)).is_some_and(|name| self.flags.contains(name));
        let is_verdict = |field: &FieldValue| names_a_verdict(&field.member.to_token_stream().to_string());
        match plain(value) {
            Expr::Struct(literal) => literal.fields.iter().any(|field| is_tested(&field.expr) && is_verdict(field)),
            value => is_tested(value),
        }
    }

    /// A value that mentions evidence informs the caller of the effect, so it does not count as a failure.
    fn reports_a_failure(&self, value: &Expr) -> bool {
        is_failure(value) && !self.known.done.iter().any(|name| mentions(value, name))
    }

    /// Marks the calls of parts whose result is returned unchanged. If such a part gives up, so does its caller.
    pub(super) fn record_returned_parts(&mut self, value: &Outcome) {
        for exit in value.ok.iter().filter(|exit| value.err.iter().any(|failed| failed.from == exit.from)) {
            if self.graph.is_part(exit.from) {
                let at = self.graph.nodes[exit.from].at.clone();
                self.graph.giving_up.push(GivingUp { node: exit.from, at, report: Report::Returned });
            }
        }
    }

    /// Returns whether the exit is a refusal, or one particular outcome of a wait.
    fn is_setback(&self, exit: &Exit) -> bool {
        exit.on == On::Refused || self.is_wait(exit.from) && !exit.label.is_empty()
    }

    fn is_wait(&self, node: usize) -> bool {
        self.graph.site(node).is_some_and(|site| site.generics.is_some())
    }
}

/// Returns the tail expressions that may produce this expression's value.
fn tails(value: &Expr) -> Vec<&Expr> {
    let of_block = |block| tail_expr(block).map(tails).unwrap_or_default();
    match plain(value) {
        Expr::Block(block) => of_block(&block.block),
        Expr::If(conditional) => {
            let else_branch = conditional.else_branch.iter().flat_map(|(_, else_branch)| tails(else_branch));
            of_block(&conditional.then_branch).into_iter().chain(else_branch).collect()
        }
        Expr::Match(conditional) => conditional.arms.iter().flat_map(|arm| tails(&arm.body)).collect(),
        value => vec![value],
    }
}

/// Returns whether the value describes a failure. That includes `None`, `false` and `Err(..)`, a variant or string such
/// as `Declined`, and a struct with a field that [`is_failed_field`] accepts.
fn is_failure(value: &Expr) -> bool {
    let variant = |path| last_ident(path).filter(|name| is_capitalized(name)).map(ToString::to_string);
    let name = match plain(value) {
        Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        Expr::Lit(_) | Expr::Path(_) if let Some(side) = literal_side(value) => return !side,
        Expr::Path(path) => variant(&path.path),
        Expr::Struct(literal) if literal.fields.iter().any(is_failed_field) => return true,
        Expr::Struct(literal) => variant(&literal.path),
        Expr::Call(call) => return is_failure(&call.func),
        Expr::MethodCall(call) if is_conversion(call) => return is_failure(&call.receiver),
        _ => None,
    };
    name.is_some_and(|name| names_a_failure(&name))
}

/// Recognizes fields such as `approved: false` and `status: Status::Declined`.
fn is_failed_field(field: &FieldValue) -> bool {
    let syn::Member::Named(name) = &field.member else { return false };
    let name = name.to_string();
    match plain(&field.expr) {
        Expr::Lit(syn::ExprLit { lit: Lit::Bool(value), .. }) => {
            !value.value && names_a_verdict(&name) && !names_a_failure(&name)
        }
        value => ["outcome", "result", "state", "status"].contains(&&*name) && is_failure(value),
    }
}

/// Returns whether the value only indicates whether a step or wait succeeded.
fn is_status(value: &Expr) -> bool {
    match plain(value) {
        Expr::MethodCall(call) => is_one_of(&call.method, &["is_ok", "is_some", "ok"]),
        Expr::Macro(test) => test.mac.path.is_ident("matches"),
        _ => false,
    }
}

/// Returns whether the value is a constant that carries no information about the run.
fn is_constant(value: &Expr) -> bool {
    match plain(value) {
        Expr::Lit(_) => literal_side(value).is_none(),
        Expr::Tuple(unit) => unit.elems.is_empty(),
        Expr::Macro(list) => list.mac.tokens.is_empty(),
        Expr::Call(call) => call.args.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_recognized_by_whole_words() {
        let is = |text: &str| is_failure(&syn::parse_str(text).unwrap());
        let failures = [
            "None",
            "false",
            "Err(why)",
            "Status::SoldOut",
            "NoDriver",
            "End::PaymentFailed { why }",
            "\"timed out\".into()",
            "Report { approved: false, id }",
            "Report { status: Status::Declined }",
        ];
        for text in failures {
            assert!(is(text), "{text}");
        }
        for text in ["Report { cancelled: false }", "Report { is_gift: false, note: None }", "Report { approved }"] {
            assert!(!is(text), "{text}");
        }
        for text in
            ["true", "Some(1)", "Status::Notified", "CheckedOut", "cancelled", "cancel(order)", "Terraform", "()"]
        {
            assert!(!is(text), "{text}");
        }
    }
}
