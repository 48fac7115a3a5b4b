//! Stores an attempt's first writes during the attempt, if they depend on a lookup or another write needs their key.
//!
//! The retry of such an attempt may skip what is done, and start with another write. It must know which write has used
//! the key. Each attempt has its own register, which is removed once the journal has the attempt's end.
//!
//! The attempt's progress is in another register with the same life cycle.

use saga_model::decide::AttemptStart;
use saga_model::key::UsedForms;
use saga_model::run::RunId;
use saga_store::registers::{self, RegisterPage};
use saga_store::{Store, StoreError};
use std::fmt;
use std::sync::Arc;

/// What the register of an attempt holds.
#[derive(Debug, Clone, Copy)]
pub(crate) enum RegisterKind {
    FirstWrites,
    Progress,
}

impl RegisterKind {
    pub(crate) const ALL: [RegisterKind; 2] = [RegisterKind::FirstWrites, RegisterKind::Progress];

    pub(crate) const fn prefix(self) -> &'static str {
        match self {
            RegisterKind::FirstWrites => "first-writes ",
            RegisterKind::Progress => "attempt-progress ",
        }
    }

    pub(crate) fn name(self, run: RunId, AttemptStart { call, phase, attempt }: AttemptStart) -> String {
        format!("{}{run} {} {} {attempt}", self.prefix(), call.0, phase.name())
    }
}

/// The store of these registers.
#[derive(Clone)]
pub(crate) struct WriteAhead {
    pub(crate) store: Arc<dyn Store>,
    /// A simulated write gets no task, which would change the order of concurrent attempts in saved schedules.
    pub(crate) is_simulated: bool,
}

impl WriteAhead {
    pub(crate) fn register(&self, run: RunId, attempt: AttemptStart) -> AttemptRegister {
        AttemptRegister { owner: self.clone(), kind: RegisterKind::FirstWrites, run, attempt }
    }

    pub(crate) fn progress_register(&self, run: RunId, attempt: AttemptStart) -> AttemptRegister {
        AttemptRegister { kind: RegisterKind::Progress, ..self.register(run, attempt) }
    }

    /// Removes one page of the registers that lost workers have left for runs that have since ended. Returns the name
    /// at which the next page starts.
    pub(crate) async fn sweep(&self, kind: RegisterKind, from: Option<&str>) -> Result<Option<String>, StoreError> {
        let prefix = kind.prefix();
        let Some(registers) = self.store.registers() else { return Ok(None) };
        // There usually is none, and the registers that sort after these can be large.
        if !registers::any_with_prefix(registers, prefix).await? {
            return Ok(None);
        }
        let mut page = RegisterPage::read(registers, prefix, from).await?;
        page.retain_ended(&*self.store, |name, _| name.strip_prefix(prefix)?.split(' ').next()?.parse().ok()).await?;
        for (name, value) in page.entries {
            registers.swap_register(&name, Some(value), None).await?;
        }
        Ok(page.next)
    }
}

#[derive(Clone)]
pub(crate) struct AttemptRegister {
    owner: WriteAhead,
    kind: RegisterKind,
    run: RunId,
    attempt: AttemptStart,
}

impl fmt::Debug for AttemptRegister {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

impl AttemptRegister {
    fn name(&self) -> String {
        self.kind.name(self.run, self.attempt)
    }

    /// Returns this register, which is known to have this text.
    pub(crate) fn with_text(self, text: String) -> WrittenRegister {
        WrittenRegister { register: self, text }
    }

    /// Replaces the text, which is probably that of `previous`. Returns `None` if the store has no registers.
    pub(crate) async fn replace(
        &self,
        previous: Option<&WrittenRegister>,
        text: String,
    ) -> Result<Option<WrittenRegister>, StoreError> {
        let Some(registers) = self.owner.store.registers() else { return Ok(None) };
        let (name, mut expected) = (self.name(), previous.map(|previous| previous.text.clone()));
        while !registers.swap_register(&name, expected, Some(text.clone())).await? {
            expected = registers::read(registers, &name).await?;
        }
        Ok(Some(self.clone().with_text(text)))
    }

    pub(crate) async fn read(&self) -> Result<UsedForms, StoreError> {
        let Some(registers) = self.owner.store.registers() else { return Ok(UsedForms::default()) };
        Ok(registers::read_json(registers, &self.name()).await?.1)
    }

    /// Returns `None` if the store has no registers.
    pub(super) async fn add(&self, used: UsedForms) -> Result<Option<WrittenRegister>, StoreError> {
        let write = self.clone().write(used);
        if self.owner.is_simulated { write.await } else { super::in_own_task(write).await }
    }

    async fn write(self, used: UsedForms) -> Result<Option<WrittenRegister>, StoreError> {
        let Some(registers) = self.owner.store.registers() else { return Ok(None) };
        let (name, mut expected, mut stored) = (self.name(), None, UsedForms::default());
        loop {
            let text = serde_json::json!(stored.union(&used)).to_string();
            if registers.swap_register(&name, expected, Some(text.clone())).await? {
                return Ok(Some(WrittenRegister { register: self, text }));
            }
            (expected, stored) = registers::read_json(registers, &name).await?;
        }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct WrittenRegister {
    register: AttemptRegister,
    text: String,
}

impl WrittenRegister {
    /// Removes the register in the background. If that fails, or a concurrent request has changed its text,
    /// [`WriteAhead::sweep`] does it.
    pub(crate) fn remove(self) {
        let WrittenRegister { register, text } = self;
        tokio::spawn(async move {
            register.owner.store.registers()?.swap_register(&register.name(), Some(text), None).await.ok()
        });
    }
}
