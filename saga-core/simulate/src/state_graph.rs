//! The graph of explored states, which lets the summary count schedules without executing each one.

use super::choice::{Budget, Choice};
use std::collections::{BTreeMap, HashMap, HashSet};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Next {
    /// A choice point with this state hash.
    State(u64),
    End(String),
}

#[derive(Debug, Default)]
pub(crate) struct StateGraph(HashMap<u64, Vec<(Choice, Next)>>);

/// The number of schedules that reach each end.
type Ends = BTreeMap<String, usize>;

/// A state, and the budget that remains when it is reached.
type Node = (u64, Budget);

impl StateGraph {
    pub(crate) fn add(&mut self, state: u64, choice: Choice, next: Next) {
        let known = self.0.entry(state).or_default();
        if known.iter().all(|(other, _)| *other != choice) {
            known.push((choice, next));
        }
    }

    /// Returns how many schedules from `state` reach each end within the budget, and how many states they pass.
    pub(crate) fn ends(&self, state: u64, budget: Budget) -> (Ends, usize) {
        let mut counted: HashMap<Node, Ends> = HashMap::new();
        let mut entered = HashSet::new();
        let mut stack = vec![(state, budget)];
        // Iterative, because a path can be a thousand choice points deep.
        while let Some(&(state, budget)) = stack.last() {
            let edges = self.affordable_edges(state, budget);
            // On the first visit, push the successors and come back when they are counted. Then sum their counts.
            if entered.insert((state, budget)) {
                let successors = edges.iter().filter_map(|(left, next)| match next {
                    Next::State(next) => Some((*next, *left)),
                    Next::End(_) => None,
                });
                let before = stack.len();
                stack.extend(successors.filter(|node| !entered.contains(node)));
                if stack.len() > before {
                    continue;
                }
            }
            stack.pop();
            let ends = sum_ends(&edges, &counted);
            counted.insert((state, budget), ends);
        }
        (counted.remove(&(state, budget)).unwrap_or_default(), entered.len())
    }

    /// Returns the edges from `state` that the budget allows, each with the budget that remains after it.
    fn affordable_edges(&self, state: u64, budget: Budget) -> Vec<(Budget, &Next)> {
        let mut edges = Vec::new();
        for (choice, next) in self.0.get(&state).into_iter().flatten() {
            if budget.covers(choice.cost()) {
                edges.push((budget.minus(choice.cost()), next));
            }
        }
        edges
    }
}

/// Adds up the schedules that continue along these edges.
fn sum_ends(edges: &[(Budget, &Next)], counted: &HashMap<Node, Ends>) -> Ends {
    let mut ends = Ends::new();
    for &(left, next) in edges {
        match next {
            Next::End(end) => *ends.entry(end.clone()).or_default() += 1,
            // An edge that closes a cycle leads to a node without a count, so a cycle is counted once.
            Next::State(next) => {
                for (end, times) in counted.get(&(*next, left)).into_iter().flatten() {
                    let total = ends.entry(end.clone()).or_default();
                    *total = total.saturating_add(*times);
                }
            }
        }
    }
    ends
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converging_schedules_are_counted_per_path() {
        let mut graph = StateGraph::default();
        let end = |text: &str| Next::End(text.to_owned());
        graph.add(1, Choice::Go, Next::State(2));
        graph.add(1, Choice::Slow, Next::State(2));
        graph.add(1, Choice::Refused, end("refused"));
        graph.add(1, Choice::StoreFails, Next::State(1));
        graph.add(2, Choice::Go, end("completed"));
        graph.add(2, Choice::DieAfter, end("completed"));
        let faults = |faults| Budget::new(faults, 0);
        assert_eq!(graph.ends(1, faults(0)), (Ends::from([("completed".to_owned(), 2)]), 2));
        assert_eq!(graph.ends(1, faults(1)).0, Ends::from([("completed".to_owned(), 6), ("refused".to_owned(), 1)]));
    }
}
