//! A person is told of each run that may have doubled an effect before its worker knew of the loss.

use super::late::{bargain, journey, lose_a_low_price, order};
use super::operators::{pay, payment};
use super::site::{Outcome, Site, book, is_cheap, mail, payout, wire, work};
use super::unaware::{chatter, lose_and_die, lose_unseen};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::OperatorAction;
use saga_core::time::{days, minutes, seconds};
use saga_core::{PlainFailure, Saga, StepCx, child, continue_as_new, saga, signal, sleep, step};

async fn unguarded_sagas(site: &Site) -> Vec<String> {
    site.operator("anna").unguarded_runs().await.unwrap().into_iter().map(|run| run.saga).collect()
}

async fn force_finish(site: &Site, compared: u64) -> Result<(), String> {
    let finish = OperatorAction::FinishRecovery { force: true, compared };
    site.operator("anna").perform(&finish, "checked").await.unwrap().map(drop).map_err(|refusal| refusal.to_string())
}

#[saga(version = 1, owner = "finance")]
pub async fn advance(cx: &mut Saga) -> Outcome {
    wire(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn instalments(cx: &mut Saga, is_first: bool) -> Outcome {
    if is_first {
        signal::<Go>(cx).forever().await;
        return continue_as_new(cx, instalments(false)).await;
    }
    wire(cx).await?;
    child(cx, advance()).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_open_run_reviews_a_step_that_it_sent_before_a_late_recovery() {
    let site = Site::new();
    let work = || work(site.builder().saga::<advance>());
    let run = site.client().start(advance()).await.unwrap();
    site.lose_unnoticed(work(), work()).await;
    work().await;
    assert!(site.books().wires.len() == 2 && site.reviews().await[0].last.message.contains("`wire`"));
    assert!(site.decide("restored_twice", Decision::Retry).await.is_accepted());
    run.send(Go).await.unwrap();
    work().await;
    assert!(site.client().inspect(run.id()).await.unwrap().ended().is_some());
    assert!(site.books().wires.len() == 2 && site.finish().await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_and_its_child_review_the_steps_of_an_unaware_worker() {
    let site = Site::new();
    let run = site.client().start(instalments(true)).await.unwrap();
    let builder = || site.builder().saga_with_children::<instalments>();
    lose_and_die(&site, builder, async || assert!(run.send(Go).await.is_ok())).await;
    assert_eq!(site.books().wires.len(), 4);
    assert_eq!(site.review_codes().await, ["restored_twice"; 2]);
    assert_eq!(unguarded_sagas(&site).await, ["instalments"]);
}

#[step(no_undo, idempotent(key, remembered = "1d"))]
pub async fn invoice(cx: &StepCx<Site>) -> Outcome {
    cx.env().books().wires.push(cx.key().to_owned());
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn subscription(cx: &mut Saga) -> Outcome {
    invoice(cx).await?;
    book(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_idempotent_step_is_reviewed_only_if_its_key_may_have_expired() {
    for (outage, codes) in [(minutes(1), &[][..]), (days(2), &["restored_twice"])] {
        let site = Site::new();
        let work = || work(site.builder().saga::<subscription>());
        site.client().start(subscription()).await.unwrap();
        site.lose_unnoticed(tokio::time::sleep(outage), work()).await;
        work().await;
        assert_eq!(site.review_codes().await, codes);
    }
}

#[step(no_undo, idempotent)]
pub async fn set_discount(_cx: &StepCx<Site>, _is_cheap: bool) -> Outcome {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn repricing(cx: &mut Saga) -> Outcome {
    let discount = *is_cheap(cx).await?;
    set_discount(cx, discount).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_without_a_key_is_reviewed_if_it_may_have_had_other_values() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<repricing>()).await;
    site.client().start(repricing()).await.unwrap();
    lose_a_low_price(&site, work).await;
    work().await;
    assert_eq!(site.review_codes().await, ["restored_twice"]);
}

#[tokio::test(start_paused = true)]
async fn a_run_that_was_undone_before_the_recovery_blocks_even_a_forced_finish() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<order>()).await;
    site.client().start(order()).await.unwrap();
    work().await;
    let run = site.client().start(order()).await.unwrap().id();
    lose_a_low_price(&site, work).await;
    site.client().start(order()).await.unwrap();
    work().await;
    for count in [0, 2] {
        let refusal = force_finish(&site, count).await.unwrap_err();
        assert!(refusal.contains(&run.to_string()) && refusal.contains("`--compared 1`"), "{refusal}");
    }
    force_finish(&site, 1).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_child_that_completed_before_the_recovery_stays_listed_after_its_release_or_recall() {
    for is_recalled in [false, true] {
        let site = Site::new();
        let work = || work(site.builder().saga_with_children::<journey>());
        let run = site.client().start(journey()).await.unwrap();
        site.lose_unnoticed(work(), work()).await;
        assert_eq!(unguarded_sagas(&site).await, ["booking"]);
        run.send(Go).await.unwrap();
        work().await;
        assert!(site.decide("restored_path", Decision::Retry).await.is_accepted());
        work().await;
        let decision = if is_recalled { Decision::Compensate } else { Decision::Retry };
        assert!(site.decide("restored_undo", decision).await.is_accepted());
        work().await;
        assert!(site.client().inspect(run.id()).await.unwrap().ended().is_some());
        assert_eq!(unguarded_sagas(&site).await, ["booking"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_run_is_listed_if_an_unaware_worker_took_its_claim() {
    let site = Site::new();
    let start = async || drop(site.client().start(payment(7)).await.unwrap());
    lose_and_die(&site, || site.builder().saga::<payment>(), start).await;
    assert_eq!(site.books().wires, ["7", "7"]);
    assert_eq!(unguarded_sagas(&site).await, ["payment"]);
}

#[tokio::test(start_paused = true)]
async fn an_immediate_finish_waits_for_the_unaware_workers() {
    let site = Site::new();
    let run = site.client().start(payout()).await.unwrap();
    let _engine = lose_unseen(&site, async {}, site.builder().saga::<payout>()).await;
    let send = async {
        tokio::time::sleep(seconds(1)).await;
        run.send(Go).await.unwrap();
    };
    let (finished, ()) = tokio::join!(force_finish(&site, 0), send);
    assert!(finished.unwrap_err().contains(&run.id().to_string()));
}

#[tokio::test(start_paused = true)]
async fn a_forced_finish_wakes_the_changed_runs() {
    let site = Site::new();
    let work = async || work(site.builder().saga::<bargain>()).await;
    site.client().start(bargain()).await.unwrap();
    lose_a_low_price(&site, work).await;
    force_finish(&site, 0).await.unwrap();
    work().await;
    assert_eq!(site.reviews().await.len(), 1);
}

#[saga(version = 1, owner = "finance")]
pub async fn prepayment(cx: &mut Saga) -> Outcome {
    pay(cx, 7).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_open_run_is_listed_if_it_took_a_claim_at_its_start() {
    let site = Site::new();
    let work = || work(site.builder().saga::<prepayment>());
    let start = async || {
        site.client().start(prepayment()).await.unwrap();
        work().await;
    };
    site.lose_unnoticed(start(), start()).await;
    work().await;
    assert_eq!(site.books().wires, ["7", "7"]);
    assert_eq!(unguarded_sagas(&site).await, ["prepayment"]);
}

#[saga(version = 1, owner = "finance")]
pub async fn remittance(cx: &mut Saga) -> Outcome {
    wire(cx).await?;
    sleep(cx, minutes(5)).await;
    mail(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_review_from_before_a_wider_recovery_dismisses_no_other_step() {
    let site = Site::new();
    let work = || work(site.builder().saga::<remittance>());
    site.client().start(remittance()).await.unwrap();
    let (since, too_late) = (site.reset_after(work()).await, site.now().plus(minutes(1)));
    work().await;
    for since in [too_late, since] {
        site.perform(OperatorAction::StartRecovery { since }).await;
        work().await;
    }
    for (names_wire, decision) in [(false, Decision::Retry), (true, Decision::Compensate)] {
        assert_eq!(site.reviews().await[0].last.message.contains("`wire`"), names_wire);
        assert!(site.decide("restored_twice", decision).await.is_accepted());
        work().await;
    }
    assert_eq!(site.reviews().await.len(), 0);
}

#[step(no_undo, not_idempotent, unknown = review)]
pub async fn fax(_cx: &StepCx<Site>) -> Outcome {
    Err(PlainFailure::unknown("no answer"))
}

#[saga(version = 1, owner = "finance")]
pub async fn faxed_payout(cx: &mut Saga) -> Outcome {
    wire(cx).await?;
    fax(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_is_listed_if_a_pause_or_a_review_or_an_abandon_hides_its_requests() {
    let site = Site::new();
    let work = || work(site.builder().saga::<faxed_payout>().saga::<advance>());
    let run = site.client().start(advance()).await.unwrap().id();
    tokio::time::sleep(seconds(1)).await;
    let faxed = site.client().start(faxed_payout()).await.unwrap().id();
    site.lose_unnoticed(work(), work()).await;
    site.perform(OperatorAction::PauseRun { run }).await;
    work().await;
    assert_eq!(unguarded_sagas(&site).await, ["faxed_payout", "advance"]);
    assert!(site.operator("anna").decide(faxed, 1, Decision::Abandon, "checked", None).await.unwrap().is_accepted());
    site.perform(OperatorAction::ResumeRun { run }).await;
    work().await;
    assert_eq!(unguarded_sagas(&site).await, ["faxed_payout"]);
    assert_eq!(site.review_codes().await, ["restored_twice"]);
}

#[tokio::test(start_paused = true)]
async fn a_second_recovery_remembers_the_runs_that_an_unaware_worker_started() {
    let site = Site::new();
    let builder = || site.builder().saga_with_children::<instalments>();
    let run = site.client().start(instalments(true)).await.unwrap();
    let engine = lose_unseen(&site, async {}, builder()).await;
    run.send(Go).await.unwrap();
    tokio::time::sleep(seconds(2)).await;
    drop(engine);
    force_finish(&site, 1).await.unwrap();
    site.lose(tokio::time::sleep(minutes(1))).await;
    work(builder().saga::<chatter>()).await;
    assert_eq!(site.review_codes().await, ["restored_twice"; 2]);
}

#[tokio::test(start_paused = true)]
async fn a_purge_keeps_an_unguarded_run_until_the_finish() {
    let site = Site::new();
    let work = || work(site.builder().saga::<order>());
    let purge = async || site.operator("anna").purge(seconds(1), "retention").await.unwrap().unwrap();
    let older = site.client().start(order()).await.unwrap().id();
    work().await;
    let run = site.client().start(order()).await.unwrap().id();
    site.lose_unnoticed(work(), work()).await;
    assert_eq!(purge().await, [older]);
    force_finish(&site, 1).await.unwrap();
    assert_eq!(purge().await, [run]);
}

#[saga(version = 1, owner = "travel", exclusive(room))]
pub async fn occupancy(cx: &mut Saga, room: u32) -> Outcome {
    let _ = room;
    book(cx).await?;
    signal::<Go>(cx).within(days(1)).await.ok_or(PlainFailure::refused("no guest"))?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_without_a_key_is_reviewed_under_an_exclusive_key() {
    let site = Site::new();
    let work = || work(site.builder().saga::<occupancy>());
    site.client().start(occupancy(7)).await.unwrap();
    site.lose_unnoticed(work(), work()).await;
    work().await;
    assert_eq!(site.review_codes().await, ["restored_twice"]);
}
