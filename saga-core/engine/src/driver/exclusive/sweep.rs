//! Repairs the keys whose holders did not pass them on, and removes the registers that no run needs any more.
//!
//! A run normally wakes the next one and removes its own registers. It does not if its worker dies right after its end,
//! if it is abandoned in quarantine, or if a deploy has changed its key. The sweep reads only the start of each queue.

use super::holders::Holders;
use super::key::{ExclusiveKey, waiting_member};
use super::scan::{load_start, register_name};
use crate::runtime::concurrent::try_join_all;
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use crate::storage::codec::LoadError;
use saga_model::decide::State;
use saga_model::decide::directive::Directive;
use saga_model::run::RunId;
use saga_store::registers::families::EXCLUSIVE_KEY;
use saga_store::{ListedState, RunRow, StoreError};
use std::collections::HashSet;

/// The most pages of registers in one sweep.
const MAX_PAGES: usize = 10;

/// The name and the value of a register.
type Register = (String, String);

/// Sweeps the keys from the register `from` on, and returns the name at which the next sweep starts.
pub(crate) async fn sweep_exclusive_keys(shared: &Shared, from: Option<&str>) -> Result<Option<String>, StoreError> {
    let Some(registers) = shared.store.registers() else { return Ok(None) };
    let mut from = from.map(str::to_owned);
    for _ in 0..MAX_PAGES {
        let page = EXCLUSIVE_KEY.page(registers, from.as_deref()).await?;
        let runs = Vec::from_iter(page.entries.iter().filter_map(run_of));
        let ended = HashSet::from_iter(if runs.is_empty() { runs } else { shared.store.ended(runs).await? });
        let mut keys = Vec::from_iter(page.entries.chunk_by(|(one, _), (other, _)| key_of(one) == key_of(other)));
        from = match &page.next {
            None => None,
            // One queue fills the whole page. Skip the rest of it: `0` sorts after both separators.
            Some(next) if keys.len() == 1 => Some(format!("{}0", key_of(next))),
            // The page may end in the middle of its last key, so that key is left to the next page.
            Some(_) => keys.pop().and_then(<[_]>::first).map(|(name, _)| name.clone()),
        };
        for entries in keys {
            let Some((name, _)) = entries.first() else { continue };
            sweep_key(&ExclusiveKey { shared, registers, name: key_of(name) }, entries, &ended).await?;
        }
        if from.is_none() {
            break;
        }
    }
    Ok(from)
}

/// Returns the name of the register with the holders of the key that a register belongs to.
fn key_of(name: &str) -> &str {
    let digest_start = EXCLUSIVE_KEY.prefix.len();
    match name[digest_start..].find([' ', '/']) {
        Some(digest_len) => &name[..digest_start + digest_len],
        None => name,
    }
}

/// Returns the waiting run, or the first holder: a key is left over only if all of its holders have ended.
fn run_of((name, value): &Register) -> Option<RunId> {
    let lists_holders = key_of(name) == name;
    if lists_holders {
        Holders::parse(value).ok()?.iter().next().map(|holder| holder.member.run)
    } else {
        waiting_member(value).map(|member| member.run)
    }
}

/// Sweeps the registers of one key. That of the holders, if it exists, is the first.
async fn sweep_key(key: &ExclusiveKey<'_>, entries: &[Register], ended: &HashSet<RunId>) -> Result<(), StoreError> {
    let has_ended = |register: &&Register| run_of(register).is_some_and(|run| ended.contains(&run));
    let (held, queued) = match entries {
        [held @ (name, _), queued @ ..] if name == key.name => (Some(held), queued),
        queued => (None, queued),
    };
    let remove = |(name, value): &Register| key.registers.swap_register(name, Some(value.clone()), None);
    try_join_all(queued.iter().filter(has_ended).map(remove).collect()).await?;

    // A single holder that is open will pass the key on. In a family, any member may have failed to.
    if let Some(held @ (_, value)) = held
        && !has_ended(&held)
    {
        let is_single = value.parse::<RunId>().is_ok();
        if is_single || queued.is_empty() {
            return Ok(());
        }
    }

    // An update without a change still brings the holders up to date.
    let holders = key.update(None, |_| ()).await?;
    let Some(next) = key.next(&holders).await? else { return Ok(()) };
    let Some(row) = key.shared.store.run(next).await? else { return Ok(()) };
    // A deploy has changed or removed the key of the first run in the queue, and probably of those after it.
    if needs_another_key(key, &row).await? {
        let release = |register| release_if_outdated(key, register);
        try_join_all(queued.iter().map(release).collect()).await?;
        return Ok(());
    }
    // The next run may take the key but still sleeps, so its wakeup was lost.
    let is_asleep = row.worker.is_none() && row.due.is_none_or(|due| due > key.shared.clock.now());
    if is_asleep && ListedState::of(&row) == ListedState::Stored(State::Waiting) {
        RunWaker::of(key.shared).wake(next, Directive::Wake).await?;
    }
    Ok(())
}

/// Wakes a run and removes it from a queue in which it no longer has to wait.
async fn release_if_outdated(key: &ExclusiveKey<'_>, register: &Register) -> Result<(), StoreError> {
    let Some(run) = run_of(register) else { return Ok(()) };
    if let Some(row) = key.shared.store.run(run).await?
        && needs_another_key(key, &row).await?
    {
        // In this order, a worker with the earlier code cannot find the run queued and then lose its place.
        key.registers.swap_register(&register.0, Some(register.1.clone()), None).await?;
        RunWaker::of(key.shared).wake(run, Directive::Wake).await?;
    }
    Ok(())
}

/// Returns whether this worker has the run's saga, and computes another key for the run or none.
async fn needs_another_key(key: &ExclusiveKey<'_>, row: &RunRow) -> Result<bool, StoreError> {
    let Some(saga) = key.shared.registry.get(&row.definition) else { return Ok(false) };
    let Some(exclusive) = saga.exclusive else { return Ok(true) };
    match load_start(key.shared, row.run, Vec::new()).await {
        Ok(Some(run)) => {
            Ok(register_name(exclusive, &run.tenant, run.id, &run.inputs).is_some_and(|name| name != key.name))
        }
        Err(LoadError::Store(error)) => Err(error),
        Ok(None) | Err(_) => Ok(false),
    }
}
