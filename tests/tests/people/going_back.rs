//! Pauses of one run, and the way back to a step.

use super::{Failed, Go, Office, a_while, charge, done, outcome, refused, ship};
use crate::fixtures::{Act, FakeRemote, reserve};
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

async fn waiting(office: &Office, cents: u64) -> (Engine<FakeRemote>, Handle<trip>) {
    let engine = office.worker().saga::<trip>().start().await.unwrap();
    let run = engine.start(trip(cents)).await.unwrap();
    a_while().await;
    (engine, run)
}

async fn way_back(office: &Office, run: &Handle<trip>, to: u32) -> RewindPreview {
    office.anna().way_back(run.run(), CallNumber(to)).await.unwrap()
}

async fn completes(run: &Handle<trip>) {
    run.send(Go).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_run_undoes_in_reverse_to_the_step_and_goes_forward_with_new_keys() {
    let office = Office::new();
    let (_engine, run) = waiting(&office, 5).await;
    let way = way_back(&office, &run, 1).await;
    assert_eq!(way.plan.iter().map(|planned| planned.step.as_str()).collect::<Vec<_>>(), ["reserve", "charge"]);
    assert_eq!(office.remote.sent().len(), 3, "a preview changes nothing");
    done(office.anna().go_back(&way, "the wrong card").await.unwrap());
    a_while().await;
    assert_eq!(office.remote.sent()[3..], ["unreserve", "refund", "charge", "reserve"]);
    let keys = office.remote.keys("charge");
    assert_ne!(keys[0], keys[1]);
    refused(office.anna().go_back(&way, "twice").await.unwrap(), "cannot go back");

    // And further back, across the first way back.
    done(office.anna().go_back(&way_back(&office, &run, 0).await, "all of it").await.unwrap());
    a_while().await;
    assert_eq!(office.remote.sent()[7..], ["unreserve", "refund", "unreserve", "reserve", "charge", "reserve"]);
    completes(&run).await;
    assert_eq!((office.remote.standing("charge"), office.remote.standing("reserve")), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn the_way_back_survives_the_loss_of_a_worker_at_each_request() {
    for (lost_at, count) in [("unreserve", 1), ("refund", 1), ("charge", 2), ("reserve", 3)] {
        let office = Office::new();
        let (engine, run) = waiting(&office, 5).await;
        office.remote.script(lost_at, &[Act::Hang]);
        done(office.anna().go_back(&way_back(&office, &run, 1).await, "x").await.unwrap());
        wait_until!(office.remote.count(lost_at) == count);
        drop(engine);
        let engine = office.worker().saga::<trip>().start().await.unwrap();
        a_while().await;
        // The charge asks a person about an unknown outcome.
        for review in office.reviews(run.run()).await {
            done(office.anna().decide(review.run, review.review, Decision::Retry, "", None).await.unwrap());
        }
        completes(&engine.run::<trip>(run.run()).await.unwrap()).await;
        let remote = &office.remote;
        assert_eq!(
            (remote.made("charge"), remote.standing("charge"), remote.standing("reserve")),
            (2, 1, 2),
            "{lost_at}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancel_after_a_way_back_undoes_each_effect_once() {
    let office = Office::new();
    let (_engine, run) = waiting(&office, 5).await;
    done(office.anna().go_back(&way_back(&office, &run, 1).await, "x").await.unwrap());
    a_while().await;
    done(office.anna().cancel(run.run(), "x").await.unwrap());
    drop(outcome!(run));
    assert_eq!(office.remote.sent()[7..], ["unreserve", "refund", "unreserve"]);
    assert_eq!(office.remote.left(run.run()), 0);
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_fails_on_the_way_back_asks_a_person_before_anything_is_sent_again() {
    let office = Office::new();
    let (_engine, run) = waiting(&office, 5).await;
    office.remote.script("refund", &[Act::Refuse]);
    done(office.anna().go_back(&way_back(&office, &run, 1).await, "x").await.unwrap());
    let review = office.review(run.run()).await;
    a_while().await;
    assert_eq!((review.reason, office.remote.count("charge")), (Reason::UndoRefused, 1));
    done(office.anna().decide(review.run, review.review, Decision::Retry, "", None).await.unwrap());
    completes(&run).await;
    assert_eq!((office.remote.made("charge"), office.remote.standing("charge")), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn no_run_goes_back_past_its_pivot_not_even_on_an_old_preview() {
    let office = Office::new();
    let (engine, run) = waiting(&office, 5).await;
    let early = way_back(&office, &run, 1).await;
    office.remote.always("ship", Act::Hold);
    run.send(Go).await.unwrap();
    a_while().await;
    assert!(!office.anna().go_back(&early, "x").await.unwrap().is_accepted());
    // While the pivot is under way, nobody knows yet whether it is passed.
    drop(office.anna().go_back(&way_back(&office, &run, 1).await, "x").await.unwrap());
    office.remote.release("ship");
    a_while().await;
    assert!(way_back(&office, &run, 1).await.refused.unwrap().contains("past its pivot"));
    assert_eq!(office.remote.sent(), ["reserve", "charge", "reserve", "ship"]);
    assert!(engine.stop(seconds(1)).await);
}

#[tokio::test(start_paused = true)]
async fn a_way_back_over_a_large_sum_needs_two_people() {
    let office = Office::new();
    let (_engine, run) = waiting(&office, 10_001).await;
    assert!(!way_back(&office, &run, 2).await.two_people);
    let (way, anna) = (way_back(&office, &run, 1).await, office.person("anna", Role::Approver));
    assert!(matches!(anna.go_back(&way, "x").await.unwrap(), Answer::Proposed { .. }));
    refused(anna.go_back(&way, "x").await.unwrap(), "second person");
    refused(office.person("bert", Role::Operator).go_back(&way, "x").await.unwrap(), "approver");
    a_while().await;
    assert_eq!(office.remote.count("refund"), 0);
    let carl = office.person("carl", Role::Approver);
    let [waits] = &carl.ways_back_awaiting_agreement().await.unwrap()[..] else { panic!("one waits") };
    done(carl.go_back(waits, "agreed").await.unwrap());
    a_while().await;
    assert_eq!((office.remote.count("refund"), carl.ways_back_awaiting_agreement().await.unwrap().len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_paused_run_ends_its_attempt_and_begins_no_other_also_in_another_worker() {
    let office = Office::new();
    office.remote.always("charge", Act::Hold);
    let ((engine, run), anna) = (waiting(&office, 5).await, office.anna());
    done(anna.pause_run(run.run(), "the guest calls back").await.unwrap());
    refused(anna.pause_run(run.run(), "x").await.unwrap(), "paused already");
    office.remote.release("charge");
    a_while().await;
    engine.stop(seconds(1)).await;
    let engine = office.worker().saga::<trip>().start().await.unwrap();
    let run = engine.run::<trip>(run.run()).await.unwrap();
    run.send(Go).await.unwrap();
    a_while().await;
    assert_eq!(office.remote.sent(), ["reserve", "charge"]);
    let status = run.status().await.unwrap().to_string();
    assert!(status.contains("anna") && status.contains("the guest calls back"), "{status}");
    done(anna.resume_run(run.run(), "").await.unwrap());
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_ends_a_pause() {
    let office = Office::new();
    let (_engine, run) = waiting(&office, 5).await;
    done(office.anna().pause_run(run.run(), "x").await.unwrap());
    a_while().await;
    done(office.anna().cancel(run.run(), "x").await.unwrap());
    drop(outcome!(run));
    assert_eq!(office.remote.left(run.run()), 0);
}

#[tokio::test(start_paused = true)]
async fn a_viewer_steers_nothing_and_each_try_is_recorded() {
    let office = Office::new();
    let ((_engine, run), eve) = (waiting(&office, 5).await, office.person("eve", Role::Viewer));
    refused(eve.pause_run(run.run(), "x").await.unwrap(), "viewer");
    refused(eve.resume_run(run.run(), "x").await.unwrap(), "viewer");
    refused(eve.go_back(&way_back(&office, &run, 1).await, "x").await.unwrap(), "viewer");
    assert_eq!(office.record().await, ["pause_run", "resume_run", "go_back"].map(|deed| format!("eve {deed} refused")));
}
