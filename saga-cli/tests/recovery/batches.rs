//! Previews, marks and approvals in bulk.

use super::*;
use saga_core::Payload;
use saga_core::operator::ItemOutcome;
use saga_core::store::{ListedState, RunQuery};
use saga_faults::Act;

#[tokio::test(start_paused = true)]
async fn a_preview_accounts_for_every_run_and_counts_each_amount_once() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("hold", &[Act::LoseRequest; 2]);
    bank.script("transfer", &[Act::LoseRequest; 2]);
    start_payouts(engine, &[100, 250]).await;
    engine.start(rental()).await.unwrap();
    engine.start(deposit(70)).await.unwrap();
    for (operation, included, total, reason, count) in [
        (BatchOperation::Cancel, 3, "5.70 USD", "irreversible", 2),
        (BatchOperation::MarkNotApplied, 2, "3.50 EUR", "no open review", 3),
        (BatchOperation::Retry, 2, "5.70 USD", "`transfer` does not offer retry", 2),
    ] {
        let seen = preview(anna, operation).await;
        assert_eq!((seen.items.len(), seen.skipped_runs(), skipped(&seen, reason)), (included, 5 - included, count));
        assert_eq!(Vec::from_iter(seen.totals.iter().map(ToString::to_string)), [total]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_batch_marks_nothing_while_a_request_may_arrive() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("post", &[Act::LoseRequest]);
    let run = engine.start(letter(false, false)).await.unwrap().id();
    let mut early = preview(anna, BatchOperation::MarkAndRestart).await;
    assert_eq!(skipped(&early, "try again 3600 s after"), 1);
    early.items.push((run, Some(1)));
    assert_eq!(carry_out(anna, &early).await.refused, 1);
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    carry_out(anna, &preview(anna, BatchOperation::MarkAndRestart).await).await;
    assert_eq!(bank.made("post"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_batch_marks_undos_and_steps_without_a_result() {
    let outage = Outage::new().await;
    let Outage { bank, engine, anna, .. } = &outage;
    ["post", "transfer"].into_iter().for_each(|step| bank.always(step, Act::LoseReply));
    ["book", "void"].into_iter().for_each(|step| bank.always(step, Act::Refuse));
    start_payouts(engine, &[1]).await;
    let posted = engine.start(letter(false, false)).await.unwrap().id();
    let undone = engine.start(rental()).await.unwrap().id();
    let seen = preview(anna, BatchOperation::MarkApplied).await;
    assert_eq!(skipped(&seen, "has a result"), 1);
    carry_out(anna, &seen).await;
    carry_out(anna, &preview(anna, BatchOperation::MarkUndone).await).await;
    assert_eq!([outage.state(posted).await, outage.state(undone).await], [State::Completed, State::Refused]);
}

#[tokio::test(start_paused = true)]
async fn a_batch_approves_only_the_previewed_proposals_of_others() {
    let outage = Outage::new().await;
    let Outage { bank, engine, anna, bert } = &outage;
    bank.always("transfer", Act::LoseRequest);
    let runs = start_payouts(engine, &[200_000; 3]).await;
    let propose = async |run, decision| {
        outage.perform(OperatorAction::Withdraw { run, review: 1, seen_proposal: None }).await;
        assert_eq!(outage.perform(OperatorAction::Decide { run, review: 1, decision, seen: None }).await, "");
    };
    carry_out(anna, &preview(anna, BatchOperation::MarkAndRestart).await).await;
    propose(runs[0], Decision::MarkApplied { output: Payload::from_bytes(*b"7") }).await;
    let approve = BatchOperation::Approve { proposed_until: anna.client().now().await.unwrap() };
    let seen = preview(bert, approve.clone()).await;
    assert_eq!(seen.included[0].description, "payout: `transfer`, mark not applied, proposed by anna: the statement");
    assert_eq!(skipped(&preview(anna, approve).await, "you proposed it"), 2);
    assert_eq!(carry_out(anna, &seen).await.done, 0);
    propose(runs[1], Decision::Abandon).await;
    carry_out(bert, &seen).await;
    for (run, state) in runs.iter().zip([State::Review, State::Review, State::Refused]) {
        assert_eq!(outage.state(*run).await, state);
    }
    assert_eq!(bank.count("transfer"), 3);
}

#[tokio::test(start_paused = true)]
async fn the_outcomes_show_which_retries_have_failed_again() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("hold", &[Act::Busy; 4]);
    for cents in 0..3 {
        engine.start(deposit(cents)).await.unwrap();
    }
    let_workers_run().await;
    let retrying = BatchSelection::Matching(Box::new(RunQuery::default().in_states([ListedState::Retrying])));
    let batch = carry_out(anna, &anna.preview_batch(retrying, BatchOperation::Retry).await.unwrap()).await;
    let states = ItemOutcome::count_states(&anna.batch_outcomes(&batch).await.unwrap());
    assert_eq!(states, [(ListedState::Retrying, 1), (State::Completed.into(), 2)]);
}

#[tokio::test(start_paused = true)]
async fn mark_and_restart_skips_a_child() {
    let outage = Outage::new().await;
    ["book", "void"].into_iter().for_each(|step| outage.bank.always(step, Act::Refuse));
    outage.engine.start(rental()).await.unwrap();
    let seen = preview(&outage.anna, BatchOperation::MarkAndRestart).await;
    assert_eq!((seen.items.len(), skipped(&seen, "cannot be restarted: it is a child")), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn the_total_of_mark_and_restart_has_every_step_that_is_sent_again() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("transfer", &[Act::LoseRequest]);
    engine.start(exchange()).await.unwrap();
    let seen = preview(anna, BatchOperation::MarkAndRestart).await;
    assert_eq!(Vec::from_iter(seen.totals.iter().map(ToString::to_string)), ["1.00 EUR", "1.10 USD"]);
    carry_out(anna, &seen).await;
    assert_eq!(["hold", "transfer"].map(|step| bank.count(step)), [2, 2]);
}
