//! A rewind rests on no undone effect and doubles none, and counts the effects of descendants like the run's own.

use super::{Failed, Go, Office, a_while, charge, done, plain, refused};
use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use saga_core::decide::Plan;
use saga_core::journal::{Action, Decision};
use saga_core::operator::{Answer, RewindPreview, Role};
use saga_core::time::{hours, seconds};
use saga_core::{
    CallNumber, Done, Engine, Found, Made, PlainFailure, RunId, Saga, StepCx, UndoCx, child, first, saga, show_state,
    signal, sleep, start_detached, step, undo,
};

#[step(compensable(undo = unwrap), idempotent(key))]
pub async fn wrap(cx: &StepCx<FakeRemote>, _slot: Done<reserve>) -> Result<u64, RemoteError> {
    cx.env().act("wrap", cx.key(), 1).await
}

pub async fn unwrap(cx: &UndoCx<FakeRemote>, _slot: Done<reserve>, _made: Made<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("unwrap", cx.undo_key(), -1).await.map(drop)
}

#[step(verifiable(check = find_handed_out), may_stay, idempotent(key))]
pub async fn hand_out(cx: &StepCx<FakeRemote>, _parcel: Done<wrap>) -> Result<u64, RemoteError> {
    cx.env().act("hand_out", cx.key(), 1).await
}

pub async fn find_handed_out(cx: &StepCx<FakeRemote>, _parcel: Done<wrap>) -> Result<Found<u64>, RemoteError> {
    cx.env().look("hand_out", cx.effect_key()).await
}

#[step(may_stay, idempotent(key))]
pub async fn remind(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("remind", cx.key(), 1).await
}

#[step(verifiable(check = find_wire), idempotent(key))]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

pub async fn find_wire(cx: &StepCx<FakeRemote>) -> Result<Found<u64>, RemoteError> {
    cx.env().look("wire", cx.effect_key()).await
}

#[derive(Debug, Clone, Copy, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum Parcel {
    Unwrapped,
    HandedOut,
    Wired,
}

#[saga(version = 1, owner = "shop")]
pub async fn parcel(cx: &mut Saga, fate: Parcel) -> Result<(), Failed> {
    show_state::<u32>(cx, 1).await;
    let slot = reserve(cx, "a box").await?;
    show_state::<u32>(cx, 2).await;
    let wrapped = wrap(cx, slot).await?;
    show_state::<u32>(cx, 3).await;
    match fate {
        Parcel::Unwrapped => undo(cx, wrapped).await?,
        Parcel::HandedOut => {
            hand_out(cx, wrapped).await?;
        }
        Parcel::Wired => {
            wire(cx).await?;
            signal::<Go>(cx).forever().await;
            undo(cx, wrapped).await?;
        }
    }
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
pub async fn deposit(cx: &mut Saga, cents: u64) -> Result<(), Failed> {
    charge(cx, cents).await?;
    remind(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn with_commission(cx: &mut Saga) -> Result<(), Failed> {
    start_detached(cx, deposit(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn agency(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, with_commission()).await.map_err(plain)
}

#[saga(version = 1, owner = "shop", allow(detached_pivot))]
pub async fn tour(cx: &mut Saga, deposits: Vec<u64>, through_an_agency: bool) -> Result<(), PlainFailure> {
    reserve(cx, "a seat").await.map_err(plain)?;
    for cents in deposits {
        child(cx, deposit(cents)).await.map_err(plain)?;
    }
    if through_an_agency {
        child(cx, agency()).await.map_err(plain)?;
    }
    signal::<Go>(cx).forever().await;
    wire(cx).await.map_err(plain)?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn prepaid(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
    child(cx, deposit(cents)).await.map_err(plain)?;
    reserve(cx, "a seat").await.map_err(plain)?;
    Err(plain("sold out"))
}

#[saga(version = 1, owner = "shop")]
pub async fn apology(cx: &mut Saga) -> Result<(), Failed> {
    remind(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", after_undo = apology())]
pub async fn seat(cx: &mut Saga) -> Result<(), Failed> {
    reserve(cx, "a seat").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn seat_in_time(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(cx, { child(cx, seat()).await.map_err(plain) }, {
        sleep(cx, hours(1)).await;
        Err(plain("too late"))
    })
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn reminded(cx: &mut Saga) -> Result<(), Failed> {
    reserve(cx, "a seat").await?;
    first!(
        cx,
        {
            sleep(cx, seconds(1)).await;
            Ok(())
        },
        {
            remind(cx).await?;
            sleep(cx, hours(1)).await;
            Ok(())
        }
    )
    .await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

async fn engine(office: &Office) -> Engine<FakeRemote> {
    let worker = office.worker().saga::<parcel>().saga::<deposit>().saga::<with_commission>().saga::<agency>();
    worker.saga::<tour>().start().await.unwrap()
}

async fn preview(office: &Office, run: RunId, step: &str) -> RewindPreview {
    a_while().await;
    let steps = office.anna().steps_to_go_back_to(run).await.unwrap();
    let (call, _): (CallNumber, _) = steps.into_iter().find(|(_, name)| name == step).unwrap();
    office.anna().way_back(run, call).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_rewind_that_would_miss_or_double_an_effect_is_refused() {
    let cases = [
        (Parcel::Unwrapped, "wrap", "has undone an earlier step since: go back to that step, `reserve`"),
        (Parcel::HandedOut, "wrap", "has consumed an earlier effect, that of `reserve`"),
        (Parcel::HandedOut, "reserve", "has consumed the effect of `reserve`, which would be there twice"),
        (Parcel::Wired, "wrap", "`wire` cannot be undone, and would be there twice"),
    ];
    for (fate, step, reason) in cases {
        let office = Office::new();
        let engine = engine(&office).await;
        let run = engine.start(parcel(fate)).await.unwrap();
        let way = preview(&office, run.run(), step).await;
        refused(office.anna().go_back(&way, "wrong data").await.unwrap(), reason);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_that_is_still_under_way_counts_as_applied() {
    let office = Office::new();
    office.remote.always("hand_out", Act::Hold);
    let engine = engine(&office).await;
    let run = engine.start(parcel(Parcel::HandedOut)).await.unwrap();
    let way = preview(&office, run.run(), "hand_out").await;
    refused(office.anna().go_back(&way, "wrong data").await.unwrap(), "consumed an earlier effect, that of `wrap`");
}

#[tokio::test(start_paused = true)]
async fn the_shown_state_follows_a_rewind() {
    let office = Office::new();
    let engine = engine(&office).await;
    let run = engine.start(parcel(Parcel::Unwrapped)).await.unwrap();
    let way = preview(&office, run.run(), "reserve").await;
    done(office.anna().pause_run(run.run(), "x").await.unwrap());
    done(office.anna().go_back(&way, "wrong data").await.unwrap());
    a_while().await;
    assert_eq!(engine.inspect(run.run()).await.unwrap().shown.unwrap().text(), "1");
}

#[tokio::test(start_paused = true)]
async fn a_rewind_does_not_repeat_the_detached_run_of_a_grandchild() {
    let office = Office::new();
    let engine = engine(&office).await;
    let run = engine.start(tour(vec![], true)).await.unwrap();
    let way = preview(&office, run.run(), "reserve").await;
    refused(office.anna().go_back(&way, "wrong data").await.unwrap(), "its child `agency` starts `deposit`");
}

#[tokio::test(start_paused = true)]
async fn the_preview_and_the_second_person_count_the_effects_of_all_children() {
    for (deposits, needs_two) in [(vec![5_000, 5_000], false), (vec![5_000, 5_001], true)] {
        let office = Office::new();
        let engine = engine(&office).await;
        let run = engine.start(tour(deposits, false)).await.unwrap();
        a_while().await;
        let way = preview(&office, run.run(), "reserve").await;
        let stays = way.plan.iter().filter(|planned| planned.plan == Plan::Keep);
        assert_eq!(stays.map(|kept| (kept.call.0, &*kept.step)).collect::<Vec<_>>(), [(2, "remind"), (1, "remind")]);
        let amounts = serde_json::to_value(&way).unwrap()["amounts"].clone();
        assert_eq!(amounts, serde_json::json!([{ "units": 10_000 + u64::from(needs_two), "currency": "EUR" }]));
        let answer = office.anna().go_back(&way, "wrong data").await.unwrap();
        assert_eq!(matches!(answer, Answer::Proposed { .. }), needs_two, "{answer}");
    }
}

#[tokio::test(start_paused = true)]
async fn abandoning_a_parent_needs_two_people_for_the_large_payment_of_its_child() {
    for (cents, needs_two) in [(5, false), (50_000, true)] {
        let office = Office::new();
        office.remote.always("unreserve", Act::Refuse);
        let engine = office.worker().saga::<prepaid>().saga::<deposit>().start().await.unwrap();
        let run = engine.start(prepaid(cents)).await.unwrap();
        let review = office.review(run.run()).await;
        let offer = review.offers.iter().find(|offer| offer.action == Action::Abandon).unwrap();
        assert_eq!(offer.two_people, needs_two);
        let ada = office.person("ada", Role::Admin);
        let answer = ada.decide(run.run(), review.review, Decision::Abandon, "given up", None).await.unwrap();
        assert_eq!(matches!(answer, Answer::Proposed { .. }), needs_two, "{answer}");
        let records = ada.run(run.run(), false).await.unwrap().deeds;
        assert!(records[0].deed.detail.contains("0 charge of run "), "{records:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_payment_that_a_rewind_could_not_undo_in_a_child_still_needs_two_people() {
    let office = Office::new();
    office.remote.always("refund", Act::Refuse);
    let (engine, ada, bob) =
        (engine(&office).await, office.person("ada", Role::Admin), office.person("bob", Role::Admin));
    let run = engine.start(tour(vec![50_000], false)).await.unwrap().run();
    let way = preview(&office, run, "deposit").await;
    let child = engine.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
    assert!(matches!(ada.go_back(&way, "wrong data").await.unwrap(), Answer::Proposed { .. }));
    done(bob.go_back(&way, "wrong data").await.unwrap());

    let review = office.review(child).await.review;
    let proposed = ada.decide(child, review, Decision::Abandon, "the bank refuses", None).await.unwrap();
    let Answer::Proposed { at } = proposed else { panic!("{proposed}") };
    done(bob.approve(child, review, at, "agreed", None).await.unwrap());

    // To mark the child as undone would let the rewind go on, and charge again.
    let offers = office.review(run).await.offers;
    for action in [Action::MarkUndone, Action::Abandon] {
        assert!(offers.iter().any(|offer| offer.action == action && offer.two_people), "{action:?} in {offers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_saga_after_an_undo_keeps_a_child_out_of_neither_a_race_nor_a_rewind() {
    let office = Office::new();
    let engine = office.worker().saga::<seat_in_time>().saga::<seat>().saga::<apology>().start().await.unwrap();
    let run = engine.start(seat_in_time()).await.unwrap();
    let way = preview(&office, run.run(), "seat").await;
    done(office.anna().go_back(&way, "the wrong seat").await.unwrap());
    a_while().await;
    assert_eq!((office.remote.made("reserve"), office.remote.count("remind")), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn the_preview_lists_what_a_lost_branch_has_left() {
    let office = Office::new();
    let engine = office.worker().saga::<reminded>().start().await.unwrap();
    let run = engine.start(reminded()).await.unwrap();
    let way = preview(&office, run.run(), "reserve").await;
    let plan: Vec<_> = way.plan.iter().map(|planned| (&*planned.step, planned.plan)).collect();
    assert_eq!(plan, [("reserve", Plan::Undo), ("remind", Plan::Keep)]);
}
