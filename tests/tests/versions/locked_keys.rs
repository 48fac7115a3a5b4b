//! A lock file finds the changes of business keys that would repeat an effect, or hold one back.

use super::lock_file::compare;
use saga_core::testing::LockFile;
use saga_core::{PlainFailure, StepCx, step};

#[step(irreversible, idempotent, once(order_id))]
pub async fn collect(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id))]
pub async fn dispatch(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id = order_id))]
pub async fn debit(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[test]
fn a_new_step_shares_a_key_only_by_naming_it() {
    let report = compare(LockFile::step::<collect>, |file| file.step::<collect>().step::<dispatch>());
    let expected = "the `once` key of `dispatch` is `order_id`, like that of `collect`";
    assert!(report.is_breaking() && report.to_string().contains(expected), "{report}");

    let report = compare(LockFile::step::<collect>, |file| file.step::<collect>().step::<debit>());
    assert!(!report.is_breaking(), "{report}");
}

#[test]
fn a_shared_key_that_the_file_already_has_is_no_change() {
    let report =
        compare(|file| file.step::<collect>().step::<dispatch>(), |file| file.step::<collect>().step::<dispatch>());
    assert!(report.is_empty(), "{report}");
}
