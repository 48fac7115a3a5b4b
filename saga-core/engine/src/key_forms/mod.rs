//! Keeps the form of a call's key the same across attempts, whatever form a later release asks for.
//!
//! A *form* is one spelling of an idempotency key: long (`run:call:step`), short (base32) or UUID. A *write* is an HTTP
//! request that can have an effect. A *register* is a named value in the store that all workers share.
//!
//! A charge sends its key in the long form, and times out. A deploy then switches the client to UUIDs. The service
//! would take the retry's UUID for a new key and charge again, so the retry gets the long form. So do the check and the
//! undo.
//!
//! The journal records the forms when an attempt ends. An attempt that is lost with its worker has no recorded end, so
//! registers hold what its retry must know: one for each step ([`worker`]), and one for some attempts
//! ([`write_ahead`]).

mod worker;
mod write_ahead;

pub(crate) use self::worker::WorkerForms;
pub(crate) use self::write_ahead::{AttemptRegister, RegisterKind, WriteAhead, WrittenRegister};

use crate::sync::Mutex;
use saga_model::contract::StepContract;
use saga_model::decide::undeclared_key_age;
use saga_model::journal::{Phase, Run};
use saga_model::key::{Conflict, FirstWrite, FormSet, KeyForm, Operation, UsedForms};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::StoreError;
use std::sync::Arc;
use std::time::Duration;

/// The way in which a key leaves its context.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyUse {
    /// The code reads it, as with `cx.key()`.
    Read,
    /// The HTTP client puts it into a header.
    Header,
}

/// Chooses the key forms of one attempt, and records how the attempt uses its key. The default always chooses the
/// requested form.
#[derive(Debug, Default)]
pub(crate) struct AttemptForms {
    /// How earlier attempts have used this attempt's own key.
    earlier: UsedForms,
    /// In a check or an undo: the forms in which the step has used its key. `None` in the step itself.
    step_forms: Option<FormSet>,
    /// Whether a lost attempt of the step may have used more forms than those.
    may_lack_step_forms: bool,
    /// The forms of the step's key that earlier attempts have sent in HTTP writes.
    sent_earlier: FormSet,
    /// Whether the step is in doubt for another reason than an unrelated conflict.
    has_unanswered_request: bool,
    current: Mutex<CurrentUse>,
    /// The time from the start of the step to that of this attempt.
    pub(crate) step_age: Duration,
    /// The age of the key, unless the step declares how long the service keeps it.
    pub(crate) undeclared_key_age: Option<Duration>,
    /// The worker's record of forms, with the step and the phase under which this attempt adds to it.
    worker_forms: Option<(Arc<WorkerForms>, &'static str, Phase)>,
    write_ahead: Option<AttemptRegister>,
}

/// What the attempt has done with its key so far.
#[derive(Debug, Default)]
struct CurrentUse {
    used: UsedForms,
    /// The forms that were replaced, as `((use, requested form), chosen form)`.
    replaced: Vec<((KeyUse, KeyForm), KeyForm)>,
    /// The first writes that the attempt's register holds.
    written_ahead: Vec<FirstWrite>,
    written_register: Option<WrittenRegister>,
    /// Whether all writes have ended in a conflict. A retry may then send corrected ones.
    are_writes_rejected: bool,
}

impl AttemptForms {
    pub(crate) fn new(
        run: &Run,
        call: CallNumber,
        phase: Phase,
        contract: &StepContract,
        now: Timestamp,
        worker: Option<Arc<WorkerForms>>,
        write_ahead: Option<AttemptRegister>,
    ) -> Self {
        let is_step = phase == Phase::Forward;
        let is_in_doubt = run.is_in_doubt(call);
        let earlier = run.key_forms(call, phase);
        let of_step = run.key_forms(call, Phase::Forward);

        // A step's only request gets a 409 because the seat is taken. The step is in doubt, but no request is under
        // way.
        let has_unrelated_conflict = earlier.conflict == Some(Conflict::Unrelated);
        let has_lost_attempt = || run.step(call).is_some_and(|step| step.forward.lost > 0);
        let has_unanswered_request = is_in_doubt && (!has_unrelated_conflict || has_lost_attempt());

        // A step gets a 409, and its retry times out, so the next 409 may be about that retry. The attempt therefore
        // starts by marking the earlier conflict as outdated. The mark is recorded only if the outcome is unknown and
        // no new conflict has replaced it. A request that is reported in progress is not marked: a timeout or a server
        // error says nothing about it.
        let outdates_conflict = is_step && earlier.conflict.is_some() && !run.is_reported_in_progress(call);
        let mut current = CurrentUse::default();
        if outdates_conflict {
            current.used.conflict = Some(Conflict::Outdated);
        }

        // A step times out, its check finds no effect, and a deploy changes its request. The step is no longer in
        // doubt, so its retry is not compared with the earlier writes.
        let starts_afresh = is_step && !is_in_doubt;
        AttemptForms {
            earlier: if starts_afresh { earlier.answered() } else { earlier },
            step_forms: if is_step { None } else { Some(of_step.all()) },
            may_lack_step_forms: run.may_have_unrecorded_key_form(call),
            sent_earlier: if starts_afresh { FormSet::default() } else { of_step.sent },
            has_unanswered_request,
            current: Mutex::new(current),
            step_age: run.step(call).map_or(Duration::ZERO, |step| now.since(step.intended)),
            undeclared_key_age: undeclared_key_age(run, call, phase, contract, now),
            worker_forms: worker.map(|worker| (worker, contract.name, phase)),
            write_ahead,
        }
    }

    /// Returns the state at the start of the attempt. The copy stores nothing.
    pub(crate) fn detached(&self) -> AttemptForms {
        AttemptForms {
            earlier: self.earlier.clone(),
            current: Mutex::default(),
            worker_forms: None,
            write_ahead: None,
            ..*self
        }
    }

    fn is_check_or_undo(&self) -> bool {
        self.step_forms.is_some()
    }

    /// Returns the form to use for the step's key, or for the undo's key if `is_undo_key` is set.
    pub(crate) fn choose(&self, is_undo_key: bool, key_use: KeyUse, requested: KeyForm) -> KeyForm {
        match self.step_forms {
            Some(step_forms) if !is_undo_key => self.choose_for_effect(step_forms, requested),
            _ => self.choose_for_own_key(key_use, requested),
        }
    }

    /// Returns the form in which a check or an undo names the step's effect.
    fn choose_for_effect(&self, step_forms: FormSet, requested: KeyForm) -> KeyForm {
        // A step passes a UUID to an SDK, and its worker dies before that form is recorded. If the undo asks for a
        // UUID, its author has chosen that form, so it is trusted. The long form is only the default, and shows no such
        // choice.
        if self.may_lack_step_forms && requested != KeyForm::Long {
            return requested;
        }
        step_forms.choose(requested, FormSet::default())
    }

    /// Returns the form in which a step or an undo uses its own key, and records it.
    fn choose_for_own_key(&self, key_use: KeyUse, requested: KeyForm) -> KeyForm {
        let CurrentUse { used, replaced, .. } = &mut *self.current.lock();
        if let Some((_, form)) = replaced.iter().find(|(known, _)| *known == (key_use, requested)) {
            return *form;
        }
        // A step reads the long key for its logs, and its client sends a UUID. Each use is held only to its own earlier
        // forms, so that the log line cannot change the header.
        let (earlier, taken) = match key_use {
            KeyUse::Read => (self.earlier.read, &mut used.read),
            KeyUse::Header => (self.earlier.header, &mut used.header),
        };
        let form = earlier.choose(requested, *taken);
        *taken = taken.with(form);
        if form != requested {
            replaced.push(((key_use, requested), form));
        }
        form
    }

    /// Returns whether a request must pass through `send`. A step's writes must, so that their forms are recorded.
    /// Every request of a check or an undo must if the step has sent a form to compare it with.
    pub(crate) fn concerns(&self, has_effect: bool) -> bool {
        if self.is_check_or_undo() { self.sent_earlier != FormSet::default() } else { has_effect }
    }

    /// Records the forms of the step's key in a request that `concerns` has selected. Returns `false` if the request
    /// must not be sent, because the service knows the effect only by other forms.
    ///
    /// [`AttemptForms::choose`] cannot always prevent that. If a step logs the long key and sends a UUID, both count as
    /// used, so its undo gets the long key if it asks for that.
    pub(crate) fn send(&self, sent: FormSet) -> bool {
        let is_known = !self.sent_earlier.contradicts(sent);
        if self.is_check_or_undo() {
            return is_known;
        }
        let used = &mut self.current.lock().used;
        // A retry repeats the first write, and goes on to one with another form, which no earlier attempt has reached.
        let is_later_write = used.sent != FormSet::default();
        if !is_known && !is_later_write {
            return false;
        }
        *used = used.union(&UsedForms { sent, ..UsedForms::default() });
        true
    }

    pub(crate) fn note_item(&self) {
        self.current.lock().used.items = true;
    }

    pub(crate) fn note_operation(&self, operation: Operation) {
        self.current.lock().used.operations.insert(operation);
    }

    pub(crate) fn earlier_operations(&self) -> Vec<Operation> {
        self.earlier.operations.iter().copied().collect()
    }

    /// Returns an earlier attempt's first write to a service, if it may have taken effect.
    pub(crate) fn earlier_write(&self, service: u32) -> Option<FirstWrite> {
        self.earlier.first_write(service)
    }

    /// Returns this attempt's first write to a service.
    pub(crate) fn first_write(&self, service: u32) -> Option<FirstWrite> {
        self.current.lock().used.first_write(service)
    }

    pub(crate) fn note_first_write(&self, write: FirstWrite) {
        let used = &mut self.current.lock().used;
        *used = used.union(&UsedForms { first_writes: vec![write], ..UsedForms::default() });
    }

    pub(crate) fn set_writes_rejected(&self, are_rejected: bool) {
        self.current.lock().are_writes_rejected = are_rejected;
    }

    /// Records a conflict, such as a 409. After a request that has timed out, it means that the service is still
    /// working on that request. Without one, it has another cause.
    pub(crate) fn note_conflict(&self) {
        self.set_conflict(if self.has_unanswered_request { Conflict::InProgress } else { Conflict::Unrelated });
    }

    /// Records that the step itself reports a request in progress. Its SDK may have retried by itself, so this is
    /// believed even in the first attempt.
    pub(crate) fn note_in_progress(&self) {
        self.set_conflict(Conflict::InProgress);
    }

    fn set_conflict(&self, conflict: Conflict) {
        // A conflict that a check or an undo gets says nothing about the step's request.
        if !self.is_check_or_undo() {
            self.current.lock().used.conflict = Some(conflict);
        }
    }

    /// Returns the record of this attempt, for the journal.
    pub(crate) fn used(&self) -> UsedForms {
        let CurrentUse { used, are_writes_rejected, .. } = &*self.current.lock();
        if *are_writes_rejected {
            // A write fails an optimistic lock, and its retry has to send a new version, so the two are not compared.
            // But a proxy may have sent the write twice, so the conflict does not prove that the key is unused.
            UsedForms { first_writes: Vec::new(), has_gaps: true, ..used.clone() }
        } else {
            used.clone()
        }
    }

    /// Makes the forms that were used so far durable, before a write is sent.
    pub(crate) async fn store(&self) -> Result<(), StoreError> {
        let used = self.used();
        let is_known_already = self.earlier.union(&used) == self.earlier;
        if is_known_already {
            return Ok(());
        }
        if let Some((worker, step, phase)) = &self.worker_forms {
            worker.add(step, *phase, used.of_any_call()).await?;
        }
        if self.must_write_ahead(&used.first_writes)
            && let Some(register) = &self.write_ahead
        {
            let written = Box::pin(register.add(UsedForms { conflict: None, ..used.clone() })).await?;
            let mut current = self.current.lock();
            current.written_ahead = used.first_writes;
            current.written_register = written;
        }
        Ok(())
    }

    /// Returns whether the attempt's register lacks a first write that a retry may skip.
    ///
    /// A step looks for an account and creates it, and then its worker dies. The retry finds the account, and starts
    /// with the next write. It must know that the key is used.
    fn must_write_ahead(&self, first_writes: &[FirstWrite]) -> bool {
        let mut contents = first_writes.iter().filter_map(|write| write.content);
        let may_be_skipped = contents.any(|content| content.lookups.is_some() || content.is_shared);
        may_be_skipped && self.current.lock().written_ahead != first_writes
    }

    /// Returns the attempt's register, if it has written one, so that the driver can remove it.
    pub(crate) fn take_written_register(&self) -> Option<WrittenRegister> {
        self.current.lock().written_register.take()
    }
}

/// An attempt's write to the store needs its own task, because a driver does not poll its attempts while it commits.
async fn in_own_task<T: Send + 'static>(
    write: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    tokio::spawn(write).await.unwrap_or_else(|error| Err(StoreError::Unavailable(error.to_string())))
}
