//! The precise reading, which tracks the *side* of a value: `Ok`, `Some` and `true` are the side `true`, and `Err`,
//! `None` and `false` are the side `false`.
//!
//! If a variable may be on either side, the rest of its block is walked once for each. A result that is stored and
//! tested later thus stays tied to the path that produced it.

use super::evidence::settle;
use super::values::split_by_pattern;
use super::{Reading, Walk};
use crate::model::graph::{Exit, Frontier, Outcome, Returned};
use crate::model::jumps;
use crate::model::patterns::fit;
use crate::syntax::{ends_in, parse_matches_arguments, tail_expr};
use quote::ToTokens;
use syn::{Expr, ExprMacro, ExprMethodCall, ExprTuple, Ident, Lit, Pat, PatTuple, Stmt};

/// The maximum number of paths on which one block is walked. Beyond this limit, sides are treated as unknown.
pub(super) const MAX_PATHS: usize = 16;

/// The side of each element of a tuple, and the frontier for that combination.
type Case = (Vec<Option<bool>>, Frontier);

/// Returns the name and value of `let name = value;`, which may have a type annotation.
pub(super) fn named(statement: &Stmt) -> Option<(&Ident, &Expr)> {
    let Stmt::Local(local) = statement else { return None };
    let init = local.init.as_ref().filter(|init| init.diverge.is_none())?;
    let name = match &local.pat {
        Pat::Type(typed) => &typed.pat,
        pat => pat,
    };
    match name {
        Pat::Ident(name) if name.by_ref.is_none() && name.mutability.is_none() && name.subpat.is_none() => {
            Some((&name.ident, &init.expr))
        }
        _ => None,
    }
}

/// Returns the side of a literal or constructor. A closure has the side of its return value.
pub(super) fn literal_side(expr: &Expr) -> Option<bool> {
    match expr {
        Expr::Block(block) if block.label.is_none() => literal_side(tail_expr(&block.block)?),
        Expr::Call(call) => literal_side(&call.func),
        Expr::Closure(closure) if !jumps::in_expr(&closure.body) => literal_side(&closure.body),
        Expr::Group(inner) => literal_side(&inner.expr),
        Expr::Lit(syn::ExprLit { lit: Lit::Bool(literal), .. }) => Some(literal.value),
        Expr::Paren(inner) => literal_side(&inner.expr),
        Expr::Path(path) => {
            let mut names = path.path.segments.iter().rev().map(|segment| segment.ident.to_string());
            let side = match names.next()?.as_str() {
                "Ok" | "Some" => true,
                "Err" | "None" => false,
                _ => return None,
            };
            // A variant of another enum, such as `Status::Ok`, has no side.
            let is_from_std = names.next().is_none_or(|parent| parent == "Result" || parent == "Option");
            if is_from_std { Some(side) } else { None }
        }
        _ => None,
    }
}

impl Outcome {
    fn inverted(self) -> Outcome {
        Outcome { ok: self.err, err: self.ok, other: self.other }
    }

    /// Returns the non-empty frontiers, each with its side.
    pub(super) fn by_side(self) -> impl Iterator<Item = (Option<bool>, Frontier)> {
        let sides = [(Some(true), self.ok), (Some(false), self.err), (None, self.other)];
        sides.into_iter().filter(|(_, from)| !from.is_empty())
    }

    pub(super) fn has_known_side(&self) -> bool {
        !self.ok.is_empty() || !self.err.is_empty()
    }
}

impl Walk<'_> {
    /// Walks an expression that the precise reading treats specially. Returns `None` for all others.
    pub(super) fn precise_expr(&mut self, expr: &Expr, from: &Frontier) -> Option<Outcome> {
        match expr {
            _ if self.reading == Reading::Recorded => None,
            Expr::Call(_) | Expr::Lit(_) | Expr::Path(_) if !jumps::in_expr(expr) => {
                literal_side(expr).map(|side| Outcome::on(side, from.clone()))
            }
            Expr::Binary(binary) if matches!(binary.op, syn::BinOp::And(_) | syn::BinOp::Or(_)) => {
                let (ok, err) = self.condition(expr, from.clone());
                Some(Outcome { ok, err, ..Outcome::default() })
            }
            Expr::Unary(unary) if matches!(unary.op, syn::UnOp::Not(_)) => {
                Some(self.expr(&unary.expr, from.clone()).inverted())
            }
            Expr::Assign(assign) => self.assignment(assign, from),
            Expr::Macro(call) if ends_in(&call.mac.path, &["matches"]) => self.matches(call, from),
            _ => None,
        }
    }

    fn matches(&mut self, call: &ExprMacro, from: &Frontier) -> Option<Outcome> {
        // A `matches!` with a guard is not tracked.
        let (value, pat, None) = call.mac.parse_body_with(parse_matches_arguments).ok()? else { return None };
        let (ok, err) = self.matched(&value, &pat, from.clone());
        Some(Outcome { ok, err, ..Outcome::default() })
    }

    /// Returns the outcome of calling a method on `value`.
    pub(super) fn apply_method(&mut self, call: &ExprMethodCall, value: Outcome) -> Outcome {
        if self.reading == Reading::Recorded {
            self.needs_precise |= value.has_known_side();
            return Outcome::unknown(value.all());
        }
        let argument_side = call.args.first().and_then(literal_side);
        match call.method.to_string().as_str() {
            "ok" | "ok_or" | "ok_or_else" | "is_ok" | "is_some" | "clone" | "as_deref_mut" => value,
            // From anyhow and eyre.
            "context" | "with_context" | "wrap_err" | "wrap_err_with" => value,
            "err" | "is_err" | "is_none" => value.inverted(),
            "and" | "and_then" => match argument_side {
                Some(true) => value,
                Some(false) => Outcome::on(false, value.all()),
                None => Outcome { ok: Vec::new(), err: value.err, other: [value.ok, value.other].concat() },
            },
            "or" | "or_else" => match argument_side {
                Some(true) => Outcome::on(true, value.all()),
                Some(false) => value,
                None => Outcome { ok: value.ok, err: Vec::new(), other: [value.err, value.other].concat() },
            },
            // These panic on `Err` or `None`, which ends the body as an error would.
            "unwrap" | "expect" => {
                self.leave(Returned::Err, call.method.to_token_stream(), value.err);
                Outcome::unknown([value.ok, value.other].concat())
            }
            "unwrap_err" | "expect_err" => Outcome::unknown([value.err, value.other].concat()),
            _ => Outcome::unknown(value.all()),
        }
    }

    /// Walks the rest of a block once for each side that the newly bound variable may be on.
    pub(super) fn walk_each_side(&mut self, name: &Ident, value: Outcome, rest: &[Stmt]) -> Outcome {
        let can_split = value.has_known_side() && self.path_count < MAX_PATHS;
        if !can_split || self.rebound.contains(&name.to_string()) {
            return self.scoped(|walk| walk.statements(rest, value.all()));
        }
        let paths: Vec<_> = value.by_side().collect();
        let before = self.path_count;
        self.path_count *= paths.len();
        let mut outcome = Outcome::default();
        for (side, from) in paths {
            outcome.join(self.scoped(|walk| {
                walk.known.sides.extend(side.map(|side| (name.to_string(), side)));
                walk.statements(rest, from)
            }));
        }
        self.path_count = before;
        outcome
    }

    /// Walks the rest of a block once per combination of branch results, after `let (slot, car) = join!(..).await?;`.
    pub(super) fn walk_each_join_result(
        &mut self,
        parts: &PatTuple,
        value: &Outcome,
        rest: &[Stmt],
    ) -> Option<Outcome> {
        // In a pattern such as `(first, .., last)`, the names after `..` are counted from the end.
        let dots = parts.elems.iter().position(|part| matches!(part, Pat::Rest(_)));
        let combinations: Vec<(Vec<Option<bool>>, Exit)> = value
            .exits()
            .map(|end| Some((self.branch_sides.get(&end.from)?.clone(), end.clone())))
            .collect::<Option<_>>()?;
        if combinations.len() < 2 || self.path_count * combinations.len() > MAX_PATHS {
            return None;
        }
        let before = self.path_count;
        self.path_count *= combinations.len();
        let mut outcome = Outcome::default();
        for (sides, mut end) in combinations {
            outcome.join(self.scoped(|walk| {
                for (index, part) in parts.elems.iter().enumerate() {
                    let Pat::Ident(name @ syn::PatIdent { subpat: None, .. }) = part else { continue };
                    if walk.rebound.contains(&name.ident.to_string()) {
                        continue;
                    }
                    let side = match dots {
                        Some(dots) if index > dots => sides.iter().nth_back(parts.elems.len() - 1 - index),
                        _ => sides.get(index),
                    };
                    let Some(&Some(side)) = side else { continue };
                    if name.mutability.is_none() {
                        walk.known.sides.insert(name.ident.to_string(), side);
                    } else {
                        walk.reassigned_count += 1;
                        walk.known.reassigned.insert(name.ident.clone(), walk.reassigned_count);
                        end.assigned.insert(walk.reassigned_count, side);
                    }
                }
                walk.statements(rest, vec![end])
            }));
        }
        self.path_count = before;
        Some(outcome)
    }

    /// Returns the frontiers on which the value matches the pattern, and on which it does not.
    pub(super) fn matched(&mut self, value: &Expr, pat: &Pat, from: Frontier) -> (Frontier, Frontier) {
        let (mut matched, mut rest) = self.split_expr(value, pat, from);
        let holds = self.held(value);
        settle(&mut matched, &holds.absent(&[], Some(pat)));
        settle(&mut rest, &holds.absent(&[pat], None));
        (matched, rest)
    }

    fn split_expr(&mut self, value: &Expr, pat: &Pat, from: Frontier) -> (Frontier, Frontier) {
        let Some(cases) = self.cases(value, &from) else {
            return split_by_pattern(self.expr(value, from), pat);
        };
        let mut matched = Frontier::new();
        let mut rest = Frontier::new();
        for (sides, from) in cases {
            let fit = fit(pat, &sides);
            if fit.may {
                matched.extend(from.clone());
            }
            if !fit.must {
                rest.extend(from);
            }
        }
        (matched, rest)
    }

    /// Walks a tuple, and returns each possible combination of sides of its elements.
    pub(super) fn cases(&mut self, value: &Expr, from: &Frontier) -> Option<Vec<Case>> {
        let Expr::Tuple(ExprTuple { elems, .. }) = value else { return None };
        if self.reading == Reading::Recorded {
            return None;
        }
        let mut cases: Vec<Case> = vec![(Vec::new(), from.clone())];
        for part in elems {
            let mut next = Vec::new();
            for (sides, from) in cases {
                for (side, from) in self.expr(part, from).by_side() {
                    next.push(([sides.clone(), vec![side]].concat(), from));
                }
            }
            // There are too many combinations, so merge them into one whose sides are unknown.
            if next.len() > MAX_PATHS {
                let all = next.into_iter().flat_map(|(_, from)| from).collect();
                next = vec![(Vec::new(), all)];
            }
            cases = next;
        }
        Some(cases)
    }
}
