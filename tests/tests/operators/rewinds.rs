//! Rewinding a single run to an earlier step, and pausing it.

use crate::fixtures::{Act, FakeRemote, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, charge, let_workers_run, outcome, ship};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Answer, RewindPreview, Role};
use saga_core::time::seconds;
use saga_core::{CallNumber, Engine, Handle, RunOutcome, Saga, saga, signal};
use saga_faults::wait_until;

#[saga(version = 1, owner = "shop")]
pub async fn trip(cx: &mut Saga, cents: u64) -> Result<(), Failed> {
    reserve(cx, "a flight").await?;
    charge(cx, cents).await?;
    reserve(cx, "a room").await?;
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

async fn start_waiting_trip(harness: &Harness, cents: u64) -> (Engine<FakeRemote>, Handle<trip>) {
    let engine = harness.worker().saga::<trip>().start().await.unwrap();
    let run = engine.start(trip(cents)).await.unwrap();
    let_workers_run().await;
    (engine, run)
}

async fn preview_rewind(harness: &Harness, run: &Handle<trip>, to: u32) -> RewindPreview {
    harness.anna().preview_rewind(run.id(), CallNumber(to)).await.unwrap()
}

async fn assert_completes(run: &Handle<trip>) {
    run.send(Go).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_rewind_undoes_in_reverse_and_repeats_with_new_keys() {
    let harness = Harness::new();
    let (_engine, run) = start_waiting_trip(&harness, 5).await;
    let preview = preview_rewind(&harness, &run, 1).await;
    assert_eq!(preview.plan.iter().map(|planned| planned.step.as_str()).collect::<Vec<_>>(), ["reserve", "charge"]);
    assert_eq!(harness.remote.sent().len(), 3, "a preview changes nothing");
    assert_done(harness.anna().rewind(&preview, "the wrong card").await.unwrap());
    let_workers_run().await;
    assert_eq!(harness.remote.sent()[3..], ["unreserve", "refund", "charge", "reserve"]);
    let keys = harness.remote.keys("charge");
    assert_ne!(keys[0], keys[1]);
    assert_refused(harness.anna().rewind(&preview, "twice").await.unwrap(), "cannot be rewound");

    // A second rewind may go further back than the first.
    assert_done(harness.anna().rewind(&preview_rewind(&harness, &run, 0).await, "all of it").await.unwrap());
    let_workers_run().await;
    assert_eq!(harness.remote.sent()[7..], ["unreserve", "refund", "unreserve", "reserve", "charge", "reserve"]);
    assert_completes(&run).await;
    assert_eq!((harness.remote.standing("charge"), harness.remote.standing("reserve")), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn a_rewind_survives_a_worker_crash_at_each_request() {
    for (lost_at, count) in [("unreserve", 1), ("refund", 1), ("charge", 2), ("reserve", 3)] {
        let harness = Harness::new();
        let (engine, run) = start_waiting_trip(&harness, 5).await;
        harness.remote.script(lost_at, &[Act::Hang]);
        assert_done(harness.anna().rewind(&preview_rewind(&harness, &run, 1).await, "x").await.unwrap());
        wait_until!(harness.remote.count(lost_at) == count);
        drop(engine);
        let engine = harness.worker().saga::<trip>().start().await.unwrap();
        let_workers_run().await;
        // An unknown outcome of the charge opens a review.
        for review in harness.reviews(run.id()).await {
            assert_done(harness.anna().decide(review.run, review.review, Decision::Retry, "", None).await.unwrap());
        }
        assert_completes(&engine.run::<trip>(run.id()).await.unwrap()).await;
        let remote = &harness.remote;
        assert_eq!(
            (remote.made("charge"), remote.standing("charge"), remote.standing("reserve")),
            (2, 1, 2),
            "{lost_at}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancel_after_a_rewind_undoes_each_effect_once() {
    let harness = Harness::new();
    let (_engine, run) = start_waiting_trip(&harness, 5).await;
    assert_done(harness.anna().rewind(&preview_rewind(&harness, &run, 1).await, "x").await.unwrap());
    let_workers_run().await;
    assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
    drop(outcome!(run));
    assert_eq!(harness.remote.sent()[7..], ["unreserve", "refund", "unreserve"]);
    assert_eq!(harness.remote.left(run.id()), 0);
}

#[tokio::test(start_paused = true)]
async fn a_failed_undo_in_a_rewind_opens_a_review_before_any_repeat() {
    let harness = Harness::new();
    let (_engine, run) = start_waiting_trip(&harness, 5).await;
    harness.remote.script("refund", &[Act::Refuse]);
    assert_done(harness.anna().rewind(&preview_rewind(&harness, &run, 1).await, "x").await.unwrap());
    let review = harness.review(run.id()).await;
    let_workers_run().await;
    assert_eq!((review.reason, harness.remote.count("charge")), (Reason::UndoRefused, 1));
    assert_done(harness.anna().decide(review.run, review.review, Decision::Retry, "", None).await.unwrap());
    assert_completes(&run).await;
    assert_eq!((harness.remote.made("charge"), harness.remote.standing("charge")), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn a_rewind_never_crosses_the_pivot_even_with_a_stale_preview() {
    let harness = Harness::new();
    let (engine, run) = start_waiting_trip(&harness, 5).await;
    let early = preview_rewind(&harness, &run, 1).await;
    harness.remote.always("ship", Act::Hold);
    run.send(Go).await.unwrap();
    let_workers_run().await;
    assert!(!harness.anna().rewind(&early, "x").await.unwrap().is_accepted());
    // The pivot is in flight and may still fail, so this rewind may be accepted. It must not take effect once the pivot
    // succeeds.
    drop(harness.anna().rewind(&preview_rewind(&harness, &run, 1).await, "x").await.unwrap());
    harness.remote.release("ship");
    let_workers_run().await;
    assert!(preview_rewind(&harness, &run, 1).await.refused.unwrap().contains("past its pivot"));
    assert_eq!(harness.remote.sent(), ["reserve", "charge", "reserve", "ship"]);
    assert!(engine.stop(seconds(1)).await);
}

#[tokio::test(start_paused = true)]
async fn a_rewind_over_a_large_amount_needs_two_people() {
    let harness = Harness::new();
    let (_engine, run) = start_waiting_trip(&harness, 10_001).await;
    assert!(!preview_rewind(&harness, &run, 2).await.two_people);
    let (preview, anna) = (preview_rewind(&harness, &run, 1).await, harness.person("anna", Role::Approver));
    assert!(matches!(anna.rewind(&preview, "x").await.unwrap(), Answer::Proposed { .. }));
    assert_refused(anna.rewind(&preview, "x").await.unwrap(), "second person");
    assert_refused(harness.person("bert", Role::Operator).rewind(&preview, "x").await.unwrap(), "approver");
    let_workers_run().await;
    assert_eq!(harness.remote.count("refund"), 0);
    let carl = harness.person("carl", Role::Approver);
    let [(_, pending)] = &carl.rewinds_awaiting_approval(&Default::default()).await.unwrap()[..] else {
        panic!("expected one proposal")
    };
    assert_done(carl.rewind(pending, "agreed").await.unwrap());
    let_workers_run().await;
    assert_eq!(
        (harness.remote.count("refund"), carl.rewinds_awaiting_approval(&Default::default()).await.unwrap().len()),
        (1, 0)
    );
}

#[tokio::test(start_paused = true)]
async fn a_paused_run_finishes_its_attempt_and_stays_paused_across_workers() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::Hold);
    let ((engine, run), anna) = (start_waiting_trip(&harness, 5).await, harness.anna());
    assert_done(anna.pause_run(run.id(), "the guest calls back").await.unwrap());
    assert_refused(anna.pause_run(run.id(), "x").await.unwrap(), "paused already");
    harness.remote.release("charge");
    let_workers_run().await;
    engine.stop(seconds(1)).await;
    let engine = harness.worker().saga::<trip>().start().await.unwrap();
    let run = engine.run::<trip>(run.id()).await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!(harness.remote.sent(), ["reserve", "charge"]);
    let status = run.status().await.unwrap().to_string();
    assert!(status.contains("anna") && status.contains("the guest calls back"), "{status}");
    assert_done(anna.resume_run(run.id(), "").await.unwrap());
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_a_pause() {
    let harness = Harness::new();
    let (_engine, run) = start_waiting_trip(&harness, 5).await;
    assert_done(harness.anna().pause_run(run.id(), "x").await.unwrap());
    let_workers_run().await;
    assert_done(harness.anna().cancel(run.id(), "x").await.unwrap());
    drop(outcome!(run));
    assert_eq!(harness.remote.left(run.id()), 0);
}

#[tokio::test(start_paused = true)]
async fn a_viewer_cannot_pause_resume_or_rewind() {
    let harness = Harness::new();
    let ((_engine, run), eve) = (start_waiting_trip(&harness, 5).await, harness.person("eve", Role::Viewer));
    assert_refused(eve.pause_run(run.id(), "x").await.unwrap(), "viewer");
    assert_refused(eve.resume_run(run.id(), "x").await.unwrap(), "viewer");
    assert_refused(eve.rewind(&preview_rewind(&harness, &run, 1).await, "x").await.unwrap(), "viewer");
    assert_eq!(
        harness.audit_log().await,
        ["pause_run", "resume_run", "go_back"].map(|action| format!("eve {action} refused"))
    );
}
