//! Every kind of review appears in the metrics that alerts use.

use crate::fixtures::Metrics;
use crate::harness::{Harness, charge, let_workers_run};
use crate::reports::outcomes::order;
use crate::reviews::answers::article;
use saga_core::operator::{Report, Reported, Role};
use saga_core::time::{minutes, seconds};
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn a_non_blocking_review_is_counted_once_across_reloads() {
    let harness = Harness::new();
    let metrics = Metrics::record(async {
        let first = harness.worker().saga::<article>().start().await.unwrap();
        let run = first.start(article("a".to_owned())).await.unwrap();
        harness.review(run.id()).await;
        first.stop(minutes(1)).await;
        let _second = harness.worker().saga::<article>().start().await.unwrap();
        sleep(minutes(11)).await;
        assert_eq!(harness.reviews(run.id()).await, []);
    });
    metrics.await.assert(&[("saga_reviews_opened_total reason=answer_wanted", &[1.0])]);
}

#[tokio::test(start_paused = true)]
async fn a_discrepancy_is_counted_once_and_appears_in_worker_gauges() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    engine.start(order(100)).await.unwrap();
    let_workers_run().await;
    engine.stop(minutes(1)).await;
    let report = Report::applied::<charge>(harness.remote.keys("charge").remove(0), &99);
    let receiver = Metrics::record(async {
        for report in [report.clone(), report] {
            let reported = harness.program(Role::Operator).report(report).await.unwrap();
            assert!(matches!(reported, Reported::Contradicts { .. }), "{reported:?}");
        }
    });
    receiver.await.assert(&[("saga_reviews_opened_total reason=discrepancy", &[1.0])]);

    let mut engine = None;
    let worker = Metrics::record(async {
        engine = Some(harness.worker().saga::<order>().start().await.unwrap());
        sleep(seconds(100)).await;
    });
    worker.await.assert(&[
        ("saga_review_counts_total", &[3.0]),
        ("saga_reviews_open reason=discrepancy", &[1.0]),
        ("saga_reviews_open reason=undo_failed", &[0.0]),
    ]);
}
