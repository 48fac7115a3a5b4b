//! A restart with the stored input happens once, and never repeats an effect.

use super::*;
use saga_core::operator::Report;
use saga_core::store::RunQuery;
use saga_faults::Act;

#[tokio::test(start_paused = true)]
async fn interrupted_and_repeated_batches_restart_each_run_once() {
    let Outage { bank, engine, anna, bert } = &Outage::new().await;
    bank.script("transfer", &[Act::Refuse; 210]);
    start_payouts(engine, &[100; 210]).await;
    let seen = preview(anna, BatchOperation::Restart).await;
    assert_eq!(seen.totals[0].to_string(), "210.00 EUR");
    let (first, second, pause) = (create(anna, &seen).await, create(bert, &seen).await, Duration::from_millis(10));
    assert!(tokio::time::timeout(pause * 50, anna.run_batch(first, pause, drop)).await.is_err());
    let (first, _, second) = tokio::try_join!(
        anna.run_batch(first, pause, drop),
        bert.run_batch(first, pause, drop),
        bert.run_batch(second, pause / 2, drop)
    )
    .unwrap();
    assert_eq!(skipped(&preview(anna, BatchOperation::Restart).await, "restarted it already"), 210);
    assert_eq!((first.done + second.done, first.refused + second.refused, bank.made("transfer")), (210, 210, 210));
    let outcomes = anna.batch_outcomes(&first).await.unwrap();
    assert_eq!(saga_core::operator::ItemOutcome::count_states(&outcomes), [(State::Completed.into(), 210)]);
    assert_eq!(anna.batch_states(&first).await.unwrap().unwrap(), [(State::Refused, 210)]);
}

#[tokio::test(start_paused = true)]
async fn a_run_whose_effect_may_exist_is_not_restarted() {
    let outage = Outage::new().await;
    for (greets, detaches, act, decision, reason) in [
        (false, false, Act::Apply, None, "has completed"),
        (false, false, Act::LoseReply, None, "has not ended"),
        (false, false, Act::LoseReply, Some(Decision::Abandon), "was abandoned"),
        (false, false, Act::LoseRequest, Some(Decision::MarkNotApplied), "may still take effect"),
        (true, false, Act::Refuse, None, "the effect of `text` may still exist"),
        (false, true, Act::Refuse, None, "detached run"),
    ] {
        outage.bank.script("post", &[act]);
        let run = outage.engine.start(letter(greets, detaches)).await.unwrap().id();
        if let Some(decision) = decision {
            assert_eq!(outage.perform(decide(run, decision)).await, "");
        }
        assert_has(&outage.perform(restart(run)).await, reason);
    }
}

#[tokio::test(start_paused = true)]
async fn a_report_that_contradicts_a_mark_prevents_the_restart() {
    let outage = Outage::new().await;
    outage.bank.script("transfer", &[Act::LoseReply]);
    start_payouts(&outage.engine, &[1]).await;
    let marks = carry_out(&outage.anna, &preview(&outage.anna, BatchOperation::MarkNotApplied).await).await;
    let seen = follow(&outage.anna, &marks, BatchOperation::Restart).await;
    let webhook = outage.anna.client().operator_for(crate::company::identity("program/operator//").unwrap());
    webhook.report(Report::applied::<sagas::transfer>(&outage.bank.keys("transfer")[0], &1)).await.unwrap();
    assert_eq!((carry_out(&outage.anna, &seen).await.refused, outage.bank.made("transfer")), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn an_undone_family_is_restarted_only_by_its_parent() {
    let outage = Outage::new().await;
    outage.bank.script("book", &[Act::Refuse]);
    outage.engine.start(rental()).await.unwrap();
    let_workers_run().await;
    // The undone child has ended as cancelled, so only a filter that names this state considers it.
    let mut query = RunQuery::default();
    query.filter.states = State::ALL.to_vec();
    let all = BatchSelection::Matching(Box::new(query));
    let seen = outage.anna.preview_batch(all, BatchOperation::Restart).await.unwrap();
    assert_eq!((skipped(&seen, "it is a child"), seen.totals[0].to_string()), (1, "5.00 USD".to_owned()));
    carry_out(&outage.anna, &seen).await;
    assert_eq!(["hold", "void", "book"].map(|step| outage.bank.count(step)), [2, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_restart_is_restarted_unless_its_work_was_started_by_hand() {
    let outage = Outage::new().await;
    outage.bank.script("hold", &[Act::Refuse; 3]);
    let run = outage.engine.start(deposit(1)).await.unwrap().id();
    let mut latest = run;
    for _ in 0..2 {
        assert_eq!(outage.perform(restart(latest)).await, "");
        latest = outage.anna.restarts(latest).await.unwrap()[0].run;
    }
    let input = r#"{"cents":1}"#.to_owned();
    assert_eq!(outage.perform(OperatorAction::Restart { run, input, key: None, seen_restarts: None }).await, "");
    assert_has(&outage.perform(restart(latest)).await, "more than once");
}

#[tokio::test(start_paused = true)]
async fn a_parent_is_not_restarted_after_its_child_was_started_again() {
    let outage = Outage::new().await;
    outage.bank.script("book", &[Act::Refuse]);
    let parent = outage.engine.start(rental()).await.unwrap().id();
    let_workers_run().await;
    let journal = outage.anna.client().client.inspect(parent).await.unwrap();
    let run = journal.steps().find_map(|(_, step)| step.child).unwrap().run;
    let input = r#"{"cents":500}"#.to_owned();
    assert_eq!(outage.perform(OperatorAction::Restart { run, input, key: None, seen_restarts: None }).await, "");
    assert_has(&outage.perform(restart(parent)).await, "children was started again");
    assert_eq!(outage.bank.count("hold"), 2);
}

#[tokio::test(start_paused = true)]
async fn a_report_about_a_replaced_run_prevents_the_next_restart() {
    let outage = Outage::new().await;
    outage.bank.script("transfer", &[Act::LoseReply, Act::Refuse]);
    let first = start_payouts(&outage.engine, &[1]).await[0];
    outage.perform(decide(first, Decision::MarkNotApplied)).await;
    let report = Report::applied::<sagas::transfer>(&outage.bank.keys("transfer")[0], &1);
    assert_eq!(outage.perform(restart(first)).await, "");
    let second = outage.anna.restarts(first).await.unwrap()[0].run;
    let webhook = outage.anna.client().operator_for(crate::company::identity("program/operator//").unwrap());
    webhook.report(report).await.unwrap();
    assert_has(&outage.perform(restart(second)).await, "it replaces a run that is not safe to repeat");
    assert_eq!(outage.bank.made("transfer"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_filter_restarts_cancelled_runs_only_if_it_names_their_state() {
    let outage = Outage::new().await;
    outage.bank.script("hold", &[Act::Busy]);
    let run = outage.engine.start(deposit(1)).await.unwrap();
    let_workers_run().await;
    assert!(matches!(run.cancel("the shop", "too slow").await.unwrap(), saga_core::CancelResult::Accepted));
    let_workers_run().await;
    for (states, expected) in [(vec![], (0, 1)), (vec![State::Cancelled], (1, 0))] {
        let query = RunQuery::from(RunFilter { states, ..RunFilter::default() });
        let selection = BatchSelection::Matching(Box::new(query));
        let seen = outage.anna.preview_batch(selection, BatchOperation::Restart).await.unwrap();
        assert_eq!((seen.items.len(), skipped(&seen, "it was cancelled")), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn the_restart_of_a_batch_skips_a_run_that_was_settled_outside_it() {
    let outage = Outage::new().await;
    outage.bank.script("transfer", &[Act::LoseRequest; 2]);
    let (anna, runs) = (&outage.anna, start_payouts(&outage.engine, &[1, 2]).await);
    let batch = create(anna, &preview(anna, BatchOperation::MarkNotApplied).await).await;
    assert_eq!(outage.perform(decide(runs[0], Decision::MarkNotApplied)).await, "");
    let preview_restart = async || {
        let earlier = BatchSelection::Batch(Box::new(anna.batch(batch).await.unwrap().unwrap()));
        anna.preview_batch(earlier, BatchOperation::Restart).await.unwrap()
    };
    assert_eq!(skipped(&preview_restart().await, "has not handled it"), 2);
    anna.run_batch(batch, Duration::ZERO, drop).await.unwrap();
    let_workers_run().await;
    let seen = preview_restart().await;
    assert_eq!(skipped(&seen, "was refused for it"), 1);
    assert_eq!(seen.items, [(runs[1], None)]);
}
