//! Walks through all runs of a list, newest first, in constant memory. Runs that come or go meanwhile make it miss none of the others.

use super::limits::LONGEST_BATCH;
use super::{Page, RunFilter, RunRow, Store, StoreError};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;

/// Lists are in descending order of this.
type Position = (Timestamp, RunId);

#[derive(Debug, Clone)]
pub struct RunWalk {
    filter: RunFilter,
    cursor: Cursor,
}

impl RunWalk {
    pub fn new(filter: RunFilter) -> RunWalk {
        RunWalk { filter, cursor: Cursor::default() }
    }

    /// The next runs; none at the end.
    pub async fn next(&mut self, store: &(impl Store + ?Sized)) -> Result<Vec<RunRow>, StoreError> {
        let filter = &self.filter;
        let list = |before: Option<Timestamp>, page| {
            store.list(RunFilter { created_before: before.or(filter.created_before), ..filter.clone() }, page)
        };
        self.cursor.next(list, |row| (row.created, row.run)).await
    }
}

/// A store lists from an instant and an offset, and one transaction can create very many runs in one instant.
#[derive(Debug, Clone, Default)]
struct Cursor {
    last: Option<Position>,
    /// How many runs of the same instant came before the last one.
    offset: u64,
}

impl Cursor {
    async fn next<T, F: Future<Output = Result<Vec<T>, StoreError>>>(
        &mut self,
        mut list: impl FnMut(Option<Timestamp>, Page) -> F,
        position: fn(&T) -> Position,
    ) -> Result<Vec<T>, StoreError> {
        let (last, size, mut skip) = (self.last, u64::from(LONGEST_BATCH), self.offset);
        let before = last.map(|(created, _)| created.plus(Duration::from_micros(1)));
        let is_seen = |row: &T| last.is_some_and(|last| position(row) >= last);
        loop {
            let mut rows = list(before, Page { skip, limit: LONGEST_BATCH }).await?;
            // A page has to begin with a known run. Otherwise runs have left the list, and others have moved before it.
            if skip > 0 && !rows.first().is_some_and(is_seen) {
                skip = skip.saturating_sub(size - 1);
                continue;
            }
            match rows.last().filter(|row| !is_seen(row)).map(position) {
                None if (rows.len() as u64) < size => return Ok(Vec::new()),
                None => skip += size - 1,
                Some(end) => {
                    let earlier = rows.iter().filter(|row| position(row).0 == end.0).count() as u64 - 1;
                    let skipped = if last.is_some_and(|last| last.0 == end.0) { skip } else { 0 };
                    *self = Cursor { last: Some(end), offset: skipped + earlier };
                    rows.retain(|row| !is_seen(row));
                    return Ok(rows);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Walks through runs with these creation times, and calls `change` after each page. Returns the runs and the number
    /// of queries.
    async fn walk(
        created: impl Iterator<Item = i64>,
        change: impl Fn(&mut Vec<Position>, usize),
    ) -> (Vec<Position>, u32) {
        let mut all: Vec<Position> = created.map(|at| (Timestamp(at), RunId::fresh())).collect();
        all.sort_by(|one, other| other.cmp(one));
        let (mut cursor, mut seen, mut queries) = (Cursor::default(), Vec::new(), 0);
        loop {
            let list = |before: Option<Timestamp>, page: Page| {
                queries += 1;
                let rows = all.iter().filter(|row| before.is_none_or(|before| row.0 < before));
                std::future::ready(Ok(rows.skip(page.skip as usize).take(page.limit as usize).copied().collect()))
            };
            let page: Vec<Position> = cursor.next(list, |row| *row).await.unwrap();
            if page.is_empty() {
                return (seen, queries);
            }
            seen.extend(page);
            change(&mut all, seen.len());
        }
    }

    #[tokio::test]
    async fn each_page_takes_one_query_however_many_runs_share_an_instant() {
        for size in [1, 7, 1_000, 2_500, 10_500] {
            let (seen, queries) = walk((0..10_500).map(|run| run / size), |_, _| ()).await;
            assert!(seen.len() == 10_500 && seen.is_sorted_by(|one, other| one > other), "{size}");
            assert!(queries < 25, "{size}: {queries}");
        }
    }

    #[tokio::test]
    async fn runs_that_leave_or_join_the_list_hide_no_others() {
        for leaving in [1, 700, 999] {
            let (seen, _) =
                walk(std::iter::repeat_n(5, 5_000), |all, _| drop(all.drain(..leaving.min(all.len())))).await;
            assert_eq!(seen.len(), 5_000, "{leaving}");
        }
        let join = |all: &mut Vec<Position>, seen: usize| {
            if seen < 2_500 {
                all.splice(..0, vec![all[0]; 1_700]);
            }
        };
        assert_eq!(walk(std::iter::repeat_n(5, 5_000), join).await.0.len(), 5_000);
    }
}
