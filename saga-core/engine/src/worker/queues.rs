//! Reads the heads of the stored queues of limits and circuit breakers, and wakes their runs.
//!
//! `runtime/queue_place.rs` defines places, lanes and sections. The cost of a read does not grow with a tenant's backlog.

use crate::runtime::concurrent::try_join_all;
use crate::runtime::queue_place::{QueuePlace, StoredLane};
use crate::runtime::run_waker::RunWaker;
use crate::runtime::shared::Shared;
use saga_model::decide::directive::Directive;
use saga_model::run::{RunId, RunMap};
use saga_store::registers::next_page;
use saga_store::{RegisterStore, RunRow, StoreError, limits};

const MAX_PAGE: usize = limits::LONGEST_BATCH as usize;

/// A page of this size costs little more than a shorter one, and may include the sections of further tenants.
const CHEAP_PAGE: usize = 100;

/// The name and the text of a register.
type Entry = (String, String);

/// How the head of a lane is divided among tenants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Division {
    /// Each tenant gets the same number of places, and at least one.
    Equal,
    /// A tenant gets what the earlier ones have left.
    InTurn,
}

/// The first runs of a lane that can be woken, by tenant from the lane's cursor on.
pub(super) struct LaneHead<P> {
    pub(super) waiters: Vec<(P, RunRow)>,
    /// Whether the lane may have further places.
    pub(super) has_more: bool,
}

/// The result of one request for registers.
struct Page {
    from: String,
    entries: Vec<Entry>,
    /// The first name that the page does not cover.
    next: Option<String>,
}

/// Reads the lanes of one queue. They share pages, so a short queue needs only one request.
pub(super) struct Reader<'a> {
    shared: &'a Shared,
    registers: &'a dyn RegisterStore,
    pages: Vec<Page>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(shared: &'a Shared, registers: &'a dyn RegisterStore) -> Reader<'a> {
        Reader { shared, registers, pages: Vec::new() }
    }

    /// Returns about `count` runs of a lane. Removes the damaged and void places that it meets, and those of paused sagas.
    pub(super) async fn head<P: QueuePlace>(
        &mut self,
        lane: &StoredLane,
        count: usize,
        division: Division,
    ) -> Result<LaneHead<P>, StoreError> {
        let Reader { shared, registers, .. } = *self;
        let mut wanted = count;
        loop {
            let (entries, has_more) = self.scan(lane, wanted, division).await?;
            let listed = entries.len();
            let mut waiters = still_waiting(shared, registers, P::decode(registers, entries).await?).await?;
            // A paused saga's run cannot use its turn. It joins the queue again when the saga is resumed.
            let paused = Vec::from_iter(waiters.extract_if(.., |(_, row)| shared.paused.has(&row.definition)));
            dismiss(shared, registers, &paused).await?;

            let is_enough = waiters.len() >= listed.min(count);
            if is_enough || !has_more {
                return Ok(LaneHead { waiters, has_more });
            }
            // The lane may begin with thousands of void places, so each pass reads more.
            wanted = (4 * wanted).min(MAX_PAGE);
            self.pages.clear();
        }
    }

    /// Returns the first registers of each section, once around from the cursor, and whether it may have left any out.
    async fn scan(
        &mut self,
        lane: &StoredLane,
        count: usize,
        division: Division,
    ) -> Result<(Vec<Entry>, bool), StoreError> {
        let mut sections: Vec<Vec<Entry>> = Vec::new();
        let mut total = 0;
        let mut has_more = false;
        for (prefix, mut from, end) in ranges(lane) {
            while from < end {
                let room = match division {
                    Division::Equal if sections.len() == count => 0,
                    Division::Equal => count.div_ceil(sections.len() + 1),
                    Division::InTurn => count - total,
                };
                if room == 0 {
                    has_more = true;
                    break;
                }
                let page_size = room.max(CHEAP_PAGE).min(count);
                let Some((first, _)) = self.read(&from, &end, 1, page_size).await?.pop() else { break };
                from = end_of_section(prefix, &first);
                let section = self.read(&first, &from, room, page_size).await?;
                has_more |= section.len() == room;
                total += section.len();
                sections.push(section);
            }
        }
        if division == Division::Equal {
            // The first sections were read before it was known how many would follow.
            let share = count.div_ceil(sections.len().max(1));
            for section in &mut sections {
                has_more |= section.len() > share;
                section.truncate(share);
            }
        }
        Ok((sections.concat(), has_more))
    }

    /// Returns up to `limit` registers whose names are in `from..end`.
    async fn read(&mut self, from: &str, end: &str, limit: usize, page_size: usize) -> Result<Vec<Entry>, StoreError> {
        let mut found = Vec::new();
        let mut from = from.to_owned();
        while found.len() < limit && from.as_str() < end {
            let page = self.page_with(&from, page_size).await?;
            let rest = &page.entries[page.entries.partition_point(|(name, _)| *name < from)..];
            let room = limit - found.len();
            found.extend(rest.iter().take_while(|(name, _)| name.as_str() < end).take(room).cloned());
            let Some(next) = &page.next else { break };
            from.clone_from(next);
        }
        Ok(found)
    }

    /// Returns a page that covers this name, and requests one if there is none yet.
    async fn page_with(&mut self, name: &str, size: usize) -> Result<&Page, StoreError> {
        let covers = |page: &Page| page.from.as_str() <= name && page.next.as_deref().is_none_or(|next| name < next);
        if let Some(index) = self.pages.iter().rposition(covers) {
            return Ok(&self.pages[index]);
        }
        let size = u32::try_from(size).unwrap_or(limits::LONGEST_BATCH);
        let entries = self.registers.registers_from(name, size).await?;
        self.pages.push(Page { from: name.to_owned(), next: next_page(&entries, size), entries });
        Ok(&self.pages[self.pages.len() - 1])
    }
}

/// Returns the ranges of a lane's names from its cursor on, and then those before it. Each has its prefix, its start and
/// its end, and may be empty.
fn ranges(lane: &StoredLane) -> [(&str, String, String); 4] {
    let plain = lane.without_tenant.as_str();
    let tenants = lane.with_tenant.as_str();
    let cursor = lane.cursor.as_str();
    // After the prefix, the names without a tenant sort before `:`, and the others between that and `~`.
    let bounds =
        [(plain, cursor, ":"), (tenants, cursor.max(":"), "~"), (plain, "", cursor.min(":")), (tenants, ":", cursor)];
    bounds.map(|(prefix, start, end)| (prefix, format!("{prefix}{start}"), format!("{prefix}{end}")))
}

/// Returns the name at which the section of this register ends.
fn end_of_section(prefix: &str, name: &str) -> String {
    let rest = name.strip_prefix(prefix).unwrap_or_default();
    let section = if rest < ":" { "" } else { rest.split_inclusive(' ').next().unwrap_or_default() };
    // A damaged name may sort after its section, and must be passed all the same.
    format!("{prefix}{section}:").max(format!("{name} "))
}

pub(super) async fn rows_of(shared: &Shared, runs: Vec<RunId>) -> Result<RunMap<RunRow>, StoreError> {
    let rows = if runs.is_empty() { Vec::new() } else { shared.store.runs_by_id(runs).await? };
    Ok(rows.into_iter().map(|row| (row.run, row)).collect())
}

/// Returns the waiters whose runs have not been leased since they joined the queue, and removes the others from it.
pub(super) async fn still_waiting<P: QueuePlace>(
    shared: &Shared,
    registers: &dyn RegisterStore,
    waiters: Vec<P>,
) -> Result<Vec<(P, RunRow)>, StoreError> {
    let mut rows = RunMap::default();
    for batch in waiters.chunks(MAX_PAGE) {
        rows.extend(rows_of(shared, batch.iter().map(|waiter| waiter.lease().0).collect()).await?);
    }
    let mut waiting = Vec::new();
    let mut void = Vec::new();
    for waiter in waiters {
        let (run, fence) = waiter.lease();
        match rows.get(&run).filter(|row| row.fence == fence && !row.state.is_terminal()) {
            Some(row) => waiting.push((waiter, row.clone())),
            None => void.push(waiter),
        }
    }
    try_join_all(void.iter().map(|waiter| waiter.leave(registers)).collect()).await?;
    Ok(waiting)
}

/// Sends each run its message, and only then removes it from the queue. Returns for each whether this worker removed it.
pub(super) async fn wake_all<P: QueuePlace>(
    shared: &Shared,
    registers: &dyn RegisterStore,
    messages: Vec<(&P, Directive)>,
) -> Result<Vec<bool>, StoreError> {
    let waker = RunWaker::of(shared);
    let mut wakeups = Vec::new();
    for (waiter, directive) in messages {
        wakeups.push(wake(&waker, registers, waiter, directive));
    }
    try_join_all(wakeups).await
}

async fn wake<P: QueuePlace>(
    waker: &RunWaker,
    registers: &dyn RegisterStore,
    waiter: &P,
    directive: Directive,
) -> Result<bool, StoreError> {
    waker.wake_once(waiter.lease().0, directive, waiter.wakeup_id()).await?;
    waiter.leave(registers).await
}

/// Wakes runs whose turn it is not.
async fn dismiss<P: QueuePlace>(
    shared: &Shared,
    registers: &dyn RegisterStore,
    waiters: &[(P, RunRow)],
) -> Result<(), StoreError> {
    let mut messages = Vec::new();
    for (waiter, _) in waiters {
        messages.push((waiter, waiter.dismissal(shared.clock.now())));
    }
    wake_all(shared, registers, messages).await.map(drop)
}

/// Wakes the first runs of a queue that a deploy has removed or renamed, if this worker can execute them.
pub(super) async fn release_removed<P: QueuePlace>(
    shared: &Shared,
    registers: &dyn RegisterStore,
    lanes: Vec<StoredLane>,
) -> Result<(), StoreError> {
    let mut reader = Reader::new(shared, registers);
    for lane in &lanes {
        let mut waiters = reader.head::<P>(lane, MAX_PAGE, Division::InTurn).await?.waiters;
        waiters.retain(|(_, row)| shared.registry.get(&row.definition).is_some());
        dismiss(shared, registers, &waiters).await?;
    }
    Ok(())
}
