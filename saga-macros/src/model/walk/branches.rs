//! Walks the branching macros: `join!`, `all!`, `first!` and `undo_on_error!`.

use super::evidence::{Holds, settle};
use super::sides::MAX_PATHS;
use super::{Reading, Walk, exit, untracked_names};
use crate::messages;
use crate::model::branches::{Branches, is_block, is_first};
use crate::model::calls::result_variant;
use crate::model::graph::{Exit, Fork, Frontier, Kind, Outcome};
use crate::model::{bindings, conditional};
use crate::syntax::{as_ident, tail_expr};
use quote::{ToTokens, quote};
use syn::{Block, Expr, Macro, Stmt};

impl Walk<'_> {
    /// Walks an awaited branching macro. The value is `Ok` if all branches complete, and `Err` on each path where one
    /// fails.
    pub(super) fn branches(&mut self, branches: &Branches, mac: &Macro, mut from: Frontier) -> (Outcome, Holds) {
        if let Branches::All { items, most, .. } = branches {
            for before in [Some(items), most.as_ref()].into_iter().flatten() {
                from = self.expr(before, from).all();
            }
        }
        self.needs_desugaring = true;
        if branches.race(mac) || is_block(mac) {
            self.check_outer_variables(branches, !is_block(mac));
        } else {
            self.check_shared_variables(branches);
        }
        if let Branches::Join(blocks) = branches
            && is_block(mac)
        {
            return self.undo_on_error_block(&blocks[0], mac, from);
        }
        if branches.race(mac) {
            from = vec![self.graph.pass_through(Kind::Race, from)];
        }
        let fork = self.graph.place(Kind::Fork, quote!(), from);
        let (outcome, holds) = match branches {
            Branches::Join(blocks) if is_first(mac) => self.first_of(blocks, fork),
            _ => self.concurrent(branches, fork),
        };
        let is_per_item = matches!(branches, Branches::All { .. });
        self.graph.forks.push(Fork { nodes: fork + 1..self.graph.nodes.len(), is_per_item, is_first: is_first(mac) });
        let name = mac.path.segments.last().map(|last| format!("{}!", last.ident)).unwrap_or_default();
        self.add_compound(fork, name, mac.path.to_token_stream(), &mac.tokens);
        // A per-item `first!` returns one value, not a list.
        let holds = if is_first(mac) && is_per_item { Holds::Nothing } else { holds.wrapped() };
        (outcome, holds)
    }

    /// Walks an `undo_on_error!` block. All its errors pass through one node, at which its calls are undone.
    fn undo_on_error_block(&mut self, block: &Block, mac: &Macro, from: Frontier) -> (Outcome, Holds) {
        let start = self.graph.place(Kind::Block, mac.path.to_token_stream(), from);
        let (mut ended, early, holds) = self.branch_body(block, start);
        ended.join(early);
        let Outcome { ok, err, other } = ended;
        let failed = self.graph.pass_through(Kind::BlockFailed, [err, other.clone()].concat());
        (Outcome { ok: [ok, other].concat(), err: vec![failed], other: Frontier::new() }, holds.wrapped())
    }

    /// Walks the blocks of `first!`. They share one end node, because only the winner's effects remain.
    fn first_of(&mut self, blocks: &[Block], fork: usize) -> (Outcome, Holds) {
        let mut ended = Outcome::default();
        let mut winner = Holds::Nothing;
        for block in blocks {
            if let Some(Stmt::Expr(Expr::Return(last), _)) = block.stmts.last()
                && matches!(last.expr.as_deref(), Some(Expr::Call(value)) if result_variant(&value.func) == Some(true))
            {
                self.errors.at(last.return_token, messages::RETURN_IN_A_RACE);
            }
            let (tail, early, holds) = self.branch_body(block, fork);
            winner = winner.or(holds.made_from(fork));
            ended.join(tail);
            ended.join(early);
        }
        let Outcome { ok, err, other } = ended;
        let end = self.graph.pass_through(Kind::BranchEnd, [ok, other.clone()].concat());
        let joined = self.graph.pass_through(Kind::Joined, vec![end]);
        (Outcome { ok: vec![joined], err: [err, other].concat(), other: Frontier::new() }, winner)
    }

    /// Walks the branches of `join!`, `all!` or a per-item `first!`, which start at the node `fork`.
    fn concurrent(&mut self, branches: &Branches, fork: usize) -> (Outcome, Holds) {
        let mut failed = Frontier::new();
        let mut values = Vec::new();
        let (ok, holds) = match branches {
            Branches::Join(blocks) => {
                let results = blocks.iter().filter(|block| returned_result(block).is_some()).count();
                self.needs_precise |= results > 0;
                // Each branch that returns a step's `Result` doubles the number of combinations of `Ok` and `Err`.
                let splits_by_side = self.reading == Reading::Precise && results > 0;
                let ok = if splits_by_side && 1 << results <= MAX_PATHS {
                    let ended =
                        blocks.iter().map(|block| self.branch_by_side(block, fork, &mut failed, &mut values)).collect();
                    self.joined(ended)
                } else {
                    let end = |block| self.branch_to_end(block, fork, Frontier::new(), &mut failed, &mut values);
                    let ends = blocks.iter().map(end).collect();
                    vec![self.graph.pass_through(Kind::Joined, ends)]
                };
                (ok, Holds::Tuple(values))
            }
            Branches::All { branch, item, items, .. } => {
                let runs_at_least_once = self.is_non_empty(items);
                let list = self.held(items);
                self.needs_precise |= runs_at_least_once;
                let may_be_empty = !runs_at_least_once || self.reading == Reading::Recorded;
                // With an empty list, control passes from the fork straight to the end of the branch.
                let bypass = if may_be_empty { vec![exit(fork)] } else { Frontier::new() };
                let end = self.scoped(|walk| {
                    for name in bindings::names(item) {
                        walk.known.holding.remove(&name);
                        walk.known.non_empty.remove(&name);
                    }
                    walk.bind_evidence(item, list.item());
                    let outer = walk.loop_names.len();
                    // If an enclosing loop passes the same list each time, it repeats the same work, so the item does
                    // not count as varying.
                    let is_same_list_each_time =
                        !walk.scopes.is_empty() && walk.repeats(items) && !walk.uses_mutable(items);
                    if !is_same_list_each_time {
                        walk.loop_names.extend(bindings::names(item));
                    }
                    let outer_names =
                        walk.item_names.replace([bindings::names(item), bindings::all_names(branch)].concat());
                    let end = walk.branch_to_end(branch, fork, bypass, &mut failed, &mut values);
                    walk.item_names = outer_names;
                    walk.loop_names.truncate(outer);
                    end
                });
                let drained = self.drained(&list, fork, end.from);
                let mut ok = vec![self.graph.pass_through(Kind::Joined, vec![end])];
                settle(&mut ok, &drained);
                (ok, Holds::List(Box::new(values.pop().unwrap_or_default())))
            }
        };
        (Outcome { ok, err: failed, other: Frontier::new() }, holds)
    }

    /// Walks a branch of `join!`. If the branch returns a step's `Result`, `Ok` and `Err` get separate end nodes.
    fn branch_by_side(
        &mut self,
        block: &Block,
        fork: usize,
        failed: &mut Frontier,
        values: &mut Vec<Holds>,
    ) -> Vec<(Option<bool>, Exit)> {
        let Some(result) = returned_result(block) else {
            return vec![(None, self.branch_to_end(block, fork, Frontier::new(), failed, values))];
        };
        // Walk the branch without its outer `Ok(..)`, so that the sides of the tail are those of the step.
        let mut bare = block.clone();
        bare.stmts.pop();
        bare.stmts.push(Stmt::Expr(result.clone(), None));
        let (tail, ended, holds) = self.branch_body_with_result(&bare, fork);
        values.push(holds);
        failed.extend(ended.err);
        let early = [ended.ok, ended.other].concat();
        if !early.is_empty() || !tail.other.is_empty() {
            failed.extend(tail.other.iter().cloned());
            return vec![(None, self.graph.pass_through(Kind::BranchEnd, [early, tail.all()].concat()))];
        }
        let mut end = |from| self.graph.pass_through(Kind::BranchEnd, from);
        vec![(Some(true), end(tail.ok)), (Some(false), end(tail.err))]
    }

    /// Adds a `Joined` node for each combination of branch ends.
    fn joined(&mut self, branches: Vec<Vec<(Option<bool>, Exit)>>) -> Frontier {
        // Each combination has the side and the end of every branch so far.
        let mut combinations: Vec<(Vec<Option<bool>>, Frontier)> = vec![Default::default()];
        for ends in branches {
            let mut extended = Vec::new();
            for combination in &combinations {
                for (side, end) in &ends {
                    let (mut sides, mut from) = combination.clone();
                    sides.push(*side);
                    from.push(end.clone());
                    extended.push((sides, from));
                }
            }
            combinations = extended;
        }
        let mut exits = Frontier::new();
        for (sides, from) in combinations {
            let joined = self.graph.pass_through(Kind::Joined, from);
            self.branch_sides.insert(joined.from, sides);
            exits.push(joined);
        }
        exits
    }

    /// Walks a branch, and returns the exit of its end node, to which the exits in `done` also lead. Adds its failing
    /// exits to `failed`, and the evidence in its value to `values`.
    fn branch_to_end(
        &mut self,
        block: &Block,
        fork: usize,
        mut done: Frontier,
        failed: &mut Frontier,
        values: &mut Vec<Holds>,
    ) -> Exit {
        let (tail, mut ended, holds) = self.branch_body(block, fork);
        values.push(holds);
        ended.join(tail);
        failed.extend(ended.err);
        failed.extend(ended.other.iter().cloned());
        done.extend(ended.ok);
        done.extend(ended.other);
        self.graph.pass_through(Kind::BranchEnd, done)
    }

    /// Walks a branch. Returns the outcome of its tail, the outcome of its early exits, and the evidence in its `Ok`.
    fn branch_body(&mut self, block: &Block, fork: usize) -> (Outcome, Outcome, Holds) {
        let (tail, ended, holds) = self.branch_body_with_result(block, fork);
        (tail, ended, holds.inner())
    }

    /// Like [`Self::branch_body`], but returns the evidence in the whole value.
    fn branch_body_with_result(&mut self, block: &Block, fork: usize) -> (Outcome, Outcome, Holds) {
        conditional::reject_awaits(block, self.errors);
        self.declared.extend(bindings::declared(block));
        self.rebound.extend(untracked_names(self.reading, block));
        let scopes = std::mem::take(&mut self.scopes);
        self.branch_ends.push(Outcome::default());
        let first_value = self.values.len();
        let tail = self.block(block, vec![exit(fork)]);
        let ended = self.branch_ends.pop().unwrap_or_default();
        // An early `Ok` may omit evidence that the tail would return.
        let holds =
            if ended.ok.is_empty() && ended.other.is_empty() { self.held_by_block(block) } else { Holds::Nothing };
        self.values.truncate(first_value);
        self.scopes = scopes;
        (tail, ended, holds)
    }
}

/// Returns the awaited call if the branch ends as in `{ Ok(reserve(cx, id).await) }`.
fn returned_result(block: &Block) -> Option<&Expr> {
    let Expr::Call(call) = tail_expr(block)? else { return None };
    let is_ok = as_ident(&call.func).is_some_and(|name| name == "Ok");
    call.args.first().filter(|value| is_ok && matches!(value, Expr::Await(_)))
}
