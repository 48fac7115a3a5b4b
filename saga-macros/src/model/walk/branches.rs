//! Branches that go on side by side: where each leads, and what is known behind them.

use super::evidence::{Holds, settle};
use super::sides::MOST_WAYS;
use super::{Reading, Walk, exit, not_followed};
use crate::messages;
use crate::model::branches::{Branches, is_block, is_first};
use crate::model::calls::result_variant;
use crate::model::graph::{Exit, Fork, Frontier, Kind, Outcome};
use crate::model::{bindings, conditional};
use quote::{ToTokens, quote};
use syn::{Block, Expr, Macro, Stmt};

impl Walk<'_> {
    /// The value is `Ok` where all branches came to their ends, and `Err` on every way on which one of them failed.
    pub(super) fn branches(&mut self, branches: &Branches, mac: &Macro, mut from: Frontier) -> (Outcome, Holds) {
        if let Branches::All { items, most, .. } = branches {
            for before in [Some(items), most.as_ref()].into_iter().flatten() {
                from = self.expr(before, from).all();
            }
        }
        self.leaves_out = true;
        if branches.race(mac) || is_block(mac) {
            self.refuse_what_outlives_a_branch(branches, !is_block(mac));
        }
        if let (Branches::Join(blocks), true) = (branches, is_block(mac)) {
            return self.undone_on_error(&blocks[0], mac, from);
        }
        if branches.race(mac) {
            from = vec![exit(self.graph.place(Kind::Race, quote!(), from))];
        }
        let fork = self.graph.place(Kind::Fork, quote!(), from);
        let (outcome, holds) = match branches {
            Branches::Join(blocks) if is_first(mac) => self.one_of(blocks, fork),
            _ => self.side_by_side(branches, fork),
        };
        let is_per_item = matches!(branches, Branches::All { .. });
        self.graph.forks.push(Fork { nodes: fork + 1..self.graph.nodes.len(), is_per_item, is_first: is_first(mac) });
        let name = mac.path.segments.last().map(|last| format!("{}!", last.ident)).unwrap_or_default();
        self.add_compound(fork, name, mac.path.to_token_stream(), &mac.tokens);
        match holds {
            // Its value is not the list.
            _ if is_first(mac) && is_per_item => (outcome, Holds::Nothing),
            holds => (outcome, holds.wrapped()),
        }
    }

    /// The errors of the block pass one node, at which its calls are undone.
    fn undone_on_error(&mut self, block: &Block, mac: &Macro, from: Frontier) -> (Outcome, Holds) {
        let start = self.graph.place(Kind::Block, mac.path.to_token_stream(), from);
        let (mut ended, early, holds) = self.inside(block, start);
        ended.join(early);
        let Outcome { ok, err, other } = ended;
        let failed = self.graph.place(Kind::BlockFailed, quote!(), [err, other.clone()].concat());
        (Outcome { ok: [ok, other].concat(), err: vec![exit(failed)], other: Frontier::new() }, holds.wrapped())
    }

    /// The branches share one end, because only the steps of one of them stay.
    fn one_of(&mut self, blocks: &[Block], fork: usize) -> (Outcome, Holds) {
        let (mut ended, mut winner) = (Outcome::default(), Holds::Nothing);
        for block in blocks {
            if let Some(Stmt::Expr(Expr::Return(last), _)) = block.stmts.last()
                && matches!(last.expr.as_deref(), Some(Expr::Call(value)) if result_variant(&value.func) == Some(true))
            {
                self.errors.at(last.return_token, messages::RETURN_IN_A_RACE);
            }
            let (tail, early, holds) = self.inside(block, fork);
            winner = winner.or(holds.made_from(fork));
            ended.join(tail);
            ended.join(early);
        }
        let Outcome { ok, err, other } = ended;
        let end = self.graph.place(Kind::BranchEnd, quote!(), [ok, other.clone()].concat());
        let joined = self.graph.place(Kind::Joined, quote!(), vec![exit(end)]);
        (Outcome { ok: vec![exit(joined)], err: [err, other].concat(), other: Frontier::new() }, winner)
    }

    fn side_by_side(&mut self, branches: &Branches, fork: usize) -> (Outcome, Holds) {
        let (mut failed, mut values) = (Frontier::new(), Vec::new());
        let (ok, holds) = match branches {
            Branches::Join(blocks) => {
                let results = blocks.iter().filter(|block| result_given(block).is_some()).count();
                self.tells_more |= results > 0;
                let ok = if self.reading == Reading::Precise && results > 0 && 1 << results <= MOST_WAYS {
                    let ended =
                        blocks.iter().map(|block| self.sides_of(block, fork, &mut failed, &mut values)).collect();
                    self.joined(ended)
                } else {
                    let ends = blocks
                        .iter()
                        .map(|block| self.branch_of(block, fork, Frontier::new(), &mut failed, &mut values));
                    let ends = ends.collect();
                    vec![exit(self.graph.place(Kind::Joined, quote!(), ends))]
                };
                (ok, Holds::Tuple(values))
            }
            Branches::All { branch, item, items, .. } => {
                let (sure, list) = (self.has_a_turn(items), self.held(items));
                self.tells_more |= sure;
                // There may be no item at all.
                let none = if sure && self.reading == Reading::Precise { Frontier::new() } else { vec![exit(fork)] };
                let end = self.scoped(|walk| {
                    bindings::names(item).iter().for_each(|name| _ = walk.holding.remove(name));
                    walk.bind_evidence(item, list.item());
                    let outer = walk.loop_names.len();
                    // Each iteration of a loop around the same items does the same work.
                    if walk.scopes.is_empty() || !walk.repeats(items) || walk.uses_a_changeable(items) {
                        walk.loop_names.extend(bindings::names(item));
                    }
                    let around = walk.item_names.replace([bindings::names(item), bindings::all_names(branch)].concat());
                    let end = walk.branch_of(branch, fork, none, &mut failed, &mut values);
                    walk.item_names = around;
                    walk.loop_names.truncate(outer);
                    end
                });
                let drained = self.drained(&list, fork, end.from);
                let mut ok = vec![exit(self.graph.place(Kind::Joined, quote!(), vec![end]))];
                settle(&mut ok, &drained);
                (ok, Holds::List(Box::new(values.pop().unwrap_or_default())))
            }
        };
        (Outcome { ok, err: failed, other: Frontier::new() }, holds)
    }

    /// A branch that gives the result of a step has an end for each side of it.
    fn sides_of(
        &mut self,
        block: &Block,
        fork: usize,
        failed: &mut Frontier,
        values: &mut Vec<Holds>,
    ) -> Vec<(Option<bool>, Exit)> {
        let Some(result) = result_given(block) else {
            return vec![(None, self.branch_of(block, fork, Frontier::new(), failed, values))];
        };
        let mut bare = block.clone();
        bare.stmts.pop();
        bare.stmts.push(Stmt::Expr(result.clone(), None));
        let (tail, ended, holds) = self.inside_whole(&bare, fork);
        values.push(holds);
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

    fn branch_of(
        &mut self,
        block: &Block,
        fork: usize,
        mut done: Frontier,
        failed: &mut Frontier,
        values: &mut Vec<Holds>,
    ) -> Exit {
        let (tail, mut ended, holds) = self.inside(block, fork);
        values.push(holds);
        ended.join(tail);
        failed.extend(ended.err);
        failed.extend(ended.other.iter().cloned());
        done.extend(ended.ok);
        done.extend(ended.other);
        exit(self.graph.place(Kind::BranchEnd, quote!(), done))
    }

    /// Reads a branch: where it stands at its end, where `?` and `return` left it, and the evidence in its `Ok`.
    fn inside(&mut self, block: &Block, fork: usize) -> (Outcome, Outcome, Holds) {
        let (tail, ended, holds) = self.inside_whole(block, fork);
        (tail, ended, holds.inner())
    }

    /// The same with the evidence in its whole value.
    fn inside_whole(&mut self, block: &Block, fork: usize) -> (Outcome, Outcome, Holds) {
        conditional::refuse(block, self.errors);
        self.declared.extend(bindings::declared(block));
        self.rebound.extend(not_followed(self.reading, block));
        let scopes = std::mem::take(&mut self.scopes);
        self.branch_ends.push(Outcome::default());
        let mark = self.values.len();
        let outer = std::mem::replace(&mut self.scope_start, self.graph.nodes.len());
        let tail = self.block(block, vec![exit(fork)]);
        self.scope_start = outer;
        self.returns_a_part(&tail);
        let ended = self.branch_ends.pop().unwrap_or_default();
        // A branch that returns early may leave out what it has made.
        let holds =
            if ended.ok.is_empty() && ended.other.is_empty() { self.held_by_block(block) } else { Holds::Nothing };
        self.values.truncate(mark);
        self.scopes = scopes;
        (tail, ended, holds)
    }
}

/// The result of a step that a branch gives: `{ Ok(reserve(cx, id).await) }`.
fn result_given(block: &Block) -> Option<&Expr> {
    let Some(Stmt::Expr(Expr::Call(call), None)) = block.stmts.last() else { return None };
    let is_ok = matches!(&*call.func, Expr::Path(path) if path.path.is_ident("Ok"));
    call.args.first().filter(|given| is_ok && matches!(given, Expr::Await(_)))
}
