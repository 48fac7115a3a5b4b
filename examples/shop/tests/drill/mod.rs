//! The restore drill: the shop's database loses a minute of commits under load, and an operator follows the runbook.

mod backup;
mod deployment;
mod operator;
mod report;
mod traffic;

use crate::books;
use crate::process::{Surroundings, eventually};
use backup::Backup;
use deployment::Deployment;
use operator::{Finding, Operator, text};
use report::{Loss, People, RUNS};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use traffic::Phase;

const WARM_UP: Duration = Duration::from_secs(30);
const LOST_PERIOD: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `cargo build -p saga-cli`, and takes a few minutes"]
async fn the_books_agree_after_a_point_in_time_recovery() {
    let (deployment, loss, _backup) = start_recovery_after_a_restore().await;
    let people = recover(deployment, &loss, Starts::Repeated).await;
    // The usual share is 4%. It varies by a run or two with the moment of the loss.
    assert!(people.of_open_runs * 100 <= people.open_runs * 7, "{people:?}");
    assert_eq!(people.of_new_runs, 0, "{people:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `cargo build -p saga-cli`, and takes a few minutes"]
async fn without_an_access_log_each_missing_order_reaches_a_person() {
    let (deployment, loss, _backup) = start_recovery_after_a_restore().await;
    recover(deployment, &loss, Starts::Lost).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs `cargo build -p saga-cli`, and takes a few minutes"]
async fn the_books_agree_after_a_lagging_standby_is_promoted() {
    let outside = Surroundings::start().await;
    let standby = outside.database.standby().unwrap();
    let mut deployment = Deployment::start(outside).await;
    sleep(WARM_UP).await;
    standby.set("primary_conninfo", "").unwrap();
    sleep(LOST_PERIOD).await;
    let loss = Loss::between(&deployment.outside.database, &standby);
    deployment.outside.database.kill();
    standby.promote().unwrap();
    deployment.replace_database(standby).await;

    eventually("a worker has started a recovery", async || !Operator(&deployment).recovery().is_null()).await;
    Operator(&deployment).trust_orders();
    // Running workers read the trust within ten seconds.
    sleep(Duration::from_secs(10)).await;
    recover(deployment, &loss, Starts::Repeated).await;
}

/// Shows that the drill can fail.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes a few minutes"]
async fn without_a_recovery_the_books_differ() {
    let (mut deployment, _, _, _backup) = restore_under_load().await;
    deployment.start_workers();
    sleep(Duration::from_secs(20)).await;
    let orders = books::orders(&deployment.outside.pool).await;
    let is_unknown = |id: &String| orders.iter().all(|order| order.id != *id);
    let payments = deployment.outside.provider.ledger().payments.clone();
    assert!(payments.iter().any(|payment| payment.state == "captured" && is_unknown(&payment.order_id)));
}

/// Whether the operator has a log from which to repeat the lost orders.
#[derive(Clone, Copy, PartialEq)]
enum Starts {
    Repeated,
    Lost,
}

async fn start_recovery_after_a_restore() -> (Deployment, Loss, Backup) {
    let (mut deployment, loss, target, backup) = restore_under_load().await;
    Operator(&deployment).start_recovery(&target);
    Operator(&deployment).trust_orders();
    deployment.start_workers();
    (deployment, loss, backup)
}

/// Leaves the workers stopped. Also returns the target time, and the backup, whose archive the new server still uses.
async fn restore_under_load() -> (Deployment, Loss, String, Backup) {
    let mut outside = Surroundings::start().await;
    let backup = Backup::take(&mut outside.database);
    let mut deployment = Deployment::start(outside).await;
    sleep(WARM_UP).await;
    let target = deployment.outside.database.sql("SELECT now()").unwrap();
    sleep(LOST_PERIOD).await;
    deployment.kill_workers();
    let restored = backup.restore(&deployment.outside.database, &target).await;
    let loss = Loss::between(&deployment.outside.database, &restored);
    deployment.replace_database(restored).await;
    (deployment, loss, target, backup)
}

/// Follows the runbook from the point at which the workers run.
async fn recover(mut deployment: Deployment, loss: &Loss, starts: Starts) -> People {
    let (operator, started) = (Operator(&deployment), Instant::now());
    let recovery = operator.recovery();
    let until = text(&recovery["until"]);
    eprintln!("{recovery}");
    if starts == Starts::Repeated {
        operator.repeat_orders().await;
    }
    operator.repeat_cancels().await;
    operator.resend_webhooks().await;
    if starts == Starts::Lost {
        operator.decide_until(|| operator.can_finish()).await;
        settle_missing_runs(&deployment).await;
    }
    operator.decide_until(|| operator.finish_recovery()).await;
    let completed = format!("{RUNS} WHERE saga = 'order' AND state = 'completed' AND created > '{until}'");
    let new = (&deployment.select(&completed) - &loss.missing).len();
    assert!(new > 0, "no new order has completed during the recovery");
    eprintln!("finished after {:.0?}, in which {new} new orders completed", started.elapsed());

    deployment.traffic.phase.send_replace(Phase::Finished);
    (&mut deployment.customers).await.unwrap();
    Operator(&deployment).decide_until(|| no_open_run(&deployment)).await;
    let people = loss.count_people(&deployment);
    check_books(&deployment).await;
    if starts == Starts::Repeated {
        let abandoned = deployment.select("SELECT key FROM saga.saga_runs WHERE state = 'abandoned'");
        let mut findings = Operator(&deployment).reconcile();
        findings.retain(|finding| !abandoned.contains(&deployment.order_of(&finding.key)));
        assert_eq!(findings, [], "only the orders that were settled by hand may differ");
    }
    people
}

fn no_open_run(deployment: &Deployment) -> Result<(), String> {
    let open = deployment.select("SELECT key, state, step, why FROM saga.saga_runs WHERE NOT ended");
    if open.is_empty() { Ok(()) } else { Err(format!("runs are still open: {open:#?}")) }
}

fn print_findings(time: &str, findings: &[Finding]) {
    let mut kinds = BTreeMap::<_, u32>::new();
    for finding in findings {
        *kinds.entry(&finding.kind).or_default() += 1;
    }
    eprintln!("findings {time}: {kinds:?}");
}

/// Settles the orders whose payments `saga reconcile` reports, and no others.
async fn settle_missing_runs(deployment: &Deployment) {
    let operator = Operator(deployment);
    let (statements, findings, runs) = (operator.statements(), operator.reconcile(), deployment.select(RUNS));
    print_findings("after the reviews", &findings);
    let is_reported = |step, key: &str| findings.contains(&Finding { step, kind: "of_no_run".into(), key: key.into() });
    for (step, lines) in statements {
        for (key, status) in lines {
            let has_no_run = key.split_once(':').is_some_and(|(run, _)| !runs.contains(run));
            let stands = !matches!(status, "voided" | "cancelled");
            assert!(!(has_no_run && stands) || is_reported(step, &key), "{key} has no run, and was not reported");
        }
    }
    let unguarded = operator.unguarded_runs();
    eprintln!("unguarded runs: {}", unguarded.len());
    assert_eq!(findings.iter().find(|found| unguarded.iter().any(|run| found.key.starts_with(run))), None);
    // The operator's corrections must not hide a doubled effect.
    assert_eq!(deployment.doubled_effects(), [""; 0]);
    let mut payments = deployment.outside.provider.ledger().payments.clone();
    payments.retain(|payment| payment.state != "voided" && is_reported("payments.authorize", &payment.key));
    for payment in &payments {
        operator.settle_by_hand(&payment.order_id).await;
    }
    eprintln!("missing orders settled by hand: {}", payments.len());
}

/// The operator has acted only on reviews and findings, so a remaining difference was unreported or had wrong advice.
async fn check_books(deployment: &Deployment) {
    let orders = books::orders(&deployment.outside.pool).await;
    let describe = |order: &books::Order| {
        Some(format!("{} is {}: {}", order.id, order.status, order.difference(&deployment.outside)?))
    };
    assert_eq!(deployment.doubled_effects(), [""; 0]);
    assert_eq!(Vec::from_iter(orders.iter().filter_map(describe)), [""; 0]);
    let (provider, carrier) = (deployment.outside.provider.ledger(), deployment.outside.depot.ledger());
    let paid = provider.payments.iter().filter(|payment| payment.state != "voided").map(|payment| &payment.order_id);
    for id in paid.chain(carrier.labels.iter().map(|label| &label.order_id)) {
        assert!(orders.iter().any(|order| order.id == *id), "the shop does not know {id}");
    }
    for status in ["shipped", "partly_shipped", "refunded", "declined", "cancelled"] {
        assert!(orders.iter().any(|order| order.status == status), "no order is {status}");
    }
}
