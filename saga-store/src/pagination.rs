//! Keyset pagination on top of offset pagination, so that rows which leave a list never hide others.

use super::{Page, StoreError, StoreFuture};

/// The number of rows read to find one that can be decoded. Stores leave out the others.
const PROBE_SIZE: u32 = 8;

/// Returns the first `limit` rows after `last`, in a list that ascends by `key`. The row with that key may be gone.
pub async fn after<'a, T, K: Ord>(
    // Not an async closure: its future would not be `Send` while it borrows a store.
    read: impl Fn(Page) -> StoreFuture<'a, Vec<T>>,
    key: impl Fn(&T) -> K,
    last: &K,
    limit: u32,
) -> Result<Vec<T>, StoreError> {
    let at = |skip: u64| read(Page { skip, limit: PROBE_SIZE });
    let is_passed = |rows: Vec<T>| rows.first().is_some_and(|row| key(row) <= *last);
    let mut end = u64::MAX;
    loop {
        let mut passed = 0;
        while passed < end {
            let middle = if end == u64::MAX { 2 * passed + u64::from(limit) } else { passed.midpoint(end) };
            if is_passed(at(middle).await?) { passed = middle + 1 } else { end = middle }
        }
        let rows = read(Page { skip: passed, limit }).await?;
        // If rows left the list during the search, others have moved before this offset.
        match passed.checked_sub(1) {
            Some(before) if !is_passed(at(before).await?) => end = before,
            // If rows joined it, the page may hold only rows that were already returned.
            _ if rows.last().is_some_and(|row| key(row) <= *last) => end = u64::MAX,
            _ => return Ok(rows.into_iter().filter(|row| key(row) > *last).collect()),
        }
    }
}
