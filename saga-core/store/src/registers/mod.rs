//! Registers: named strings that all workers share and update by compare-and-swap. [`families`] lists all of them,
//! and a [`Register`] reads and writes one as a typed value.

pub mod families;
#[cfg(test)]
mod tests;
mod typed;

pub use typed::{Family, Format, IfUnreadable, Listed, Register, Stored, Unreadable};

use super::{Capability, Store, StoreError, StoreFuture, limits};
use saga_model::run::RunId;
use uuid::Uuid;

const STORE_ID: &str = families::STORE_ID.prefix;

/// A store that keeps registers: see [`Store::registers`].
pub trait RegisterStore: Send + Sync {
    /// Returns the names and values of up to `limit` registers, in byte order of their names, starting at `from`.
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;

    /// Sets a register to `value` if its current value is `expected`, and returns whether it did. `None` stands for an
    /// absent register. `expected` and `value` are never both `None`.
    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool>;
}

/// Returns the registers of a store, unless it lacks them or its schema does.
pub async fn of<S: Store + ?Sized>(store: &S) -> Result<Option<&dyn RegisterStore>, StoreError> {
    let Some(registers) = store.registers() else { return Ok(None) };
    if store.supports(Capability::Registers).await? { Ok(Some(registers)) } else { Ok(None) }
}

/// Returns the text of a register.
pub async fn read(registers: &dyn RegisterStore, name: &str) -> Result<Option<String>, StoreError> {
    match registers.registers_from(name, 1).await?.pop() {
        Some((found, text)) if found == name => Ok(Some(text)),
        _ => Ok(None),
    }
}

/// Returns the name and value of the register with a new store's ID. Insert it with the tables, so that every backup
/// has it.
pub fn new_store_id() -> (&'static str, String) {
    (STORE_ID, Uuid::new_v4().to_string())
}

/// Returns the ID of the store. If the store was created without one, the first caller chooses it.
pub async fn store_id(registers: &dyn RegisterStore) -> Result<Uuid, StoreError> {
    let unreadable = || StoreError::Unavailable(format!("expected a UUID in the register `{STORE_ID}`"));
    let mut found = read(registers, STORE_ID).await?;
    if found.is_none() {
        registers.swap_register(STORE_ID, None, Some(new_store_id().1)).await?;
        found = read(registers, STORE_ID).await?;
    }
    found.and_then(|id| id.parse().ok()).ok_or_else(unreadable)
}

/// Returns whether the name of any register starts with `prefix`.
pub async fn any_with_prefix(registers: &dyn RegisterStore, prefix: &str) -> Result<bool, StoreError> {
    Ok(registers.registers_from(prefix, 1).await?.iter().any(|(name, _)| name.starts_with(prefix)))
}

/// Returns the name at which the listing continues after a page that was read with this `limit`, if the page is full.
pub fn next_page(page: &[(String, String)], limit: u32) -> Option<String> {
    match page.last() {
        // Names have no control characters, so a space gives the smallest name after the last one.
        Some((last, _)) if page.len() == limit as usize => Some(format!("{last} ")),
        _ => None,
    }
}

/// One page of the registers whose names share a prefix.
#[derive(Debug)]
#[non_exhaustive]
pub struct RegisterPage {
    /// The names and values.
    pub entries: Vec<(String, String)>,
    /// The name at which the next page starts.
    pub next: Option<String>,
}

impl RegisterPage {
    /// Reads the page that starts at `from`, or the first one.
    pub async fn read(registers: &dyn RegisterStore, prefix: &str, from: Option<&str>) -> Result<Self, StoreError> {
        let mut entries = registers.registers_from(from.unwrap_or(prefix), limits::LONGEST_BATCH).await?;
        entries.retain(|(name, _)| name.starts_with(prefix));
        let next = next_page(&entries, limits::LONGEST_BATCH);
        Ok(RegisterPage { entries, next })
    }

    /// Reads the places of a stored queue for a count. Stops at 10,000, so that the cost does not grow with the queue.
    pub async fn read_queue(registers: &dyn RegisterStore, prefix: &str) -> Result<Self, StoreError> {
        let mut all = RegisterPage::read(registers, prefix, None).await?;
        while all.next.is_some() && all.entries.len() < 10_000 {
            let page = RegisterPage::read(registers, prefix, all.next.as_deref()).await?;
            all.entries.extend(page.entries);
            all.next = page.next;
        }
        Ok(all)
    }

    /// Keeps the registers whose runs have ended. `run_of` receives a name and a value.
    pub async fn retain_ended(
        &mut self,
        store: &dyn Store,
        run_of: impl Fn(&str, &str) -> Option<RunId>,
    ) -> Result<(), StoreError> {
        let runs: Vec<RunId> = self.entries.iter().filter_map(|(name, value)| run_of(name, value)).collect();
        let ended = if runs.is_empty() { runs } else { store.ended(runs).await? };
        self.entries.retain(|(name, value)| run_of(name, value).is_some_and(|run| ended.contains(&run)));
        Ok(())
    }
}
