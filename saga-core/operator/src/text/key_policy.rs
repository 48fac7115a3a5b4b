//! The wording of a key policy.

use super::time::duration;
use saga_store::start_keys::KeyPolicy;

/// Describes the result of [`Operator::key_policy`](crate::Operator::key_policy) in a sentence or two.
pub fn key_policy(policy: Option<KeyPolicy>) -> String {
    let Some(KeyPolicy { remember_for, derive_run_ids, .. }) = policy else {
        return "The shards have different key policies.".to_owned();
    };
    let fate = if remember_for.is_zero() {
        "can start new runs at once".to_owned()
    } else {
        format!("are remembered for {}", duration(remember_for))
    };
    if derive_run_ids {
        format!("Run IDs are derived from keys, which stay taken permanently. The keys of other purged runs {fate}.")
    } else {
        format!("The keys of purged runs {fate}.")
    }
}
