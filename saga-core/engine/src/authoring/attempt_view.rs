//! The parts of an attempt's context that a client library needs, independent of the environment's type.
//!
//! A *form* is one spelling of an idempotency key: long, short or UUID. A *write* is a request that can have an effect.
//! A *preset* configures the HTTP client for one provider. An error's *basis* says how far its class can be trusted.

use super::extras::CheckpointType;
use super::findings::{Findings, claims_absence};
use crate::key_forms::{AttemptForms, KeyUse};
use crate::sync::Mutex;
use saga_model::contract::{Class, Idempotency};
use saga_model::decide::Outcome;
use saga_model::exchange::{Author, Basis, Code, FailureReport, cut};
use saga_model::journal::Phase;
use saga_model::key::{FirstWrite, FormSet, KeyForm, KeyTarget, Operation};
use saga_store::StoreError;
use std::any::type_name;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, MutexGuard, OnceLock};
use std::time::Duration;

/// What is known about the requests of one attempt.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    /// Whether the attempt is a check or a `read_only` step.
    pub(crate) is_lookup: bool,
    /// The number of requests that are in flight or may have taken effect.
    possible_effects: AtomicU32,
    /// How many of those the service has answered with a conflict.
    conflicts: AtomicU32,
    /// The name of the error type on which a `?` has returned from the step.
    propagated_error: Mutex<Option<&'static str>>,
    /// How the service handles a repeated write. `None` for a context that a test may use for many attempts.
    pub(crate) idempotency: Option<Idempotency>,
    /// The type in the step's `checkpoint = Type`.
    pub(super) checkpoint_type: Option<CheckpointType>,
    /// Whether the attempt may save checkpoints.
    pub(super) saves_checkpoints: bool,
    /// Allocated on first use, because many attempts need none.
    log: OnceLock<SharedLog>,
}

/// What a client remembers between the requests of one attempt.
#[derive(Debug, Default)]
pub struct RequestLog {
    /// The first write under each key, by the service's address and the key.
    pub writes: BTreeMap<(String, Vec<u8>), KeyedWrite>,
    /// A digest of the responses to `GET` and `HEAD` requests, which can tell a retry what is left to do.
    pub lookups: Option<u16>,
    /// A digest of the responses to an undo's other read-only requests, which may be searches or mere logins.
    pub read_only_digest: u16,
    /// A mistake in the use of the client. The attempt fails with it, whatever its function returns.
    pub misuse: Option<FailureReport>,
    /// The errors inside successful responses. Reading a response clears its entry. One that remains fails the attempt.
    pub unread_errors: Vec<Option<FailureReport>>,
    /// Whether a write has begun while another one of the attempt may have taken effect.
    pub has_several_writes: bool,
    /// The number of writes that may have taken effect, and that the service itself has not answered.
    pub unanswered_writes: u32,
    /// Whether the latest request has failed in a way that cannot be the service's decline.
    pub is_unanswered: bool,
    /// Whether the latest state of a payment shows that it can still succeed by itself.
    pub is_pending: bool,
    /// Whether a write has freed its key by a transient failure. A retry will send it under that key again.
    pub has_postponed_write: bool,
    /// Whether the client has sent any request.
    pub has_requests: bool,
    /// Whether any of them was not for an OAuth token.
    pub has_non_login_requests: bool,
    /// What a preset has read from the responses to lookups.
    pub findings: Findings,
    /// A 404 or 410 that is not the service's own. It completes no undo, and is no answer to a check.
    pub foreign_not_found: Option<FailureReport>,
}

impl RequestLog {
    /// Returns whether an answer of the service, such as a decline, can stand for all requests of the attempt.
    fn can_answer_be_final(&self, forms: &AttemptForms) -> bool {
        // The decline of one item says nothing about the others.
        let has_several_items = self.has_several_writes && forms.used().items;
        let has_open_request = self.is_unanswered || self.is_pending || self.unanswered_writes > 0;
        !has_several_items && !has_open_request
    }

    /// Removes the failures that the client has found in responses, and returns the one that overrides `outcome`.
    fn take_response_failure(&mut self, outcome: &Outcome) -> Option<FailureReport> {
        let unread_error = self.unread_errors.drain(..).flatten().next();
        let foreign_not_found = self.foreign_not_found.take();
        // The function has not failed, but it has not read an error inside a successful response.
        let has_failed = matches!(outcome, Outcome::Failed(..) | Outcome::Deferred(..));
        if unread_error.is_some() && !has_failed {
            return unread_error;
        }
        // A 404 or 410 that is not the service's own does not prove that the effect is absent.
        if claims_absence(outcome) { foreign_not_found } else { None }
    }
}

/// A write that carries an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyedWrite {
    /// A hash of the request.
    pub digest: u64,
    /// Whether the request is idempotent without its key.
    pub is_idempotent: bool,
}

/// A handle to an attempt's [`RequestLog`].
#[derive(Debug, Clone, Default)]
pub struct SharedLog(Arc<Mutex<RequestLog>>);

impl SharedLog {
    /// Locks the log.
    pub fn lock(&self) -> MutexGuard<'_, RequestLog> {
        self.0.lock()
    }
}

impl Requests {
    /// Corrects an outcome that claims more than its error and the attempt's requests prove.
    ///
    /// For example, a step sends a payment, and then returns a transient error because it cannot save the receipt. That
    /// class claims that nothing has happened, so it becomes `Unknown`.
    pub(crate) fn correct(
        &self,
        outcome: &mut Outcome,
        author: &mut Author,
        basis: Basis,
        phase: Phase,
        forms: &AttemptForms,
    ) {
        note_conflict_in_error_code(outcome, forms);
        // Whether the step's author has read the service's own answer, such as a decline inside a `200 OK`.
        let mut is_explicit = basis == Basis::Answer;
        if let Some(mut log) = self.log.get().map(SharedLog::lock) {
            is_explicit &= log.can_answer_be_final(forms);
            let response_failure = log.take_response_failure(outcome);
            if let Some(report) = log.misuse.take() {
                replace_with_failure(outcome, report);
                *author = Author::Engine;
                return;
            }
            if let Some(report) = response_failure {
                replace_with_failure(outcome, report);
                return;
            }
            log.findings.correct(outcome);
        }
        // A transient or refused failure claims that there is no effect. Make it unknown if that is not proven.
        let (Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) = outcome else { return };
        if self.is_lookup || report.class == Class::Unknown {
            return;
        }
        if self.possible_effects() > 0 && !is_explicit {
            report.class = Class::Unknown;
            report.message = cut(&format!("{}; a request of this attempt may have taken effect", report.message));
        } else if basis == Basis::Converted {
            // A step calls an SDK, and then fails to save the receipt. The engine has not seen that call.
            // A refused undo stays refused: it opens a review at once, and its effect is not taken for undone.
            let opens_review = phase == Phase::Undo && report.class == Class::Refused;
            if !opens_review {
                report.class = Class::Unknown;
            }
            report.message = cut(&format!("{}; this attempt may have taken effect before that error", report.message));
        }
    }

    /// Returns the basis of the step's error `E`, given the one that its value claims.
    pub(super) fn basis_of<E>(&self, claimed: Basis) -> Basis {
        // If `?` has returned an error of another type than `E`, a `From` impl has converted it.
        let is_converted = self.propagated_error.lock().take().is_some_and(|name| name != type_name::<E>());
        if claimed == Basis::Declared && is_converted { Basis::Converted } else { claimed }
    }

    fn possible_effects(&self) -> u32 {
        if self.is_lookup { 0 } else { self.possible_effects.load(Ordering::Relaxed) }
    }
}

/// A step may use an SDK instead of our HTTP client. A conflict then shows only in the code of its error.
fn note_conflict_in_error_code(outcome: &Outcome, forms: &AttemptForms) {
    let (Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) = outcome else { return };
    if report.class != Class::Unknown {
        return;
    }
    match report.code.as_deref().unwrap_or_default() {
        code if code == Code::InProgress.name() => forms.note_in_progress(),
        "http_409" | "http_423" => forms.note_conflict(),
        _ => {}
    }
}

/// Replaces the outcome with a failure. If the function has failed too, the value of its error is kept.
fn replace_with_failure(outcome: &mut Outcome, report: FailureReport) {
    let error_value = match &*outcome {
        Outcome::Failed(_, value) | Outcome::Deferred(_, value, _) => value.clone(),
        _ => None,
    };
    *outcome = Outcome::Failed(report, error_value);
}

/// A view of the context of a step, a check or an undo.
#[derive(Debug)]
pub struct AttemptView<'a> {
    pub(crate) key: &'a str,
    pub(crate) effect_key: &'a str,
    pub(crate) target: KeyTarget,
    pub(crate) attempt: u32,
    pub(crate) time_left: Duration,
    /// Whether the attempt is a check that trusts only a 404 or 410 that the user has described.
    pub needs_described_not_found: bool,
    pub(crate) requests: &'a Requests,
    pub(crate) forms: &'a AttemptForms,
}

impl AttemptView<'_> {
    /// Returns the idempotency key of this attempt for a header. A form that the call has used replaces `form`.
    pub fn key_in(&self, form: KeyForm) -> String {
        self.target.key_in(self.key, self.forms.choose(self.target.is_undo, KeyUse::Header, form))
    }

    /// Returns the long key of this attempt, without recording a use.
    pub fn long_key(&self) -> &str {
        self.key
    }

    /// Records the forms in which the text of a request names the step's effect. Returns `false` if the service knows
    /// that effect only by other forms.
    pub fn note_request<'t>(&self, text: impl FnOnce() -> &'t str, has_effect: bool) -> bool {
        if !self.forms.concerns(has_effect) {
            return true;
        }
        let effect = KeyTarget { is_undo: false, ..self.target };
        // The long key of an undo starts with that of its step.
        let text = if self.is_undo() { &text().replace(self.key, "") } else { text() };
        let forms = [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].into_iter();
        let named = forms.filter(|form| text.contains(&effect.key_in(self.effect_key, *form)));
        self.forms.send(named.fold(FormSet::default(), FormSet::with))
    }

    /// Returns the forms of the step's key, also in its undo, without recording a use.
    pub fn effect_key_in_each_form(&self) -> [String; 3] {
        let effect = KeyTarget { is_undo: false, ..self.target };
        [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].map(|form| effect.key_in(self.effect_key, form))
    }

    /// Records the kind of a write, before it is sent.
    pub fn note_operation(&self, operation: Operation) {
        self.forms.note_operation(operation);
    }

    /// Returns the kinds of the writes of earlier attempts. A check gets those of its step.
    pub fn operations(&self) -> Vec<Operation> {
        self.forms.earlier_operations()
    }

    /// Returns the time from the start of the step to that of this attempt.
    pub fn step_age(&self) -> Duration {
        self.forms.step_age
    }

    /// Returns the age of a key on which this retry relies, unless the step declares how long the service keeps it.
    pub fn undeclared_key_age(&self) -> Option<Duration> {
        self.forms.undeclared_key_age
    }

    /// Records that the effect consists of items, each with its own key.
    pub fn note_item(&self) {
        self.forms.note_item();
    }

    /// Returns an earlier attempt's first write to a service, if it may have taken effect.
    pub fn earlier_write(&self, service: u32) -> Option<FirstWrite> {
        self.forms.earlier_write(service)
    }

    /// Returns this attempt's first write to a service.
    pub fn first_write(&self, service: u32) -> Option<FirstWrite> {
        self.forms.first_write(service)
    }

    /// Records this attempt's first write to a service, for comparison with that of a retry.
    pub fn note_first_write(&self, write: FirstWrite) {
        self.forms.note_first_write(write);
    }

    /// Records that the service has answered a write as it does while another request with its key is in progress.
    pub fn note_conflict(&self) {
        self.forms.note_conflict();
        self.requests.conflicts.fetch_add(1, Ordering::Relaxed);
        self.update_rejection();
    }

    /// If all writes have ended in a conflict, a retry may correct them, as under an optimistic lock. This cannot wait
    /// for [`Requests::correct`], which an attempt that times out or is interrupted never reaches.
    fn update_rejection(&self) {
        let conflicts = self.requests.conflicts.load(Ordering::Relaxed);
        if conflicts > 0 {
            self.forms.set_writes_rejected(conflicts == self.possible_effects());
        }
    }

    /// Makes the forms of the key durable, so that another worker uses them too. Call it before sending a write.
    pub async fn store_key_forms(&self) -> Result<(), StoreError> {
        self.forms.store().await
    }

    /// Records the type of the error on which a `?` is about to return from the step.
    pub fn note_propagated_error(&self, type_name: &'static str) {
        *self.requests.propagated_error.lock() = Some(type_name);
    }

    /// Returns the time that the attempt had left when this view was created.
    pub fn time_left(&self) -> Duration {
        self.time_left
    }

    /// Returns whether the attempt is a check or a `read_only` step.
    pub fn is_lookup(&self) -> bool {
        self.requests.is_lookup
    }

    /// Returns whether the attempt is an undo.
    pub fn is_undo(&self) -> bool {
        self.target.is_undo
    }

    /// Returns whether an earlier attempt has had the same key.
    pub fn is_retry(&self) -> bool {
        self.attempt > 1
    }

    /// Returns how the service handles a repeated write, if the context belongs to a single attempt.
    pub fn idempotency(&self) -> Option<Idempotency> {
        self.requests.idempotency
    }

    /// Returns the log of the attempt's requests.
    pub fn log(&self) -> &SharedLog {
        self.requests.log.get_or_init(SharedLog::default)
    }

    /// Records a request that can have an effect, before it is sent.
    pub fn add_possible_effect(&self) {
        self.requests.possible_effects.fetch_add(1, Ordering::Relaxed);
        self.update_rejection();
    }

    /// Records that a request counted by `add_possible_effect` has failed without an effect.
    pub fn remove_possible_effect(&self) {
        self.requests.possible_effects.fetch_sub(1, Ordering::Relaxed);
        self.update_rejection();
    }

    /// Returns the number of requests that are in flight or may have taken effect.
    pub fn possible_effects(&self) -> u32 {
        self.requests.possible_effects()
    }
}
