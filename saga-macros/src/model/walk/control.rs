//! Walks conditionals, loops and jumps.

use super::evidence::{Holds, settle};
use super::values::split_by_pattern;
use super::{Reading, Scope, Walk, exit, label_all};
use crate::model::bindings::{all_names, names};
use crate::model::calls::since_number;
use crate::model::conditional;
use crate::model::graph::{Exit, Frontier, Kind, Outcome, label};
use crate::model::jumps::{self, Awaits};
use crate::model::patterns::{cover, fit};
use crate::syntax::{is_one_of, mentions, split_guard};
use quote::ToTokens;
use std::collections::HashSet;
use syn::visit::Visit;
use syn::{
    BinOp, Expr, ExprBlock, ExprBreak, ExprContinue, ExprForLoop, ExprIf, ExprLoop, ExprMatch, ExprWhile, Pat, UnOp,
};

impl Walk<'_> {
    pub(super) fn if_expr(&mut self, if_expr: &ExprIf, from: Frontier) -> Outcome {
        if let (Expr::Unary(not), None) = (&*if_expr.cond, &if_expr.else_branch) {
            self.graph.removing.extend(since_number(&not.expr));
        }
        let first_new = self.graph.nodes.len();
        // Only an `if` whose branches await or jump is visible in the graph.
        let awaits_or_jumps = jumps::in_block(&if_expr.then_branch, 0)
            || if_expr.else_branch.as_ref().is_some_and(|(_, else_branch)| jumps::in_expr(else_branch));
        // The condition's bindings are in scope only in the `then` block.
        let (mut outcome, no) = self.scoped(|walk| {
            let (mut yes, mut no) = walk.condition(&if_expr.cond, from);
            if awaits_or_jumps {
                let can_label_call_edges = matches!(*if_expr.cond, Expr::Let(_) | Expr::Binary(_))
                    && yes.iter().all(|exit| walk.leaves_a_new_call(exit, first_new));
                if !can_label_call_edges && !splits(&yes, &no) {
                    let kind = Kind::Branch(label(&*if_expr.cond));
                    let node = walk.graph.place(kind, if_expr.if_token.to_token_stream(), [&yes[..], &no].concat());
                    yes = vec![exit_through(&yes, node)];
                    no = vec![exit_through(&no, node)];
                }
                if let Expr::Let(condition) = &*if_expr.cond {
                    label_all(&mut yes, &label(&condition.pat));
                }
                label_all(&mut no, "else");
            }
            (walk.block(&if_expr.then_branch, yes), no)
        });
        outcome.join(self.optional_expr(if_expr.else_branch.as_ref().map(|(_, else_branch)| &**else_branch), no));
        outcome
    }

    /// Returns whether the exit comes from a call at node `first_new` or later. Its edge can then be labelled directly,
    /// without a branch node.
    fn leaves_a_new_call(&self, exit: &Exit, first_new: usize) -> bool {
        exit.from >= first_new && self.graph.is_site(exit.from)
    }

    /// Walks a condition, and returns the frontiers for `true` and `false`.
    pub(super) fn condition(&mut self, cond: &Expr, from: Frontier) -> (Frontier, Frontier) {
        match cond {
            Expr::Let(condition) => {
                let frontiers = self.matched(&condition.expr, &condition.pat, from);
                self.bind(&condition.pat, &condition.expr);
                frontiers
            }
            Expr::Binary(binary) if matches!(binary.op, BinOp::And(_)) => {
                let (yes, no) = self.condition(&binary.left, from);
                self.conditions += 1;
                let (both, second) = self.condition(&binary.right, yes);
                (both, [no, second].concat())
            }
            Expr::Binary(binary) if matches!(binary.op, BinOp::Or(_)) => {
                let (yes, no) = self.condition(&binary.left, from);
                let (second, neither) = self.condition(&binary.right, no);
                ([yes, second].concat(), neither)
            }
            Expr::Unary(unary) if matches!(unary.op, UnOp::Not(_)) => {
                let (yes, no) = self.condition(&unary.expr, from);
                (no, yes)
            }
            Expr::Paren(inner) => self.condition(&inner.expr, from),
            Expr::MethodCall(call) if call.args.is_empty() && is_one_of(&call.method, &["is_ok", "is_err"]) => {
                let Outcome { mut ok, mut err, other } = self.expr(&call.receiver, from);
                ok.extend(other.iter().cloned());
                err.extend(other);
                if let holds @ Holds::Attempt(_) = self.held(&call.receiver) {
                    settle(&mut err, &holds.settles());
                }
                if call.method == "is_ok" { (ok, err) } else { (err, ok) }
            }
            _ => {
                let value = self.expr(cond, from);
                if self.reading == Reading::Precise {
                    let Outcome { ok, err, other } = value;
                    return ([ok, other.clone()].concat(), [err, other].concat());
                }
                // If the condition is a `since`, each exit records the answer under which it is taken.
                let after = value.all();
                let answering = |answer| {
                    let guard = since_number(cond).map(|version| (version, answer));
                    after.iter().map(|exit| Exit { guard: guard.or(exit.guard), ..exit.clone() }).collect()
                };
                (answering(true), answering(false))
            }
        }
    }

    pub(super) fn match_expr(&mut self, match_expr: &ExprMatch, from: Frontier) -> Outcome {
        if let Some(cases) = self.cases(&match_expr.expr, &from) {
            return self.match_on_tuple(match_expr, cases);
        }
        let first_new = self.graph.nodes.len();
        let mut value = self.expr(&match_expr.expr, from);
        // As for an `if`, add a branch node only if an arm awaits or jumps, and the flow is not yet split.
        let awaits_or_jumps = match_expr.arms.iter().any(|arm| jumps::in_expr(&arm.body));
        let can_label_call_edges = value.exits().all(|exit| self.leaves_a_new_call(exit, first_new));
        let needs_branch_node = awaits_or_jumps && !can_label_call_edges && !value.has_known_side();
        if needs_branch_node {
            let branch = self.graph.place(
                Kind::Branch(label(&match_expr.expr)),
                match_expr.match_token.to_token_stream(),
                value.all(),
            );
            value = Outcome::unknown(vec![exit(branch)]);
        }
        let mut outcome = Outcome::default();
        let holds = self.held(&match_expr.expr);
        for (index, arm) in match_expr.arms.iter().enumerate() {
            let (mut taken, _) = split_by_pattern(value.clone(), split_guard(&arm.pat).0);
            if awaits_or_jumps {
                label_all(&mut taken, &label(&arm.pat));
            }
            let (body, after_guard) = self.arm(match_expr, index, &holds, taken);
            outcome.join(body);
            value.other.extend(after_guard.into_iter().flatten());
            let cover = cover(&arm.pat);
            let has_cfg = conditional::cfg(&arm.attrs).is_some();
            if cover.all_ok && !has_cfg {
                value.ok.clear();
            }
            if cover.all_err && !has_cfg {
                value.err.clear();
            }
        }
        outcome
    }

    /// Walks a `match` on a tuple. Each case says which elements are `Ok` and which are `Err`, where that is known.
    fn match_on_tuple(&mut self, match_expr: &ExprMatch, mut cases: Vec<(Vec<Option<bool>>, Frontier)>) -> Outcome {
        let mut outcome = Outcome::default();
        let holds = self.held(&match_expr.expr);
        for (index, arm) in match_expr.arms.iter().enumerate() {
            let has_cfg = conditional::cfg(&arm.attrs).is_some();
            let mut taken = Frontier::new();
            for (sides, from) in &mut cases {
                let fit = fit(&arm.pat, sides);
                if fit.may {
                    taken.extend(from.clone());
                }
                if fit.must && !has_cfg {
                    from.clear();
                }
            }
            label_all(&mut taken, &label(&arm.pat));
            let (body, after_guard) = self.arm(match_expr, index, &holds, taken);
            outcome.join(body);
            cases.extend(after_guard.map(|from| (Vec::new(), from)));
        }
        outcome
    }

    /// Walks the arm at `index`. If its guard awaits, also returns the frontier on which the guard fails, because a
    /// later arm then runs after the guard's calls.
    fn arm(
        &mut self,
        expr: &ExprMatch,
        index: usize,
        holds: &Holds,
        mut taken: Frontier,
    ) -> (Outcome, Option<Frontier>) {
        let arm = &expr.arms[index];
        settle(&mut taken, &holds.absent(&earlier_patterns(expr, index), Some(&arm.pat)));
        self.scoped(|walk| {
            walk.bind_to(&arm.pat, &expr.expr, holds.clone());
            let (_, Some(guard)) = split_guard(&arm.pat) else { return (walk.expr(&arm.body, taken), None) };
            walk.conditions += 1;
            let (yes, no) = walk.condition(guard, taken);
            let body = walk.expr(&arm.body, yes);
            let guard_awaits = Awaits::found_by(|awaits| awaits.visit_expr(guard));
            if guard_awaits { (body, Some(no)) } else { (body, None) }
        })
    }

    pub(super) fn loop_expr(&mut self, loop_expr: &ExprLoop, from: Frontier) -> Outcome {
        if !jumps::in_block(&loop_expr.body, 1) {
            return self.opaque_loop(loop_expr.label.as_ref(), &loop_expr.body, from);
        }
        let head = self.graph.place(Kind::Branch("loop".to_owned()), loop_expr.loop_token.to_token_stream(), from);
        self.enter_scope(loop_expr.label.as_ref(), Some(head));
        let end = self.iteration(&loop_expr.body, Vec::new(), vec![exit(head)]);
        self.graph.connect(end, head);
        self.exit_scope()
    }

    pub(super) fn while_loop(&mut self, loop_expr: &ExprWhile, from: Frontier) -> Outcome {
        if !jumps::in_block(&loop_expr.body, 1) && !jumps::in_expr(&loop_expr.cond) {
            let _ = self.condition(&loop_expr.cond, Vec::new());
            return self.opaque_loop(loop_expr.label.as_ref(), &loop_expr.body, from);
        }
        let text = format!("while {}", label(&loop_expr.cond));
        let head = self.graph.place(Kind::Branch(text), loop_expr.while_token.to_token_stream(), from);
        self.enter_scope(loop_expr.label.as_ref(), Some(head));
        let list = self.drained_by(&loop_expr.cond);
        let (end, mut no) = self.scoped(|walk| {
            walk.draining = list.as_ref().map(|(slot, _)| *slot);
            let (yes, no) = walk.condition(&loop_expr.cond, vec![exit(head)]);
            walk.draining = None;
            let mut bound = Vec::new();
            if let Expr::Let(let_expr) = &*loop_expr.cond {
                bound = names(&let_expr.pat);
                if let Some((_, list)) = &list {
                    walk.bind_evidence(&let_expr.pat, list.item().wrapped());
                }
            }
            (walk.iteration(&loop_expr.body, bound, yes), no)
        });
        self.graph.connect(end, head);
        if let Some((_, list)) = &list {
            settle(&mut no, &self.drained(list, head, head));
        }
        let mut outcome = self.exit_scope();
        outcome.other.extend(no);
        outcome
    }

    pub(super) fn for_loop(&mut self, loop_expr: &ExprForLoop, from: Frontier) -> Outcome {
        let from = self.expr(&loop_expr.expr, from).all();
        if !jumps::in_block(&loop_expr.body, 1) {
            let item = self.held(&loop_expr.expr).item();
            return self.scoped(|walk| {
                walk.bind_evidence(&loop_expr.pat, item);
                walk.opaque_loop(loop_expr.label.as_ref(), &loop_expr.body, from)
            });
        }
        let text = format!("for {} in {}", label(&loop_expr.pat), label(&loop_expr.expr));
        let head = self.graph.place(Kind::Branch(text), loop_expr.for_token.to_token_stream(), from);
        self.enter_scope(loop_expr.label.as_ref(), Some(head));
        let list = self.held(&loop_expr.expr);
        let end = self.scoped(|walk| {
            walk.bind_to(&loop_expr.pat, &loop_expr.expr, list.item());
            walk.iteration(&loop_expr.body, names(&loop_expr.pat), vec![exit(head)])
        });
        // A `continue` jumps back to the head, where the graph cannot tell whether an iteration has already run.
        let runs_at_least_once = self.is_non_empty(&loop_expr.expr) && !mentions(&loop_expr.body, "continue");
        self.needs_precise |= runs_at_least_once;
        let mut ends =
            if runs_at_least_once && self.reading == Reading::Precise { end.clone() } else { vec![exit(head)] };
        self.graph.connect(end, head);
        settle(&mut ends, &self.drained(&list, head, head));
        let mut outcome = self.exit_scope();
        outcome.other.extend(ends);
        outcome
    }

    /// Walks the body of a loop whose head binds these names.
    fn iteration(&mut self, body: &syn::Block, bound: Vec<String>, from: Frontier) -> Frontier {
        let outer = self.loop_names.len();
        self.loop_names.extend(bound.into_iter().chain(all_names(body)));
        let end = self.block(body, from).all();
        self.loop_names.truncate(outer);
        end
    }

    /// Walks a loop that neither awaits nor jumps out. The loop gets no node, but its body is checked for misuse of the
    /// handle.
    fn opaque_loop(&mut self, label: Option<&syn::Label>, body: &syn::Block, from: Frontier) -> Outcome {
        // The head only marks the scope as a loop. The frontier is empty, so no edge to node 0 is added.
        self.enter_scope(label, Some(0));
        let _ = self.block(body, Vec::new());
        self.exit_scope();
        Outcome::unknown(from)
    }

    pub(super) fn labelled(&mut self, block: &ExprBlock, from: Frontier) -> Outcome {
        if block.label.is_none() {
            return self.block(&block.block, from);
        }
        self.enter_scope(block.label.as_ref(), None);
        let mut outcome = self.block(&block.block, from);
        outcome.join(self.exit_scope());
        outcome
    }

    fn enter_scope(&mut self, label: Option<&syn::Label>, head: Option<usize>) {
        let label = label.map(|label| label.name.ident.to_string());
        self.scopes.push(Scope { label, head, breaks: Outcome::default() });
    }

    fn exit_scope(&mut self) -> Outcome {
        self.scopes.pop().map(|scope| scope.breaks).unwrap_or_default()
    }

    fn jump_target(&mut self, label: Option<&syn::Lifetime>) -> Option<&mut Scope> {
        let label = label.map(|label| label.ident.to_string());
        self.scopes.iter_mut().rev().find(|scope| match &label {
            Some(_) => scope.label == label,
            None => scope.head.is_some(),
        })
    }

    pub(super) fn jump_out(&mut self, jump: &ExprBreak, from: Frontier) -> Outcome {
        let value = self.optional_expr(jump.expr.as_deref(), from);
        if let Some(scope) = self.jump_target(jump.label.as_ref()) {
            scope.breaks.join(value);
        }
        Outcome::default()
    }

    /// Takes every possible jump: out of each enclosing loop and labelled block, and back to the head of each loop.
    pub(super) fn jump_anywhere(&mut self, from: &Frontier) {
        for scope in &mut self.scopes {
            scope.breaks.other.extend(from.iter().cloned());
            if let Some(head) = scope.head {
                self.graph.connect(from.clone(), head);
            }
        }
    }

    pub(super) fn jump_back(&mut self, jump: &ExprContinue, from: Frontier) -> Outcome {
        if let Some(head) = self.jump_target(jump.label.as_ref()).and_then(|scope| scope.head) {
            self.graph.connect(from, head);
        }
        Outcome::default()
    }
}

/// Returns the exit of `node`. It settles only the effects that all incoming exits in `frontier` settle.
fn exit_through(frontier: &Frontier, node: usize) -> Exit {
    let mut settles = frontier.first().map(|first| first.settles.clone()).unwrap_or_default();
    settles.retain(|settle| frontier.iter().all(|exit| exit.settles.contains(settle)));
    let first_guard = frontier.first().and_then(|first| first.guard);
    let guard = if frontier.iter().all(|exit| exit.guard == first_guard) { first_guard } else { None };
    Exit { settles, guard, ..exit(node) }
}

/// Returns the patterns of the preceding arms, except those with a `#[cfg]`.
fn earlier_patterns(match_expr: &ExprMatch, arm: usize) -> Vec<&Pat> {
    match_expr.arms[..arm].iter().filter(|arm| conditional::cfg(&arm.attrs).is_none()).map(|arm| &arm.pat).collect()
}

/// Returns whether the condition has already split the flow. A branch node is then unnecessary, and would merge the
/// paths again.
pub(super) fn splits(yes: &Frontier, no: &Frontier) -> bool {
    let key = |frontier: &Frontier| frontier.iter().map(|exit| (exit.from, exit.on)).collect::<HashSet<_>>();
    key(yes) != key(no)
}
