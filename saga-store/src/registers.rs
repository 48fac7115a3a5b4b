//! Registers: named strings that all workers share and update by compare-and-swap. They hold the state of limits,
//! `alone` keys, alerts and operator actions, and the ownership records of blobs.

use super::StoreFuture;

/// A store that keeps registers: see [`Store::registers`](super::Store::registers).
pub trait RegisterStore: Send + Sync {
    /// Returns the names and values of up to `limit` registers, in byte order of their names, starting at `from`.
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;

    /// Sets a register to `value` if its current value is `expected`, and returns whether it did. `None` stands for an
    /// absent register. `expected` and `value` are never both `None`.
    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool>;
}
