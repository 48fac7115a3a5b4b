//! Branches, loops and jumps of a body.

use super::evidence::{Holds, settle};
use super::{Reading, Scope, Walk, exit, label_all};
use crate::model::bindings::{all_names, names};
use crate::model::calls::since_number;
use crate::model::conditional;
use crate::model::graph::{Exit, Frontier, Kind, Outcome, label};
use crate::model::jumps;
use crate::model::patterns::cover;
use crate::model::patterns::fit;
use crate::model::tokens::mentions;
use quote::{ToTokens, quote};
use std::collections::HashSet;
use syn::{
    BinOp, Expr, ExprBlock, ExprBreak, ExprContinue, ExprForLoop, ExprIf, ExprLoop, ExprMatch, ExprWhile, Pat, UnOp,
};

impl Walk<'_> {
    pub(super) fn branch(&mut self, branch: &ExprIf, from: Frontier) -> Outcome {
        if let (Expr::Unary(not), None) = (&*branch.cond, &branch.else_branch) {
            self.graph.removing.extend(since_number(&not.expr));
        }
        if let (Expr::Path(flag), None) = (&*branch.cond, &branch.else_branch) {
            self.flags.extend(flag.path.get_ident().cloned());
        }
        let known = self.graph.nodes.len();
        let leaves = jumps::in_block(&branch.then_branch, 0)
            || branch.else_branch.as_ref().is_some_and(|(_, otherwise)| jumps::in_expr(otherwise));
        // What the condition binds is seen in the first branch only.
        let (mut outcome, no) = self.scoped(|walk| {
            let (mut yes, mut no) = walk.condition(&branch.cond, from);
            if leaves {
                match &*branch.cond {
                    Expr::Let(_) | Expr::Binary(_) if fresh(&walk.graph.nodes, known, &yes) => {}
                    _ if splits(&yes, &no) => {}
                    cond => {
                        let node = walk.graph.place(Kind::Branch(label(cond)), quote!(), [&yes[..], &no].concat());
                        (yes, no) = (vec![continued(&yes, node)], vec![continued(&no, node)]);
                    }
                }
                if let Expr::Let(condition) = &*branch.cond {
                    label_all(&mut yes, &label(&condition.pat));
                }
                label_all(&mut no, "else");
            }
            (walk.block(&branch.then_branch, yes), no)
        });
        outcome.join(match &branch.else_branch {
            Some((_, otherwise)) => self.expr(otherwise, no),
            None => Outcome::unknown(no),
        });
        outcome
    }

    /// Where the flow stands when a condition holds, and when it does not.
    pub(super) fn condition(&mut self, cond: &Expr, from: Frontier) -> (Frontier, Frontier) {
        match cond {
            Expr::Let(condition) => {
                let ways = self.matched(&condition.expr, &condition.pat, from);
                self.binds(&condition.pat, &condition.expr);
                ways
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
            Expr::MethodCall(call) if call.args.is_empty() && (call.method == "is_ok" || call.method == "is_err") => {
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
                let after = value.all();
                (after.clone(), after)
            }
        }
    }

    pub(super) fn choice(&mut self, choice: &ExprMatch, from: Frontier) -> Outcome {
        if let Some(cases) = self.cases(&choice.expr, &from) {
            return self.choice_of_cases(choice, cases);
        }
        let known = self.graph.nodes.len();
        let mut value = self.expr(&choice.expr, from);
        let leaves = choice.arms.iter().any(|arm| jumps::in_expr(&arm.body));
        let direct = value.exits().all(|exit| exit.from >= known && self.graph.is_site(exit.from));
        if leaves && !direct && value.ok.is_empty() && value.err.is_empty() {
            let node = self.graph.place(Kind::Branch(label(&choice.expr)), quote!(), value.all());
            value = Outcome::unknown(vec![exit(node)]);
        }
        let (mut outcome, holds) = (Outcome::default(), self.held(&choice.expr));
        for (number, arm) in choice.arms.iter().enumerate() {
            let (pat, guard) = match &arm.pat {
                Pat::Guard(guarded) => (&*guarded.pat, Some(&*guarded.guard)),
                pat => (pat, None),
            };
            let (mut taken, _) = self.divide(value.clone(), pat);
            settle(&mut taken, &holds.absent(&earlier(choice, number), Some(&arm.pat)));
            if leaves {
                label_all(&mut taken, &label(&arm.pat));
            }
            let outside = self.seen();
            self.binds_to(&arm.pat, &choice.expr, holds.clone());
            if let Some(guard) = guard {
                self.conditions += 1;
                let (yes, no) = self.condition(guard, taken);
                taken = yes;
                // What the guard awaited has happened, whichever arm is taken in the end.
                if jumps::awaits_in_expr(guard) {
                    value.other.extend(no);
                }
            }
            let cover = cover(&arm.pat);
            let conditional = conditional::cfg(&arm.attrs).is_some();
            if cover.all_ok && !conditional {
                value.ok.clear();
            }
            if cover.all_err && !conditional {
                value.err.clear();
            }
            outcome.join(self.expr(&arm.body, taken));
            self.see(outside);
        }
        outcome
    }

    /// A `match` on a tuple of whose parts something is known.
    fn choice_of_cases(&mut self, choice: &ExprMatch, mut cases: Vec<(Vec<Option<bool>>, Frontier)>) -> Outcome {
        let (mut outcome, holds) = (Outcome::default(), self.held(&choice.expr));
        for (number, arm) in choice.arms.iter().enumerate() {
            let conditional = conditional::cfg(&arm.attrs).is_some();
            let mut taken = Frontier::new();
            for (sides, from) in &mut cases {
                let fit = fit(&arm.pat, sides);
                taken.extend(fit.may.then(|| from.clone()).into_iter().flatten());
                if fit.must && !conditional {
                    from.clear();
                }
            }
            settle(&mut taken, &holds.absent(&earlier(choice, number), Some(&arm.pat)));
            label_all(&mut taken, &label(&arm.pat));
            let outside = self.seen();
            self.binds_to(&arm.pat, &choice.expr, holds.clone());
            if let Pat::Guard(guarded) = &arm.pat {
                self.conditions += 1;
                let (yes, no) = self.condition(&guarded.guard, taken);
                taken = yes;
                if jumps::awaits_in_expr(&guarded.guard) {
                    cases.push((Vec::new(), no));
                }
            }
            outcome.join(self.expr(&arm.body, taken));
            self.see(outside);
        }
        outcome
    }

    pub(super) fn cycle(&mut self, cycle: &ExprLoop, from: Frontier) -> Outcome {
        if !jumps::in_block(&cycle.body, 1) {
            return self.round(cycle.label.as_ref(), &cycle.body, from);
        }
        let head = self.graph.place(Kind::Branch("loop".to_owned()), quote!(), from);
        self.enter(cycle.label.as_ref(), Some(head));
        let end = self.iteration(&cycle.body, Vec::new(), vec![exit(head)]);
        self.graph.connect(end, head);
        self.exit_scope()
    }

    pub(super) fn while_loop(&mut self, cycle: &ExprWhile, from: Frontier) -> Outcome {
        if !jumps::in_block(&cycle.body, 1) && !jumps::in_expr(&cycle.cond) {
            let _ = self.condition(&cycle.cond, Vec::new());
            return self.round(cycle.label.as_ref(), &cycle.body, from);
        }
        let text = format!("while {}", label(&cycle.cond));
        let head = self.graph.place(Kind::Branch(text), quote!(), from);
        self.enter(cycle.label.as_ref(), Some(head));
        let list = self.drained_by(&cycle.cond);
        let (end, mut no) = self.scoped(|walk| {
            walk.draining = list.as_ref().map(|(slot, _)| *slot);
            let (yes, no) = walk.condition(&cycle.cond, vec![exit(head)]);
            walk.draining = None;
            let mut bound = Vec::new();
            if let Expr::Let(form) = &*cycle.cond {
                bound = names(&form.pat);
                list.iter().for_each(|(_, list)| walk.bind_evidence(&form.pat, list.item().wrapped()));
            }
            (walk.iteration(&cycle.body, bound, yes), no)
        });
        self.graph.connect(end, head);
        list.iter().for_each(|(_, list)| settle(&mut no, &self.drained(list, head, head)));
        let mut outcome = self.exit_scope();
        outcome.other.extend(no);
        outcome
    }

    pub(super) fn for_loop(&mut self, cycle: &ExprForLoop, from: Frontier) -> Outcome {
        let from = self.expr(&cycle.expr, from).all();
        if !jumps::in_block(&cycle.body, 1) {
            let item = self.held(&cycle.expr).item();
            return self.scoped(|walk| {
                walk.bind_evidence(&cycle.pat, item);
                walk.round(cycle.label.as_ref(), &cycle.body, from)
            });
        }
        let text = format!("for {} in {}", label(&cycle.pat), label(&cycle.expr));
        let head = self.graph.place(Kind::Branch(text), quote!(), from);
        self.enter(cycle.label.as_ref(), Some(head));
        let list = self.held(&cycle.expr);
        let end = self.scoped(|walk| {
            walk.binds_to(&cycle.pat, &cycle.expr, list.item());
            walk.iteration(&cycle.body, names(&cycle.pat), vec![exit(head)])
        });
        // A `continue` leads to the head, which does not tell whether there was a turn.
        let sure = self.has_a_turn(&cycle.expr) && !mentions(cycle.body.to_token_stream(), "continue");
        self.tells_more |= sure;
        let mut ends = if sure && self.reading == Reading::Precise { end.clone() } else { vec![exit(head)] };
        self.graph.connect(end, head);
        settle(&mut ends, &self.drained(&list, head, head));
        if !matches!(*cycle.expr, Expr::Range(_)) && !self.uses_a_changeable(&cycle.body) {
            self.graph.stateless_loops.push(head);
        }
        self.graph.loop_ends.extend(ends.iter().map(|end| (head, end.clone())));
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

    /// A loop in which nothing is awaited has no place in the machine, but the handle may be misused in it.
    fn round(&mut self, label: Option<&syn::Label>, body: &syn::Block, from: Frontier) -> Outcome {
        self.enter(label, Some(0));
        let _ = self.block(body, Vec::new());
        self.exit_scope();
        Outcome::unknown(from)
    }

    pub(super) fn labelled(&mut self, block: &ExprBlock, from: Frontier) -> Outcome {
        if block.label.is_none() {
            return self.block(&block.block, from);
        }
        self.enter(block.label.as_ref(), None);
        let mut outcome = self.block(&block.block, from);
        outcome.join(self.exit_scope());
        outcome
    }

    fn enter(&mut self, label: Option<&syn::Label>, head: Option<usize>) {
        let label = label.map(|label| label.name.ident.to_string());
        self.scopes.push(Scope { label, head, breaks: Outcome::default() });
    }

    fn exit_scope(&mut self) -> Outcome {
        self.scopes.pop().map(|scope| scope.breaks).unwrap_or_default()
    }

    fn target(&mut self, label: Option<&syn::Lifetime>) -> Option<&mut Scope> {
        let label = label.map(|label| label.ident.to_string());
        self.scopes.iter_mut().rev().find(|scope| match &label {
            Some(_) => scope.label == label,
            None => scope.head.is_some(),
        })
    }

    pub(super) fn jump_out(&mut self, jump: &ExprBreak, from: Frontier) -> Outcome {
        let value = match &jump.expr {
            Some(value) => self.expr(value, from),
            None => Outcome::unknown(from),
        };
        if let Some(scope) = self.target(jump.label.as_ref()) {
            scope.breaks.join(value);
        }
        Outcome::default()
    }

    /// Every jump that is open here: out of each loop and labelled block around, and back to the head of each loop.
    pub(super) fn jump_anywhere(&mut self, from: &Frontier) {
        for scope in &mut self.scopes {
            scope.breaks.other.extend(from.iter().cloned());
            if let Some(head) = scope.head {
                self.graph.connect(from.clone(), head);
            }
        }
    }

    pub(super) fn jump_back(&mut self, jump: &ExprContinue, from: Frontier) -> Outcome {
        if let Some(head) = self.target(jump.label.as_ref()).and_then(|scope| scope.head) {
            self.graph.connect(from, head);
        }
        Outcome::default()
    }
}

/// The exit of a node to which `frontier` leads, with what holds on all of those ways.
fn continued(frontier: &Frontier, node: usize) -> Exit {
    let mut settles = frontier.first().map(|first| first.settles.clone()).unwrap_or_default();
    settles.retain(|settle| frontier.iter().all(|exit| exit.settles.contains(settle)));
    Exit { settles, ..exit(node) }
}

/// The patterns of the arms before this one.
fn earlier(choice: &ExprMatch, arm: usize) -> Vec<&Pat> {
    choice.arms[..arm].iter().filter(|arm| conditional::cfg(&arm.attrs).is_none()).map(|arm| &arm.pat).collect()
}

/// Whether all loose ends come from an awaited call that was placed since `known`: its arrows can carry the words themselves.
fn fresh(nodes: &[crate::model::graph::GraphNode], known: usize, frontier: &Frontier) -> bool {
    frontier.iter().all(|exit| exit.from >= known && matches!(nodes[exit.from].kind, Kind::Site(_)))
}

/// Whether the condition has already parted the flow: no diamond is needed, and it would join what is known apart.
pub(super) fn splits(yes: &Frontier, no: &Frontier) -> bool {
    let key = |frontier: &Frontier| frontier.iter().map(|exit| (exit.from, exit.on)).collect::<HashSet<_>>();
    key(yes) != key(no)
}
