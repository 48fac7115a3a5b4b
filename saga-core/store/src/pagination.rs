//! Keyset pagination and filters on top of offset pagination.

use super::limits::LONGEST_BATCH;
use super::{Page, StoreError, StoreFuture};

/// The number of rows that each probe reads. One is not enough, because stores omit rows that cannot be decoded.
const PROBE_SIZE: u32 = 8;

/// Returns the first `limit` rows whose `key` is above `last`, in a list sorted by `key`. `last` need not exist.
/// Unlike with an offset, deleting a row never causes another to be skipped.
pub async fn after<'a, T, K: Ord>(
    // Not an async closure: its future would not be `Send` while it borrows a store.
    read: impl Fn(Page) -> StoreFuture<'a, Vec<T>>,
    key: impl Fn(&T) -> K,
    last: &K,
    limit: u32,
) -> Result<Vec<T>, StoreError> {
    let at = |skip: u64| read(Page { skip, limit: PROBE_SIZE });
    let is_passed = |rows: Vec<T>| rows.first().is_some_and(|row| key(row) <= *last);
    // Search for the offset of the first row above `last`, which lies in `passed..=end`. While no upper bound is known
    // (`u64::MAX`), double the offset. Then bisect.
    let mut end = u64::MAX;
    loop {
        let mut passed = 0;
        while passed < end {
            let middle = if end == u64::MAX { 2 * passed + u64::from(limit) } else { passed.midpoint(end) };
            if is_passed(at(middle).await?) { passed = middle + 1 } else { end = middle }
        }
        let rows = read(Page { skip: passed, limit }).await?;
        // If rows were deleted during the search, unseen rows may have moved before this offset. Search again.
        match passed.checked_sub(1) {
            Some(before) if !is_passed(at(before).await?) => end = before,
            // If rows were inserted, the page may hold only rows that were already returned.
            _ if rows.last().is_some_and(|row| key(row) <= *last) => end = u64::MAX,
            _ => return Ok(rows.into_iter().filter(|row| key(row) > *last).collect()),
        }
    }
}

/// Returns a page of the rows that `keep` retains. It scans the list from its start, until `read` returns no rows.
pub async fn filtered<'a, T>(
    read: impl Fn(Page) -> StoreFuture<'a, Vec<T>>,
    keep: impl Fn(Vec<T>) -> StoreFuture<'a, Vec<T>>,
    page: Page,
) -> Result<Vec<T>, StoreError> {
    let mut skip = usize::try_from(page.skip).unwrap_or(usize::MAX);
    let limit = page.limit.min(LONGEST_BATCH) as usize;
    let mut found = Vec::new();
    let mut next = Page::first(LONGEST_BATCH);
    while found.len() < limit
        && let rows = read(next).await?
        && !rows.is_empty()
    {
        next.skip += u64::from(LONGEST_BATCH);
        let kept = keep(rows).await?;
        let skipped = skip.min(kept.len());
        skip -= skipped;
        found.extend(kept.into_iter().skip(skipped));
    }
    found.truncate(limit);
    Ok(found)
}
