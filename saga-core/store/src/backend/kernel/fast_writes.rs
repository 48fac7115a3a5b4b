//! The writes that a backend with a capable fast path can commit in one statement, and their outcomes.
//!
//! Beyond [`Operation::fast_path_with_register`], an append may release its run, and start one child or send one message.
//! The statement only has to store those changes. Their outcome comes from the same rules as in a transaction.

use super::operations::{Operation, Outcome, duplicates, independent, is_rewind};
use crate::working::{LoadedRun, WorkingSet};
use crate::{
    Append, DirectClaim, Due, InboxKind, InboxPost, LeaseAction, NewRun, RegisterChange, RelatedWrite, Write, Written,
    limits, rules,
};
use saga_model::run::Timestamp;
use std::borrow::Borrow;

/// A write for the fast path.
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
        if let Some((write, register)) = operation.fast_path_with_register() {
            return Some(FastWrite { write, register, related: None, claim: None, requested: None });
        }
        let write @ Write::Append(append) = operation.as_write()? else { return None };
        let (requested, register) =
            operation.extras().map_or((None, None), |extras| (extras.claim.as_ref(), extras.register.as_ref()));
        let related = append.relatives.first();
        let other = match related {
            Some(RelatedWrite::Begin(child)) => Some(is_plain_child(child).then_some(child.run)?),
            Some(RelatedWrite::Tell(post)) => Some(is_plain_message(post).then_some(post.run)?),
            None => None,
        };
        let is_unconditional =
            |claim: &DirectClaim| claim.limits.is_none() && claim.paused.is_empty() && claim.runs == other.as_slice();
        let is_simple = append.reviews.is_empty()
            && append.relatives.len() <= 1
            && !append.entries.is_empty()
            && !is_rewind(write)
            && (release_of(append).is_none() || append.inbox_seen.is_some())
            && requested.is_none_or(is_unconditional)
            && !matches!(register, Some(RegisterChange::Add { .. }))
            && limits::check(write).is_ok();
        let claim = requested.filter(|claim| claim.capacity > 0);
        is_simple.then_some(FastWrite { write, register, related, claim, requested })
    }

    /// Returns the indexes of the operations that have a fast path, and share no run, key or register with another.
    pub fn candidates(operations: &[impl Borrow<Operation>]) -> Vec<usize> {
        let names = operations.iter().filter_map(|operation| operation.borrow().register_change());
        let contested = duplicates(names.map(RegisterChange::name));
        independent(operations, |operation| {
            let FastWrite { write, register, .. } = FastWrite::of(operation)?;
            register.is_none_or(|change| !contested.contains(&change.name())).then_some(write)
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
            return (Outcome::Written(Written::Created { at }), new.claim.is_none().then_some(at));
        }
        let due = self.release().and_then(|due| rules::instant(due, at)).filter(|due| *due <= at);
        let (run, related) = match self.related {
            None => return (Outcome::Written(Written::Appended { at, told: Vec::new() }), due),
            Some(RelatedWrite::Begin(child)) => (child.run, Write::Create(NewRun::clone(child))),
            Some(RelatedWrite::Tell(post)) => (post.run, Write::Post(InboxPost::clone(post))),
        };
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

fn release_of(append: &Append) -> Option<Due> {
    let LeaseAction::Release(due) = append.then else { return None };
    (!append.head.state.is_terminal()).then_some(due)
}

fn is_plain_child(child: &NewRun) -> bool {
    let is_due = child.claim.is_none() && child.then == LeaseAction::Release(Due::Now);
    is_due && !child.head.state.is_terminal() && !child.entries.is_empty()
}

fn is_plain_message(post: &InboxPost) -> bool {
    post.once.is_none() && matches!(post.kind, InboxKind::Signal { .. } | InboxKind::Child | InboxKind::Parent)
}
