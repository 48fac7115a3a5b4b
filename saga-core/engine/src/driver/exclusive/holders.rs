//! The runs that hold one exclusive key, and the rule for which of them may use it.
//!
//! The key belongs to the family that is listed first, for as long as any of its members is listed. A completed child
//! stays listed while it can still be undone, so it keeps blocking other families. Within the family, a member may use
//! the key if every other active holder is one of that member's ancestors.

use saga_model::run::RunId;
use serde::{Deserialize, Serialize};

/// A run and its place in its family.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Member {
    pub(super) run: RunId,
    /// Ordered from the root of the family down to the parent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ancestors: Vec<RunId>,
}

impl Member {
    pub(super) fn root(run: RunId) -> Member {
        Member { run, ancestors: Vec::new() }
    }

    pub(super) fn family(&self) -> RunId {
        self.ancestors.first().copied().unwrap_or(self.run)
    }

    /// Returns the runs from the root of the family down to this one.
    pub(super) fn lineage(&self) -> impl Iterator<Item = RunId> {
        self.ancestors.iter().copied().chain([self.run])
    }

    /// Returns the last run that both lineages share and that is an ancestor of `other`, and its child on the way
    /// there.
    pub(super) fn fork_towards(&self, other: &Member) -> Option<(RunId, RunId)> {
        let shared = self.lineage().zip(other.lineage()).take_while(|(mine, theirs)| mine == theirs).count();
        let parents_and_children = other.lineage().zip(other.lineage().skip(1));
        parents_and_children.take(shared).last()
    }
}

/// How a run holds the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Hold {
    /// The run may make calls.
    Active,
    /// The run is a completed child that its parent may still undo.
    Retained,
    /// The run has already made calls and needs the key to continue, so it takes priority over runs that have made
    /// none. This applies to a retained child that is being undone, to a run imported by `Engine::adopt`, and to a run
    /// that started before its saga had `exclusive`.
    Pending,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Holder {
    pub(super) member: Member,
    pub(super) hold: Hold,
    /// The IDs proposed for the run's next turn, one per try to end this turn. At most one of these runs is ever
    /// created, and it inherits the key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) successors: Vec<RunId>,
    /// The fence of the last lease that wrote a child's hold. Roots need no fence: only a child's hold can go from
    /// `Active` to `Retained` and back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
}

impl Holder {
    fn active_root(run: RunId) -> Holder {
        Holder { member: Member::root(run), hold: Hold::Active, successors: Vec::new(), fence: None }
    }
}

/// The value of a key's register. The members of a family are adjacent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Holders(Vec<Holder>);

impl Holders {
    /// Parses a register, which holds a JSON list or a single run ID. Earlier releases write only the latter.
    pub(super) fn parse(text: &str) -> Result<Holders, serde_json::Error> {
        match text.parse() {
            Ok(run) => Ok(Holders(vec![Holder::active_root(run)])),
            Err(_) => serde_json::from_str(text).map(Holders),
        }
    }

    /// Serializes the register. Returns `None` if the key is free.
    pub(super) fn to_text(&self) -> Result<Option<String>, serde_json::Error> {
        match self.0.as_slice() {
            [] => Ok(None),
            [only] if *only == Holder::active_root(only.member.run) => Ok(Some(only.member.run.to_string())),
            all => serde_json::to_string(all).map(Some),
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Holder> {
        self.0.iter()
    }

    pub(super) fn hold_of(&self, run: RunId) -> Option<Hold> {
        self.0.iter().find(|holder| holder.member.run == run).map(|holder| holder.hold)
    }

    /// Returns the root of the family that owns the key.
    pub(super) fn family(&self) -> Option<RunId> {
        self.0.first().map(|holder| holder.member.family())
    }

    /// Returns the holder that `member` has to wait for, if any.
    pub(super) fn blocker(&self, member: &Member) -> Option<&Member> {
        let is_rival =
            |holder: &&Holder| holder.hold == Hold::Active && !member.lineage().any(|run| run == holder.member.run);
        if let Some(rival) = self.0.iter().rfind(is_rival) {
            return Some(&rival.member);
        }
        // No other run is active, but a completed child that may still be undone keeps the key for its family.
        let first = &self.0.first()?.member;
        if first.family() == member.family() { None } else { Some(first) }
    }

    /// Adds a holder, or changes its hold.
    pub(super) fn set(&mut self, member: &Member, hold: Hold) {
        if let Some(holder) = self.0.iter_mut().find(|holder| holder.member.run == member.run) {
            holder.hold = hold;
            return;
        }
        let last_of_family = self.0.iter().rposition(|holder| holder.member.family() == member.family());
        let index = last_of_family.map_or(self.0.len(), |last| last + 1);
        self.0.insert(index, Holder { member: member.clone(), hold, successors: Vec::new(), fence: None });
    }

    /// Like [`Holders::set`], but does nothing if a later lease has written the hold. Storing the fence changes the
    /// register's value, so any pending compare-and-swap from an earlier lease will fail.
    pub(super) fn set_fenced(&mut self, fence: u64, member: &Member, hold: Hold) {
        if self.is_superseded(member.run, fence) {
            return;
        }
        self.set(member, hold);
        let is_root = member.ancestors.is_empty();
        for holder in self.0.iter_mut().filter(|holder| holder.member.run == member.run) {
            holder.fence = if is_root { None } else { Some(fence) };
        }
    }

    /// Returns whether a lease after `fence` has written the run's hold.
    pub(super) fn is_superseded(&self, run: RunId, fence: u64) -> bool {
        self.0.iter().any(|holder| holder.member.run == run && holder.fence > Some(fence))
    }

    pub(super) fn add_successor(&mut self, run: RunId, next: RunId) {
        for holder in self.0.iter_mut().filter(|holder| holder.member.run == run) {
            holder.successors.push(next);
        }
    }

    /// Removes a run that has ended. `next` is its next turn, if that inherits the key.
    pub(super) fn end(&mut self, run: RunId, next: Option<RunId>) {
        self.0.retain(|holder| holder.member.run != run && Some(holder.member.run) != next);
        if let Some(next) = next {
            self.0.insert(0, Holder::active_root(next));
        }
    }

    /// Activates and returns the pending holders that may use the key now, in list order.
    pub(super) fn promote(&mut self) -> Vec<RunId> {
        let mut promoted = Vec::new();
        for index in 0..self.0.len() {
            if self.0[index].hold == Hold::Pending && self.blocker(&self.0[index].member).is_none() {
                self.0[index].hold = Hold::Active;
                promoted.push(self.0[index].member.run);
            }
        }
        promoted
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn member(lineage: &[u128]) -> Member {
        let mut ancestors: Vec<RunId> = lineage.iter().map(|id| RunId(uuid::Uuid::from_u128(*id))).collect();
        Member { run: ancestors.pop().unwrap(), ancestors }
    }

    #[test]
    fn descendant_borrows_the_key_and_blocks_cousins_until_retained() {
        let (root, grandchild, cousin, outsider) = (member(&[1]), member(&[1, 2, 3]), member(&[1, 4, 5]), member(&[9]));
        let mut holders = Holders::default();
        holders.set(&root, Hold::Active);
        assert_eq!(holders.blocker(&grandchild), None);
        holders.set(&grandchild, Hold::Active);
        assert_eq!(holders.blocker(&cousin), Some(&grandchild));
        holders.set(&grandchild, Hold::Retained);
        holders.end(root.run, None);
        assert_eq!((holders.blocker(&cousin), holders.blocker(&outsider)), (None, Some(&grandchild)));
    }

    #[test]
    fn an_earlier_lease_does_not_change_the_hold_of_a_child() {
        let (child, mut holders) = (member(&[1, 2]), Holders::default());
        holders.set_fenced(1, &child, Hold::Active);
        let first = holders.to_text().unwrap();
        holders.set_fenced(2, &child, Hold::Active);
        assert_ne!(holders.to_text().unwrap(), first);
        holders.set_fenced(1, &child, Hold::Retained);
        assert_eq!(holders.hold_of(child.run), Some(Hold::Active));
    }

    #[test]
    fn a_single_root_is_stored_in_the_form_of_earlier_releases() {
        let mut holders = Holders::parse(&member(&[1]).run.to_string()).unwrap();
        assert_eq!(holders.hold_of(member(&[1]).run), Some(Hold::Active));
        assert_eq!(holders.to_text().unwrap(), Some(member(&[1]).run.to_string()));
        holders.set(&member(&[1, 2]), Hold::Retained);
        assert_eq!(Holders::parse(&holders.to_text().unwrap().unwrap()).unwrap(), holders);
    }
}
