//! The monetary value of effects: totals, their gauges, and the threshold for two-person approval.

use crate::fixtures::{Act, Metrics};
use crate::harness::{Go, Harness, assert_done, let_workers_run, outcome};
use crate::reports::outcomes::order;
use saga_core::journal::Decision;
use saga_core::operator::{Answer, Role};
use saga_core::store::RunFilter;
use saga_core::time::seconds;

#[tokio::test(start_paused = true)]
async fn amounts_are_totalled_as_held_in_doubt_or_left_behind() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::Apply, Act::LoseReply, Act::LoseReply, Act::Refuse]);
    let metrics = Metrics::record(async {
        let engine = harness.worker().saga::<order>().start().await.unwrap();
        let mut runs = Vec::new();
        for cents in [1, 20, 300, 4_000, 50_000, 600_000] {
            runs.push(engine.start(order(cents)).await.unwrap());
            let_workers_run().await;
        }
        let (admin, left) = (harness.person("ada", Role::Admin), harness.review(runs[2].id()).await);
        assert_done(admin.decide(left.run, left.review, Decision::Abandon, "written off", None).await.unwrap());
        runs[4].send(Go).await.unwrap();
        assert_done(admin.cancel(runs[5].id(), "x").await.unwrap());
        drop((outcome!(runs[2]), outcome!(runs[4]), outcome!(runs[5])));

        let sums = harness.person("eve", Role::Viewer).amounts(RunFilter::default()).await.unwrap();
        let sums: Vec<String> = sums.iter().map(|(saga, sums)| format!("{saga}: {sums}")).collect();
        assert_eq!(sums, ["order: 0.01 EUR held, 0.20 EUR in doubt, 3.00 EUR left behind"]);

        let page = admin.run(runs[1].id(), false).await.unwrap();
        let facts = admin.step_facts(runs[1].id(), &page.steps).await.unwrap().into_values().next().unwrap();
        assert_eq!(facts.link.unwrap(), format!("https://bank.example/payments?key={}%3A1%3Acharge", runs[1].id()));
        tokio::time::sleep(seconds(31)).await;
    });
    metrics.await.assert(&[
        ("saga_amount saga=order currency=EUR state=held", &[1.0]),
        ("saga_amount saga=order currency=EUR state=in_doubt", &[20.0]),
        ("saga_amount saga=order currency=EUR state=left_behind", &[300.0]),
    ]);
}

#[tokio::test(start_paused = true)]
async fn a_second_person_is_needed_only_above_the_threshold() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::LoseReply);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    for decision in [Decision::Compensate, Decision::Abandon] {
        for (cents, needs_two) in [(10_000, false), (10_001, true)] {
            let review = harness.review(engine.start(order(cents)).await.unwrap().id()).await;
            assert_eq!(review.offers.iter().any(|offer| offer.two_people), needs_two);
            let ada = harness.person("ada", Role::Admin);
            let answer = ada.decide(review.run, review.review, decision.clone(), "x", None).await.unwrap();
            assert!(answer.is_accepted(), "{answer}");
            assert_eq!(matches!(answer, Answer::Proposed { .. }), needs_two, "{cents}: {answer}");
        }
    }
}
