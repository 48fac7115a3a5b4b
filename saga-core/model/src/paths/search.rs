//! Finds all paths through a graph that explain a journal, and the facts on which they agree.
//!
//! A journal records calls, but not the branches that the body took, so several paths may *explain* it by making the
//! same calls in the same order. The search explores the states of the model in `machine`. Node 0 is the start.

use super::calls::{Call, Operation};
use super::graph::{Graph, Role};
use super::machine::{Event, Machine, State};
use crate::definition::Shape;
use crate::run::CallNumber;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The limit on the summed [`State::cost`] of one search. It allows about 200,000 small states.
const BUDGET: usize = 3_200_000;

/// How the body ended, according to the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// The body has not returned, or was stopped.
    Open,
    Completed,
    Refused,
    BeganAgain,
}

type Places = BTreeMap<CallNumber, BTreeSet<usize>>;

/// The facts that hold on every path that explains the journal.
#[derive(Debug, Default)]
pub struct Agreement {
    pub nodes: BTreeSet<usize>,
    pub edges: BTreeSet<usize>,
    /// The nodes at which each call may have been made.
    pub places: Places,
    /// Whether a path was found. If not, only the calls whose name occurs once in the graph are placed.
    pub is_traced: bool,
}

/// The explored states, each with the transitions that lead to it.
#[derive(Default)]
struct Search {
    /// For each state, by its ID: the ID of each predecessor, with the event that leads from there.
    sources: Vec<Vec<(usize, Event)>>,
    /// The states in which all calls are made, each with the node at which the body has returned.
    complete: Vec<(usize, Option<usize>)>,
}

pub fn agreement(graph: &Graph<'_>, calls: &[Call<'_>], ending: Ending) -> Agreement {
    let mut machine = Machine::new(graph, calls, ending == Ending::BeganAgain);
    if graph.roles.is_empty() {
        return by_name(graph, calls);
    }
    let mut search = explore(&machine, calls.len());
    if search.is_none() {
        // The search has exceeded its budget. Try again with a stricter assumption.
        machine.assumes_prompt_starts = true;
        search = explore(&machine, calls.len());
    }
    let Some(search) = search.filter(|search| !search.complete.is_empty()) else {
        return by_name(graph, calls);
    };
    // Prefer the paths that end as the run did. If there are none, use all paths that make every call.
    let is_the_end = |node: usize| match (ending, graph.roles[node]) {
        (Ending::Open, _) => false,
        (Ending::Refused, role) => role != Role::End(Shape::Completed),
        (Ending::Completed | Ending::BeganAgain, role) => role != Role::End(Shape::Refused),
    };
    let mut last: Vec<usize> =
        search.complete.iter().filter(|(_, end)| end.is_some_and(is_the_end)).map(|(state, _)| *state).collect();
    if last.is_empty() {
        last = search.complete.iter().map(|(state, _)| *state).collect();
    }
    common(graph, calls, &search, &last)
}

/// Explores all reachable states. Returns `None` if that exceeds the budget.
fn explore(machine: &Machine<'_>, calls: usize) -> Option<Search> {
    let mut search = Search { sources: vec![Vec::new()], complete: Vec::new() };
    // A level maps the states with the same progress to their IDs. Progress never decreases, so the states of a
    // finished level are not needed again.
    let mut levels = BTreeMap::from([(0, BTreeMap::from([(State::start(), 0)]))]);
    let mut budget = BUDGET;
    while let Some((level, mut known)) = levels.pop_first() {
        let mut pending: Vec<(State, usize)> = known.iter().map(|(state, id)| (state.clone(), *id)).collect();
        while let Some((state, from)) = pending.pop() {
            budget = budget.checked_sub(state.cost())?;
            if state.made == calls {
                search.complete.push((from, state.end()));
            }
            for (event, next) in machine.transitions(state) {
                let is_same_level = next.progress() == level;
                let known = if is_same_level { &mut known } else { levels.entry(next.progress()).or_default() };
                let id = *known.entry(next).or_insert_with_key(|next| {
                    if is_same_level {
                        pending.push((next.clone(), search.sources.len()));
                    }
                    search.sources.push(Vec::new());
                    search.sources.len() - 1
                });
                search.sources[id].push((from, event));
            }
        }
    }
    Some(search)
}

/// Intersects all paths from the start to the states in `last`.
fn common(graph: &Graph<'_>, calls: &[Call<'_>], search: &Search, last: &[usize]) -> Agreement {
    let (live, places) = walk_backwards(graph, calls, search, last);
    let passed = passed_by_state(graph, search, &live);
    let on_all_paths = intersection(last.iter().filter_map(|state| passed[*state].clone()));
    let Passed { nodes, edges } = Rc::unwrap_or_clone(on_all_paths.unwrap_or_default());
    Agreement { nodes, edges, places, is_traced: true }
}

/// Returns the *live* states, which lie on a path to a state in `last`, and the places of the calls on those paths.
fn walk_backwards(graph: &Graph<'_>, calls: &[Call<'_>], search: &Search, last: &[usize]) -> (BTreeSet<usize>, Places) {
    let mut places = Places::new();
    let mut live: BTreeSet<usize> = last.iter().copied().collect();
    let mut pending = last.to_vec();
    while let Some(state) = pending.pop() {
        for (from, event) in &search.sources[state] {
            if let (Some(edge), Some(call)) = (event.edge, event.call) {
                places.entry(calls[call].number).or_default().insert(graph.target(edge));
            }
            if live.insert(*from) {
                pending.push(*from);
            }
        }
    }
    (live, places)
}

/// The nodes and edges that a path has passed. Most transitions add nothing, so states share one value in an `Rc`.
#[derive(Clone, Default)]
struct Passed {
    nodes: BTreeSet<usize>,
    edges: BTreeSet<usize>,
}

impl Passed {
    fn size(&self) -> usize {
        self.nodes.len() + self.edges.len()
    }
}

/// Returns, for each live state by its ID, the nodes and edges on all paths to it.
fn passed_by_state(graph: &Graph<'_>, search: &Search, live: &BTreeSet<usize>) -> Vec<Option<Rc<Passed>>> {
    let mut passed: Vec<Option<Rc<Passed>>> = vec![None; search.sources.len()];
    passed[0] = Some(Rc::new(Passed { nodes: BTreeSet::from([0]), edges: BTreeSet::new() }));
    // Repeat until nothing changes. A loop without calls needs more than one round.
    loop {
        let mut has_changed = false;
        for &state in live.iter().filter(|state| **state != 0) {
            let arrivals = search.sources[state].iter().filter_map(|(from, event)| {
                let before = passed[*from].clone()?;
                Some(after(graph, before, *event))
            });
            let updated = intersection(arrivals);
            has_changed |= updated.as_deref().map(Passed::size) != passed[state].as_deref().map(Passed::size);
            passed[state] = updated;
        }
        if !has_changed {
            return passed;
        }
    }
}

/// Adds the edge that an event follows, and its target.
fn after(graph: &Graph<'_>, mut passed: Rc<Passed>, event: Event) -> Rc<Passed> {
    if let Some(edge) = event.edge
        && !passed.edges.contains(&edge)
    {
        let Passed { nodes, edges } = Rc::make_mut(&mut passed);
        nodes.insert(graph.target(edge));
        edges.insert(edge);
    }
    passed
}

fn intersection(all: impl Iterator<Item = Rc<Passed>>) -> Option<Rc<Passed>> {
    all.reduce(|left, right| {
        if Rc::ptr_eq(&left, &right) {
            return left;
        }
        Rc::new(Passed { nodes: &left.nodes & &right.nodes, edges: &left.edges & &right.edges })
    })
}

/// Places each call at all nodes with its name.
pub fn by_name(graph: &Graph<'_>, calls: &[Call<'_>]) -> Agreement {
    let mut agreement = Agreement { nodes: BTreeSet::from([0]), ..Agreement::default() };
    for call in calls.iter().filter(|call| matches!(call.operation, Operation::Node(_))) {
        let places: BTreeSet<usize> = (0..graph.roles.len()).filter(|node| call.fits(graph.roles[*node])).collect();
        if places.len() == 1 {
            agreement.nodes.extend(&places);
        }
        agreement.places.insert(call.number, places);
    }
    agreement
}
