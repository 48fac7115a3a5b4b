//! A batch follows only what an earlier batch has done, and restarts nothing that a person may have settled.

use super::*;
use BatchOperation::{Cancel, MarkAndRestart, MarkNotApplied, MarkUndone, Restart};
use saga_core::operator::{BatchAction, ItemResult, Report};
use saga_faults::Act;

async fn in_doubt(amounts: &[u64]) -> (Outage, Vec<RunId>) {
    let outage = Outage::new().await;
    outage.bank.script("transfer", &vec![Act::LoseRequest; amounts.len()]);
    let runs = start_payouts(&outage.engine, amounts).await;
    let_workers_run().await;
    (outage, runs)
}

async fn named(operator: &Operator, runs: &[RunId], operation: BatchOperation) -> BatchPreview {
    operator.preview_batch(BatchSelection::Runs(runs.to_vec()), operation).await.unwrap()
}

async fn approve(operator: &Operator) -> BatchOperation {
    BatchOperation::Approve { proposed_until: operator.client().now().await.unwrap() }
}

fn note(run: RunId) -> OperatorAction {
    OperatorAction::Note { run, review: None }
}

#[tokio::test(start_paused = true)]
async fn a_replaced_proposal_is_neither_approved_nor_restarted_with_its_batch() {
    let (outage, runs) = in_doubt(&[200_000; 2]).await;
    let Outage { bank, anna, bert, .. } = &outage;
    let marks = carry_out(anna, &preview(anna, MarkAndRestart).await).await;
    assert_eq!(skipped(&follow(anna, &marks, BatchOperation::Abandon).await, "has not taken effect"), 2);
    assert_eq!(outage.perform(OperatorAction::Withdraw { run: runs[0], review: 1, seen_proposal: None }).await, "");
    assert_eq!(outage.perform(decide(runs[0], Decision::MarkNotApplied)).await, "");
    let seen = follow(bert, &marks, approve(bert).await).await;
    assert_eq!((skipped(&seen, "was replaced"), seen.items), (1, vec![(runs[1], Some(1))]));

    let approvals = carry_out(bert, &preview(bert, approve(bert).await).await).await;
    assert_eq!(outage.state(runs[0]).await, State::Refused);
    for (earlier, reason) in [(&marks, "proposal has not taken effect"), (&approvals, "by hand")] {
        let seen = follow(anna, earlier, Restart).await;
        assert_eq!((skipped(&seen, reason), seen.items), (1, vec![(runs[1], None)]));
    }
    carry_out(anna, &follow(anna, &marks, Restart).await).await;
    assert_eq!(bank.made("transfer"), 1);
}

#[tokio::test(start_paused = true)]
async fn the_approvals_of_two_batches_are_restarted_by_batch() {
    let (Outage { anna, bert, .. }, runs) = &in_doubt(&[200_000; 2]).await;
    carry_out(anna, &named(anna, &runs[..1], MarkNotApplied).await).await;
    let due = carry_out(anna, &named(anna, &runs[1..], MarkNotApplied).await).await;
    let approvals = carry_out(bert, &preview(bert, approve(bert).await).await).await;
    let seen = follow(anna, &approvals, Restart).await;
    assert_eq!((seen.items.len(), skipped(&seen, &format!("restart the runs of batch {}", due.frozen.batch))), (0, 1));
    assert_eq!(follow(anna, &due, Restart).await.items, [(runs[1], None)]);
}

#[tokio::test(start_paused = true)]
async fn no_selector_restarts_a_run_that_a_person_has_decided() {
    let (outage, runs) = in_doubt(&[1; 4]).await;
    let Outage { bank, anna, bert, .. } = &outage;
    assert_eq!(outage.perform(decide(runs[0], Decision::MarkNotApplied)).await, "");
    anna.client().client.decide(runs[1], 1, Decision::MarkNotApplied, "cleo", "paid by hand").await.unwrap();
    carry_out(bert, &named(bert, &runs[2..3], MarkNotApplied).await).await;
    let key = bank.keys("transfer").into_iter().find(|key| key.contains(&runs[3].to_string())).unwrap();
    let webhook = anna.client().operator_for(crate::company::identity("program/operator//").unwrap());
    webhook.report(Report::not_applied::<sagas::transfer>(key)).await.unwrap();
    for seen in [preview(anna, Restart).await, named(anna, &runs, Restart).await] {
        assert_eq!((skipped(&seen, "by hand (mark not applied)"), seen.items), (3, vec![(runs[3], None)]));
    }
    assert_eq!(outage.perform(restart(runs[0])).await, "");
    assert_eq!(bank.made("transfer"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_note_prevents_a_bulk_restart_even_after_the_preview() {
    let (outage, runs) = in_doubt(&[1; 3]).await;
    let Outage { bank, anna, .. } = &outage;
    let marks = carry_out(anna, &named(anna, &runs[..1], MarkNotApplied).await).await;
    assert_eq!(outage.perform(note(runs[2])).await, "");
    let previews = [follow(anna, &marks, Restart).await, preview(anna, MarkAndRestart).await];
    assert_eq!(skipped(&previews[1], "by hand (note)"), 1);
    for ((seen, run), state) in previews.iter().zip(runs).zip([State::Refused, State::Review]) {
        assert_eq!((seen.items[0].0, outage.perform(note(run)).await), (run, String::new()));
        carry_out(anna, seen).await;
        assert_eq!((outage.state(run).await, bank.made("transfer")), (state, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn the_cancel_of_an_operator_is_followed_only_through_its_batch() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("hold", &[Act::Busy]);
    let run = engine.start(deposit(1)).await.unwrap().id();
    let cancels = carry_out(anna, &preview(anna, Cancel).await).await;
    assert_eq!(skipped(&named(anna, &[run], Restart).await, "by hand (cancel)"), 1);
    assert_eq!(carry_out(anna, &follow(anna, &cancels, Restart).await).await.done, 1);
}

#[tokio::test(start_paused = true)]
async fn the_parent_of_a_marked_child_is_restarted_only_through_that_batch() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    ["book", "void"].into_iter().for_each(|step| bank.script(step, &[Act::Refuse]));
    engine.start(rental()).await.unwrap();
    let marks = carry_out(anna, &preview(anna, MarkUndone).await).await;
    assert_eq!(skipped(&preview(anna, Restart).await, "its child by hand (mark undone)"), 1);
    carry_out(anna, &follow(anna, &marks, Restart).await).await;
    assert_eq!(bank.made("book"), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_new_note_on_a_replaced_run_prevents_a_bulk_restart() {
    let outage = Outage::new().await;
    outage.bank.always("transfer", Act::Refuse);
    let first = start_payouts(&outage.engine, &[1]).await[0];
    assert_eq!([outage.perform(note(first)).await, outage.perform(restart(first)).await], ["", ""]);
    assert_eq!(preview(&outage.anna, Restart).await.items.len(), 1);
    assert_eq!(outage.perform(note(first)).await, "");
    assert_eq!(skipped(&preview(&outage.anna, Restart).await, "has a new note"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_note_prevents_a_bulk_mark_and_a_bulk_approval() {
    let (outage, runs) = in_doubt(&[200_000; 3]).await;
    let Outage { anna, bert, .. } = &outage;
    assert_eq!(outage.perform(note(runs[0])).await, "");
    let marks = carry_out(anna, &preview(anna, MarkNotApplied).await).await;
    assert_eq!(outage.perform(OperatorAction::Note { run: runs[1], review: Some(1) }).await, "");
    let seen = follow(bert, &marks, approve(bert).await).await;
    assert_eq!((marks.done, skipped(&seen, "has a note"), seen.items), (2, 1, vec![(runs[2], Some(1))]));
}

#[tokio::test(start_paused = true)]
async fn a_bulk_retry_warns_of_a_note_on_a_parent() {
    let outage = Outage::new().await;
    ["book", "void"].into_iter().for_each(|step| outage.bank.script(step, &[Act::Refuse]));
    let parent = outage.engine.start(rental()).await.unwrap().id();
    assert_eq!(preview(&outage.anna, BatchOperation::Retry).await.annotated, []);
    assert_eq!(outage.perform(note(parent)).await, "");
    let seen = preview(&outage.anna, BatchOperation::Retry).await;
    assert_eq!(seen.annotated, [seen.items[0].0]);
    assert_has(&seen.included[0].description, "with a note");
}

#[tokio::test(start_paused = true)]
async fn no_batch_continues_a_run_that_was_restarted_while_open() {
    let outage = Outage::new().await;
    let Outage { bank, engine, anna, .. } = &outage;
    bank.script("remit", &[Act::LoseRequest]);
    let run = engine.start(remittance()).await.unwrap().id();
    let earlier = preview(anna, BatchOperation::Retry).await;
    assert_eq!(earlier.items, [(run, Some(1))]);
    assert_eq!(
        outage.perform(OperatorAction::Restart { run, input: "{}".to_owned(), key: None, seen_restarts: None }).await,
        ""
    );
    assert_eq!(skipped(&preview(anna, BatchOperation::Retry).await, "it was restarted"), 1);
    assert_eq!((carry_out(anna, &earlier).await.refused, outage.state(run).await), (1, State::Review));
}

/// Adds a note without advancing the clock, so that only the order of the records tells which came first.
async fn annotate(operator: &Operator, run: RunId) {
    operator.perform(&note(run), "paid by hand").await.unwrap().unwrap();
}

/// Runs a batch, and describes what it did about the notes of each run.
async fn note_outcomes(operator: &Operator, batch: Uuid, runs: &[RunId]) -> Vec<&'static str> {
    let row = operator.run_batch(batch, Duration::ZERO, drop).await.unwrap();
    let outcomes = operator.batch_outcomes(&row).await.unwrap();
    let items = runs.iter().map(|run| outcomes.iter().find(|item| item.run == *run).unwrap());
    Vec::from_iter(items.map(|item| match (&item.result, item.annotated) {
        (ItemResult::Refused(reason), false) if reason.contains("has a new note") => "skipped",
        (ItemResult::Accepted, true) => "warned",
        (ItemResult::Accepted, false) => "accepted",
        other => panic!("{other:?}"),
    }))
}

#[tokio::test(start_paused = true)]
async fn a_batch_skips_for_an_unseen_note_and_warns_of_an_earlier_one() {
    for action in [BatchAction::Retry, BatchAction::Verify, BatchAction::Compensate] {
        for has_preview in [true, false] {
            let Outage { bank, engine, anna, bert } = &Outage::new().await;
            bank.script("pledge", &[Act::LoseRequest; 5]);
            let mut runs = Vec::new();
            for _ in 0..5 {
                runs.push(engine.start(guarantee()).await.unwrap().id());
            }
            let_workers_run().await;
            annotate(bert, runs[1]).await;
            annotate(bert, runs[2]).await;
            let seen = named(anna, &runs, (&action).into()).await;
            assert_eq!(seen.items.len(), 5, "{seen:?}");
            annotate(bert, runs[2]).await;
            annotate(bert, runs[3]).await;
            let (batch, between) = match has_preview {
                true => (create(anna, &seen).await, "skipped"),
                false => (anna.create_batch(seen.items, &action, "r").await.unwrap().unwrap(), "warned"),
            };
            annotate(bert, runs[4]).await;
            let expected = ["accepted", "warned", between, between, "skipped"];
            assert_eq!(note_outcomes(bert, batch, &runs).await, expected, "{action:?}");
            let_workers_run().await;
            if action == BatchAction::Retry {
                assert_eq!(bank.made("pledge"), if has_preview { 2 } else { 4 });
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_bulk_retry_skips_for_a_new_note_on_a_parent_or_a_child() {
    let Outage { bank, engine, anna, .. } = &Outage::new().await;
    bank.script("hold", &[Act::Busy]);
    let parent = engine.start(rental()).await.unwrap().id();
    let_workers_run().await;
    let child = anna.run(parent, false).await.unwrap().steps[0].view.child.unwrap();
    for (retried, noted) in [(parent, child), (child, parent)] {
        let seen = named(anna, &[retried], BatchOperation::Retry).await;
        annotate(anna, noted).await;
        assert_eq!(note_outcomes(anna, create(anna, &seen).await, &[retried]).await, ["skipped"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_individual_approval_prevents_a_bulk_restart() {
    let (outage, runs) = in_doubt(&[200_000; 2]).await;
    let Outage { anna, bert, .. } = &outage;
    let marks = carry_out(bert, &preview(bert, MarkAndRestart).await).await;
    let page = anna.run(runs[0], false).await.unwrap();
    let proposed_at = page.deeds.iter().find(|record| record.deed.action == "propose").unwrap().at;
    let approval = OperatorAction::Approve { run: runs[0], review: 1, proposed_at, seen: None, output: None };
    assert_eq!(outage.perform(approval).await, "");
    carry_out(anna, &follow(anna, &marks, approve(anna).await).await).await;
    let seen = follow(anna, &marks, Restart).await;
    assert_eq!((skipped(&seen, "handle it individually"), seen.items), (1, vec![(runs[1], None)]));
    assert_eq!(outage.perform(restart(runs[0])).await, "");
}
