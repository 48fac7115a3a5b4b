//! Named texts that all workers share, and change by compare-and-swap. Limits, `alone` and alerts keep their state in them. Knows nothing of what they mean.

use super::StoreFuture;

/// A store that keeps registers: see [`Store::registers`](super::Store::registers).
pub trait RegisterStore: Send + Sync {
    /// The names and values of the registers whose names are not before `from`, by the bytes of their names, at most `limit`.
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;

    /// Gives a register a value, or removes it, if it has the `expected` one; `None` expects that it is not there. Answers whether it did. At least one
    /// of the two is given.
    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool>;
}
