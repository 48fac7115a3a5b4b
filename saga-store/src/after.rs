//! Pages that go on behind a row, and not behind a number of rows: who settles reviews while they page misses none.
//!
//! Decides where such a page begins, with what every store can do. Rows may leave a list at any time, and the others keep their order.

use super::{Page, StoreError, StoreFuture};

/// How many rows are read to find one that can be read: a store leaves out those that cannot.
const NEAR: u32 = 8;

/// The first `limit` rows behind one that was read before, in a list that ascends by `key`. `last` is the key of that row, which may have left the
/// list.
pub async fn after<'a, T, K: Ord>(
    // No async closure: the future of one cannot move to another thread where it borrows a store.
    read: impl Fn(Page) -> StoreFuture<'a, Vec<T>>,
    key: impl Fn(&T) -> K,
    last: &K,
    limit: u32,
) -> Result<Vec<T>, StoreError> {
    // Whether the row at this place was read before: it is the last one, or stands before it.
    let at = |skip: u64| read(Page { skip, limit: NEAR });
    let is_passed = |rows: Vec<T>| rows.first().is_some_and(|row| key(row) <= *last);
    let mut end = u64::MAX;
    loop {
        let mut passed = 0;
        while passed < end {
            let middle = if end == u64::MAX { 2 * passed + u64::from(limit) } else { passed.midpoint(end) };
            if is_passed(at(middle).await?) { passed = middle + 1 } else { end = middle }
        }
        let rows = read(Page { skip: passed, limit }).await?;
        // If rows left the list meanwhile, others moved up, past the place where this page begins.
        match passed.checked_sub(1) {
            Some(before) if !is_passed(at(before).await?) => end = before,
            _ => return Ok(rows.into_iter().filter(|row| key(row) > *last).collect()),
        }
    }
}
