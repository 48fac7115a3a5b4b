//! Builders of typical requests, for the suite's cases and for a store's own tests.

use saga_model::contract::Class;
use saga_model::decide::{RunSummary, State};
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::audit::{Actor, ActorKind, AuditRecord};
use saga_store::{
    Append, DefinitionRow, Due, InboxKind, InboxPost, LeaseAction, NewEntry, NewRun, ReviewChange, ReviewRow, WorkerId,
};

/// Returns the definition that [`new_run`] uses: `approval`, version 1.
pub fn definition() -> DefinitionRow {
    DefinitionRow { saga: "approval".to_owned(), version: 1, fingerprint: Fingerprint(0xfedc_ba98_7654_3210) }
}

/// Returns a run summary with this state and no other details.
pub fn head_in(state: State) -> RunSummary {
    RunSummary { state, step: None, why: None, error: None, past_pivot: false, until: None }
}

/// Returns a journal entry with this body.
pub fn entry(body: impl Into<Vec<u8>>) -> NewEntry {
    NewEntry { kind: "value_drawn", call: None, step: None, body: body.into() }
}

/// Returns a run with a fresh ID and one entry. It is unclaimed and due immediately.
pub fn new_run(key: &str) -> NewRun {
    NewRun {
        run: RunId::fresh(),
        tenant: String::new(),
        key: key.to_owned(),
        definition: definition(),
        owner: "editors".to_owned(),
        input_digest: "digest".to_owned(),
        input_size: 2,
        entries: vec![NewEntry { kind: "started", ..entry("{}") }],
        head: head_in(State::Running),
        claim: None,
        then: LeaseAction::Release(Due::Now),
    }
}

/// Returns an append of one entry to a journal of this length. It uses fence 1 and keeps the lease.
pub fn append(run: RunId, length: u64) -> Append {
    Append {
        run,
        fence: 1,
        length,
        entries: vec![entry("{}")],
        head: head_in(State::Running),
        inbox_seen: None,
        inbox_taken: Vec::new(),
        reviews: Vec::new(),
        relatives: Vec::new(),
        then: LeaseAction::Keep,
    }
}

/// Returns an append that moves a run of length 1 to `state`.
pub(crate) fn transition(run: RunId, state: State) -> Append {
    Append { head: head_in(state), ..append(run, 1) }
}

/// Returns an append that releases a run of length 1.
pub(crate) fn release(run: RunId, due: Due) -> Append {
    Append { then: LeaseAction::Release(due), ..append(run, 1) }
}

pub(crate) fn worker_id(name: &str) -> WorkerId {
    WorkerId(format!("{name}/1"))
}

/// Returns the audit record of an action by `anna`.
pub fn audit_record(action: &str, run: Option<RunId>) -> AuditRecord {
    AuditRecord {
        actor: Actor { id: "anna".to_owned(), name: "Anna \u{1F980}".to_owned(), kind: ActorKind::Person },
        role: "operator".to_owned(),
        origin: "a test".to_owned(),
        action: action.to_owned(),
        run,
        review: None,
        saga: None,
        seen: None,
        why: "too late".to_owned(),
        detail: String::new(),
        batch: None,
    }
}

/// Returns an inbox post from `anna`.
pub fn post(run: RunId, kind: InboxKind) -> InboxPost {
    InboxPost { run, kind, body: b"{}".to_vec(), by: "anna".to_owned(), note: String::new(), once: None }
}

/// Returns a signal from `anna`.
pub fn signal(run: RunId) -> InboxPost {
    post(run, InboxKind::Signal { name: "Decision".to_owned() })
}

pub(crate) fn review_opening(review: u32) -> ReviewChange {
    ReviewChange::Open(Box::new(question(review)))
}

/// Returns a review of a failed undo, owned by `ops`. Its run, saga and time are placeholders that the store replaces.
pub fn question(review: u32) -> ReviewRow {
    let report = |message: &str| FailureReport {
        class: Class::Unknown,
        code: Some("timeout\u{0}".to_owned()),
        reference: Some("ch_1".to_owned()),
        message: message.to_owned(),
    };
    ReviewRow {
        run: RunId(uuid::Uuid::nil()),
        saga: "not this".to_owned(),
        review,
        call: Some(CallNumber(3)),
        step: Some("charge".to_owned()),
        reason: Reason::UndoFailed,
        owner: "ops".to_owned(),
        level: 0,
        last: report("the undo failed \u{1F980}"),
        first: Some(report("the body refused")),
        actions: vec![Action::Retry, Action::MarkUndone],
        opened: Timestamp(0),
        requested: None,
        settled: None,
    }
}
