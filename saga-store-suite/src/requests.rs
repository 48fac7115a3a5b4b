//! The usual requests, with as few words as possible: for the cases of the suite, and for what a store tests by itself.

use saga_model::contract::Class;
use saga_model::decide::{RunSummary, State};
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{Append, DefinitionRow, Due, InboxKind, InboxPost, LeaseAction, NewEntry, NewRun, ReviewRow};

/// The definition that all of them name.
pub fn definition() -> DefinitionRow {
    DefinitionRow { saga: "approval".to_owned(), version: 1, fingerprint: Fingerprint(0xfedc_ba98_7654_3210) }
}

/// A head in this state that says nothing else.
pub fn head_in(state: State) -> RunSummary {
    RunSummary { state, step: None, why: None, error: None, past_pivot: false, until: None }
}

/// An entry with this body.
pub fn entry(body: impl Into<Vec<u8>>) -> NewEntry {
    NewEntry { kind: "value_drawn", call: None, step: None, body: body.into() }
}

/// A run that is due now and that nobody has.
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

/// One more entry, under fence 1; the lease goes on.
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

/// A post by anna.
pub fn post(run: RunId, kind: InboxKind) -> InboxPost {
    InboxPost { run, kind, body: b"{}".to_vec(), by: "anna".to_owned(), note: String::new(), once: None }
}

/// A signal by anna.
pub fn signal(run: RunId) -> InboxPost {
    post(run, InboxKind::Signal { name: "Decision".to_owned() })
}

/// A question about an undo that failed, for ops.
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
