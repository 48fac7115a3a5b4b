//! Stores an attempt's first writes during the attempt, if they depend on a lookup or another write needs their key.
//!
//! The retry of such an attempt may skip what is done, and start with another write. It must know which write has used
//! the key. Each attempt has its own register, which is removed once the journal has the attempt's end.
//!
//! The attempt's progress is in another register with the same life cycle.
//!
//! A *first write* is an attempt's first request with an effect to one service. A *register* is a named string in the
//! store, updated by compare-and-swap.

use saga_model::decide::AttemptStart;
use saga_model::key::UsedForms;
use saga_model::run::RunId;
use saga_store::registers::families::{ATTEMPT_PROGRESS, FIRST_WRITES};
use saga_store::registers::{Family, Register};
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

    const fn family(self) -> &'static Family {
        match self {
            RegisterKind::FirstWrites => &FIRST_WRITES,
            RegisterKind::Progress => &ATTEMPT_PROGRESS,
        }
    }

    pub(crate) const fn prefix(self) -> &'static str {
        self.family().prefix
    }

    pub(crate) fn name(self, run: RunId, AttemptStart { call, phase, attempt }: AttemptStart) -> String {
        self.family().name(format_args!("{run} {} {} {attempt}", call.0, phase.name()))
    }

    /// Returns the run in the name of such a register.
    fn run_of(self, register_name: &str) -> Option<RunId> {
        register_name.strip_prefix(self.prefix())?.split(' ').next()?.parse().ok()
    }
}

/// The store of these registers.
#[derive(Clone)]
pub(crate) struct WriteAhead {
    pub(crate) store: Arc<dyn Store>,
    /// The value of `Profile::spawns_register_writes`: whether a write gets its own task.
    pub(crate) spawns_register_writes: bool,
}

impl WriteAhead {
    /// Returns the register for the first writes of an attempt.
    pub(crate) fn register(&self, run: RunId, attempt: AttemptStart) -> AttemptRegister {
        AttemptRegister { owner: self.clone(), kind: RegisterKind::FirstWrites, run, attempt }
    }

    pub(crate) fn progress_register(&self, run: RunId, attempt: AttemptStart) -> AttemptRegister {
        AttemptRegister { kind: RegisterKind::Progress, ..self.register(run, attempt) }
    }

    /// Removes one page of the registers that lost workers have left for runs that have since ended. Returns the name
    /// at which the next page starts.
    pub(crate) async fn sweep(&self, kind: RegisterKind, from: Option<&str>) -> Result<Option<String>, StoreError> {
        let Some(registers) = self.store.registers() else { return Ok(None) };
        let family = kind.family();
        if !family.has_any(registers).await? {
            return Ok(None);
        }
        let mut page = family.page(registers, from).await?;
        page.retain_ended(&*self.store, |name, _| kind.run_of(name)).await?;
        for (name, text) in page.entries {
            family.named::<()>(registers, name).delete(text).await?;
        }
        Ok(page.next)
    }
}

/// One register of one attempt. It may not exist.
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

    /// Returns `None` if the store has no registers. Use `()` for `T` to access only the text.
    fn in_store<T>(&self) -> Option<Register<'_, T>> {
        let registers = self.owner.store.registers()?;
        Some(self.kind.family().named(registers, self.name()))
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
        let Some(register) = self.in_store::<()>() else { return Ok(None) };
        let mut expected = previous.map(|previous| previous.text.clone());
        while !register.swap_text(expected, Some(text.clone())).await? {
            expected = register.read_text().await?;
        }
        Ok(Some(self.clone().with_text(text)))
    }

    /// Returns the first writes that the attempt has stored.
    pub(crate) async fn read(&self) -> Result<UsedForms, StoreError> {
        let Some(register) = self.in_store() else { return Ok(UsedForms::default()) };
        Ok(register.read().await?.value.unwrap_or_default())
    }

    /// Adds to the stored first writes. Returns `None` if the store has no registers.
    pub(super) async fn add(&self, used: UsedForms) -> Result<Option<WrittenRegister>, StoreError> {
        let write = self.clone().write(used);
        if self.owner.spawns_register_writes { super::in_own_task(write).await } else { write.await }
    }

    async fn write(self, used: UsedForms) -> Result<Option<WrittenRegister>, StoreError> {
        let Some(register) = self.in_store() else { return Ok(None) };
        // The register is usually absent, so the first swap is tried without a read.
        let mut expected = None;
        let mut stored = UsedForms::default();
        loop {
            let text = register.encode(&stored.union(&used))?;
            if register.swap_text(expected, Some(text.clone())).await? {
                return Ok(Some(self.with_text(text)));
            }
            let found = register.read().await?;
            expected = found.text;
            stored = found.value.unwrap_or_default();
        }
    }
}

/// A register of an attempt, and the text that it is known to have.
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
            if let Some(register) = register.in_store::<()>() {
                let _ = register.delete(text).await;
            }
        });
    }
}
