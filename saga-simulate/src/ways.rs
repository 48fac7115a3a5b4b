//! How many schedules there are, and where they lead, counted without playing each: from states that are alike, the same can follow.
//!
//! Decides the numbers of a summary, and nothing about what is played.

use super::choice::{Budget, Choice};
use std::collections::{BTreeMap, HashMap, HashSet};

/// What a schedule comes to next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Next {
    /// A place, in this state.
    Place(u64),
    /// The end, in words.
    End(String),
}

/// Every choice that was made, in the state in which it was made.
#[derive(Debug, Default)]
pub(crate) struct Ways(HashMap<u64, Vec<(Choice, Next)>>);

/// How many schedules come to each end.
type Ends = BTreeMap<String, usize>;

impl Ways {
    pub(crate) fn add(&mut self, state: u64, choice: Choice, next: Next) {
        let known = self.0.entry(state).or_default();
        if known.iter().all(|(other, _)| *other != choice) {
            known.push((choice, next));
        }
    }

    /// The ends of all schedules from a state with at most so many faults and events, and the number of states on their
    /// ways.
    pub(crate) fn ends(&self, state: u64, budget: Budget) -> (Ends, usize) {
        let mut counted: HashMap<(u64, Budget), Ends> = HashMap::new();
        let mut entered = HashSet::new();
        let mut ahead = vec![(state, budget)];
        // Not by calling itself: a schedule may have a thousand places.
        while let Some(&(state, budget)) = ahead.last() {
            let affordable =
                self.0.get(&state).into_iter().flatten().filter(|(choice, _)| budget.covers(choice.price()));
            let ways: Vec<(Budget, &Next)> =
                affordable.map(|(choice, next)| (budget.minus(choice.price()), next)).collect();
            if entered.insert((state, budget)) {
                let places = ways.iter().filter_map(|(left, next)| match next {
                    Next::Place(next) => Some((*next, *left)),
                    Next::End(_) => None,
                });
                let before = ahead.len();
                ahead.extend(places.filter(|place| !entered.contains(place)));
                if ahead.len() > before {
                    continue;
                }
            }
            ahead.pop();
            let mut ends = Ends::new();
            for (left, next) in ways {
                match next {
                    Next::End(end) => *ends.entry(end.clone()).or_default() += 1,
                    // What leads back to itself is counted once.
                    Next::Place(next) => {
                        for (end, times) in counted.get(&(*next, left)).into_iter().flatten() {
                            let all = ends.entry(end.clone()).or_default();
                            *all = all.saturating_add(*times);
                        }
                    }
                }
            }
            counted.insert((state, budget), ends);
        }
        (counted.remove(&(state, budget)).unwrap_or_default(), entered.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedules_that_meet_are_counted_by_the_ways_that_lead_there() {
        let mut ways = Ways::default();
        let end = |words: &str| Next::End(words.to_owned());
        ways.add(1, Choice::Go, Next::Place(2));
        ways.add(1, Choice::Slow, Next::Place(2));
        ways.add(1, Choice::Refused, end("refused"));
        ways.add(1, Choice::StoreFails, Next::Place(1));
        ways.add(2, Choice::Go, end("completed"));
        ways.add(2, Choice::DieAfter, end("completed"));
        let faults = |faults| Budget { faults, events: 0 };
        assert_eq!(ways.ends(1, faults(0)), (Ends::from([("completed".to_owned(), 2)]), 2));
        assert_eq!(ways.ends(1, faults(1)).0, Ends::from([("completed".to_owned(), 6), ("refused".to_owned(), 1)]));
    }
}
