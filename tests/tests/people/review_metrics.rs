//! Every kind of review reaches the metrics that alerts use.

use super::answers::article;
use super::reports::order;
use super::{Office, a_while, charge};
use crate::counters::Metrics;
use saga_core::operator::{Report, Reported, Role};
use saga_core::time::{minutes, seconds};
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn a_non_blocking_review_is_counted_once_also_if_its_run_is_loaded_again() {
    let office = Office::new();
    let metrics = Metrics::of(async {
        let first = office.worker().saga::<article>().start().await.unwrap();
        let run = first.start(article("a".to_owned())).await.unwrap();
        office.review(run.run()).await;
        first.stop(minutes(1)).await;
        let _second = office.worker().saga::<article>().start().await.unwrap();
        sleep(minutes(11)).await;
        assert_eq!(office.reviews(run.run()).await, []);
    });
    metrics.await.assert(&[("saga_reviews_opened_total reason=answer_wanted", &[1.0])]);
}

#[tokio::test(start_paused = true)]
async fn a_discrepancy_is_counted_once_and_shows_in_the_gauge_of_every_worker() {
    let office = Office::new();
    let engine = office.worker().saga::<order>().start().await.unwrap();
    engine.start(order(100)).await.unwrap();
    a_while().await;
    engine.stop(minutes(1)).await;
    let report = Report::applied::<charge>(office.remote.keys("charge").remove(0), &99);
    let receiver = Metrics::of(async {
        for report in [report.clone(), report] {
            let reported = office.program(Role::Operator).report(report).await.unwrap();
            assert!(matches!(reported, Reported::Contradicts { .. }), "{reported:?}");
        }
    });
    receiver.await.assert(&[("saga_reviews_opened_total reason=discrepancy", &[1.0])]);

    let mut engine = None;
    let worker = Metrics::of(async {
        engine = Some(office.worker().saga::<order>().start().await.unwrap());
        sleep(seconds(100)).await;
    });
    worker.await.assert(&[
        ("saga_review_counts_total", &[3.0]),
        ("saga_reviews_open reason=discrepancy", &[1.0]),
        ("saga_reviews_open reason=undo_failed", &[0.0]),
    ]);
}
