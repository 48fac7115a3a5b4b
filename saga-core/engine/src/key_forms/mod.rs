//! Keeps the form of a call's key the same across attempts, whatever form a later release asks for.
//!
//! The journal records the forms when an attempt ends. An attempt that is lost with its worker has no recorded end, so
//! registers hold what its retry must know.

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
    Read,
    Header,
}

/// Chooses the key forms of one attempt. The default always chooses the requested form.
#[derive(Debug, Default)]
pub(crate) struct AttemptForms {
    /// The forms in which earlier attempts used this attempt's own key.
    earlier: UsedForms,
    /// In a check or an undo: the forms in which the step used its key.
    effect: Option<FormSet>,
    /// Whether the step may have used more forms than those.
    is_effect_partial: bool,
    /// The forms of the step's key that the service has seen in earlier attempts.
    sent: FormSet,
    /// Whether the step is in doubt for another reason than a conflict.
    has_unanswered: bool,
    choices: Mutex<Choices>,
    pub(crate) step_age: Duration,
    pub(crate) undeclared_key_age: Option<Duration>,
    register: Option<(Arc<WorkerForms>, &'static str, Phase)>,
    write_ahead: Option<AttemptRegister>,
}

#[derive(Debug, Default)]
struct Choices {
    used: UsedForms,
    /// The requested forms that were replaced, each with its replacement.
    replaced: Vec<((KeyUse, KeyForm), KeyForm)>,
    /// The first writes that the attempt's register holds.
    written_ahead: Vec<FirstWrite>,
    written_register: Option<WrittenRegister>,
    /// Whether all writes have ended in a conflict, so that a retry is not held to them.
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
        let is_in_doubt = run.is_in_doubt(call);
        // Once the step is known to have no effect, it may start afresh with whatever the code now sends.
        let is_afresh = phase == Phase::Forward && !is_in_doubt;
        let earlier = run.key_forms(call, phase);
        let forward = run.key_forms(call, Phase::Forward);
        let is_unrelated = earlier.conflict == Some(Conflict::Unrelated);
        // This is recorded only if the attempt's outcome is unknown, and not another conflict. A request that is in
        // progress stays so: a retry that times out or gets a server error says nothing about it.
        let may_outdate = earlier.conflict.is_some() && phase == Phase::Forward && !run.is_reported_in_progress(call);
        let conflict = may_outdate.then_some(Conflict::Outdated);
        AttemptForms {
            earlier: if is_afresh { earlier.answered() } else { earlier },
            effect: (phase != Phase::Forward).then(|| forward.all()),
            is_effect_partial: run.may_have_unrecorded_key_form(call),
            sent: if is_afresh { FormSet::default() } else { forward.sent },
            has_unanswered: is_in_doubt && (!is_unrelated || run.step(call).is_some_and(|step| step.forward.lost > 0)),
            choices: Mutex::new(Choices { used: UsedForms { conflict, ..UsedForms::default() }, ..Choices::default() }),
            step_age: run.step(call).map_or(Duration::ZERO, |step| now.since(step.intended)),
            undeclared_key_age: undeclared_key_age(run, call, phase, contract, now),
            register: worker.map(|worker| (worker, contract.name, phase)),
            write_ahead,
        }
    }

    /// Returns the state at the start of the attempt. The copy stores nothing.
    pub(crate) fn detached(&self) -> AttemptForms {
        AttemptForms {
            earlier: self.earlier.clone(),
            choices: Mutex::default(),
            register: None,
            write_ahead: None,
            ..*self
        }
    }

    /// Returns the form to use for the step's key, or for the undo's key if `is_undo` is set.
    pub(crate) fn choose(&self, is_undo: bool, key_use: KeyUse, requested: KeyForm) -> KeyForm {
        let Choices { used, replaced, .. } = &mut *self.choices.lock();
        if let Some(effect) = self.effect.filter(|_| !is_undo) {
            // The long form is only the default, whereas a shorter one is the author's choice.
            let may_be_sent = self.is_effect_partial && requested != KeyForm::Long;
            return if may_be_sent { requested } else { effect.choose(requested, FormSet::default()) };
        }
        if let Some((_, form)) = replaced.iter().find(|(known, _)| *known == (key_use, requested)) {
            return *form;
        }
        let (earlier, taken) = match key_use {
            KeyUse::Read => (self.earlier.read, &mut used.read),
            KeyUse::Header => (self.earlier.header, &mut used.header),
        };
        let form = earlier.choose(requested, *taken);
        *taken = taken.with(form);
        replaced.extend((form != requested).then_some(((key_use, requested), form)));
        form
    }

    /// Returns whether a request is a write of the step, or can contradict the forms that the step has sent.
    pub(crate) fn concerns(&self, has_effect: bool) -> bool {
        if self.effect.is_some() { self.sent != FormSet::default() } else { has_effect }
    }

    /// Records the forms of the key in such a request. Returns `false` if the service knows the effect only by other
    /// forms. [`AttemptForms::choose`] cannot prevent that if the step reads a form that it does not send.
    pub(crate) fn send(&self, sent: FormSet) -> bool {
        let is_known = !self.sent.contradicts(sent);
        if self.effect.is_some() {
            return is_known;
        }
        let used = &mut self.choices.lock().used;
        // A later write may be one that no earlier attempt has reached.
        let is_allowed = is_known || used.sent != FormSet::default();
        if is_allowed {
            *used = used.union(&UsedForms { sent, ..UsedForms::default() });
        }
        is_allowed
    }

    pub(crate) fn note_item(&self) {
        self.choices.lock().used.items = true;
    }

    pub(crate) fn note_operation(&self, operation: Operation) {
        self.choices.lock().used.operations.insert(operation);
    }

    pub(crate) fn earlier_operations(&self) -> Vec<Operation> {
        self.earlier.operations.iter().copied().collect()
    }

    pub(crate) fn earlier_write(&self, service: u32) -> Option<FirstWrite> {
        self.earlier.first_write(service)
    }

    pub(crate) fn first_write(&self, service: u32) -> Option<FirstWrite> {
        self.choices.lock().used.first_write(service)
    }

    pub(crate) fn note_first_write(&self, write: FirstWrite) {
        let used = &mut self.choices.lock().used;
        *used = used.union(&UsedForms { first_writes: vec![write], ..UsedForms::default() });
    }

    pub(crate) fn set_writes_rejected(&self, are_rejected: bool) {
        self.choices.lock().are_writes_rejected = are_rejected;
    }

    pub(crate) fn note_conflict(&self) {
        self.set_conflict(if self.has_unanswered { Conflict::InProgress } else { Conflict::Unrelated });
    }

    /// Records the step's own statement. Its SDK may have retried by itself, so no earlier attempt is needed.
    pub(crate) fn note_in_progress(&self) {
        self.set_conflict(Conflict::InProgress);
    }

    /// A conflict that a check or an undo gets says nothing about the step's request.
    fn set_conflict(&self, conflict: Conflict) {
        if self.effect.is_none() {
            self.choices.lock().used.conflict = Some(conflict);
        }
    }

    pub(crate) fn used(&self) -> UsedForms {
        let Choices { used, are_writes_rejected, .. } = &*self.choices.lock();
        if *are_writes_rejected {
            // A proxy may have sent the write twice, so the conflict does not prove that the key is unused.
            UsedForms { first_writes: Vec::new(), has_gaps: true, ..used.clone() }
        } else {
            used.clone()
        }
    }

    /// Makes the forms that were used so far durable, before a write is sent.
    pub(crate) async fn store(&self) -> Result<(), StoreError> {
        let used = self.used();
        if self.earlier.union(&used) == self.earlier {
            return Ok(());
        }
        if let Some((worker, step, phase)) = &self.register {
            worker.add(step, *phase, used.of_any_call()).await?;
        }
        let may_be_skipped = used
            .first_writes
            .iter()
            .filter_map(|write| write.content)
            .any(|sent| sent.lookups.is_some() || sent.is_shared);
        let is_missing = may_be_skipped && self.choices.lock().written_ahead != used.first_writes;
        if let Some(register) = self.write_ahead.as_ref().filter(|_| is_missing) {
            let written = Box::pin(register.add(UsedForms { conflict: None, ..used.clone() })).await?;
            let mut choices = self.choices.lock();
            (choices.written_ahead, choices.written_register) = (used.first_writes, written);
        }
        Ok(())
    }

    pub(crate) fn take_written_register(&self) -> Option<WrittenRegister> {
        self.choices.lock().written_register.take()
    }
}

/// An attempt's write to the store needs its own task, because a driver does not poll its attempts while it commits.
async fn in_own_task<T: Send + 'static>(
    write: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> Result<T, StoreError> {
    tokio::spawn(write).await.unwrap_or_else(|error| Err(StoreError::Unavailable(error.to_string())))
}
