//! A definition reduced to the calls that a journal records, and to the orders in which they can occur.
//!
//! A *point* is a call in this graph. A *guard* is a `since` condition on an edge, which only runs that started with
//! certain versions pass. An *exit* is a way to leave a point: the call completes, the call is refused, or a fork
//! starts one of its branches. A *part* is a `#[part]` function, whose nodes are inlined into its caller's graph.

use super::guards::{Guard, Guards};
use crate::contract::{Idempotency, Reversibility};
use crate::definition::node_set::Follow;
use crate::definition::parts::PART_FAILS;
use crate::definition::{Definition, NodeKind, Returned, markers};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::ops::Not;

/// A node as a journal sees it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Call {
    Start,
    Step {
        name: String,
        inputs: Vec<String>,
        reversibility: Reversibility,
        idempotency: Idempotency,
        #[serde(default, skip_serializing_if = "Not::not")]
        retriable: bool,
        /// Whether only a check prevents a second effect. A new check may not find the effects of earlier code.
        #[serde(default, skip_serializing_if = "Not::not")]
        relies_on_check: bool,
        /// Whether a barrier row records the effect. The attempts of earlier code have left no such row.
        #[serde(default, skip_serializing_if = "Not::not")]
        own_connection: bool,
    },
    Child {
        name: String,
        irreversible: bool,
    },
    Detached(String),
    Signal(String),
    Sleep,
    Value(String),
    Fork(u16),
    BranchEnd,
    Joined,
    End,
    /// Not a call, but a point that only some runs can pass.
    Since(Guard),
}

impl Call {
    /// Returns `None` for control flow, and for the return of an error, which makes no further call.
    fn at(definition: &Definition, node: usize) -> Option<Call> {
        let kind = &definition.nodes[node].kind;
        Some(match *kind {
            NodeKind::Start => Call::Start,
            NodeKind::Step(step) => Call::Step {
                name: step.name.to_owned(),
                inputs: step.inputs.iter().map(str::to_owned).collect(),
                reversibility: step.reversibility,
                idempotency: step.idempotency,
                retriable: step.retriable,
                relies_on_check: step.verification.is_some() && step.idempotency == Idempotency::NotIdempotent,
                own_connection: step.uses_own_connection(),
            },
            NodeKind::Child { contract, .. } if kind.is_detached() => Call::Detached(contract.name.to_owned()),
            NodeKind::Child { contract, .. } => {
                Call::Child { name: contract.name.to_owned(), irreversible: contract.is_irreversible() }
            }
            NodeKind::Signal { name, .. } => Call::Signal(name.to_owned()),
            NodeKind::Sleep => Call::Sleep,
            NodeKind::Value(markers::SINCE)
            | NodeKind::Branch(_)
            | NodeKind::Return(Returned::Err)
            | NodeKind::NotJournaled(_) => return None,
            NodeKind::Value(_) => Call::Value(kind.value()),
            NodeKind::Fork => Call::Fork(definition.nodes[node].edges),
            NodeKind::BranchEnd => Call::BranchEnd,
            NodeKind::Joined => Call::Joined,
            NodeKind::Return(_) => Call::End,
        })
    }

    /// Returns the name of the step, saga or signal.
    pub(super) fn name(&self) -> Option<&str> {
        match self {
            Call::Step { name, .. } | Call::Child { name, .. } | Call::Detached(name) | Call::Signal(name) => {
                Some(name)
            }
            _ => None,
        }
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Call::Start => f.write_str("the start"),
            Call::Step { name, .. } => write!(f, "the step `{name}`"),
            Call::Child { name, .. } => write!(f, "the child `{name}`"),
            Call::Detached(name) => write!(f, "the start of `{name}`"),
            Call::Signal(name) => write!(f, "the wait for `{name}`"),
            Call::Sleep => f.write_str("a sleep"),
            Call::Value(name) => write!(f, "`{name}`"),
            Call::Fork(_) => f.write_str("a group of branches"),
            Call::BranchEnd => f.write_str("the end of a branch"),
            Call::Joined => f.write_str("the end of all branches"),
            Call::End => f.write_str("the end"),
            Call::Since(Guard { version, answer, .. }) => {
                write!(f, "{} {version}", if *answer { "since" } else { "before" })
            }
        }
    }
}

/// The IDs of points. They are names and not indices, so that a new call changes few lines of a lock file.
type Ids = BTreeSet<String>;

/// A call, and the calls that can directly follow it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Point {
    at: String,
    call: Call,
    #[serde(default, skip_serializing_if = "Ids::is_empty")]
    next: Ids,
    #[serde(default, skip_serializing_if = "Ids::is_empty")]
    next_if_refused: Ids,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    next_by_branch: Vec<Ids>,
    /// The calls that follow if a part returns an error of its own. A part may add or remove such a return, even if
    /// its caller handles the error.
    #[serde(default, skip_serializing_if = "Ids::is_empty")]
    next_if_a_part_fails: Ids,
}

impl Point {
    /// Returns the targets of each exit. The position in this sequence is the number of the exit.
    fn exits(&self) -> impl Iterator<Item = &Ids> {
        [&self.next, &self.next_if_refused].into_iter().chain(&self.next_by_branch)
    }

    /// Returns whether the point `id` can follow this one, through the error of a part or through `exit`.
    fn leads_to(&self, id: &str, exit: Option<usize>) -> bool {
        if self.next_if_a_part_fails.contains(id) {
            return true;
        }
        let Some(exit) = exit else { return false };
        self.exits().nth(exit).is_some_and(|targets| targets.contains(id))
    }
}

/// The points of a body. The first is the start.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct CallGraph(Vec<Point>);

impl CallGraph {
    pub(super) fn of(definition: &Definition, guards: &Guards) -> CallGraph {
        let mut calls = Vec::new();
        for node in 0..definition.nodes.len() {
            if let Some(call) = Call::at(definition, node) {
                calls.push((Place::Node(node), call));
            }
        }
        for (&(from, to), guard) in guards {
            calls.push((Place::Edge(from, to), Call::Since(guard.clone())));
        }
        let ids = assign_ids(&calls);
        CallGraph(calls.into_iter().map(|(place, call)| point(definition, &ids, place, call)).collect())
    }

    /// Returns the graph as one run sees it. `passes` tells which guards that run passes.
    ///
    /// The result has no guards, and none of the calls that only the other guards lead to.
    pub(super) fn resolved(&self, passes: impl Fn(&Guard) -> bool) -> CallGraph {
        let points = BTreeMap::from_iter(self.0.iter().map(|point| (&point.at, point)));
        let mut resolved = Vec::new();
        let mut reached = Ids::new();
        let mut open = VecDeque::from_iter(self.0.first().cloned());
        while let Some(mut point) = open.pop_front() {
            let mut failing = std::mem::take(&mut point.next_if_a_part_fails);
            for ids in [&mut point.next, &mut point.next_if_refused].into_iter().chain(&mut point.next_by_branch) {
                *ids = past_guards(&points, &passes, std::mem::take(ids), Some(&mut failing));
            }
            point.next_if_a_part_fails = past_guards(&points, &passes, failing, None);
            for id in point.exits().flatten().chain(&point.next_if_a_part_fails) {
                if reached.insert(id.clone()) {
                    open.push_back(points[id].clone());
                }
            }
            resolved.push(point);
        }
        CallGraph(resolved)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Call> {
        self.0.iter().map(|point| &point.call)
    }

    /// Returns a call that `other` never makes.
    pub(super) fn first_missing_in(&self, other: &CallGraph) -> Option<&Call> {
        self.iter().find(|call| other.iter().all(|theirs| theirs != *call))
    }

    /// Returns the last two calls of a shortest sequence that only this graph allows.
    pub(super) fn first_path_missing_in(&self, other: &CallGraph) -> Option<(&Call, &Call)> {
        // Search breadth-first. Each item is a point of this graph with its counterparts: the points of `other` to
        // which the same sequence of calls leads.
        let mut open = VecDeque::from([(self.0.first()?, Vec::from_iter(other.0.first()))]);
        let mut seen = BTreeSet::new();
        while let Some((from, counterparts)) = open.pop_front() {
            let counterpart_ids = Vec::from_iter(counterparts.iter().map(|point| &point.at));
            if !seen.insert((&from.at, counterpart_ids)) {
                continue;
            }
            for (exit, targets) in from.exits().enumerate() {
                for to in self.points_with(targets) {
                    let matching = other.points_after(&counterparts, Some(exit), &to.call);
                    if matching.is_empty() {
                        return Some((&from.call, &to.call));
                    }
                    open.push_back((to, matching));
                }
            }
            // A part may add or remove an error of its own, so `other` need not have these paths.
            for to in self.points_with(&from.next_if_a_part_fails) {
                let matching = other.points_after(&counterparts, None, &to.call);
                if !matching.is_empty() {
                    open.push_back((to, matching));
                }
            }
        }
        None
    }

    /// Returns the points with these IDs, in the order of the graph.
    fn points_with<'a>(&'a self, ids: &'a Ids) -> impl Iterator<Item = &'a Point> {
        self.0.iter().filter(move |point| ids.contains(&point.at))
    }

    /// Returns the points that make `call` directly after one of `sources`, through the error of a part or `exit`.
    fn points_after(&self, sources: &[&Point], exit: Option<usize>, call: &Call) -> Vec<&Point> {
        let mut found = Vec::new();
        for point in &self.0 {
            if point.call == *call && sources.iter().any(|source| source.leads_to(&point.at, exit)) {
                found.push(point);
            }
        }
        found
    }
}

/// Gives each call a unique ID. For example, two calls of the step `pay` get `pay` and `pay #2`.
fn assign_ids(calls: &[(Place, Call)]) -> BTreeMap<Place, String> {
    let mut ids = BTreeMap::new();
    let mut counts = BTreeMap::<String, usize>::new();
    for (place, call) in calls {
        let name = call.name().map_or_else(|| call.to_string(), str::to_owned);
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        let id = if *count == 1 { name } else { format!("{name} #{count}") };
        ids.insert(*place, id);
    }
    ids
}

/// Replaces each guard among `open` with the calls after it if the run passes it, and otherwise drops it. The calls
/// after a part's error go to `failing`, if it is given.
fn past_guards(
    points: &BTreeMap<&String, &Point>,
    passes: impl Fn(&Guard) -> bool,
    mut open: Ids,
    mut failing: Option<&mut Ids>,
) -> Ids {
    let mut calls = Ids::new();
    let mut seen = Ids::new();
    while let Some(id) = open.pop_first() {
        let Some(point) = points.get(&id) else { continue };
        if !seen.insert(id.clone()) {
            continue;
        }
        match &point.call {
            Call::Since(guard) if passes(guard) => {
                open.extend(point.next.iter().cloned());
                let after_an_error = point.next_if_a_part_fails.iter().cloned();
                match failing.as_deref_mut() {
                    Some(failing) => failing.extend(after_an_error),
                    None => open.extend(after_an_error),
                }
            }
            Call::Since(_) => {}
            _ => {
                calls.insert(id);
            }
        }
    }
    calls
}

/// A place in the definition that can become a point. A call is at a node, and a guard is on an edge.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Node(usize),
    Edge(usize, usize),
}

impl Place {
    /// Returns the edges of a node, or the target of an edge.
    fn successors(self, definition: &Definition, follow: Option<Follow>) -> Vec<Place> {
        let node = match self {
            Place::Node(node) => node,
            Place::Edge(_, to) => return vec![Place::Node(to)],
        };
        let targets = definition.next(node).iter().map(|edge| usize::from(edge.to));
        let followed = targets.filter(|to| follow.is_none_or(|follow| definition.successors(node, follow).has(*to)));
        followed.map(|to| Place::Edge(node, to)).collect()
    }
}

/// The way in which a path has left its last call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Path {
    Normal,
    /// The call was refused, and parts only pass its error on.
    Refused,
    /// A part has returned an error of its own.
    PartFailed,
}

impl Path {
    /// Returns the state of the path after a node that makes no call.
    fn after(self, kind: &NodeKind) -> Path {
        let is_error_of_part = *kind == NodeKind::Branch(PART_FAILS);
        match self {
            Path::Normal if is_error_of_part => Path::PartFailed,
            Path::Refused if !is_error_of_part => Path::Normal,
            _ => self,
        }
    }
}

/// Finds the points that directly follow one point. It skips the nodes that make no call, such as an `if`.
struct NextPoints<'a> {
    definition: &'a Definition,
    ids: &'a BTreeMap<Place, String>,
    /// The points that any search so far has reached through a part's own error.
    after_part_errors: Ids,
}

impl NextPoints<'_> {
    /// Returns the first point on each path from `starts`, except those that it adds to `after_part_errors`.
    fn search(&mut self, starts: Vec<Place>, path: Path) -> Ids {
        let mut open = Vec::from_iter(starts.into_iter().map(|place| (place, path)));
        let mut found = Ids::new();
        let mut seen = BTreeSet::new();
        while let Some((place, path)) = open.pop() {
            if let Some(id) = self.ids.get(&place) {
                if path == Path::PartFailed {
                    self.after_part_errors.insert(id.clone());
                } else {
                    found.insert(id.clone());
                }
                continue;
            }
            if !seen.insert((place, path)) {
                continue;
            }
            let path = match place {
                Place::Node(node) => path.after(&self.definition.nodes[node].kind),
                Place::Edge(..) => path,
            };
            for next in place.successors(self.definition, None) {
                open.push((next, path));
            }
        }
        found
    }
}

/// Builds the point at a place. `ids` has the IDs of all points.
fn point(definition: &Definition, ids: &BTreeMap<Place, String>, place: Place, call: Call) -> Point {
    let mut next_points = NextPoints { definition, ids, after_part_errors: Ids::new() };
    let exits = |follow| place.successors(definition, follow);
    let mut next = Ids::new();
    let mut next_if_refused = Ids::new();
    let mut next_by_branch = Vec::new();
    match call {
        Call::Fork(_) => {
            for edge in exits(None) {
                next_by_branch.push(next_points.search(vec![edge], Path::Normal));
            }
        }
        Call::Step { .. } | Call::Child { .. } => {
            next = next_points.search(exits(Some(Follow::Done)), Path::Normal);
            next_if_refused = next_points.search(exits(Some(Follow::Refused)), Path::Refused);
        }
        _ => next = next_points.search(exits(None), Path::Normal),
    }
    let next_if_a_part_fails = next_points.after_part_errors;
    Point { at: ids[&place].clone(), call, next, next_if_refused, next_by_branch, next_if_a_part_fails }
}
