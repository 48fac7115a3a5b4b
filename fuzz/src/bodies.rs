//! Generates structured saga bodies with nested choices, loops and concurrent branches, and the graphs that `#[saga]`
//! would build for them.
//!
//! The expected states at each node come from interpreting the body as a tree. The interpreter ignores the graph's
//! edges, so the comparison exposes any order rule that misreads an edge.

use crate::bytes::Bytes;
use crate::graphs::contracts;
use crate::paths::{Arrivals, bit, ends_refused};
use saga_core::contract::StepContract;
use saga_core::definition::{Edge, NodeKind, On, Returned};
use std::collections::BTreeSet;

/// A body's graph, and the facts that follow from its structure.
pub(crate) struct Body {
    pub(crate) graph: Vec<(NodeKind, Vec<Edge>)>,
    pub(crate) arrivals: Arrivals,
    pub(crate) has_a_pivot_in_a_branch: bool,
    /// Whether some execution returns an error although an irreversible step has completed.
    pub(crate) may_fail_after_a_pivot: bool,
}

/// A set of execution states. Each has the pivot that was passed, if any, and a bit set of the completed steps.
type States = BTreeSet<(Option<usize>, u32)>;

/// A construct of a body. `at` is the index of its node in the graph.
enum Construct {
    Step {
        at: usize,
        contract: &'static StepContract,
        examined: bool,
    },
    Wait {
        at: usize,
    },
    /// An `if` or `match`. An arm that fails leaves the enclosing branch.
    Choice {
        at: usize,
        arms: Vec<Arm>,
    },
    Loop {
        at: usize,
        body: Vec<Construct>,
    },
    Fork {
        at: usize,
        branches: Vec<Branch>,
        joined: usize,
        caught: bool,
    },
}

struct Arm {
    constructs: Vec<Construct>,
    fails: bool,
}

struct Branch {
    constructs: Vec<Construct>,
    end: usize,
    /// Whether this is a branch of `all!`, whose collection may be empty.
    may_be_skipped: bool,
}

type Exits = Vec<(usize, On)>;

/// The state of the interpreter.
struct Interpreter {
    arrivals: Arrivals,
    /// The calls whose refusal may end the body with an error.
    ends_refused: BTreeSet<usize>,
}

struct Layout<'a, 'b> {
    bytes: &'a mut Bytes<'b>,
    graph: Vec<(NodeKind, Vec<Edge>)>,
    has_a_pivot_in_a_branch: bool,
    depth: usize,
    /// The number of nodes that may still be added. Larger bodies have too many paths to enumerate.
    remaining: usize,
    /// The edges that leave the innermost branch, or the body, with an `Err`.
    failed: Exits,
}

/// Generates a body, and computes the possible states at each node.
pub(crate) fn body(bytes: &mut Bytes<'_>) -> Body {
    let mut layout = Layout {
        bytes,
        graph: Vec::new(),
        has_a_pivot_in_a_branch: false,
        depth: 0,
        remaining: 14,
        failed: Exits::new(),
    };
    let start = layout.add_node(NodeKind::Start, Exits::new());
    let (constructs, out) = layout.constructs(vec![(start, On::Any)]);
    let done = layout.add_node(NodeKind::Return(Returned::Ok), out);
    let failed = std::mem::take(&mut layout.failed);
    let refused = layout.add_node(NodeKind::Return(Returned::Err), failed);
    let graph = layout.graph;
    let ends_refused = (0..graph.len()).filter(|at| ends_refused(&|at| graph[at].0, &|at| &graph[at].1, *at));
    let mut interpreter = Interpreter { ends_refused: ends_refused.collect(), arrivals: Arrivals::new() };
    let first = States::from([(None, 0)]);
    arrive(&mut interpreter, start, &first);
    let (ok, err) = run_all(&constructs, &first, &mut interpreter);
    arrive(&mut interpreter, done, &ok);
    arrive(&mut interpreter, refused, &err);
    Body {
        graph,
        arrivals: interpreter.arrivals,
        has_a_pivot_in_a_branch: layout.has_a_pivot_in_a_branch,
        may_fail_after_a_pivot: endings(&constructs).contains(&Ending { has_failed: true, has_a_pivot: true }),
    }
}

impl Layout<'_, '_> {
    fn add_node(&mut self, kind: NodeKind, from: Exits) -> usize {
        let at = self.graph.len();
        self.graph.push((kind, Vec::new()));
        self.has_a_pivot_in_a_branch |= self.depth > 0 && kind.contract().is_some_and(StepContract::is_irreversible);
        self.connect(from, at);
        self.remaining = self.remaining.saturating_sub(1);
        at
    }

    fn connect(&mut self, from: Exits, to: usize) {
        for (exit, on) in from {
            self.graph[exit].1.push(Edge { to: to as u16, on, label: "" });
        }
    }

    fn constructs(&mut self, mut from: Exits) -> (Vec<Construct>, Exits) {
        let mut constructs = Vec::new();
        while self.remaining > 0 && !self.bytes.is_empty() && !self.bytes.rarely(4) {
            let (construct, out) = self.construct(from);
            constructs.push(construct);
            from = out;
        }
        (constructs, from)
    }

    fn construct(&mut self, from: Exits) -> (Construct, Exits) {
        match self.bytes.below(12) {
            8 => self.choice(from),
            9 => self.repeated(from),
            10 | 11 => self.fork(from),
            7 => {
                let at = self.add_node(NodeKind::Sleep, from);
                (Construct::Wait { at }, vec![(at, On::Any)])
            }
            _ => self.step(from),
        }
    }

    fn step(&mut self, from: Exits) -> (Construct, Exits) {
        let contract = &contracts()[self.bytes.below(contracts().len())];
        let examined = !self.bytes.rarely(6);
        let at = self.add_node(NodeKind::Step(contract), from);
        let out = if examined {
            self.failed.push((at, On::Refused));
            vec![(at, On::Done)]
        } else {
            vec![(at, On::Any), (at, On::Refused)]
        };
        (Construct::Step { at, contract, examined }, out)
    }

    fn choice(&mut self, from: Exits) -> (Construct, Exits) {
        let at = self.add_node(NodeKind::Branch("choice"), from);
        let mut after = Exits::new();
        let count = 1 + self.bytes.below(3);
        let arms = (0..count).map(|number| {
            let (constructs, out) = self.constructs(vec![(at, On::Any)]);
            // The first arm always continues, because unreachable nodes test nothing.
            let fails = number > 0 && self.bytes.rarely(3);
            if fails {
                self.failed.extend(out)
            } else {
                after.extend(out)
            }
            Arm { constructs, fails }
        });
        let arms = arms.collect();
        (Construct::Choice { at, arms }, after)
    }

    fn repeated(&mut self, from: Exits) -> (Construct, Exits) {
        let at = self.add_node(NodeKind::Branch("again"), from);
        let (body, out) = self.constructs(vec![(at, On::Any)]);
        self.connect(out, at);
        (Construct::Loop { at, body }, vec![(at, On::Any)])
    }

    fn fork(&mut self, from: Exits) -> (Construct, Exits) {
        let at = self.add_node(NodeKind::Fork, from);
        let outer = std::mem::take(&mut self.failed);
        self.depth += 1;
        let may_be_skipped = self.bytes.rarely(3);
        let count = if may_be_skipped { 1 } else { 2 + self.bytes.below(2) };
        let branches: Vec<Branch> = (0..count).map(|_| self.branch(at, may_be_skipped)).collect();
        self.depth -= 1;
        let joined = self.add_node(NodeKind::Joined, branches.iter().map(|branch| (branch.end, On::Any)).collect());
        let failed = std::mem::replace(&mut self.failed, outer);
        let caught = self.bytes.rarely(4);
        let mut out = vec![(joined, On::Any)];
        if caught {
            out.extend(failed)
        } else {
            self.failed.extend(failed)
        }
        (Construct::Fork { at, branches, joined, caught }, out)
    }

    fn branch(&mut self, fork: usize, may_be_skipped: bool) -> Branch {
        let (constructs, out) = self.constructs(vec![(fork, On::Any)]);
        let around = may_be_skipped.then_some((fork, On::Any));
        let end = self.add_node(NodeKind::BranchEnd, around.into_iter().chain(out).collect());
        Branch { constructs, end, may_be_skipped }
    }
}

fn arrive(interpreter: &mut Interpreter, at: usize, states: &States) {
    if !states.is_empty() {
        interpreter.arrivals.entry(at).or_default().extend(states);
    }
}

/// Interprets a sequence. Returns the states after success and after failure.
fn run_all(constructs: &[Construct], from: &States, interpreter: &mut Interpreter) -> (States, States) {
    let mut failed = States::new();
    let mut states = from.clone();
    for construct in constructs {
        let (ok, err) = run(construct, &states, interpreter);
        failed.extend(err);
        states = ok;
    }
    (states, failed)
}

fn run(construct: &Construct, from: &States, interpreter: &mut Interpreter) -> (States, States) {
    match construct {
        Construct::Wait { at } => {
            arrive(interpreter, *at, from);
            (from.clone(), States::new())
        }
        Construct::Step { at, contract, examined } => {
            arrive(interpreter, *at, from);
            let done = |&(pivot, completed): &(Option<usize>, u32)| {
                let proven = if *examined { bit(contract.id()) } else { 0 };
                (pivot.or(contract.is_irreversible().then_some(*at)), completed | proven)
            };
            let done: States = from.iter().map(done).collect();
            let continues = !interpreter.ends_refused.contains(at);
            let refused = |&(pivot, completed): &(Option<usize>, u32)| (pivot.filter(|_| continues), completed);
            let refused: States = if contract.retriable { States::new() } else { from.iter().map(refused).collect() };
            if *examined { (done, refused) } else { (&done | &refused, States::new()) }
        }
        Construct::Choice { at, arms } => {
            arrive(interpreter, *at, from);
            let (mut after, mut failed) = (States::new(), States::new());
            for arm in arms {
                let (ok, err) = run_all(&arm.constructs, from, interpreter);
                failed.extend(err);
                if arm.fails { failed.extend(ok) } else { after.extend(ok) }
            }
            (after, failed)
        }
        Construct::Loop { at, body } => {
            let (mut states, mut failed) = (from.clone(), States::new());
            loop {
                arrive(interpreter, *at, &states);
                let (ok, err) = run_all(body, &states, interpreter);
                failed.extend(err);
                let before = states.len();
                states.extend(ok);
                if states.len() == before {
                    return (states, failed);
                }
            }
        }
        Construct::Fork { at, branches, joined, caught } => {
            arrive(interpreter, *at, from);
            let (mut after, mut failed) = (States::new(), States::new());
            for state in from {
                after.extend(run_concurrently(branches, *state, interpreter, &mut failed));
            }
            arrive(interpreter, *joined, &after);
            if *caught { (&after | &failed, States::new()) } else { (after, failed) }
        }
    }
}

/// Interprets concurrent branches, and combines their possible results in every way.
fn run_concurrently(
    branches: &[Branch],
    state: (Option<usize>, u32),
    interpreter: &mut Interpreter,
    failed: &mut States,
) -> States {
    let from = States::from([state]);
    branches.iter().fold(from.clone(), |together, branch| {
        let (mut ok, err) = run_all(&branch.constructs, &from, interpreter);
        failed.extend(err);
        if branch.may_be_skipped {
            ok.insert(state);
        }
        arrive(interpreter, branch.end, &ok);
        let both = |&(left, one): &(Option<usize>, u32)| {
            ok.iter().map(move |&(right, other)| (left.or(right), one | other)).collect::<Vec<_>>()
        };
        together.iter().flat_map(both).collect()
    })
}

/// One possible result of executing a construct.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Ending {
    has_failed: bool,
    has_a_pivot: bool,
}

type Endings = BTreeSet<Ending>;

/// Combines the endings of two constructs. If `in_sequence`, the second runs only if the first succeeds.
fn both(first: &Endings, second: &Endings, in_sequence: bool) -> Endings {
    let combine = |one: Ending, other: Ending| match in_sequence && one.has_failed {
        true => one,
        false => {
            Ending { has_failed: one.has_failed || other.has_failed, has_a_pivot: one.has_a_pivot || other.has_a_pivot }
        }
    };
    first.iter().flat_map(|one| second.iter().map(move |other| combine(*one, *other))).collect()
}

fn endings(constructs: &[Construct]) -> Endings {
    let nothing = Endings::from([Ending::default()]);
    let failing = |endings: Endings, has_failed| endings.into_iter().map(move |ending| Ending { has_failed, ..ending });
    // More than two iterations add no new endings.
    let repeated = |once: Endings, in_sequence| &(&nothing | &once) | &both(&once, &once, in_sequence);
    let of_construct = |construct: &Construct| match construct {
        Construct::Wait { .. } => nothing.clone(),
        Construct::Step { contract, examined, .. } => {
            let refused = (!contract.retriable).then_some(Ending { has_failed: *examined, has_a_pivot: false });
            refused.into_iter().chain([Ending { has_failed: false, has_a_pivot: contract.is_irreversible() }]).collect()
        }
        Construct::Choice { arms, .. } => {
            let of_arm = |arm: &Arm| {
                if arm.fails { failing(endings(&arm.constructs), true).collect() } else { endings(&arm.constructs) }
            };
            arms.iter().flat_map(of_arm).collect()
        }
        Construct::Loop { body, .. } => repeated(endings(body), true),
        Construct::Fork { branches, caught, .. } => {
            let of_branch = |branch: &Branch| match branch.may_be_skipped {
                true => repeated(endings(&branch.constructs), false),
                false => endings(&branch.constructs),
            };
            let all = branches.iter().fold(nothing.clone(), |all, branch| both(&all, &of_branch(branch), false));
            if *caught { failing(all, false).collect() } else { all }
        }
    };
    constructs.iter().fold(nothing.clone(), |before, construct| both(&before, &of_construct(construct), true))
}
