//! Deduplication outcomes for services that sagas call. A request can arrive twice, or after its own undo.
//!
//! `saga_postgres::Participant` and `saga_sqlite::Participant` record the requests in the service's own database,
//! within the service's own transaction.

/// How to handle a request for an action, based on the key of its call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// This is the first request with this key. Perform the action, in the same transaction.
    Act,
    /// The action was already performed. Do nothing, and return the same response as before.
    Done,
    /// The undo arrived first, so the saga has already given up on this call. Reject the request.
    Undone,
}

/// How to handle a request for an undo, based on the key of the call that it undoes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Undo {
    /// The action was performed. Reverse it, in the same transaction.
    Undo,
    /// The action never arrived, or was already reversed. Report success. If the action arrives later, it is rejected.
    Nothing,
}
