//! A definition reduced to the calls that a journal records, and to the orders in which they can occur.
//!
//! A *point* is a call in this graph. A *guard* is a `since` condition on an edge, which only runs that started with
//! certain versions pass.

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
    fn exits(&self) -> impl Iterator<Item = &Ids> {
        [&self.next, &self.next_if_refused].into_iter().chain(&self.next_by_branch)
    }
}

/// The points of a body. The first is the start.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct CallGraph(Vec<Point>);

impl CallGraph {
    pub(super) fn of(definition: &Definition, guards: &Guards) -> CallGraph {
        let nodes =
            (0..definition.nodes.len()).filter_map(|node| Some((Place::Node(node), Call::at(definition, node)?)));
        let edges = guards.iter().map(|(&(from, to), guard)| (Place::Edge(from, to), Call::Since(guard.clone())));
        let calls = Vec::from_iter(nodes.chain(edges));
        let mut ids = BTreeMap::new();
        let mut counts = BTreeMap::new();
        for (place, call) in &calls {
            let name = call.name().map_or_else(|| call.to_string(), str::to_owned);
            let count = counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
            ids.insert(*place, if *count == 1 { name } else { format!("{name} #{count}") });
        }
        CallGraph(calls.into_iter().map(|(place, call)| point(definition, &ids, place, call)).collect())
    }

    /// Returns the graph of the runs that can pass these guards, without the guards.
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
            let targets = point.exits().flatten().chain(&point.next_if_a_part_fails);
            open.extend(targets.filter(|&id| reached.insert(id.clone())).map(|id| points[id].clone()));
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
        // Each pair has one of our points, and the points of `other` to which the same calls lead.
        let mut open = VecDeque::from([(self.0.first()?, Vec::from_iter(other.0.first()))]);
        let mut seen = BTreeSet::new();
        while let Some((from, theirs)) = open.pop_front() {
            if !seen.insert((&from.at, Vec::from_iter(theirs.iter().map(|point| &point.at)))) {
                continue;
            }
            let exits = from.exits().enumerate().map(|(exit, ids)| (Some(exit), ids));
            for (exit, ids) in exits.chain([(None, &from.next_if_a_part_fails)]) {
                let leads_to = |point: &Point, id: &str| {
                    point.next_if_a_part_fails.contains(id)
                        || exit.and_then(|exit| point.exits().nth(exit)).is_some_and(|ids| ids.contains(id))
                };
                for to in self.0.iter().filter(|point| ids.contains(&point.at)) {
                    let same_call = other.0.iter().filter(|next| next.call == to.call);
                    let matching =
                        Vec::from_iter(same_call.filter(|next| theirs.iter().any(|point| leads_to(point, &next.at))));
                    if !matching.is_empty() {
                        open.push_back((to, matching));
                    } else if exit.is_some() {
                        return Some((&from.call, &to.call));
                    }
                }
            }
        }
        None
    }
}

/// Replaces each guard among `open` with the calls after it, or with none. The calls after a part's error go to
/// `failing`, if it is given.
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
                failing.as_deref_mut().unwrap_or(&mut open).extend(point.next_if_a_part_fails.iter().cloned());
            }
            Call::Since(_) => {}
            _ => _ = calls.insert(id),
        }
    }
    calls
}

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
    PartFailed,
}

/// Builds the point at a place. `ids` has the IDs of all points.
fn point(definition: &Definition, ids: &BTreeMap<Place, String>, place: Place, call: Call) -> Point {
    let mut next_if_a_part_fails = Ids::new();
    let mut first_points = |from: Vec<Place>, path: Path| {
        let mut open = Vec::from_iter(from.into_iter().map(|place| (place, path)));
        let mut found = Ids::new();
        let mut seen = BTreeSet::new();
        while let Some((place, mut path)) = open.pop() {
            if let Some(id) = ids.get(&place) {
                if path == Path::PartFailed { &mut next_if_a_part_fails } else { &mut found }.insert(id.clone());
            } else if seen.insert((place, path)) {
                if let Place::Node(node) = place {
                    path = match (path, definition.nodes[node].kind == NodeKind::Branch(PART_FAILS)) {
                        (Path::Normal, true) => Path::PartFailed,
                        (Path::Refused, false) => Path::Normal,
                        _ => path,
                    };
                }
                open.extend(place.successors(definition, None).into_iter().map(|next| (next, path)));
            }
        }
        found
    };
    let exits = |follow| place.successors(definition, follow);
    let mut next = Ids::new();
    let mut next_if_refused = Ids::new();
    let mut next_by_branch = Vec::new();
    match call {
        Call::Fork(_) => {
            next_by_branch.extend(exits(None).into_iter().map(|edge| first_points(vec![edge], Path::Normal)))
        }
        Call::Step { .. } | Call::Child { .. } => {
            next = first_points(exits(Some(Follow::Done)), Path::Normal);
            next_if_refused = first_points(exits(Some(Follow::Refused)), Path::Refused);
        }
        _ => next = first_points(exits(None), Path::Normal),
    }
    Point { at: ids[&place].clone(), call, next, next_if_refused, next_by_branch, next_if_a_part_fails }
}
