//! The table of the store traits' methods, from which all wrappers are generated.

/// The names in the table's signatures. A module that uses `wrap_store!` imports all of them.
#[doc(hidden)]
pub mod signatures {
    pub use crate::audit::{AuditEntry, AuditFilter, AuditRecord};
    pub use crate::backend::OperationStore;
    pub use crate::start_keys::KeyRegisters;
    pub use crate::*;
    pub use saga_model::decide::State;
    pub use saga_model::run::{RunId, Timestamp};
    pub use std::{pin::Pin, sync::Arc, time::Duration};
    pub use uuid::Uuid;
}

/// Expands to `$apply! { name { signature } }` for each method of a store trait. A signature omits `fn` and `&self`.
#[doc(hidden)]
#[macro_export]
macro_rules! for_each_store_method {
    (Store, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            now() -> StoreFuture<'_, Timestamp>;
            commit(writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>>;
            operations() -> Option<&dyn OperationStore>;
            begin_again(append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>>;
            post_if_unchanged(post: InboxPost, length: u64, inbox_last: u64) -> StoreFuture<'_, Result<Written, Refused>>;
            claim(claim: Claim) -> StoreFuture<'_, Vec<Claimed>>;
            claim_with_entries(claim: Claim) -> StoreFuture<'_, ClaimedRuns>;
            changed() -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;
            news() -> Option<RunUpdates>;
            renew(worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>>;
            journal(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>>;
            journals(runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>>;
            inbox(run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>>;
            run(run: RunId) -> StoreFuture<'_, Option<RunRow>>;
            runs_by_id(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunRow>>;
            ended(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>>;
            has_removed_runs(since: Timestamp) -> StoreFuture<'_, bool>;
            recent_open_runs(saga: String, from: Timestamp) -> StoreFuture<'_, Vec<RunRow>>;
            last_entries(runs: Vec<RunId>) -> StoreFuture<'_, Vec<(RunId, StoredEntry, Option<String>)>>;
            runs_matching(pattern: RunIdPattern) -> StoreFuture<'_, Vec<RunId>>;
            find(tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>>;
            list(filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>>;
            query_runs(query: RunQuery, page: Page) -> StoreFuture<'_, Vec<RunRow>>;
            reviews(only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>>;
            ended_reviews(reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>>;
            is_review_taken(run: RunId, review: u32) -> StoreFuture<'_, bool>;
            notices(wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>>;
            notified(notice: &Notice) -> StoreFuture<'_, ()>;
            remind(notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()>;
            quarantine(request: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>>;
            sweep(grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>>;
            quarantined(page: Page) -> StoreFuture<'_, Vec<Quarantined>>;
            enroll(worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>>;
            leave(worker: &WorkerId) -> StoreFuture<'_, ()>;
            report(worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()>;
            describe(descriptions: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()>;
            descriptions() -> StoreFuture<'_, Vec<DescriptionRow>>;
            described(definition: &DefinitionRow) -> StoreFuture<'_, Option<String>>;
            paused() -> StoreFuture<'_, Vec<PausedRow>>;
            schedules() -> Option<&dyn ScheduleStore>;
            has_one_writer() -> bool;
            transaction_warning() -> StoreFuture<'_, Option<String>>;
            takes_over_early() -> bool;
            registers() -> Option<&dyn RegisterStore>;
            deduplication() -> Option<&dyn DeduplicationStore>;
            supports(capability: Capability) -> StoreFuture<'_, bool>;
            key_registers<'a>(tenant: &'a str, key: &'a str) -> StoreFuture<'a, KeyRegisters>;
            shards() -> Vec<&dyn Store>;
            shard_of_tenant(tenant: &str) -> Option<&dyn Store>;
            workers() -> StoreFuture<'_, Vec<WorkerRow>>;
            server_identity() -> StoreFuture<'_, Option<String>>;
            trouble() -> StoreFuture<'_, Option<String>>;
            open_runs(due_before: Timestamp) -> StoreFuture<'_, Vec<OpenRuns>>;
            health() -> StoreFuture<'_, Health>;
        }
    };
    (OperatorStore, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            act(change: Change, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;
            audit(filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>>;
            count(filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>>;
            count_runs(query: RunQuery) -> StoreFuture<'_, Vec<(State, u64)>>;
            questions(filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;
            query_reviews(query: ReviewQuery, page: Page) -> StoreFuture<'_, Vec<ListedReview>>;
            machines() -> StoreFuture<'_, Vec<DescriptionRow>>;
            known_workers() -> StoreFuture<'_, Vec<WorkerRow>>;
            batches(page: Page) -> StoreFuture<'_, Vec<BatchRow>>;
            batch(batch: Uuid) -> StoreFuture<'_, Option<BatchRow>>;
            named_shards() -> Vec<(String, Arc<dyn OperatorStore>)>;
            warnings() -> StoreFuture<'_, Vec<String>>;
            undelivered_messages(page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>>;
            undelivered_message(message: Uuid) -> StoreFuture<'_, Option<UndeliveredRow>>;
            message_contents(messages: Vec<Uuid>, max_bytes: u32) -> StoreFuture<'_, Vec<MessageContent>>;
            settle_message(message: Uuid, action: MessageAction, record: AuditRecord)
                -> StoreFuture<'_, Result<Changed, Refused>>;
            change_review(run: RunId, change: ReviewChange, record: AuditRecord)
                -> StoreFuture<'_, Result<Changed, Refused>>;
            removable(runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>>;
            remove(runs: Vec<RunId>, record: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>>;
            operator_state() -> Option<&dyn OperatorStateStore>;
        }
    };
    (OperatorStateStore, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            states_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;
            run_state_from(run: RunId, from: &str) -> StoreFuture<'_, Vec<(String, String)>>;
            last_audit_number(run: RunId) -> StoreFuture<'_, Option<u64>>;
            change_review_with_state(run: RunId, change: ReviewChange, state: StateChange, record: AuditRecord)
                -> StoreFuture<'_, Result<Changed, Refused>>;
            act_with_state(change: Change, state: StateChange, record: AuditRecord)
                -> StoreFuture<'_, Result<Changed, Refused>>;
        }
    };
    (ScheduleStore, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            schedules_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;
            due_schedules(sagas: Option<Vec<String>>, at: Timestamp, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>>;
            write_schedule(write: ScheduleWrite) -> StoreFuture<'_, bool>;
        }
    };
    (RegisterStore, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            registers_from(from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>>;
            swap_register(name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool>;
        }
    };
    (DeduplicationStore, $apply:ident) => {
        $crate::for_each_store_method! { @each $apply,
            sent_once(run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>>;
        }
    };
    (@each $apply:ident, $($name:ident $(<$lifetime:lifetime>)? ($($arguments:tt)*) -> $output:ty;)*) => {
        $($apply! { $name { $name $(<$lifetime>)? ($($arguments)*) -> $output } })*
    };
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    /// Returns the text of all files below a folder.
    fn sources(folder: &Path) -> String {
        let read = |path: &Path| if path.is_dir() { sources(path) } else { std::fs::read_to_string(path).unwrap() };
        folder.read_dir().unwrap().map(|entry| read(&entry.unwrap().path())).collect()
    }

    /// Returns the names of the methods that `source` declares in this trait.
    fn declared<'a>(source: &'a str, name: &str) -> BTreeSet<&'a str> {
        let lines = source.lines().skip_while(|line| !line.starts_with(&format!("pub trait {name}:")));
        let signatures = lines.take_while(|line| *line != "}").filter_map(|line| line.strip_prefix("    fn "));
        signatures.map(|signature| signature.split(['(', '<']).next().unwrap()).collect()
    }

    /// The compiler accepts a table without a method that has a default, and every wrapper would then use that default.
    #[test]
    fn the_table_lists_every_method_of_each_trait() {
        let source = sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
        macro_rules! assert_is_listed {
            ($trait:ident) => {{
                let mut listed = BTreeSet::new();
                macro_rules! list {
                    ($name:ident $signature:tt) => {
                        listed.insert(stringify!($name));
                    };
                }
                for_each_store_method!($trait, list);
                let declared = declared(&source, stringify!($trait));
                let differing = Vec::from_iter(declared.symmetric_difference(&listed));
                assert!(differing.is_empty(), "`{}` and the table differ in {differing:?}", stringify!($trait));
            }};
        }
        assert_is_listed!(Store);
        assert_is_listed!(OperatorStore);
        assert_is_listed!(OperatorStateStore);
        assert_is_listed!(ScheduleStore);
        assert_is_listed!(RegisterStore);
        assert_is_listed!(DeduplicationStore);
    }
}
