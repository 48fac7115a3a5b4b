//! For services that sagas call. A request can come twice, or after its own undo: this says what to do then.
//!
//! `saga_postgres::Participant` and `saga_sqlite::Participant` remember the requests in the service's own database, in
//! the service's own transaction.

/// What to do with a request to act. The request has the key of the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// It is the first with this key: act, in the same transaction.
    Act,
    /// It was done before: do nothing, and give the same answer again.
    Done,
    /// Its undo came first: refuse it. The saga has already given this call up.
    Undone,
}

/// What to do with a request to undo. The request has the key of the call that it undoes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Undo {
    /// The action was done: take it back, in the same transaction.
    Undo,
    /// There is nothing to take back: the action never came, or it was taken back before. Answer that it is undone. If
    /// the action comes later, it will be refused.
    Nothing,
}
