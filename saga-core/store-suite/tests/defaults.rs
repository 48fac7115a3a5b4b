//! The provided methods of [`OperatorStore`], on a store that implements only the released ones.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_store::{
    BatchRow, Change, Changed, Claim, Claimed, DefinitionRow, DescriptionRow, Health, InboxItem, LabelFilter, Lease,
    ListedReview, MemoryStore, NewEntry, Notice, OperatorStore, Page, QuarantineRequest, Quarantined, Refused,
    ReviewFilter, ReviewRow, RunFilter, RunQuery, RunRow, Store, StoreFuture, StoredEntry, UndeliveredRow, WorkerId,
    WorkerRow, Write, Written,
};
use saga_store_suite::requests::{entry, new_run};
use std::time::Duration;
use uuid::Uuid;

struct Released(MemoryStore);

macro_rules! forward {
    ($($name:ident($($argument:ident: $type:ty),*) -> $output:ty;)*) => {$(
        fn $name(&self, $($argument: $type),*) -> StoreFuture<'_, $output> {
            self.0.$name($($argument),*)
        }
    )*};
}

impl Store for Released {
    forward! {
        now() -> Timestamp;
        commit(writes: Vec<Write>) -> Vec<Result<Written, Refused>>;
        claim(claim: Claim) -> Vec<Claimed>;
        renew(worker: &WorkerId, lease: Duration) -> Vec<Lease>;
        journal(run: RunId, after: u64, limit: u32) -> Vec<StoredEntry>;
        inbox(run: RunId, after: u64, limit: u32) -> Vec<InboxItem>;
        run(run: RunId) -> Option<RunRow>;
        find(tenant: &str, key: &str) -> Option<RunRow>;
        list(filter: RunFilter, page: Page) -> Vec<RunRow>;
        reviews(only_open: bool, page: Page) -> Vec<ReviewRow>;
        notices(wait: Duration, limit: u32) -> Vec<Notice>;
        notified(notice: &Notice) -> ();
        quarantine(request: QuarantineRequest, retry_in: Duration) -> Result<(), Refused>;
        sweep(grace: Duration, limit: u32) -> Vec<RunId>;
        quarantined(page: Page) -> Vec<Quarantined>;
        enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> Vec<u64>;
        leave(worker: &WorkerId) -> ();
        workers() -> Vec<WorkerRow>;
        health() -> Health;
    }
}

impl OperatorStore for Released {
    forward! {
        act(change: Change, record: AuditRecord) -> Result<Changed, Refused>;
        audit(filter: AuditFilter, after: u64, limit: u32) -> Vec<AuditEntry>;
        count(filter: RunFilter) -> Vec<(State, u64)>;
        questions(filter: ReviewFilter, page: Page) -> Vec<ListedReview>;
        machines() -> Vec<DescriptionRow>;
        batches(page: Page) -> Vec<BatchRow>;
        batch(batch: Uuid) -> Option<BatchRow>;
    }

    /// Lists messages with the IDs 0 to 2,499.
    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        let row = |number: u64| UndeliveredRow {
            message: Uuid::from_u64_pair(0, number),
            key: String::new(),
            topic: String::new(),
            size: number,
            written: Timestamp(0),
            attempts: 1,
            error: String::new(),
            dead_since: None,
            holds_key: true,
        };
        Box::pin(std::future::ready(Ok((page.skip..2_500).take(page.limit as usize).map(row).collect())))
    }
}

#[tokio::test]
async fn a_query_lists_and_counts_the_runs_that_match_all_its_labels() {
    let (memory, label) = (MemoryStore::new(), |text: &str| text.parse::<LabelFilter>().unwrap());
    for (key, labels) in [("both", ["a=1", "b=1"]), ("first", ["a=1", "b=2"]), ("second", ["a=2", "b=1"])] {
        let mut new = new_run(key);
        let terms = labels.map(|text| Some(label(text).ranges()[0].0.clone()));
        new.entries.extend(terms.map(|step| NewEntry { kind: "labelled", step, ..entry("{}") }));
        memory.commit(vec![Write::Create(new)]).await.unwrap();
    }
    for store in [&memory as &dyn OperatorStore, &Released(memory.clone())] {
        let mut query = RunQuery::default().label(label("a=1")).label(label("b=1"));
        let found = store.query_runs(query.clone(), Page::first(9)).await.unwrap();
        assert_eq!(Vec::from_iter(found.iter().map(|row| row.key.as_str())), ["both"]);
        for reference in [Some(String::new()), RunFilter::default().label(label("a=1")).reference] {
            let mut with_reference = query.clone();
            with_reference.filter.reference = reference;
            assert_eq!(store.query_runs(with_reference, Page::first(9)).await.unwrap(), []);
        }
        // A count ignores the position.
        query.after = Some((found[0].created, found[0].run));
        assert_eq!(store.count_runs(query).await.unwrap(), [(State::Running, 1)]);
    }
}

#[tokio::test]
async fn the_default_lookup_finds_a_message_on_any_page() {
    let store = Released(MemoryStore::new());
    for number in [0, 999, 1_000, 2_499, 2_500] {
        let found = store.undelivered_message(Uuid::from_u64_pair(0, number)).await.unwrap();
        assert_eq!(found.map(|row| row.size), (number < 2_500).then_some(number));
    }
}
