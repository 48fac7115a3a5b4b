//! The safety of rewinds: they never rely on an undone effect or double one, and they account for the effects of
//! descendants.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, charge, let_workers_run, to_refusal};
use saga_core::decide::Plan;
use saga_core::journal::{Action, Decision};
use saga_core::operator::{Answer, RewindPreview, Role};
use saga_core::time::{hours, seconds};
use saga_core::{
    CallNumber, CheckResult, Done, Engine, PlainFailure, RunId, Saga, StepCx, StepOutput, UndoCx, child, first,
    publish_state, saga, signal, sleep, start_detached, step, undo,
};

#[step(compensable(undo = unwrap), idempotent(key))]
pub async fn wrap(cx: &StepCx<FakeRemote>, _slot: Done<reserve>) -> Result<u64, RemoteError> {
    cx.env().act("wrap", cx.key(), 1).await
}

pub async fn unwrap(
    cx: &UndoCx<FakeRemote>,
    _slot: Done<reserve>,
    _made: StepOutput<'_, u64>,
) -> Result<(), RemoteError> {
    cx.env().act("unwrap", cx.undo_key(), -1).await.map(drop)
}

#[step(verifiable(check = find_handed_out), no_undo, idempotent(key))]
pub async fn hand_out(cx: &StepCx<FakeRemote>, _parcel: Done<wrap>) -> Result<u64, RemoteError> {
    cx.env().act("hand_out", cx.key(), 1).await
}

pub async fn find_handed_out(cx: &StepCx<FakeRemote>, _parcel: Done<wrap>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("hand_out", cx.effect_key()).await
}

#[step(no_undo, idempotent(key))]
pub async fn remind(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("remind", cx.key(), 1).await
}

#[step(verifiable(check = find_wire), idempotent(key))]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

pub async fn find_wire(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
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
    publish_state::<u32>(cx, 1).await;
    let slot = reserve(cx, "a box").await?;
    publish_state::<u32>(cx, 2).await;
    let wrapped = wrap(cx, slot).await?;
    publish_state::<u32>(cx, 3).await;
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
    child(cx, with_commission()).await.map_err(to_refusal)
}

#[saga(version = 1, owner = "shop", allow(detached_pivot))]
pub async fn tour(cx: &mut Saga, deposits: Vec<u64>, through_an_agency: bool) -> Result<(), PlainFailure> {
    reserve(cx, "a seat").await.map_err(to_refusal)?;
    for cents in deposits {
        child(cx, deposit(cents)).await.map_err(to_refusal)?;
    }
    if through_an_agency {
        child(cx, agency()).await.map_err(to_refusal)?;
    }
    signal::<Go>(cx).forever().await;
    wire(cx).await.map_err(to_refusal)?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn prepaid(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
    child(cx, deposit(cents)).await.map_err(to_refusal)?;
    reserve(cx, "a seat").await.map_err(to_refusal)?;
    Err(to_refusal("sold out"))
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
    first!(cx, { child(cx, seat()).await.map_err(to_refusal) }, {
        sleep(cx, hours(1)).await;
        Err(to_refusal("too late"))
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

async fn engine(harness: &Harness) -> Engine<FakeRemote> {
    let worker = harness.worker().saga::<parcel>().saga::<deposit>().saga::<with_commission>().saga::<agency>();
    worker.saga::<tour>().start().await.unwrap()
}

async fn preview(harness: &Harness, run: RunId, step: &str) -> RewindPreview {
    let_workers_run().await;
    let steps = harness.anna().rewind_targets(run).await.unwrap();
    let (call, _): (CallNumber, _) = steps.into_iter().find(|(_, name)| name == step).unwrap();
    harness.anna().preview_rewind(run, call).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_rewind_that_would_miss_or_double_an_effect_is_refused() {
    let cases = [
        (Parcel::Unwrapped, "wrap", "has undone an earlier step since: rewind to that step, `reserve`"),
        (Parcel::HandedOut, "wrap", "has consumed the earlier effect of `reserve`"),
        (Parcel::HandedOut, "reserve", "has consumed the effect of `reserve`, which would be duplicated"),
        (Parcel::Wired, "wrap", "`wire` cannot be undone, so it would be duplicated"),
    ];
    for (fate, step, reason) in cases {
        let harness = Harness::new();
        let engine = engine(&harness).await;
        let run = engine.start(parcel(fate)).await.unwrap();
        let rewind = preview(&harness, run.id(), step).await;
        assert_refused(harness.anna().rewind(&rewind, "wrong data").await.unwrap(), reason);
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_in_flight_counts_as_applied() {
    let harness = Harness::new();
    harness.remote.always("hand_out", Act::Hold);
    let engine = engine(&harness).await;
    let run = engine.start(parcel(Parcel::HandedOut)).await.unwrap();
    let rewind = preview(&harness, run.id(), "hand_out").await;
    assert_refused(
        harness.anna().rewind(&rewind, "wrong data").await.unwrap(),
        "consumed the earlier effect of `wrap`",
    );
}

#[tokio::test(start_paused = true)]
async fn the_published_state_follows_a_rewind() {
    let harness = Harness::new();
    let engine = engine(&harness).await;
    let run = engine.start(parcel(Parcel::Unwrapped)).await.unwrap();
    let rewind = preview(&harness, run.id(), "reserve").await;
    assert_done(harness.anna().pause_run(run.id(), "x").await.unwrap());
    assert_done(harness.anna().rewind(&rewind, "wrong data").await.unwrap());
    let_workers_run().await;
    assert_eq!(engine.inspect(run.id()).await.unwrap().shown.unwrap().text(), "1");
}

#[tokio::test(start_paused = true)]
async fn a_rewind_does_not_repeat_the_detached_run_of_a_grandchild() {
    let harness = Harness::new();
    let engine = engine(&harness).await;
    let run = engine.start(tour(vec![], true)).await.unwrap();
    let rewind = preview(&harness, run.id(), "reserve").await;
    assert_refused(harness.anna().rewind(&rewind, "wrong data").await.unwrap(), "its child `agency` starts `deposit`");
}

#[tokio::test(start_paused = true)]
async fn the_preview_and_approval_threshold_include_all_children() {
    for (deposits, needs_two) in [(vec![5_000, 5_000], false), (vec![5_000, 5_001], true)] {
        let harness = Harness::new();
        let engine = engine(&harness).await;
        let run = engine.start(tour(deposits, false)).await.unwrap();
        let_workers_run().await;
        let rewind = preview(&harness, run.id(), "reserve").await;
        let stays = rewind.plan.iter().filter(|planned| planned.plan == Plan::Keep);
        assert_eq!(stays.map(|kept| (kept.call.0, &*kept.step)).collect::<Vec<_>>(), [(2, "remind"), (1, "remind")]);
        let amounts = serde_json::to_value(&rewind).unwrap()["amounts"].clone();
        assert_eq!(amounts, serde_json::json!([{ "units": 10_000 + u64::from(needs_two), "currency": "EUR" }]));
        let answer = harness.anna().rewind(&rewind, "wrong data").await.unwrap();
        assert_eq!(matches!(answer, Answer::Proposed { .. }), needs_two, "{answer}");
    }
}

#[tokio::test(start_paused = true)]
async fn abandoning_a_parent_of_a_large_payment_needs_two_people() {
    for (cents, needs_two) in [(5, false), (50_000, true)] {
        let harness = Harness::new();
        harness.remote.always("unreserve", Act::Refuse);
        let engine = harness.worker().saga::<prepaid>().saga::<deposit>().start().await.unwrap();
        let run = engine.start(prepaid(cents)).await.unwrap();
        let review = harness.review(run.id()).await;
        let offer = review.offers.iter().find(|offer| offer.action == Action::Abandon).unwrap();
        assert_eq!(offer.two_people, needs_two);
        let ada = harness.person("ada", Role::Admin);
        let answer = ada.decide(run.id(), review.review, Decision::Abandon, "given up", None).await.unwrap();
        assert_eq!(matches!(answer, Answer::Proposed { .. }), needs_two, "{answer}");
        let records = ada.run(run.id(), false).await.unwrap().deeds;
        assert!(records[0].deed.detail.contains("0 charge of run "), "{records:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_childs_large_payment_still_needs_two_people_after_a_failed_undo() {
    let harness = Harness::new();
    harness.remote.always("refund", Act::Refuse);
    let (engine, ada, bob) =
        (engine(&harness).await, harness.person("ada", Role::Admin), harness.person("bob", Role::Admin));
    let run = engine.start(tour(vec![50_000], false)).await.unwrap().id();
    let rewind = preview(&harness, run, "deposit").await;
    let child = engine.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
    assert!(matches!(ada.rewind(&rewind, "wrong data").await.unwrap(), Answer::Proposed { .. }));
    assert_done(bob.rewind(&rewind, "wrong data").await.unwrap());

    let review = harness.review(child).await.review;
    let proposed = ada.decide(child, review, Decision::Abandon, "the bank refuses", None).await.unwrap();
    let Answer::Proposed { at } = proposed else { panic!("{proposed}") };
    assert_done(bob.approve(child, review, at, "agreed", None).await.unwrap());

    // Marking the child as undone would let the rewind continue and charge again.
    let offers = harness.review(run).await.offers;
    for action in [Action::MarkUndone, Action::Abandon] {
        assert!(offers.iter().any(|offer| offer.action == action && offer.two_people), "{action:?} in {offers:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_child_with_after_undo_can_race_and_be_rewound() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<seat_in_time>().saga::<seat>().saga::<apology>().start().await.unwrap();
    let run = engine.start(seat_in_time()).await.unwrap();
    let rewind = preview(&harness, run.id(), "seat").await;
    assert_done(harness.anna().rewind(&rewind, "the wrong seat").await.unwrap());
    let_workers_run().await;
    assert_eq!((harness.remote.made("reserve"), harness.remote.count("remind")), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn the_preview_lists_the_remaining_effects_of_a_losing_branch() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<reminded>().start().await.unwrap();
    let run = engine.start(reminded()).await.unwrap();
    let rewind = preview(&harness, run.id(), "reserve").await;
    let plan: Vec<_> = rewind.plan.iter().map(|planned| (&*planned.step, planned.plan)).collect();
    assert_eq!(plan, [("reserve", Plan::Undo), ("remind", Plan::Keep)]);
}
