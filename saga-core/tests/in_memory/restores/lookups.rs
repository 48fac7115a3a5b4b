//! Orders whose requests are repeated after a restore. Their checks answer what a person would be asked.

use super::site::{Outcome, Site, work};
use saga_core::decide::State;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::{hours, seconds};
use saga_core::{
    CheckResult, Defaults, EngineBuilder, Handle, PlainFailure, Saga, Signal, StepCx, UndoCx, all, child,
    continue_as_new, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, Signal)]
pub struct Verdict(bool);

/// Records an effect, unless the service has its key.
fn apply(site: &Site, effect: String) -> Outcome {
    let mut books = site.books();
    if !books.wires.contains(&effect) {
        books.wires.push(effect);
    }
    Ok(())
}

fn count(site: &Site, suffix: &str) -> usize {
    site.books().wires.iter().filter(|effect| effect.ends_with(suffix)).count()
}

async fn void(cx: &UndoCx<Site>) -> Outcome {
    if cx.env().books().are_undos_failing {
        return Err(PlainFailure::transient("busy"));
    }
    apply(cx.env(), format!("{} voided", cx.effect_key()))
}

async fn find(cx: &StepCx<Site>) -> Outcome<CheckResult<()>> {
    let stands = count(cx.env(), cx.key()) == 1 && count(cx.env(), &format!("{} voided", cx.key())) == 0;
    Ok(if stands { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

fn apply_unless_voided(cx: &StepCx<Site>) -> Outcome {
    if count(cx.env(), &format!("{} voided", cx.key())) == 1 {
        return Err(PlainFailure::refused("this key was cancelled"));
    }
    apply(cx.env(), cx.key().to_owned())
}

#[step(compensable(undo = void), verifiable(check = find, detects_undo), idempotent(key))]
pub async fn hold(cx: &StepCx<Site>) -> Outcome {
    apply_unless_voided(cx)
}

#[step(compensable(undo = void), verifiable(check = find, detects_undo), idempotent(key))]
pub async fn label(cx: &StepCx<Site>) -> Outcome {
    if cx.env().books().is_down {
        return Err(PlainFailure::refused("no labels today"));
    }
    apply_unless_voided(cx)
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
pub async fn capture(cx: &StepCx<Site>) -> Outcome {
    apply(cx.env(), cx.key().to_owned())
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
pub async fn dispatch(cx: &StepCx<Site>, is_heavy: bool) -> Outcome {
    if is_heavy {
        return Err(PlainFailure::refused("no van"));
    }
    apply(cx.env(), cx.key().to_owned())
}

#[step(irreversible, retriable, idempotent(key))]
pub async fn refund(cx: &StepCx<Site>) -> Outcome {
    apply(cx.env(), cx.key().to_owned())
}

#[step(no_undo, retriable, idempotent(key))]
pub async fn thank(cx: &StepCx<Site>) -> Outcome {
    apply(cx.env(), cx.key().to_owned())
}

#[saga(version = 1, owner = "warehouse")]
pub async fn parcel(cx: &mut Saga, is_heavy: bool) -> Outcome {
    label(cx).await?;
    dispatch(cx, is_heavy).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn basket(cx: &mut Saga, parcels: Vec<bool>) -> Outcome {
    hold(cx).await?;
    let Some(Verdict(true)) = signal::<Verdict>(cx).within(hours(24)).await else {
        return Err(PlainFailure::refused("fraud"));
    };
    capture(cx).await?;
    all!(cx, is_heavy in parcels => {
        if child(cx, parcel(is_heavy)).await.is_err() {
            refund(cx).await?;
        }
        Ok::<(), PlainFailure>(())
    })
    .await?;
    thank(cx).await?;
    Ok(())
}

#[step(irreversible, verifiable(check = find, detects_undo), idempotent)]
pub async fn send_van(_cx: &StepCx<Site>) -> Outcome {
    Err(PlainFailure::refused("no van"))
}

/// Starts with its pivot, so no earlier check can show that a run is new.
#[saga(version = 1, owner = "warehouse")]
pub async fn pickup(cx: &mut Saga) -> Outcome {
    send_van(cx).await?;
    thank(cx).await?;
    Ok(())
}

fn builder(site: &Site) -> EngineBuilder<Site> {
    site.builder().defaults(Defaults::V1).saga_with_children::<basket>().saga::<pickup>()
}

/// Returns a site whose store has the key policy of the defaults.
async fn open_site() -> Site {
    let site = Site::new();
    work(builder(&site)).await;
    site
}

async fn place(site: &Site, key: &str) -> Handle<basket> {
    let run = site.client().start(basket(vec![false, true])).key(key).await.unwrap();
    work(builder(site)).await;
    run
}

async fn order(site: &Site, key: &str, passes: bool) -> State {
    let run = place(site, key).await;
    // A repeated order whose hold was voided has ended already.
    drop(run.send(Verdict(passes)).await);
    work(builder(site)).await;
    run.status().await.unwrap().state
}

async fn trust(site: &Site) {
    site.perform(OperatorAction::TrustClaims { saga: "basket".into() }).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_order_needs_no_person() {
    let site = open_site().await;
    site.lose(async {}).await;
    assert_eq!(order(&site, "honest", true).await, State::Completed);
    assert_eq!(order(&site, "fraud", false).await, State::Refused);
    assert_eq!([":capture", ":dispatch", ":refund"].map(|step| count(&site, step)), [1, 1, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_refused_pivot_needs_no_person_if_its_check_declares_detects_undo() {
    let site = open_site().await;
    site.lose(async {}).await;
    let run = site.client().start(pickup()).key("piano").await.unwrap();
    work(builder(&site)).await;
    assert_eq!(run.status().await.unwrap().state, State::Refused);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_order_needs_no_person_and_has_no_new_effect() {
    for (passes, end) in [(true, State::Completed), (false, State::Refused)] {
        let site = open_site().await;
        order(&site, "earlier", true).await;
        site.lose(async { assert_eq!(order(&site, "lost", passes).await, end) }).await;
        let effects = site.books().wires.clone();
        trust(&site).await;
        assert_eq!(order(&site, "lost", passes).await, end, "{:?}", site.reviews().await);
        assert_eq!(site.books().wires, effects);
        assert!(site.finish().await.is_accepted());
    }
}

#[tokio::test(start_paused = true)]
async fn a_repeated_cancel_needs_a_person_only_if_the_hold_stands() {
    for (was_cancelled, reviews) in [(true, &[][..]), (false, &["restored_stop"])] {
        let site = open_site().await;
        let run = place(&site, "open").await;
        let cancel = async || {
            run.cancel("customer", "too slow").await.map(drop).unwrap();
            work(builder(&site)).await;
        };
        site.lose(async {
            if was_cancelled {
                cancel().await;
            }
        })
        .await;
        cancel().await;
        assert_eq!(site.review_codes().await, reviews);
    }
}

#[tokio::test(start_paused = true)]
async fn another_verdict_than_the_lost_one_reaches_a_person_despite_the_trust() {
    let site = open_site().await;
    order(&site, "earlier", true).await;
    site.lose(async { assert_eq!(order(&site, "lost", true).await, State::Completed) }).await;
    trust(&site).await;
    assert_eq!(order(&site, "lost", false).await, State::Review);
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[tokio::test(start_paused = true)]
async fn a_parcel_that_was_refunded_and_ships_now_reaches_a_person() {
    let site = open_site().await;
    order(&site, "earlier", true).await;
    site.books().is_down = true;
    site.lose(async { assert_eq!(order(&site, "lost", true).await, State::Completed) }).await;
    site.books().is_down = false;
    trust(&site).await;
    order(&site, "lost", true).await;
    assert_eq!(site.review_codes().await, ["restored_path"]);
}

#[tokio::test(start_paused = true)]
async fn a_parcel_that_was_being_undone_in_the_backup_needs_no_person() {
    let site = open_site().await;
    let run = place(&site, "open").await;
    site.books().are_undos_failing = true;
    run.send(Verdict(true)).await.unwrap();
    let engine = builder(&site).start().await.unwrap();
    tokio::time::sleep(seconds(5)).await;
    assert!(engine.stop(seconds(5)).await);
    assert_eq!([":dispatch", ":refund"].map(|step| count(&site, step)), [1, 0]);

    site.books().are_undos_failing = false;
    site.lose(work(builder(&site))).await;
    trust(&site).await;
    work(builder(&site)).await;
    assert_eq!(run.status().await.unwrap().state, State::Completed, "{:?}", site.reviews().await);
    assert_eq!(count(&site, ":refund"), 1);
}

#[saga(version = 1, owner = "shop")]
pub async fn subscription(cx: &mut Saga, is_trial: bool) -> Outcome {
    if is_trial {
        sleep(cx, seconds(1)).await;
        return continue_as_new(cx, subscription(false)).await;
    }
    capture(cx).await?;
    if child(cx, parcel(true)).await.is_err() {
        refund(cx).await?;
    }
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_parcel_of_a_later_turn_that_was_being_undone_needs_no_person() {
    let site = Site::new();
    let builder = || site.builder().defaults(Defaults::V1).saga_with_children::<subscription>();
    site.books().are_undos_failing = true;
    let engine = builder().start().await.unwrap();
    let run = site.client().start(subscription(true)).await.unwrap();
    tokio::time::sleep(seconds(10)).await;
    assert!(engine.stop(seconds(5)).await);
    assert_eq!([":label", ":refund"].map(|step| count(&site, step)), [1, 0]);

    site.books().are_undos_failing = false;
    site.lose(work(builder())).await;
    site.perform(OperatorAction::TrustClaims { saga: "subscription".into() }).await;
    work(builder()).await;
    assert_eq!(site.review_codes().await, [""; 0]);
    assert_eq!(run.status().await.unwrap().state, State::Completed);
    assert_eq!(count(&site, ":refund"), 1);
}

#[tokio::test(start_paused = true)]
async fn without_the_trust_a_repeated_order_asks_once() {
    let site = open_site().await;
    site.lose(async { assert_eq!(order(&site, "lost", true).await, State::Completed) }).await;
    assert_eq!(order(&site, "lost", true).await, State::Review);
    site.decide("restored_path", Decision::Retry).await;
    let run = place(&site, "lost").await;
    assert_eq!(run.status().await.unwrap().state, State::Completed);
}
