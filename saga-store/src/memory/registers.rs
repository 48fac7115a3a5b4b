//! Registers in the memory store.

use super::MemoryStore;
use crate::{RegisterStore, StoreFuture, rules};

impl RegisterStore for MemoryStore {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        self.with(|runs, _| {
            let found = runs.registers.range(from.to_owned()..).take(rules::page(limit));
            found.map(|(name, value)| (name.clone(), value.clone())).collect()
        })
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        self.with(|runs, _| {
            let is_expected = runs.registers.get(name) == expected.as_ref();
            match value {
                Some(value) if is_expected => drop(runs.registers.insert(name.to_owned(), value)),
                None if is_expected => drop(runs.registers.remove(name)),
                _ => {}
            }
            is_expected
        })
    }
}
