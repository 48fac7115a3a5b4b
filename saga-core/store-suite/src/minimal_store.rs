//! A [`Store`] with only the required methods, for testing the default implementations of the other methods.

use saga_store::wrappers::signatures::*;

/// Forwards only the required methods of [`Store`], and its registers.
pub struct MinimalStore(pub Arc<dyn Store>);

wrap_store!(
    #[policies(
        forward(0):
            now, commit, claim, renew, journal, inbox, run, find, list, reviews, notices, notified, quarantine,
            sweep, quarantined, enroll, leave, workers, health, registers;
        trait_default("the suite tests these defaults"):
            claim_with_entries, post_if_unchanged,
            operations, begin_again, changed, news, journals, runs_by_id, ended, has_removed_runs, recent_open_runs,
            last_entries, runs_matching, query_runs, ended_reviews, remind, report, describe, descriptions,
            described, paused, schedules, has_one_writer, transaction_warning, takes_over_early, deduplication,
            supports, key_registers, shards, shard_of_tenant, server_identity, trouble, open_runs, is_review_taken;
    )]
    impl Store for MinimalStore {}
);
