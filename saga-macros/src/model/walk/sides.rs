//! The precise reading: on which side a value is, wherever that can be told. `Ok`, `Some` and `true` are one side; `Err`, `None` and `false` are the other.
//!
//! Decides only that. Where a variable may be on either side, the rest of its block is read once for each: a result that is kept for later then still says
//! on which way it came about.

use super::evidence::settle;
use super::{Reading, Walk};
use crate::model::graph::{Exit, Frontier, Outcome, Returned};
use crate::model::jumps;
use crate::model::patterns::fit;
use quote::ToTokens;
use syn::{Expr, ExprMacro, ExprMethodCall, ExprTuple, Ident, Lit, Pat, Stmt, Token};

/// So many ways through one block are read at most; what is known beyond them is forgotten.
pub(super) const MOST_WAYS: usize = 16;

/// The side of each part of a tuple, and where the flow stands then.
type Case = (Vec<Option<bool>>, Frontier);

/// `let name = value;`, also with a type.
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

/// The side of a value that says so itself; a closure is on the side of what it returns.
pub(super) fn certain(expr: &Expr) -> Option<bool> {
    match expr {
        Expr::Block(block) if block.label.is_none() => match block.block.stmts.last()? {
            Stmt::Expr(last, None) => certain(last),
            _ => None,
        },
        Expr::Call(call) => certain(&call.func),
        Expr::Closure(closure) if !jumps::in_expr(&closure.body) => certain(&closure.body),
        Expr::Group(inner) => certain(&inner.expr),
        Expr::Lit(literal) => match &literal.lit {
            Lit::Bool(literal) => Some(literal.value),
            _ => None,
        },
        Expr::Paren(inner) => certain(&inner.expr),
        Expr::Path(path) => {
            let mut names = path.path.segments.iter().rev().map(|segment| segment.ident.to_string());
            let side = match names.next()?.as_str() {
                "Ok" | "Some" => true,
                "Err" | "None" => false,
                _ => return None,
            };
            names.next().is_none_or(|parent| parent == "Result" || parent == "Option").then_some(side)
        }
        _ => None,
    }
}

impl Outcome {
    fn on(side: bool, from: Frontier) -> Outcome {
        match side {
            true => Outcome { ok: from, ..Outcome::default() },
            false => Outcome { err: from, ..Outcome::default() },
        }
    }

    fn turned(self) -> Outcome {
        Outcome { ok: self.err, err: self.ok, other: self.other }
    }

    /// Whether something is known of the value.
    pub(super) fn says(&self) -> bool {
        !self.ok.is_empty() || !self.err.is_empty()
    }
}

impl Walk<'_> {
    /// An expression of which more can be told than the recorded reading does.
    pub(super) fn precisely(&mut self, expr: &Expr, from: &Frontier) -> Option<Outcome> {
        match expr {
            _ if self.reading == Reading::Recorded => None,
            Expr::Call(_) | Expr::Lit(_) | Expr::Path(_) if !jumps::in_expr(expr) => {
                certain(expr).map(|side| Outcome::on(side, from.clone()))
            }
            Expr::Binary(binary) if matches!(binary.op, syn::BinOp::And(_) | syn::BinOp::Or(_)) => {
                let (ok, err) = self.condition(expr, from.clone());
                Some(Outcome { ok, err, ..Outcome::default() })
            }
            Expr::Unary(unary) if matches!(unary.op, syn::UnOp::Not(_)) => {
                Some(self.expr(&unary.expr, from.clone()).turned())
            }
            Expr::Macro(call) => self.matches(call, from),
            _ => None,
        }
    }

    /// `matches!(value, pattern)`.
    fn matches(&mut self, call: &ExprMacro, from: &Frontier) -> Option<Outcome> {
        if call.mac.path.segments.last().is_none_or(|last| last.ident != "matches") {
            return None;
        }
        let parsed = call.mac.parse_body_with(|input: syn::parse::ParseStream<'_>| {
            let value: Expr = input.parse()?;
            input.parse::<Token![,]>()?;
            let pat = Pat::parse_multi_with_leading_vert(input)?;
            input.parse::<Option<Token![,]>>()?;
            Ok((value, pat))
        });
        // One with a guard is not followed.
        let (value, pat) = parsed.ok()?;
        let (ok, err) = self.matched(&value, &pat, from.clone());
        Some(Outcome { ok, err, ..Outcome::default() })
    }

    /// What a method makes of a value.
    pub(super) fn through(&mut self, call: &ExprMethodCall, value: Outcome) -> Outcome {
        if self.reading == Reading::Recorded {
            self.tells_more |= value.says();
            return Outcome::unknown(value.all());
        }
        let given = call.args.first().and_then(certain);
        match call.method.to_string().as_str() {
            "ok" | "ok_or" | "ok_or_else" | "is_ok" | "is_some" | "clone" | "as_deref_mut" => value,
            // Of anyhow and eyre.
            "context" | "with_context" | "wrap_err" | "wrap_err_with" => value,
            "err" | "is_err" | "is_none" => value.turned(),
            "and" | "and_then" => match given {
                Some(true) => value,
                Some(false) => Outcome::on(false, value.all()),
                None => Outcome { ok: Vec::new(), err: value.err, other: [value.ok, value.other].concat() },
            },
            "or" | "or_else" => match given {
                Some(true) => Outcome::on(true, value.all()),
                Some(false) => value,
                None => Outcome { ok: value.ok, err: Vec::new(), other: [value.err, value.other].concat() },
            },
            // On the other side they panic, and the saga can go on no more than with an error.
            "unwrap" | "expect" => {
                self.leave(Returned::Err, call.method.to_token_stream(), value.err);
                Outcome::unknown([value.ok, value.other].concat())
            }
            "unwrap_err" | "expect_err" => Outcome::unknown([value.err, value.other].concat()),
            _ => Outcome::unknown(value.all()),
        }
    }

    /// The ways on which a variable that is bound here has to be followed, each with its side.
    pub(super) fn ways(&mut self, name: &Ident, value: Outcome) -> Vec<(Option<bool>, Frontier)> {
        let followed = value.says() && self.ways < MOST_WAYS && !self.rebound.contains(&name.to_string());
        if !followed {
            return vec![(None, value.all())];
        }
        let ways = [(Some(true), value.ok), (Some(false), value.err), (None, value.other)];
        ways.into_iter().filter(|(_, from)| !from.is_empty()).collect()
    }

    /// Reads the rest of a block once for each way.
    pub(super) fn each_way(&mut self, name: &Ident, ways: Vec<(Option<bool>, Frontier)>, rest: &[Stmt]) -> Outcome {
        let before = self.ways;
        self.ways *= ways.len();
        let mut outcome = Outcome::default();
        for (side, from) in ways {
            outcome.join(self.scoped(|walk| {
                walk.sides.extend(side.map(|side| (name.to_string(), side)));
                walk.statements(rest, from)
            }));
        }
        self.ways = before;
        outcome
    }

    /// Reads the rest of a block once for each way in which the branches of a `join!` ended, if its results are taken apart here:
    /// `let (slot, car) = join!(..).await?;`.
    pub(super) fn each_end(&mut self, statement: &Stmt, value: &Outcome, rest: &[Stmt]) -> Option<Outcome> {
        let Stmt::Local(syn::Local { pat: Pat::Tuple(parts), .. }) = statement else { return None };
        let name = |part: &Pat| match part {
            Pat::Ident(name) if name.subpat.is_none() => Some(name.ident.to_string()),
            _ => None,
        };
        let given: Vec<(Vec<Option<bool>>, Exit)> =
            value.exits().map(|end| Some((self.given.get(&end.from)?.clone(), end.clone()))).collect::<Option<_>>()?;
        if given.len() < 2 || self.ways * given.len() > MOST_WAYS {
            return None;
        }
        let before = self.ways;
        self.ways *= given.len();
        let mut outcome = Outcome::default();
        for (sides, end) in given {
            outcome.join(self.scoped(|walk| {
                let named = parts.elems.iter().zip(sides).filter_map(|(part, side)| Some((name(part)?, side?)));
                let known: Vec<_> = named.filter(|(name, _)| !walk.rebound.contains(name)).collect();
                walk.sides.extend(known);
                walk.statements(rest, vec![end])
            }));
        }
        self.ways = before;
        Some(outcome)
    }

    /// Where the flow stands when a value matches a pattern, and when it does not.
    pub(super) fn matched(&mut self, value: &Expr, pat: &Pat, from: Frontier) -> (Frontier, Frontier) {
        let (mut matched, mut rest) = self.divided(value, pat, from);
        let holds = self.held(value);
        settle(&mut matched, &holds.absent(&[], Some(pat)));
        settle(&mut rest, &holds.absent(&[pat], None));
        (matched, rest)
    }

    fn divided(&mut self, value: &Expr, pat: &Pat, from: Frontier) -> (Frontier, Frontier) {
        let Some(cases) = self.cases(value, &from) else {
            let value = self.expr(value, from);
            return self.divide(value, pat);
        };
        let (mut matched, mut rest) = (Frontier::new(), Frontier::new());
        for (sides, from) in cases {
            let fit = fit(pat, &sides);
            matched.extend(fit.may.then(|| from.clone()).into_iter().flatten());
            rest.extend((!fit.must).then_some(from).into_iter().flatten());
        }
        (matched, rest)
    }

    /// The parts of a tuple, on every side on which they may be together.
    pub(super) fn cases(&mut self, value: &Expr, from: &Frontier) -> Option<Vec<Case>> {
        let Expr::Tuple(ExprTuple { elems, .. }) = value else { return None };
        if self.reading == Reading::Recorded {
            return None;
        }
        let mut cases: Vec<Case> = vec![(Vec::new(), from.clone())];
        for part in elems {
            let mut next = Vec::new();
            for (sides, from) in cases {
                let Outcome { ok, err, other } = self.expr(part, from);
                for (side, from) in [(Some(true), ok), (Some(false), err), (None, other)] {
                    if !from.is_empty() {
                        next.push(([sides.clone(), vec![side]].concat(), from));
                    }
                }
            }
            if next.len() > MOST_WAYS {
                let all = next.into_iter().flat_map(|(_, from)| from).collect();
                next = vec![(Vec::new(), all)];
            }
            cases = next;
        }
        Some(cases)
    }
}
