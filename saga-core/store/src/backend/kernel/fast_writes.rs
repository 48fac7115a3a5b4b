//! The writes that a backend can commit in one statement, and their outcomes.
//!
//! [`FastWrite::of`] has the rules. PostgreSQL takes all such writes. A simpler statement takes the subset of
//! [`Operation::fast_path`], in which an append neither releases an open run nor writes to another run.
//!
//! The *fast path* writes a run without loading it first. The statement checks the preconditions itself, and writes
//! nothing if one fails. A write is *plain* if it needs nothing that such a statement cannot do, such as opening a
//! review.

use super::operations::{Operation, Outcome, is_rewind};
use crate::working::{LoadedRun, Touched, WorkingSet};
use crate::{
    Append, DirectClaim, Due, InboxKind, InboxPost, LeaseAction, NewRun, RegisterChange, RelatedWrite, Write, Written,
    limits, rules,
};
use saga_model::run::{RunId, Timestamp};
use std::borrow::Borrow;

/// A write for the fast path. The statement only stores it: its outcome comes from the same rules as in a transaction.
///
/// An append that releases an open run also needs an inbox with no unconsumed item other than signals and children's
/// messages. One that sends a message needs an open recipient. If the ID or the key of a child is taken, write nothing.
#[derive(Debug, Clone, Copy)]
pub struct FastWrite<'a> {
    /// A new run or an append.
    pub write: &'a Write,
    /// A register to add with a new run, or to delete with an append.
    pub register: Option<&'a RegisterChange>,
    /// The write to another run that the append includes.
    pub related: Option<&'a RelatedWrite>,
    /// If set, lease that other run, unless it is leased or quarantined.
    pub claim: Option<&'a DirectClaim>,
    /// The operation's claim, which may have no capacity.
    requested: Option<&'a DirectClaim>,
}

impl<'a> FastWrite<'a> {
    /// Returns the write, if the operation has a fast path.
    pub fn of(operation: &'a Operation) -> Option<FastWrite<'a>> {
        let write = operation.as_write()?;
        let register = operation.register_change();
        let requested = operation.extras().and_then(|extras| extras.claim.as_ref());
        let related = match write {
            Write::Create(new) if is_plain_start(new) && requested.is_none() => None,
            Write::Append(append) if is_plain_append(append) && !is_rewind(write) => append.relatives.first(),
            _ => return None,
        };
        let is_register_supported = matches!(
            (write, register),
            (_, None)
                | (Write::Create(_), Some(RegisterChange::Add { .. }))
                | (Write::Append(_), Some(RegisterChange::Delete { .. }))
        );
        let is_claim_supported = requested.is_none_or(|claim| is_unconditional(claim, related));
        if !is_register_supported || !is_claim_supported || limits::check(write).is_err() {
            return None;
        }
        let claim = requested.filter(|claim| claim.capacity > 0);
        Some(FastWrite { write, register, related, claim, requested })
    }

    /// Returns the indexes of the operations that have a fast path, and share no run, key or register with another.
    pub fn candidates(operations: &[impl Borrow<Operation>]) -> Vec<usize> {
        let names = operations.iter().filter_map(|operation| operation.borrow().register_change());
        let contested = duplicates(names.map(RegisterChange::name));
        independent(operations, |operation| {
            let FastWrite { write, register, .. } = FastWrite::of(operation)?;
            let is_contested = register.is_some_and(|change| contested.contains(&change.name()));
            if is_contested { None } else { Some(write) }
        })
    }

    /// Returns the due time of the run, if the write is an append that releases it and leaves it open.
    pub fn release(&self) -> Option<Due> {
        let Write::Append(append) = self.write else { return None };
        release_of(append)
    }

    /// Returns the outcome of the write, which was committed at `at`, and the earliest due time of the runs that it left
    /// due and unleased. `recipient` is the run that got its message, as it was before.
    pub fn outcome(&self, at: Timestamp, recipient: Option<LoadedRun>) -> (Outcome, Option<Timestamp>) {
        if let Write::Create(new) = self.write {
            let due = if new.claim.is_none() { Some(at) } else { None };
            return (Outcome::Written(Written::Created { at }), due);
        }
        let due = self.release().and_then(|due| rules::instant(due, at)).filter(|due| *due <= at);
        let (run, related) = match self.related {
            None => return (Outcome::Written(Written::Appended { at, told: Vec::new() }), due),
            Some(RelatedWrite::Begin(child)) => (child.run, Write::Create(NewRun::clone(child))),
            Some(RelatedWrite::Tell(post)) => (post.run, Write::Post(InboxPost::clone(post))),
        };
        // Repeat the write to the other run in memory, to get the result that the kernel would have returned.
        let mut set = WorkingSet::default();
        recipient.into_iter().for_each(|recipient| set.load(recipient));
        let result = match self.requested {
            Some(claim) => set.write_and_claim(related, claim, at),
            None => set.write(related, at).map(|written| (written, Vec::new())),
        };
        let (told, deliveries) = match result {
            Ok((Written::Posted { number, .. }, deliveries)) => (vec![(run, number)], deliveries),
            Ok((_, deliveries)) => (Vec::new(), deliveries),
            // The recipient's row could not be decoded. The next claim or renewal deals with it.
            Err(_) => Default::default(),
        };
        let due = due.into_iter().chain(set.changes().earliest_due(at)).min();
        (Outcome::Delivered(Written::Appended { at, told }, deliveries), due)
    }
}

impl Operation {
    /// Returns the write if a backend may try it as one conditional statement, without loading its run.
    ///
    /// - A [`Write::Create`] inserts the run, unless its ID or key exists. With a claim, the run is leased, and `fence`
    ///   and `claims` are 1. Without one, the run is due now, and both are 0.
    /// - A [`Write::Append`] sets the run's summary, `length` and `updated`, and resets `claims`. A terminal state also
    ///   clears `worker` and `due`. The run must be open, leased and not quarantined. Its fence and length must match
    ///   the append, its inbox must have no item above `inbox_seen`, and `updated` must not be in the future. It
    ///   also marks the items in `inbox_taken` as consumed.
    ///
    /// Both also insert their entries. If the condition fails, write nothing and pass the operation to
    /// [`execute`](super::execute).
    pub fn fast_path(&self) -> Option<&Write> {
        let (write, None) = self.fast_path_with_register()? else { return None };
        Some(write)
    }

    /// Like [`Operation::fast_path`], for a backend whose statement can also add a register with a new run, and delete
    /// one with an append. If the register cannot be added, the condition fails.
    #[doc(hidden)]
    pub fn fast_path_with_register(&self) -> Option<(&Write, Option<&RegisterChange>)> {
        let fast = FastWrite::of(self)?;
        // The due time of a released run depends on its inbox, which such a statement does not examine.
        if fast.related.is_some() || fast.requested.is_some() || fast.release().is_some() {
            return None;
        }
        Some((fast.write, fast.register))
    }

    /// Returns whether the [fast path](Operation::fast_path) leaves a run due and unleased. If so, wake idle workers.
    pub fn leaves_a_run_due(&self) -> bool {
        matches!(self.as_write(), Some(Write::Create(new)) if new.claim.is_none())
    }
}

/// Returns the indexes of the operations that have a [fast path](Operation::fast_path) and share no run or key with
/// another operation. A backend may write these first, in any order.
pub fn fast_path_candidates(operations: &[impl Borrow<Operation>]) -> Vec<usize> {
    independent(operations, Operation::fast_path)
}

/// Returns the indexes of the operations for which `fast_path` has a write that shares no run or key with another one.
fn independent(operations: &[impl Borrow<Operation>], fast_path: impl Fn(&Operation) -> Option<&Write>) -> Vec<usize> {
    // The runs that the fast writes touch. An append with a write to another run has two consecutive items.
    let mut targets = Vec::with_capacity(operations.len());
    // The runs and keys that the remaining operations touch.
    let mut others = Touched::default();
    for (index, operation) in operations.iter().map(Borrow::borrow).enumerate() {
        match fast_path(operation) {
            Some(Write::Create(new)) => targets.push(Target::new_run(index, new)),
            Some(Write::Append(append)) => {
                targets.push(Target::existing_run(index, append.run));
                targets.extend(append.relatives.iter().map(|related| match related {
                    RelatedWrite::Begin(child) => Target::new_run(index, child),
                    RelatedWrite::Tell(post) => Target::existing_run(index, post.run),
                }));
            }
            _ => operation.touch(&mut others),
        }
    }
    let shared_runs = duplicates(targets.iter().map(|target| target.run).chain(others.runs.iter().copied()));
    let other_keys = others.keys.iter().map(|(tenant, key)| (tenant, key));
    let shared_keys = duplicates(targets.iter().filter_map(|target| target.key).chain(other_keys));
    let mut indexes = Vec::new();
    for write in targets.chunk_by(|left, right| left.operation == right.operation) {
        let is_shared = write.iter().any(|target| {
            shared_runs.contains(&target.run) || target.key.is_some_and(|key| shared_keys.contains(&key))
        });
        if !is_shared {
            indexes.push(write[0].operation);
        }
    }
    indexes
}

/// A run that a fast write touches.
struct Target<'a> {
    /// The index of the write's operation.
    operation: usize,
    run: RunId,
    /// The tenant and the key, if the write creates the run.
    key: Option<(&'a String, &'a String)>,
}

impl<'a> Target<'a> {
    fn new_run(operation: usize, new: &'a NewRun) -> Target<'a> {
        Target { operation, run: new.run, key: Some((&new.tenant, &new.key)) }
    }

    fn existing_run(operation: usize, run: RunId) -> Target<'a> {
        Target { operation, run, key: None }
    }
}

/// Returns the values that occur more than once.
fn duplicates<T: Ord + Copy>(values: impl Iterator<Item = T>) -> Vec<T> {
    let mut values: Vec<T> = values.collect();
    values.sort_unstable();
    values.chunk_by(T::eq).filter_map(|equal| equal.get(1).copied()).collect()
}

fn release_of(append: &Append) -> Option<Due> {
    match append.then {
        LeaseAction::Release(due) if !append.head.state.is_terminal() => Some(due),
        _ => None,
    }
}

fn is_plain_start(new: &NewRun) -> bool {
    let is_leased_or_due = new.claim.is_some() || new.then == LeaseAction::Release(Due::Now);
    is_leased_or_due && !new.head.state.is_terminal() && !new.entries.is_empty()
}

fn is_plain_append(append: &Append) -> bool {
    let has_plain_relatives = match append.relatives.as_slice() {
        [] => true,
        [RelatedWrite::Begin(child)] => is_plain_child(child),
        [RelatedWrite::Tell(post)] => is_plain_message(post),
        _ => false,
    };
    let releases_with_unread_inbox = release_of(append).is_some() && append.inbox_seen.is_none();
    has_plain_relatives && append.reviews.is_empty() && !append.entries.is_empty() && !releases_with_unread_inbox
}

/// Returns whether the claim is for exactly the run of the related write, with no tenant limit or pause to check.
fn is_unconditional(claim: &DirectClaim, related: Option<&RelatedWrite>) -> bool {
    let other = related.map(|related| match related {
        RelatedWrite::Begin(child) => child.run,
        RelatedWrite::Tell(post) => post.run,
    });
    claim.limits.is_none() && claim.paused.is_empty() && claim.runs == other.as_slice()
}

fn is_plain_child(child: &NewRun) -> bool {
    child.claim.is_none() && is_plain_start(child)
}

fn is_plain_message(post: &InboxPost) -> bool {
    post.once.is_none() && matches!(post.kind, InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent)
}
