//! A worker leaves a run whose values it cannot read in full, and a person is told only if no other worker reads them.
//!
//! `missing_after` has its default of a minute.

use super::releases::Service;
use super::two_releases::{CHANGES, DISCOUNTED, PLAIN, Shop, new, old, parse};
use crate::harness::{EarlierRules, Go, let_workers_run, outcome};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::{Page, RunFilter, Store};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{Client, Engine, Payload, RunOutcome, Settings, cron, replay};
use saga_faults::intercept::InterceptedStore;
use saga_faults::wait_until;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// A new worker that runs for this long stops during the first sleep of a saga.
const FIRST_SLEEP: Duration = Duration::from_secs(30);
const SECOND_SLEEP: Duration = Duration::from_secs(90);

/// Lets an old worker meet the run once it is due, and asserts that it leaves the run without a charge or a review.
async fn assert_old_worker_leaves(shop: &Shop) {
    let (charges, handovers) = (shop.charges(), shop.handovers().await);
    sleep(hours(2)).await;
    shop.run_old_worker(seconds(45)).await;
    assert_eq!(shop.charges(), charges);
    assert!(shop.handovers().await > handovers, "the old worker has not met the run");
    shop.assert_told(&[]).await;
}

async fn assert_only_new_worker_charges(shop: &Shop, amounts: &[&str]) {
    assert_old_worker_leaves(shop).await;
    shop.run_new_worker(minutes(5)).await;
    assert_eq!(shop.charges(), amounts);
    shop.assert_told(&[]).await;
}

/// The middle of a deploy. The new worker is busy for three minutes, so the old one meets each run first.
struct Overlap {
    shop: Shop,
    old: Engine<Service>,
    new: Engine<Service>,
}

impl Overlap {
    async fn start() -> Overlap {
        let shop = Shop::default();
        let old = old::worker(&shop).start().await.unwrap();
        let new = shop.busy_new_worker(3).await;
        Overlap { shop, old, new }
    }

    /// Asserts that the run waits for the new worker beyond `missing_after`, and has only the reviews `told`.
    async fn assert_new_worker_charges(self, amount: &str, told: &[Reason]) {
        sleep(seconds(90)).await;
        assert!(self.shop.charges().is_empty() && self.shop.handovers().await > 0, "{:?}", self.shop.charges());
        assert!(self.old.stop(seconds(1)).await);
        sleep(minutes(5)).await;
        assert_eq!(self.shop.charges(), [amount]);
        self.shop.assert_told(told).await;
        assert!(self.new.stop(seconds(1)).await);
    }
}

#[tokio::test(start_paused = true)]
async fn an_input_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.start(new::by_input(parse(json))).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_input_with_an_exclusive_key_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.start(new::by_key(parse(json))).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_parameter_waits_for_a_new_worker() {
    let shop = Shop::default();
    shop.start(new::by_parameter(100, Some(30))).await;
    assert_only_new_worker_charges(&shop, &["70"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_report_to_the_worker_that_sent_the_step_waits_for_a_new_worker() {
    let shop = Shop::default();
    let old = old::worker(&shop).start().await.unwrap();
    shop.site.service.lose_reply("quote");
    let run = shop.start(new::by_output(PLAIN.to_owned())).await.id();
    shop.operators().review(run).await;
    let report = Report::applied::<new::quote>(shop.site.service.key("quote"), &parse(DISCOUNTED));
    assert_eq!(shop.operators().program(Role::Operator).report(report).await.unwrap(), Reported::Settles { run });
    sleep(minutes(3)).await;
    assert!(old.stop(seconds(1)).await);
    shop.run_new_worker(minutes(5)).await;
    assert_eq!(shop.charges(), ["70"]);
}

#[tokio::test(start_paused = true)]
async fn a_schedule_with_a_new_variant_is_left_to_the_new_worker() {
    let shop = Shop::default();
    // In paused time, an idle worker with the short lease of the other tests does not count as live.
    let _old = old::worker(&shop).settings(Settings::default()).start().await.unwrap();
    let new = new::worker(&shop).settings(Settings::default()).start().await.unwrap();
    let (json, amount) = CHANGES[1];
    let schedule = new.schedule("each minute", cron!("* * * * *", "UTC"), new::by_key(parse(json))).await.unwrap();
    for _poll in 0..60 {
        sleep(seconds(10)).await;
        let status = schedule.status().await.unwrap().in_words();
        assert!(!status.contains("cannot"), "{status}");
    }
    assert_eq!(shop.charges()[..5], [amount; 5]);
}

#[tokio::test(start_paused = true)]
async fn the_output_of_a_step_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.start(new::by_output(json.to_owned())).await;
        shop.run_new_worker(FIRST_SLEEP).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_step_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.start(new::by_error(json.to_owned())).await;
        shop.run_new_worker(FIRST_SLEEP).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_output_and_the_input_of_a_child_wait_for_a_new_worker() {
    for (json, amount) in CHANGES {
        for progress in [FIRST_SLEEP, SECOND_SLEEP] {
            let shop = Shop::default();
            shop.start(new::by_children(json.to_owned())).await;
            shop.run_new_worker(progress).await;
            assert_only_new_worker_charges(&shop, &[amount]).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_later_turn_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.start(new::by_turn(json.to_owned(), None)).await;
        shop.run_new_worker(SECOND_SLEEP).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_with_evidence_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.site.service.lose_reply("charge");
        shop.start(new::by_output(json.to_owned())).await;
        shop.run_new_worker(SECOND_SLEEP).await;
        assert_only_new_worker_charges(&shop, &[amount, amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_with_an_output_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        let run = shop.start(new::by_output(json.to_owned())).await;
        shop.run_new_worker(FIRST_SLEEP).await;
        let _ = run.cancel("anna", "test").await.unwrap();
        assert_only_new_worker_charges(&shop, &[]).await;
        assert_eq!(shop.site.service.bodies("withdraw"), [amount]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_retry_and_an_undo_with_a_limit_are_reported_if_no_new_worker_comes() {
    for is_undo in [false, true] {
        let shop = Shop::default();
        shop.site.service.lose_reply("charge");
        let run = shop.start(new::by_output(DISCOUNTED.to_owned())).await;
        shop.run_new_worker(if is_undo { FIRST_SLEEP } else { SECOND_SLEEP }).await;
        if is_undo {
            let _ = run.cancel("anna", "test").await.unwrap();
        }
        sleep(hours(2)).await;
        shop.run_old_worker(minutes(5)).await;
        shop.assert_told(&[Reason::JournalBroken]).await;
        assert_eq!((shop.charges().len(), shop.site.service.bodies("withdraw").len()), (usize::from(!is_undo), 0));
        assert_eq!(shop.handovers().await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_input_for_after_undo_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        let run = shop.start(new::by_undo(parse(json), PLAIN.to_owned())).await;
        shop.run_new_worker(FIRST_SLEEP).await;
        let _ = run.cancel("anna", "test").await.unwrap();
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_for_after_undo_waits_for_a_new_worker() {
    for (json, amount) in CHANGES {
        let shop = Shop::default();
        shop.site.service.lose_reply("withdraw");
        shop.start(new::by_undo(parse(PLAIN), json.to_owned())).await;
        shop.run_new_worker(SECOND_SLEEP).await;
        assert_only_new_worker_charges(&shop, &[amount]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_signal_waits_for_a_busy_new_worker() {
    for (json, amount) in CHANGES {
        let overlap = Overlap::start().await;
        let run = overlap.shop.start(new::by_signal(new::Terms { cents: 0, ..parse(PLAIN) })).await;
        run.send(Go).await.unwrap();
        let_workers_run().await;
        run.send(new::Extra(parse(json))).await.unwrap();
        overlap.assert_new_worker_charges(amount, &[]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_waits_for_a_busy_new_worker() {
    for (json, amount) in CHANGES {
        let overlap = Overlap::start().await;
        let (run, operators) = (overlap.shop.start(new::by_answer()).await.id(), overlap.shop.operators());
        let review = operators.review(run).await.review;
        let_workers_run().await;
        assert!(operators.anna().answer(run, review, json, "agreed").await.unwrap().is_accepted());
        overlap.assert_new_worker_charges(amount, &[Reason::AnswerWanted]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_marked_and_a_reported_output_wait_for_a_busy_new_worker() {
    for (json, amount) in CHANGES {
        for is_reported in [false, true] {
            let overlap = Overlap::start().await;
            let (shop, terms) = (&overlap.shop, parse::<new::Terms>(json));
            shop.site.service.lose_reply("quote");
            let run = shop.start(new::by_output(PLAIN.to_owned())).await.id();
            let review = shop.operators().review(run).await.review;
            let_workers_run().await;
            if is_reported {
                let report = Report::applied::<new::quote>(shop.site.service.key("quote"), &terms);
                let program = shop.operators().program(Role::Operator);
                assert_eq!(program.report(report).await.unwrap(), Reported::Settles { run });
            } else {
                let applied = Decision::MarkApplied { output: Payload::of(&terms).unwrap() };
                overlap.new.decide(run, review, applied, "anna", "looked it up").await.unwrap();
            }
            overlap.assert_new_worker_charges(amount, &[Reason::UnknownOutcome]).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_worker_gets_the_run_while_the_old_one_keeps_running() {
    let shop = Shop::default();
    let _old = old::worker(&shop).start().await.unwrap();
    let run = shop.start(new::by_signal(parse(DISCOUNTED))).await;
    wait_until!(shop.handovers().await > 0);
    let _new = new::worker(&shop).start().await.unwrap();
    run.send(Go).await.unwrap();
    run.send(new::Extra(parse(DISCOUNTED))).await.unwrap();
    wait_until!(!shop.charges().is_empty());
    assert_eq!(shop.charges()[0], "140");
    shop.assert_told(&[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_field_that_is_null_stops_no_worker() {
    let shop = Shop::default();
    shop.start(new::by_input(parse(PLAIN))).await;
    shop.run_old_worker(minutes(2)).await;
    assert_eq!(shop.charges(), ["100"]);
    assert_eq!(shop.handovers().await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_stays_busy_delays_the_review_only_to_ten_times_missing_after() {
    let shop = Shop::default();
    let _old = old::worker(&shop).start().await.unwrap();
    let _new = shop.busy_new_worker(15).await;
    shop.start(new::by_input(parse(DISCOUNTED))).await;
    sleep(minutes(9)).await;
    shop.assert_told(&[]).await;
    assert_eq!(shop.handovers().await, 1, "a worker is recorded once, however often it claims the run");
    sleep(minutes(3)).await;
    shop.assert_told(&[Reason::JournalBroken]).await;
    assert!(shop.charges().is_empty());
}

#[tokio::test(start_paused = true)]
async fn without_a_new_worker_the_owner_is_told_once_and_the_review_closes_when_one_comes() {
    let shop = Shop::default();
    let open_reviews = async || shop.site.store.reviews(true, Page::first(9)).await.unwrap();
    shop.start(new::by_input(parse(DISCOUNTED))).await;
    for _start in 0..2 {
        shop.run_old_worker(minutes(5)).await;
        shop.assert_told(&[Reason::JournalBroken]).await;
        let message = open_reviews().await.remove(0).last.message;
        assert!(message.contains("`terms` has the unknown field `discount`"), "{message}");
        assert_eq!(shop.handovers().await, 1);
    }
    shop.run_new_worker(minutes(5)).await;
    assert_eq!(shop.charges(), ["70"]);
    assert_eq!(open_reviews().await, []);
    shop.assert_told(&[Reason::JournalBroken]).await;
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_cancels_a_run_during_the_search_and_after_it() {
    for (wait, told) in [(seconds(15), &[][..]), (minutes(5), &[Reason::JournalBroken][..])] {
        let shop = Shop::default();
        let old = old::worker(&shop).start().await.unwrap();
        let run = shop.start(new::by_input(parse(DISCOUNTED))).await;
        sleep(wait).await;
        let _ = run.cancel("anna", "test").await.unwrap();
        assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
        assert_eq!(old.reviews(Page::first(9)).await.unwrap(), []);
        assert!(shop.charges().is_empty());
        shop.assert_told(told).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_search_that_a_new_worker_has_ended_does_not_shorten_the_next_one() {
    let shop = Shop::default();
    let run = shop.start(new::by_signal(parse(PLAIN))).await;
    shop.run_new_worker(seconds(15)).await;
    // The run wakes up for this signal, but does not wait for it yet. So the new worker has nothing else to write.
    run.send(new::Extra(parse(CHANGES[1].0))).await.unwrap();
    assert_old_worker_leaves(&shop).await;
    shop.run_new_worker(seconds(15)).await;
    run.send(Go).await.unwrap();
    assert_only_new_worker_charges(&shop, &["150"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_run_that_an_earlier_library_started_continues_without_a_removed_field() {
    let shop = Shop::default();
    let client = Client::new(Arc::new(InterceptedStore::new(shop.site.store.clone(), Arc::new(EarlierRules(3)))));
    client.start(new::by_input(parse(DISCOUNTED))).await.unwrap();
    shop.run_old_worker(minutes(2)).await;
    assert_eq!(shop.charges(), ["100"]);
    shop.assert_told(&[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_replay_reports_an_unknown_field_of_an_input_or_an_output() {
    for is_input in [true, false] {
        let shop = Shop::default();
        if is_input {
            shop.start(new::by_input(parse(DISCOUNTED))).await;
        } else {
            shop.start(new::by_output(DISCOUNTED.to_owned())).await;
        }
        shop.run_new_worker(FIRST_SLEEP).await;
        let admin = shop.operators().person("ada", Role::Admin);
        let runs = admin.export(RunFilter::default(), "deploy").await.unwrap().unwrap().next(9).await.unwrap();
        let line = runs[0].to_line().unwrap();
        let (by_new, by_old) = if is_input {
            (replay::<new::by_input>(&line).run(), replay::<old::by_input>(&line).run())
        } else {
            (replay::<new::by_output>(&line).run(), replay::<old::by_output>(&line).run())
        };
        assert_eq!(by_new, Ok(1));
        let error = by_old.unwrap_err().to_string();
        assert!(error.contains("the unknown field `discount`"), "{error}");
    }
}
