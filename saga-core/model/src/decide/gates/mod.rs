//! The gates: rules that apply to every decision, whichever rule has proposed it.
//!
//! A gate either lets a decision pass, or replaces it with something that has to happen first, such as a wait or a
//! review. Nothing is lost by that: the run decides again afterwards, and proposes the same thing.
//!
//! Gates classify journal entries by their [`Role`](role::Role), and no `match` here has a catch-all arm. A new kind of
//! entry therefore does not compile until it has a role, and a new role not until every gate has handled it. The
//! compiler cannot tell whether that role is the right one.
#![deny(clippy::wildcard_enum_match_arm)]

mod changed_types;
mod exclusive_key;
mod late_requests;
mod once_claims;
mod recovery;
mod role;
mod unread_values;

pub use exclusive_key::key_review_time;

use crate::decide::{Next, Situation};

/// A decision that has yet to pass the gates.
pub(super) enum Proposal {
    /// The response to an event, such as a lost worker, a cancel or a pause.
    Response(Next),
    /// The saga's own progress, forwards or in an unwind.
    Progress(Next),
}

/// Takes a proposal through all gates, in order.
pub(super) fn apply(at: &Situation<'_>, proposal: Proposal) -> Next {
    // 1. After a restore, a run first rules out what it may have done in the lost period. This gate is first because
    //    it can start a check, which needs the later gates like any other attempt. It guards only progress, so a cancel
    //    or a pause is recorded without waiting for it.
    let next = match proposal {
        Proposal::Progress(next) => recovery::apply(at, next),
        Proposal::Response(next) => next,
    };

    // 2. Under `exclusive`, a run does not move on while one of its requests may still arrive. This precedes gate 3
    //    because a run that has to wait anyway need not queue for its `exclusive` key.
    let next = late_requests::apply(at, next);

    // 3. No work starts without the `exclusive` key. This follows gate 1, the last one that can start work.
    let next = exclusive_key::apply(at, next);

    // 4. A run takes and releases its `once` claims before it waits or ends. This follows all gates that can make it
    //    wait.
    let next = once_claims::apply(at, next);

    // 5. The user's code gets no value that it cannot read in full. This follows gate 3 because computing the
    //    `exclusive` key already reads the run's input.
    let next = unread_values::apply(at, next);

    // 6. A run that still waits after gate 5 has no unread value, so its search for another worker is over.
    let next = unread_values::end_handover(at, next);

    // 7. An attempt records that a changed type has converted its values. This is last because only now is it certain
    //    that the attempt starts.
    changed_types::apply(at, next)
}
