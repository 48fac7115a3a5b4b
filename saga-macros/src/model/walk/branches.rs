//! Branches that go on side by side: where each leads, and what is known behind them.

use super::sides::MOST_WAYS;
use super::{Reading, Walk, exit, not_followed};
use crate::messages;
use crate::model::branches::{Branches, is_first};
use crate::model::calls::result_variant;
use crate::model::graph::{Exit, Frontier, Kind, Outcome};
use crate::model::{bindings, conditional};
use quote::quote;
use std::ops::Range;
use syn::spanned::Spanned;
use syn::{Block, Expr, Macro, Stmt};

impl Walk<'_> {
    /// The value is `Ok` where all branches came to their ends, and `Err` on every way on which one of them failed.
    pub(super) fn branches(&mut self, branches: &Branches, mac: &Macro, mut from: Frontier) -> Outcome {
        if let Branches::All { items, most, .. } = branches {
            for before in [Some(items), most.as_ref()].into_iter().flatten() {
                from = self.expr(before, from).all();
            }
        }
        self.leaves_out = true;
        if branches.race(mac) {
            self.refuse_what_outlives_a_branch(branches);
            from = vec![exit(self.graph.place(Kind::Race, quote!(), from))];
        }
        let fork = self.graph.place(Kind::Fork, quote!(), from);
        let outer = std::mem::take(&mut self.branch_states);
        let outcome = match branches {
            Branches::Join(blocks) if is_first(mac) => self.one_of(blocks, fork),
            _ => self.side_by_side(branches, fork),
        };
        let inner = std::mem::replace(&mut self.branch_states, outer);
        self.warn_of_shared_signals(branches, &inner);
        outcome
    }

    /// The branches share one end, because only the steps of one of them stay.
    fn one_of(&mut self, blocks: &[Block], fork: usize) -> Outcome {
        let mut ended = Outcome::default();
        for block in blocks {
            if let Some(Stmt::Expr(Expr::Return(last), _)) = block.stmts.last()
                && matches!(last.expr.as_deref(), Some(Expr::Call(value)) if result_variant(&value.func) == Some(true))
            {
                self.errors.at(last.return_token, messages::RETURN_IN_A_RACE);
            }
            let (tail, early) = self.inside(block, fork);
            ended.join(tail);
            ended.join(early);
        }
        let Outcome { ok, err, other } = ended;
        let end = self.graph.place(Kind::BranchEnd, quote!(), [ok, other.clone()].concat());
        let joined = self.graph.place(Kind::Joined, quote!(), vec![exit(end)]);
        Outcome { ok: vec![exit(joined)], err: [err, other].concat(), other: Frontier::new() }
    }

    fn side_by_side(&mut self, branches: &Branches, fork: usize) -> Outcome {
        let mut failed = Frontier::new();
        let mut ends = Frontier::new();
        match branches {
            Branches::Join(blocks) => {
                let results = blocks.iter().filter(|block| result_given(block).is_some()).count();
                self.tells_more |= results > 0;
                if self.reading == Reading::Precise && results > 0 && 1 << results <= MOST_WAYS {
                    let ended = blocks.iter().map(|block| self.sides_of(block, fork, &mut failed)).collect();
                    return Outcome { ok: self.joined(ended), err: failed, other: Frontier::new() };
                }
                blocks.iter().for_each(|block| ends.push(self.branch_of(block, fork, Frontier::new(), &mut failed)));
            }
            Branches::All { branch, items, .. } => {
                let sure = self.has_a_turn(items);
                self.tells_more |= sure;
                // There may be no item at all.
                let none = if sure && self.reading == Reading::Precise { Frontier::new() } else { vec![exit(fork)] };
                ends.push(self.branch_of(branch, fork, none, &mut failed));
            }
        }
        let joined = self.graph.place(Kind::Joined, quote!(), ends);
        Outcome { ok: vec![exit(joined)], err: failed, other: Frontier::new() }
    }

    /// Of two branches that wait for one type of signal, each could take what was meant for the other.
    fn warn_of_shared_signals(&mut self, branches: &Branches, states: &[Range<usize>]) {
        let waits = |states: &Range<usize>| {
            let waits = self.graph.nodes[states.clone()].iter().filter_map(|node| match &node.kind {
                Kind::Site(site) => Some((site.generics.clone()?, site.chooses, node.at.clone())),
                _ => None,
            });
            waits.collect::<Vec<_>>()
        };
        let waits: Vec<_> = states.iter().map(waits).collect();
        let all = matches!(branches, Branches::All { .. });
        for (number, here) in waits.iter().enumerate() {
            for (signal, chooses, at) in here {
                let shares = |(other, also, _): &_| other == signal && !(*chooses && *also);
                if all && !chooses || waits[..number].iter().flatten().any(shares) {
                    self.errors.warn(at.span(), &messages::shared_signal(&signal.args));
                }
            }
        }
    }

    /// A branch that gives the result of a step has an end for each side of it.
    fn sides_of(&mut self, block: &Block, fork: usize, failed: &mut Frontier) -> Vec<(Option<bool>, Exit)> {
        let Some(result) = result_given(block) else {
            return vec![(None, self.branch_of(block, fork, Frontier::new(), failed))];
        };
        let mut bare = block.clone();
        bare.stmts.pop();
        bare.stmts.push(Stmt::Expr(result.clone(), None));
        let (tail, ended) = self.inside(&bare, fork);
        failed.extend(ended.err);
        let early = [ended.ok, ended.other].concat();
        if !early.is_empty() || !tail.other.is_empty() {
            failed.extend(tail.other.iter().cloned());
            return vec![(None, exit(self.graph.place(Kind::BranchEnd, quote!(), [early, tail.all()].concat())))];
        }
        let mut end = |from| exit(self.graph.place(Kind::BranchEnd, quote!(), from));
        vec![(Some(true), end(tail.ok)), (Some(false), end(tail.err))]
    }

    /// Behind the branches, once for each way in which they may have ended together.
    fn joined(&mut self, branches: Vec<Vec<(Option<bool>, Exit)>>) -> Frontier {
        let mut ways: Vec<(Vec<Option<bool>>, Frontier)> = vec![Default::default()];
        for ends in branches {
            let each = |(sides, from): &(Vec<Option<bool>>, Frontier)| {
                let with = |(side, end): &(Option<bool>, Exit)| {
                    ([sides.as_slice(), &[*side]].concat(), [from.as_slice(), std::slice::from_ref(end)].concat())
                };
                ends.iter().map(with).collect::<Vec<_>>()
            };
            ways = ways.iter().flat_map(each).collect();
        }
        let place = |(sides, from)| {
            let joined = self.graph.place(Kind::Joined, quote!(), from);
            self.given.insert(joined, sides);
            exit(joined)
        };
        ways.into_iter().map(place).collect()
    }

    fn branch_of(&mut self, block: &Block, fork: usize, mut done: Frontier, failed: &mut Frontier) -> Exit {
        let (tail, mut ended) = self.inside(block, fork);
        ended.join(tail);
        failed.extend(ended.err);
        failed.extend(ended.other.iter().cloned());
        done.extend(ended.ok);
        done.extend(ended.other);
        exit(self.graph.place(Kind::BranchEnd, quote!(), done))
    }

    /// Reads a branch: where it stands at its end, and where `?` and `return` left it.
    fn inside(&mut self, block: &Block, fork: usize) -> (Outcome, Outcome) {
        conditional::refuse(block, self.errors);
        self.declared.extend(bindings::declared(block));
        self.rebound.extend(not_followed(self.reading, block));
        let scopes = std::mem::take(&mut self.scopes);
        self.branch_ends.push(Outcome::default());
        let first = self.graph.nodes.len();
        let tail = self.block(block, vec![exit(fork)]);
        self.branch_states.push(first..self.graph.nodes.len());
        let ended = self.branch_ends.pop().unwrap_or_default();
        self.scopes = scopes;
        (tail, ended)
    }
}

/// The result of a step that a branch gives: `{ Ok(reserve(cx, id).await) }`.
fn result_given(block: &Block) -> Option<&Expr> {
    let Some(Stmt::Expr(Expr::Call(call), None)) = block.stmts.last() else { return None };
    let is_ok = matches!(&*call.func, Expr::Path(path) if path.path.is_ident("Ok"));
    call.args.first().filter(|given| is_ok && matches!(given, Expr::Await(_)))
}
