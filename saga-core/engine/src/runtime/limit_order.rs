//! The order in which a worker admits the attempts that wait at one limit: by rank, then by turns among tenants, and
//! within a tenant by the start of the wait.

use super::queue_place::Section;
use saga_model::run::{Priority, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// One in this many permits goes to the rank of the attempt that has waited longest.
const OLDEST_ONE_IN: u64 = 8;

/// The part of a queue in which an attempt waits. Lower values go first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Rank {
    Undo,
    Forward(Priority),
}

impl Rank {
    pub(crate) fn all() -> impl Iterator<Item = Rank> {
        [Rank::Undo].into_iter().chain(Priority::ALL.iter().copied().map(Rank::Forward))
    }
}

/// The key of a waiting attempt. The attempts of one rank and tenant are adjacent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    pub(super) rank: Rank,
    pub(super) section: Section,
    /// The time at which the attempt started to wait.
    pub(super) since: Timestamp,
    /// The number of its ticket.
    pub(super) number: u64,
}

impl Position {
    pub(super) fn start_of_rank(rank: Rank) -> Position {
        Position::start_of(rank, Section::default())
    }

    fn start_of(rank: Rank, section: Section) -> Position {
        Position { rank, section, since: Timestamp(i64::MIN), number: 0 }
    }

    fn end_of(rank: Rank, section: Section) -> Position {
        Position { rank, section, since: Timestamp(i64::MAX), number: u64::MAX }
    }
}

/// Remembers whose turn it is.
#[derive(Default)]
pub(super) struct Turns {
    /// The number of waiting attempts that were admitted so far.
    admitted: u64,
    /// The tenant that got the last permit of each rank.
    pub(super) last_served: BTreeMap<Rank, Section>,
}

impl Turns {
    /// Returns the attempt that is next, and counts its turn.
    pub(super) fn next<T>(&mut self, waiting: &BTreeMap<Position, T>) -> Option<Position> {
        let mut rank = waiting.first_key_value()?.0.rank;
        self.admitted += 1;
        if self.admitted.is_multiple_of(OLDEST_ONE_IN) && rank != Rank::Undo {
            rank = waiting.keys().min_by_key(|position| position.since)?.rank;
        }
        let of_next_tenant = match self.last_served.get(&rank) {
            Some(last) => first_from(waiting, Position::end_of(rank, *last)),
            None => None,
        };
        let next = of_next_tenant.or_else(|| first_from(waiting, Position::start_of_rank(rank)))?;
        self.last_served.insert(rank, next.section);
        Some(next)
    }

    /// Returns whether at least `others` attempts are admitted before this one.
    pub(super) fn is_preceded_by<T>(&self, waiting: &BTreeMap<Position, T>, position: Position, others: usize) -> bool {
        let Position { rank, section, .. } = position;
        let last_served = self.last_served.get(&rank).copied();
        // `false` sorts first, so the tenants after the last one that was served go first.
        let turn = |section: Section| (Some(section) <= last_served, section);
        let rounds = waiting.range(Position::start_of(rank, section)..position).take(others).count();

        let mut ahead = waiting.range(..Position::start_of_rank(rank)).take(others).count();
        let mut from = Position::start_of_rank(rank);
        while ahead < others
            && let Some(first) = first_from(waiting, from)
        {
            // Each tenant gets a permit in every earlier round, and one more if it goes first in this attempt's round.
            let permits = rounds + usize::from(turn(first.section) < turn(section));
            from = Position::end_of(rank, first.section);
            ahead += waiting.range(first..from).take(permits).count();
        }
        ahead >= others
    }
}

/// Returns the first attempt at or after `from` that has the same rank.
fn first_from<T>(waiting: &BTreeMap<Position, T>, from: Position) -> Option<Position> {
    let (first, _) = waiting.range(from..).next()?;
    if first.rank == from.rank { Some(*first) } else { None }
}
