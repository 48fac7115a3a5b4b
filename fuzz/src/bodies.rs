//! Bodies from bytes: machines as `#[saga]` lays them out, with choices, loops, and branches side by side, nested.
//!
//! What may hold at each state is found by running the body itself, as a tree; it must not look at the transitions that it was
//! laid out to, so that a rule which misreads them is found.

use crate::bytes::Bytes;
use crate::machines::contracts;
use crate::paths::{Arrivals, bit, ends_refused};
use saga_core::contract::StepContract;
use saga_core::definition::{Edge, NodeKind, On, Returned};
use std::collections::BTreeSet;

/// A body, laid out, and what is known of it from its text.
pub(crate) struct Body {
    pub(crate) machine: Vec<(NodeKind, Vec<Edge>)>,
    pub(crate) arrivals: Arrivals,
    pub(crate) has_a_pivot_in_a_branch: bool,
    /// Whether some execution returns an error although an irreversible step has completed.
    pub(crate) may_fail_after_a_pivot: bool,
}

/// Through which pivot, and which steps have completed.
type States = BTreeSet<(Option<usize>, u32)>;

/// A piece of a body, with the states that it was laid out to.
enum Part {
    Step {
        at: usize,
        contract: &'static StepContract,
        examined: bool,
    },
    Wait {
        at: usize,
    },
    /// `if` or `match`: an arm without a path to its end leaves the branch that it stands in.
    Choice {
        at: usize,
        arms: Vec<Arm>,
    },
    Loop {
        at: usize,
        body: Vec<Part>,
    },
    Fork {
        at: usize,
        branches: Vec<Branch>,
        joined: usize,
        caught: bool,
    },
}

struct Arm {
    parts: Vec<Part>,
    fails: bool,
}

struct Branch {
    parts: Vec<Part>,
    end: usize,
    /// A branch of `all!`: there may be no item.
    may_be_left_out: bool,
}

type Exits = Vec<(usize, On)>;

/// What a walk over the parts has found.
struct Walked {
    arrivals: Arrivals,
    /// The calls whose refusal may end the body with an error.
    ends_refused: BTreeSet<usize>,
}

struct Layout<'a, 'b> {
    bytes: &'a mut Bytes<'b>,
    machine: Vec<(NodeKind, Vec<Edge>)>,
    has_a_pivot_in_a_branch: bool,
    depth: usize,
    /// How many states may still be asked for: the paths of what is longer take too long.
    left: usize,
    /// The ways that leave the innermost branch, or the body, with an `Err`.
    failed: Exits,
}

/// A body, and what holds where.
pub(crate) fn body(bytes: &mut Bytes<'_>) -> Body {
    let mut layout =
        Layout { bytes, machine: Vec::new(), has_a_pivot_in_a_branch: false, depth: 0, left: 14, failed: Exits::new() };
    let start = layout.place(NodeKind::Start, Exits::new());
    let (parts, out) = layout.parts(vec![(start, On::Any)]);
    let done = layout.place(NodeKind::Return(Returned::Ok), out);
    let failed = std::mem::take(&mut layout.failed);
    let refused = layout.place(NodeKind::Return(Returned::Err), failed);
    let machine = layout.machine;
    let ends_refused = (0..machine.len()).filter(|at| ends_refused(&|at| machine[at].0, &|at| &machine[at].1, *at));
    let mut walked = Walked { ends_refused: ends_refused.collect(), arrivals: Arrivals::new() };
    let first = States::from([(None, 0)]);
    arrive(&mut walked, start, &first);
    let (ok, err) = run_all(&parts, &first, &mut walked);
    arrive(&mut walked, done, &ok);
    arrive(&mut walked, refused, &err);
    Body {
        machine,
        arrivals: walked.arrivals,
        has_a_pivot_in_a_branch: layout.has_a_pivot_in_a_branch,
        may_fail_after_a_pivot: endings(&parts).contains(&Ending { has_failed: true, has_a_pivot: true }),
    }
}

impl Layout<'_, '_> {
    fn place(&mut self, kind: NodeKind, from: Exits) -> usize {
        let at = self.machine.len();
        self.machine.push((kind, Vec::new()));
        self.has_a_pivot_in_a_branch |= self.depth > 0 && kind.contract().is_some_and(StepContract::is_irreversible);
        self.lead(from, at);
        self.left = self.left.saturating_sub(1);
        at
    }

    fn lead(&mut self, from: Exits, to: usize) {
        for (exit, on) in from {
            self.machine[exit].1.push(Edge { to: to as u16, on, label: "" });
        }
    }

    fn parts(&mut self, mut from: Exits) -> (Vec<Part>, Exits) {
        let mut parts = Vec::new();
        while self.left > 0 && !self.bytes.is_empty() && !self.bytes.rarely(4) {
            let (part, out) = self.part(from);
            parts.push(part);
            from = out;
        }
        (parts, from)
    }

    fn part(&mut self, from: Exits) -> (Part, Exits) {
        match self.bytes.below(12) {
            8 => self.choice(from),
            9 => self.repeated(from),
            10 | 11 => self.fork(from),
            7 => {
                let at = self.place(NodeKind::Sleep, from);
                (Part::Wait { at }, vec![(at, On::Any)])
            }
            _ => self.step(from),
        }
    }

    fn step(&mut self, from: Exits) -> (Part, Exits) {
        let contract = &contracts()[self.bytes.below(contracts().len())];
        let examined = !self.bytes.rarely(6);
        let at = self.place(NodeKind::Step(contract), from);
        let out = if examined {
            self.failed.push((at, On::Refused));
            vec![(at, On::Done)]
        } else {
            vec![(at, On::Any), (at, On::Refused)]
        };
        (Part::Step { at, contract, examined }, out)
    }

    fn choice(&mut self, from: Exits) -> (Part, Exits) {
        let at = self.place(NodeKind::Branch("choice"), from);
        let mut after = Exits::new();
        let count = 1 + self.bytes.below(3);
        let arms = (0..count).map(|number| {
            let (parts, out) = self.parts(vec![(at, On::Any)]);
            // One arm goes on: states behind nothing are of no interest here.
            let fails = number > 0 && self.bytes.rarely(3);
            if fails {
                self.failed.extend(out)
            } else {
                after.extend(out)
            }
            Arm { parts, fails }
        });
        let arms = arms.collect();
        (Part::Choice { at, arms }, after)
    }

    fn repeated(&mut self, from: Exits) -> (Part, Exits) {
        let at = self.place(NodeKind::Branch("again"), from);
        let (body, out) = self.parts(vec![(at, On::Any)]);
        self.lead(out, at);
        (Part::Loop { at, body }, vec![(at, On::Any)])
    }

    fn fork(&mut self, from: Exits) -> (Part, Exits) {
        let at = self.place(NodeKind::Fork, from);
        let outer = std::mem::take(&mut self.failed);
        self.depth += 1;
        let may_be_left_out = self.bytes.rarely(3);
        let count = if may_be_left_out { 1 } else { 2 + self.bytes.below(2) };
        let branches: Vec<Branch> = (0..count).map(|_| self.branch(at, may_be_left_out)).collect();
        self.depth -= 1;
        let joined = self.place(NodeKind::Joined, branches.iter().map(|branch| (branch.end, On::Any)).collect());
        let failed = std::mem::replace(&mut self.failed, outer);
        let caught = self.bytes.rarely(4);
        let mut out = vec![(joined, On::Any)];
        if caught {
            out.extend(failed)
        } else {
            self.failed.extend(failed)
        }
        (Part::Fork { at, branches, joined, caught }, out)
    }

    fn branch(&mut self, fork: usize, may_be_left_out: bool) -> Branch {
        let (parts, out) = self.parts(vec![(fork, On::Any)]);
        let around = may_be_left_out.then_some((fork, On::Any));
        let end = self.place(NodeKind::BranchEnd, around.into_iter().chain(out).collect());
        Branch { parts, end, may_be_left_out }
    }
}

fn arrive(walked: &mut Walked, at: usize, states: &States) {
    if !states.is_empty() {
        walked.arrivals.entry(at).or_default().extend(states);
    }
}

/// What holds behind the parts, and where they failed.
fn run_all(parts: &[Part], from: &States, walked: &mut Walked) -> (States, States) {
    let mut failed = States::new();
    let mut states = from.clone();
    for part in parts {
        let (ok, err) = run(part, &states, walked);
        failed.extend(err);
        states = ok;
    }
    (states, failed)
}

fn run(part: &Part, from: &States, walked: &mut Walked) -> (States, States) {
    match part {
        Part::Wait { at } => {
            arrive(walked, *at, from);
            (from.clone(), States::new())
        }
        Part::Step { at, contract, examined } => {
            arrive(walked, *at, from);
            let done = |&(pivot, completed): &(Option<usize>, u32)| {
                let proven = if *examined { bit(contract.id()) } else { 0 };
                (pivot.or(contract.is_irreversible().then_some(*at)), completed | proven)
            };
            let done: States = from.iter().map(done).collect();
            let goes_on = !walked.ends_refused.contains(at);
            let refused = |&(pivot, completed): &(Option<usize>, u32)| (pivot.filter(|_| goes_on), completed);
            let refused: States = if contract.retriable { States::new() } else { from.iter().map(refused).collect() };
            if *examined { (done, refused) } else { (&done | &refused, States::new()) }
        }
        Part::Choice { at, arms } => {
            arrive(walked, *at, from);
            let (mut after, mut failed) = (States::new(), States::new());
            for arm in arms {
                let (ok, err) = run_all(&arm.parts, from, walked);
                failed.extend(err);
                if arm.fails { failed.extend(ok) } else { after.extend(ok) }
            }
            (after, failed)
        }
        Part::Loop { at, body } => {
            let (mut states, mut failed) = (from.clone(), States::new());
            loop {
                arrive(walked, *at, &states);
                let (ok, err) = run_all(body, &states, walked);
                failed.extend(err);
                let before = states.len();
                states.extend(ok);
                if states.len() == before {
                    return (states, failed);
                }
            }
        }
        Part::Fork { at, branches, joined, caught } => {
            arrive(walked, *at, from);
            let (mut after, mut failed) = (States::new(), States::new());
            for state in from {
                after.extend(side_by_side(branches, *state, walked, &mut failed));
            }
            arrive(walked, *joined, &after);
            if *caught { (&after | &failed, States::new()) } else { (after, failed) }
        }
    }
}

/// All branches are gone through, in any combination of their ways.
fn side_by_side(branches: &[Branch], state: (Option<usize>, u32), walked: &mut Walked, failed: &mut States) -> States {
    let from = States::from([state]);
    branches.iter().fold(from.clone(), |together, branch| {
        let (mut ok, err) = run_all(&branch.parts, &from, walked);
        failed.extend(err);
        if branch.may_be_left_out {
            ok.insert(state);
        }
        arrive(walked, branch.end, &ok);
        let both = |&(left, one): &(Option<usize>, u32)| {
            ok.iter().map(move |&(right, other)| (left.or(right), one | other)).collect::<Vec<_>>()
        };
        together.iter().flat_map(both).collect()
    })
}

/// One way in which a piece of a body may end.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Ending {
    has_failed: bool,
    has_a_pivot: bool,
}

type Endings = BTreeSet<Ending>;

/// The endings of two pieces that both run. `in_sequence`: the second runs only if the first has not failed.
fn both(first: &Endings, second: &Endings, in_sequence: bool) -> Endings {
    let combine = |one: Ending, other: Ending| match in_sequence && one.has_failed {
        true => one,
        false => {
            Ending { has_failed: one.has_failed || other.has_failed, has_a_pivot: one.has_a_pivot || other.has_a_pivot }
        }
    };
    first.iter().flat_map(|one| second.iter().map(move |other| combine(*one, *other))).collect()
}

fn endings(parts: &[Part]) -> Endings {
    let nothing = Endings::from([Ending::default()]);
    let failing = |endings: Endings, has_failed| endings.into_iter().map(move |ending| Ending { has_failed, ..ending });
    // No more than two repetitions can show anything new.
    let repeated = |once: Endings, in_sequence| &(&nothing | &once) | &both(&once, &once, in_sequence);
    let of_part = |part: &Part| match part {
        Part::Wait { .. } => nothing.clone(),
        Part::Step { contract, examined, .. } => {
            let refused = (!contract.retriable).then_some(Ending { has_failed: *examined, has_a_pivot: false });
            refused.into_iter().chain([Ending { has_failed: false, has_a_pivot: contract.is_irreversible() }]).collect()
        }
        Part::Choice { arms, .. } => {
            let of_arm =
                |arm: &Arm| if arm.fails { failing(endings(&arm.parts), true).collect() } else { endings(&arm.parts) };
            arms.iter().flat_map(of_arm).collect()
        }
        Part::Loop { body, .. } => repeated(endings(body), true),
        Part::Fork { branches, caught, .. } => {
            let of_branch = |branch: &Branch| match branch.may_be_left_out {
                true => repeated(endings(&branch.parts), false),
                false => endings(&branch.parts),
            };
            let all = branches.iter().fold(nothing.clone(), |all, branch| both(&all, &of_branch(branch), false));
            if *caught { failing(all, false).collect() } else { all }
        }
    };
    parts.iter().fold(nothing.clone(), |before, part| both(&before, &of_part(part), true))
}
