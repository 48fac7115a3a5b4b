//! The engine keeps asking while the provider answers that a request is in progress, long after its timeout.

use super::clients::{Api, ClientKind, remove, send_keyed, send_plain};
use super::for_each;
use super::lab::{Lab, Setup, combine, poll_seldom};
use super::provider::{Fate, undo, write};
use super::sagas::{Work, parent_of_database, race};
use saga_core::journal::Reason;
use saga_core::time::{hours, minutes, seconds};
use saga_core::{CancelResult, CheckResult, Defaults, PlainFailure, Saga, StepCx, saga, step};
use tokio::time::sleep;

const WITH_AND_WITHOUT_CHECK: [Work; 2] = [Work::Database, Work::CheckedDatabase];

fn recognizes_in_progress(setup: &Setup) -> bool {
    setup.client.recognizes_in_progress()
}

#[test]
fn a_creation_that_takes_90_seconds_completes() {
    // Under `V1`, the ordinary retries last long enough for any client.
    let setups = Setup::each_place().filter(|setup| recognizes_in_progress(setup) || setup.defaults == Defaults::V1);
    for_each(combine(setups, WITH_AND_WITHOUT_CHECK), async |(setup, work)| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("database"), Fate::Takes(seconds(90)));
        lab.start("first", work).await;
        lab.assert_ends_alone(minutes(10), &["database"]).await;
        assert_eq!(lab.provider.arrivals(&undo("database")), [], "the run has given up");
    });
}

#[test]
fn a_cancelled_creation_is_undone_when_it_has_finished() {
    let setups = Setup::each_place().filter(recognizes_in_progress);
    for_each(combine(setups, WITH_AND_WITHOUT_CHECK), async |(setup, work)| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("database"), Fate::Takes(minutes(5)));
        lab.start("first", work).await;
        sleep(seconds(40)).await;
        lab.cancel("first").await;
        lab.assert_ends_alone(minutes(15), &[]).await;
    });
}

#[test]
fn a_creation_stays_in_progress_when_a_retry_gets_a_server_error() {
    for_each(combine(Setup::each_place().filter(recognizes_in_progress), [500, 504]), async |(setup, status)| {
        let lab = Lab::new(setup).await;
        lab.provider.next(write("database"), Fate::Takes(minutes(5)));
        lab.start("first", Work::Database).await;
        sleep(seconds(40)).await;
        lab.cancel("first").await;
        lab.provider.next(write("database"), Fate::Rejected(status));
        lab.assert_ends_alone(minutes(15), &[]).await;
    });
}

#[test]
fn a_slow_pivot_that_is_declined_in_the_end_is_checked_again_and_needs_no_review() {
    for_each(Setup::each_place().filter(recognizes_in_progress), async |setup| {
        let lab = Lab::new(setup).await;
        // The check runs after the third attempt, while the request is in progress.
        for status in [504, 409, 409] {
            lab.provider.next(write("ticket"), Fate::Rejected(status));
        }
        lab.provider.decline("ticket");
        lab.start("first", Work::Ticket).await;
        lab.assert_ends_alone(minutes(10), &[]).await;
    });
}

#[test]
fn a_creation_whose_parent_is_cancelled_is_undone_when_it_has_finished() {
    for_each(Setup::each_version().filter(recognizes_in_progress), async |setup| {
        let lab = Lab::with_own_sagas(setup, |builder| builder.saga_with_children::<parent_of_database>()).await;
        lab.provider.next(write("database"), Fate::Takes(minutes(5)));
        lab.start_saga("first", parent_of_database()).await;
        sleep(seconds(40)).await;
        assert_eq!(lab.cancel_saga::<parent_of_database>("first").await, CancelResult::Accepted);
        lab.assert_ends_alone(minutes(15), &[]).await;
    });
}

#[test]
fn a_creation_that_has_lost_a_race_is_undone_when_it_has_finished() {
    for_each(Setup::each_version().filter(recognizes_in_progress), async |setup| {
        let lab = Lab::with_own_sagas(setup, |builder| builder.saga::<race>()).await;
        lab.provider.next(write("database"), Fate::Takes(minutes(5)));
        lab.start_saga("first", race()).await;
        lab.assert_ends_alone(minutes(15), &[]).await;
    });
}

#[test]
fn a_creation_that_outlasts_all_retries_opens_a_review_instead_of_its_undo() {
    let setups = Setup::each_version().filter(|setup| setup.client == ClientKind::Remote);
    for_each(combine(setups, [false, true]), async |(setup, is_cancelled)| {
        let lab = Lab::configured(setup, poll_seldom).await;
        lab.provider.next(write("database"), Fate::Takes(hours(48)));
        lab.start("first", Work::CheckedDatabase).await;
        lab.assert_keeps_trying(minutes(1)).await;
        if is_cancelled {
            lab.cancel("first").await;
        }
        lab.assert_keeps_trying(hours(1)).await;
        // Under `V1`, the step's own retries last for up to a day.
        let limit = if setup.defaults == Defaults::V0 { hours(2) } else { hours(24) };
        assert_eq!(lab.assert_opens_review(limit).await.reason, Reason::UnknownOutcome);
        assert_eq!(lab.provider.arrivals(&undo("database")), [], "an undo could overtake the request");
    });
}

#[step(compensable(undo = remove), verifiable(check = still_pending), not_idempotent)]
async fn launch_cluster(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_plain(cx, "cluster").await
}

async fn still_pending(_cx: &StepCx<Api>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(CheckResult::Pending)
}

#[saga(version = 1, owner = "travel")]
async fn cluster(cx: &mut Saga) -> Result<(), PlainFailure> {
    launch_cluster(cx).await?;
    Ok(())
}

#[test]
fn a_creation_that_outlasts_all_checks_opens_a_review_instead_of_its_undo() {
    for_each(Setup::each_version().filter(Setup::has_plain_sdk), async |setup| {
        let lab = Lab::with_own_sagas(setup, |builder| poll_seldom(builder).saga::<cluster>()).await;
        lab.provider.next(write("cluster"), Fate::GatewayTimeout(hours(48)));
        lab.start_saga("first", cluster()).await;
        assert_eq!(lab.assert_opens_review(hours(24)).await.reason, Reason::UnknownOutcome);
        assert_eq!(lab.provider.arrivals(&undo("cluster")), [], "an undo could overtake the request");
    });
}

#[step(
    compensable(undo = remove),
    verifiable(check = pending_then_unavailable, retry(max_attempts = 2)),
    idempotent(key),
    retry(max_attempts = 4)
)]
async fn import(cx: &StepCx<Api>) -> Result<(), PlainFailure> {
    send_keyed(cx, "import").await
}

async fn pending_then_unavailable(cx: &StepCx<Api>) -> Result<CheckResult<()>, PlainFailure> {
    if cx.attempt() == 1 { Ok(CheckResult::Pending) } else { Err(PlainFailure::transient("the search is down")) }
}

#[saga(version = 1, owner = "travel")]
async fn catalogue(cx: &mut Saga) -> Result<(), PlainFailure> {
    import(cx).await?;
    Ok(())
}

#[test]
fn a_pending_creation_stays_so_when_its_retry_and_its_later_checks_fail() {
    for_each(Setup::each_version().filter(Setup::has_plain_sdk), async |setup| {
        let lab = Lab::with_own_sagas(setup, |builder| poll_seldom(builder).saga::<catalogue>()).await;
        lab.provider.next(write("import"), Fate::GatewayTimeout(hours(48)));
        lab.start_saga("first", catalogue()).await;
        assert_eq!(lab.assert_opens_review(hours(1)).await.reason, Reason::UnknownOutcome);
        assert_eq!(lab.provider.arrivals(&undo("import")), [], "an undo could overtake the request");
    });
}
