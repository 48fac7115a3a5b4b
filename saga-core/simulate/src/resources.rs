//! The records that a fake identifies by their own IDs instead of by idempotency keys.
//!
//! An ID does not name a call, so each write is attributed to the call whose code or request makes it. A call's effect
//! is the set of its live writes. Several calls can write one record.

use saga_model::journal::Phase;
use std::collections::BTreeSet;
use std::hash::Hash;

tokio::task_local! {
    pub(crate) static WRITER: Writer;
}

/// The attempt on whose behalf code is running.
#[derive(Debug, Clone)]
pub(crate) struct Writer {
    /// The name of the step's request.
    pub(crate) step: String,
    /// The name of the attempt's request, which differs for an undo.
    pub(crate) own: String,
    pub(crate) phase: Phase,
    /// Whether the step promises to send its key. An unknown ID is then a mistake, not a new record.
    pub(crate) is_keyed: bool,
    /// The delivery of a request that is being handled. Its writes are one effect.
    pub(crate) delivery: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Kind {
    Created,
    /// The record existed already.
    Changed,
    /// The service does not deduplicate.
    Added,
    Deleted,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum State {
    Live,
    /// A later step has deleted the record on purpose. The write still counts as its call's effect.
    Superseded,
    /// The undo of another call has deleted the record.
    Removed,
    /// The provider has lost the write.
    Lost,
    /// The record had been deleted, so the write had no effect.
    Refused,
    Undone,
}

#[derive(Debug, Clone)]
struct Write {
    call: String,
    id: String,
    delivery: u64,
    kind: Kind,
    state: State,
}

impl Write {
    /// Whether the write is part of its call's effect.
    fn counts(&self) -> bool {
        matches!(self.state, State::Live | State::Superseded)
    }

    /// Whether the record that the write has created or changed still exists.
    fn is_stored(&self) -> bool {
        self.state == State::Live && self.kind != Kind::Deleted
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Resources {
    writes: Vec<Write>,
    tombstones: BTreeSet<String>,
    deliveries: u64,
    last_counted: Option<u64>,
}

impl Resources {
    pub(crate) fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }

    pub(crate) fn knows(&self, id: &str) -> bool {
        self.writes.iter().any(|write| write.id == id)
    }

    pub(crate) fn next_delivery(&mut self) -> u64 {
        self.deliveries += 1;
        self.deliveries
    }

    /// Returns whether a write belongs to another request than the previous one.
    pub(crate) fn starts_request(&mut self, by: &Writer) -> bool {
        let previous = std::mem::replace(&mut self.last_counted, by.delivery);
        by.delivery.is_none() || by.delivery != previous
    }

    fn of<'a>(&'a self, call: &'a str) -> impl Iterator<Item = &'a Write> {
        self.writes.iter().filter(move |write| write.call == call)
    }

    fn set(&mut self, state: State, applies: impl Fn(&Write) -> bool) {
        self.writes.iter_mut().filter(|write| applies(write)).for_each(|write| write.state = state);
    }

    /// Notes a write, unless the service deduplicates it.
    fn push(&mut self, by: &Writer, call: &str, id: &str, kind: Kind, state: State) {
        let is_same = |write: &Write| {
            let is_same_operation = (write.kind == Kind::Deleted) == (kind == Kind::Deleted);
            write.id == id && write.state == state && is_same_operation
        };
        let is_repeated = self.of(call).any(is_same);
        if !is_repeated || kind == Kind::Added {
            let delivery = match by.delivery {
                Some(delivery) if !is_repeated => delivery,
                _ => self.next_delivery(),
            };
            self.writes.push(Write { call: call.to_owned(), id: id.to_owned(), delivery, kind, state });
        }
    }

    /// Creates or changes a record, and returns whether it is new. An undo thereby reverses a change or a deletion.
    pub(crate) fn apply(&mut self, by: &Writer, id: &str) -> bool {
        let existed = self.times(id) > 0;
        if by.phase == Phase::Undo {
            self.reverse(&by.step, id);
        }
        if self.tombstones.contains(id) {
            self.push(by, &by.own, id, Kind::Created, State::Refused);
            return false;
        }
        self.push(by, &by.own, id, if existed { Kind::Changed } else { Kind::Created }, State::Live);
        !existed
    }

    /// Reverses a call's change or deletion of a record.
    fn reverse(&mut self, call: &str, id: &str) {
        if self.of(call).any(|write| write.id == id && write.kind == Kind::Deleted && write.counts()) {
            self.tombstones.remove(id);
            self.set(State::Live, |write| write.id == id && write.state == State::Superseded);
        }
        self.set(State::Undone, |write| {
            write.call == call && write.id == id && matches!(write.kind, Kind::Changed | Kind::Deleted)
        });
    }

    pub(crate) fn add(&mut self, by: &Writer, id: &str) {
        self.push(by, &by.own, id, Kind::Added, State::Live);
    }

    /// Deletes a record, and returns whether it existed. For a step, the deletion is its effect.
    pub(crate) fn revert(&mut self, by: &Writer, id: &str) -> bool {
        let existed = self.times(id) > 0;
        let is_step = by.phase == Phase::Forward;
        self.delete(&by.step, id, if is_step { State::Superseded } else { State::Removed });
        self.push(by, &by.step, id, Kind::Deleted, if is_step { State::Live } else { State::Undone });
        existed
    }

    /// Deletes a record for `call`. Its own writes to the record become undone, and those of other calls get the state
    /// `others`.
    fn delete(&mut self, call: &str, id: &str, others: State) {
        self.set(State::Undone, |write| write.id == id && write.is_stored() && write.call == call);
        self.set(others, |write| write.id == id && write.is_stored());
        self.tombstones.insert(id.to_owned());
    }

    /// Returns how many records have this ID.
    pub(crate) fn times(&self, id: &str) -> u32 {
        let stored = || self.writes.iter().filter(|write| write.id == id && write.is_stored());
        let created: u32 = stored().map(|write| u32::from(write.kind != Kind::Changed)).sum();
        // A record exists even if only a change of it is live.
        created.max(u32::from(stored().next().is_some()))
    }

    pub(crate) fn ids(&self) -> BTreeSet<String> {
        self.writes.iter().filter(|write| write.is_stored()).map(|write| write.id.clone()).collect()
    }

    /// Returns how many times a call has taken effect. Replacing one record with another counts once.
    pub(crate) fn count(&self, call: &str) -> u32 {
        let deliveries = |deletes: bool| {
            let writes = self.of(call).filter(|write| write.counts() && (write.kind == Kind::Deleted) == deletes);
            writes.map(|write| write.delivery).collect::<BTreeSet<_>>().len()
        };
        u32::try_from(deliveries(false).max(deliveries(true))).unwrap_or(u32::MAX)
    }

    pub(crate) fn was_undone(&self, call: &str) -> bool {
        self.of(call).any(|write| write.state == State::Undone)
    }

    pub(crate) fn was_superseded(&self, call: &str) -> bool {
        self.of(call).any(|write| write.state == State::Superseded)
    }

    pub(crate) fn was_removed_by_another(&self, call: &str) -> bool {
        self.of(call).any(|write| write.state == State::Removed)
    }

    /// Explains why a call does not have exactly one effect. IDs are left out, because a replay may get other ones.
    pub(crate) fn hint(&self, call: &str) -> &'static str {
        match self.count(call) {
            0 if self.was_removed_by_another(call) => ": the undo of another step has deleted its record",
            0 if self.of(call).any(|write| write.state == State::Refused) => {
                ": the ID of its record was deleted earlier, so the service has refused it; return an error then, or \
                 use a new ID"
            }
            2.. if self.of(call).all(|write| write.kind != Kind::Added) => {
                ": its attempts use different record IDs; create the ID in the saga with `new_uuid`, and pass it to \
                 the step"
            }
            _ => "",
        }
    }

    /// Notes that a call's undo has succeeded. It had nothing to do for a record that a later step has deleted.
    pub(crate) fn note_undone(&mut self, call: &str) {
        self.set(State::Undone, |write| write.call == call && write.state == State::Superseded);
    }

    /// Notes that the service has refused a call. A record that existed was then a conflict, and has not changed.
    pub(crate) fn note_refused(&mut self, call: &str) {
        self.writes.retain(|write| write.call != call || (write.kind, write.state) != (Kind::Changed, State::Live));
    }

    /// Undoes a call as an operator would.
    pub(crate) fn undo(&mut self, call: &str) {
        for write in self.of(call).filter(|write| write.counts()).cloned().collect::<Vec<_>>() {
            match write.kind {
                Kind::Created => self.delete(call, &write.id, State::Removed),
                _ => self.reverse(call, &write.id),
            }
        }
        self.set(State::Undone, |write| write.call == call && write.counts());
    }

    pub(crate) fn lose(&mut self, call: &str) {
        self.set(State::Lost, |write| write.call == call && write.counts());
    }

    /// Recreates the lost writes of a call. Returns `false` if the call has never written a record.
    pub(crate) fn restore(&mut self, call: &str) -> bool {
        let is_undone = self.was_undone(call);
        for write in self.writes.iter_mut().filter(|write| write.call == call && write.state == State::Lost) {
            write.state = if is_undone {
                State::Undone
            } else if self.tombstones.contains(&write.id) {
                State::Superseded
            } else {
                State::Live
            };
        }
        self.of(call).next().is_some()
    }

    pub(crate) fn without(&self, calls: &[String]) -> Resources {
        let mut others = self.clone();
        others.writes.retain(|write| !calls.contains(&write.call));
        others
    }

    /// Returns the state for the search. IDs and deliveries differ between executions, so positions replace them.
    pub(crate) fn digest<K: Hash + Ord>(&self, normalized: impl Fn(&String) -> K) -> impl Hash {
        let mut writes: Vec<&Write> = self.writes.iter().collect();
        writes.sort_by_cached_key(|write| normalized(&write.call));
        let entry = |write: &&Write| {
            let id = writes.iter().position(|other| other.id == write.id);
            let delivery = writes.iter().position(|other| other.delivery == write.delivery);
            (normalized(&write.call), id, delivery, write.kind, write.state, self.tombstones.contains(&write.id))
        };
        writes.iter().map(entry).collect::<Vec<_>>()
    }
}
