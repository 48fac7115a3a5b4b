//! An operator's statements during a recovery.

use super::site::{Outcome, Site, is_cheap, mail, payout, wire, work};
use crate::Go;
use saga_core::journal::Decision;
use saga_core::operator::{Answer, OperatorAction};
use saga_core::schedule::{Missed, ScheduleAction};
use saga_core::store::{ScheduleRow, ScheduleStore, ScheduleWrite};
use saga_core::time::minutes;
use saga_core::{Saga, Signal, StepCx, child, cron, join, saga, signal, sleep, step};
use saga_operator::text::recovery_steps;

#[step(no_undo, idempotent(key))]
pub async fn release(cx: &StepCx<Site>) -> Outcome {
    let run = cx.env().client().find::<payout>("receiver").await.unwrap().unwrap();
    run.send_once(cx.key(), Go).await.unwrap();
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn sender(cx: &mut Saga) -> Outcome {
    mail(cx).await?;
    sleep(cx, minutes(15)).await;
    release(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_recovery_stays_open_until_a_restored_run_has_repeated_its_signal() {
    let site = Site::new();
    let work = || work(site.builder().saga::<sender>().saga::<payout>());
    let receiver = site.client().start(payout()).key("receiver").await.unwrap().id();
    work().await;
    let run = site.client().start(sender()).await.unwrap().id();
    site.lose(async {
        work().await;
        work().await;
    })
    .await;
    assert_eq!(site.books().wires.len(), 1);
    for state in ["running", "review", "waiting"] {
        let answer = site.finish().await.to_string();
        assert!(answer.contains(&format!("oldest is run {run} ({state})")), "{answer}");
        if state == "review" {
            site.decide("restored_step", Decision::MarkNotApplied).await;
        }
        work().await;
    }
    site.client().start(sender()).key("new work does not count").await.unwrap();
    assert!(site.finish().await.is_accepted());
    assert!(site.client().inspect(receiver).await.unwrap().ended().is_some() && site.books().wires.len() == 1);
}

#[derive(serde::Serialize, serde::Deserialize, Signal)]
pub struct Close;

#[saga(version = 1, owner = "finance", allow(endless_branch))]
pub async fn impatient(cx: &mut Saga) -> Outcome {
    join!(
        cx,
        {
            sleep(cx, minutes(15)).await;
            let patience = if *is_cheap(cx).await? { 600 } else { 1 };
            let _ = signal::<Go>(cx).within(minutes(patience)).await;
            release(cx).await?;
            signal::<Close>(cx).forever().await;
            Ok(())
        },
        {
            child(cx, payout()).await?;
            Ok(())
        },
    )
    .await?;
    Ok(())
}

/// Neither an open child nor a signal for a later wait may suppress the review.
#[tokio::test(start_paused = true)]
async fn a_recovery_stays_open_while_a_timeout_may_have_been_shorter() {
    let site = Site::new();
    let work = || work(site.builder().saga_with_children::<impatient>());
    site.client().start(payout()).key("receiver").await.unwrap();
    site.client().start(impatient()).await.unwrap().send(Close).await.unwrap();
    work().await;
    site.lose(work()).await;
    assert_eq!(site.books().wires.len(), 1);
    site.books().is_cheap = true;
    work().await;
    assert!(!site.finish().await.is_accepted());
    assert_eq!(site.reviews().await[0].last.code.as_deref(), Some("restored_path"));
}

#[saga(version = 1, owner = "finance")]
pub async fn patient(cx: &mut Saga) -> Outcome {
    let _ = is_cheap(cx).await?;
    let _ = signal::<Go>(cx).within(minutes(600)).await;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_signal_that_is_resent_before_the_workers_start_saves_a_review() {
    let site = Site::new();
    let run = site.client().start(patient()).await.unwrap();
    let complete = async || {
        run.send(Go).await.unwrap();
        work(site.builder().saga::<patient>()).await;
    };
    site.lose(complete()).await;
    complete().await;
    assert!(site.reviews().await.is_empty() && site.books().wires.len() == 1);
    assert!(site.client().inspect(run.id()).await.unwrap().ended().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_review_from_before_a_loss_warns_of_a_lost_decision() {
    let site = Site::new();
    site.client().start(sender()).await.unwrap();
    for is_stale in [false, true] {
        site.lose(async {}).await;
        work(site.builder().saga::<sender>()).await;
        let warning = site.operator("anna").review_warning(&site.reviews().await[0]).await.unwrap();
        assert_eq!(warning.is_some_and(|warning| warning.contains("perhaps with a decision")), is_stale);
    }
}

#[step(irreversible, idempotent, once(payment = invoice), approval = "two")]
pub async fn pay(cx: &StepCx<Site>, invoice: u32) -> Outcome {
    cx.env().books().wires.push(invoice.to_string());
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn payment(cx: &mut Saga, invoice: u32) -> Outcome {
    pay(cx, invoice).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_retry_that_could_double_a_payment_needs_a_second_person() {
    let site = Site::new();
    site.lose(async {}).await;
    let run = site.client().start(payment(1)).await.unwrap().id();
    work(site.builder().saga::<payment>()).await;
    let Answer::Proposed { at } = site.decide("restored_once", Decision::Retry).await else { panic!("not proposed") };
    assert!(site.operator("ben").approve(run, 1, at, "checked", None).await.unwrap().is_accepted());
    work(site.builder().saga::<payment>()).await;
    assert_eq!(site.books().wires, ["1"]);
}

#[tokio::test(start_paused = true)]
async fn new_runs_of_a_trusted_saga_continue_until_the_next_loss() {
    let site = Site::new();
    site.lose(async {}).await;
    let engine = site.builder().saga::<payment>().start().await.unwrap();
    let start = async |invoice| {
        tokio::time::sleep(minutes(2)).await;
        engine.start(payment(invoice)).await.unwrap();
        tokio::time::sleep(minutes(2)).await;
    };
    start(1).await;
    let advice = recovery_steps(&site.operator("anna").recoveries().await.unwrap()[0]);
    assert!(advice[0].contains("saga recovery trust SAGA"), "{advice:?}");
    site.perform(OperatorAction::TrustClaims { saga: "payment".into() }).await;
    assert!(site.operator("anna").recoveries().await.unwrap()[0].trusted_sagas.contains("payment"));
    start(2).await;
    site.lose(async {}).await;
    start(3).await;
    assert_eq!(site.books().wires, ["2"]);
}

#[saga(version = 1, owner = "finance")]
pub async fn payroll(cx: &mut Saga) -> Outcome {
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_backfill_recovers_the_runs_that_a_restored_schedule_skips() {
    let site = Site::new();
    let (from, to) = (site.now().plus(minutes(1)), site.now().plus(minutes(3)));
    let schedule = site.client().schedule("pay roll", cron!("* * * * *", "UTC"), payroll());
    schedule.missed(Missed::RunLast).not_before(from).not_after(to).await.unwrap();
    site.lose(work(site.builder().saga::<payroll>())).await;
    assert!(site.finish().await.to_string().contains("the schedule `pay roll`"));
    let advice = recovery_steps(&site.operator("anna").recoveries().await.unwrap()[0]).concat();
    assert!(advice.contains(&format!("from {from} to {to}")) && advice.contains("-- 'pay roll'`"), "{advice}");
    assert!(advice.contains("Leave out a time that was backfilled"), "{advice}");
    let shown = serde_json::json!(site.operator("anna").recoveries().await.unwrap());
    assert_eq!(shown[0]["skippable_times"][0]["first"], from.to_string());
    work(site.builder().saga::<payroll>()).await;
    // A later recovery must not hide the first one.
    assert!(site.finish().await.is_accepted());
    site.lose(async {}).await;
    site.perform(OperatorAction::ChangeSchedule {
        name: "pay roll".into(),
        change: ScheduleAction::Backfill { from, to },
    })
    .await;
    assert!(!site.finish().await.is_accepted());
    work(site.builder().saga::<payroll>()).await;
    let wires = site.books().wires.clone();
    assert_eq!(wires.len(), 3);
    for key in wires {
        let run = site.client().inspect(key.split(':').next().unwrap().parse().unwrap()).await.unwrap();
        assert!(run.ended().is_some() && run.reviews.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_backfill_that_may_repeat_a_lost_one_waits_for_the_finish() {
    let site = Site::new();
    let time = site.now().plus(minutes(1));
    tokio::time::sleep(minutes(30)).await;
    let schedule = site.client().schedule("payroll", cron!("* * * * *", "UTC"), payroll());
    let schedule = schedule.not_after(time).await.unwrap();
    site.lose(async { schedule.backfill(time, time).await.unwrap() }).await;
    let refusal = schedule.backfill(time, time).await.unwrap_err().to_string();
    assert!(refusal.contains("finish the recovery"), "{refusal}");
    assert!(site.finish().await.is_accepted());
    schedule.backfill(time, time).await.unwrap();
    work(site.builder().saga::<payroll>()).await;
    assert_eq!(site.books().wires.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn an_unreadable_schedule_keeps_a_recovery_open() {
    let (site, name) = (Site::new(), "newer".to_owned());
    let row = ScheduleRow { name: name.clone(), saga: "payroll".into(), due: None, waits_for: None, plan: "{}".into() };
    let write = ScheduleWrite { name, expected: None, row: Some(row), starts: Vec::new(), record: None };
    site.store.write_schedule(write).await.unwrap();
    site.lose(async {}).await;
    let answer = site.finish().await.to_string();
    assert!(answer.contains("the schedule `newer` (this program cannot read it)"), "{answer}");
}

#[tokio::test(start_paused = true)]
async fn a_refused_finish_names_the_run_that_blocks_a_schedule() {
    let site = Site::new();
    site.client().schedule("payouts", cron!("* * * * *", "UTC"), payout()).await.unwrap();
    work(site.builder().saga::<payout>()).await;
    site.lose(async {}).await;
    let run = site.store.schedules_from("", 1).await.unwrap()[0].waits_for.unwrap();
    let answer = site.finish().await.to_string();
    assert!(answer.contains(&format!("`payouts` (until run {run} ends)")), "{answer}");
}
