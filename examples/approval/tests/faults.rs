//! Tests each injectable fault against a real gateway process, and how the client classifies it.

use crate::gateway_process::{GatewayProcess, always, submission, times};
use approval::gateway::GatewayError;
use approval::gateway::faults::{Fault, FaultKind};
use approval::gateway::wire::{Lookup, Operation, Outcome, ReservationState};
use std::time::Duration;

const SHORT_TIMEOUT: Duration = Duration::from_millis(300);
const LONG_DELAY_MILLIS: u64 = 2_000;

fn is_lost(error: &GatewayError) -> bool {
    matches!(error, GatewayError::ReplyLost { .. })
}

#[tokio::test]
async fn a_retry_after_a_lost_reply_returns_the_same_effect() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    process
        .set_faults(&[
            times(2, Operation::Publish, FaultKind::LoseReply),
            times(1, Operation::Reserve, FaultKind::LoseReply),
        ])
        .await;
    assert!(is_lost(&gateway.reserve("r", &text).await.unwrap_err()));
    let slot = gateway.reserve("r", &text).await.unwrap();
    assert!(is_lost(&gateway.publish("p", &slot, &text).await.unwrap_err()));
    let Lookup::Applied { publication } = gateway.find_publication("p").await.unwrap() else { panic!("not found") };
    assert!(is_lost(&gateway.publish("p", &slot, &text).await.unwrap_err()));
    assert_eq!(gateway.publish("p", &slot, &text).await.unwrap(), publication);
    assert_eq!(process.outcomes("p").await, [Outcome::Applied, Outcome::Duplicate, Outcome::Duplicate]);
    let left: Vec<_> = gateway.faults().await.unwrap().iter().map(|count| (count.struck, count.left)).collect();
    assert_eq!(left, [(2, Some(0)), (1, Some(0))]);
}

#[tokio::test]
async fn a_release_is_applied_even_if_its_reply_is_lost() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    process.set_faults(&[times(1, Operation::Release, FaultKind::LoseReply)]).await;
    gateway.reserve("r", &text).await.unwrap();
    assert!(is_lost(&gateway.release("u", "r", &text).await.unwrap_err()));
    assert_eq!(gateway.ledger().await.unwrap().reservations[0].state, ReservationState::Released);
    gateway.release("u", "r", &text).await.unwrap();
    assert_eq!(process.outcomes("u").await, [Outcome::Applied, Outcome::Duplicate]);
}

#[tokio::test]
async fn a_lost_request_looks_the_same_and_has_no_effect() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    let slot = gateway.reserve("r", &text).await.unwrap();
    process.set_faults(&[times(1, Operation::Publish, FaultKind::LoseRequest)]).await;
    assert!(is_lost(&gateway.publish("p", &slot, &text).await.unwrap_err()));
    assert_eq!(gateway.find_publication("p").await.unwrap(), Lookup::NotFound);
    assert_eq!(process.outcomes("p").await, []);
    gateway.publish("p", &slot, &text).await.unwrap();
    assert_eq!(process.outcomes("p").await, [Outcome::Applied]);
}

#[tokio::test]
async fn a_delayed_request_is_applied_after_the_client_times_out() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    let slot = gateway.reserve("r", &text).await.unwrap();
    process
        .set_faults(&[times(1, Operation::Publish, FaultKind::DelayBeforeCommit { milliseconds: LONG_DELAY_MILLIS })])
        .await;
    let impatient = process.gateway().with_timeout(SHORT_TIMEOUT);
    assert!(is_lost(&impatient.publish("p", &slot, &text).await.unwrap_err()));
    assert_eq!(gateway.find_publication("p").await.unwrap(), Lookup::Pending);
    assert_eq!(process.wait_for_effect("p").await.outcome, Outcome::Applied);
    assert!(matches!(gateway.find_publication("p").await.unwrap(), Lookup::Applied { .. }));
}

#[tokio::test]
async fn a_reserve_that_commits_after_its_release_is_refused() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    process
        .set_faults(&[times(1, Operation::Reserve, FaultKind::DelayBeforeCommit { milliseconds: LONG_DELAY_MILLIS })])
        .await;
    assert!(is_lost(&gateway.clone().with_timeout(SHORT_TIMEOUT).reserve("r", &text).await.unwrap_err()));
    gateway.release("u", "r", &text).await.unwrap();
    let effect = process.wait_for_effect("r").await;
    assert_eq!((effect.outcome, effect.code.as_deref()), (Outcome::Refused, Some("released")));
    let effects = gateway.ledger().await.unwrap().effects;
    assert_eq!(effects.iter().map(|effect| effect.kind).collect::<Vec<_>>(), [Operation::Release, Operation::Reserve]);
    assert!(gateway.ledger().await.unwrap().reservations.iter().all(|row| row.state != ReservationState::Held));
}

#[tokio::test]
async fn a_delayed_reply_times_out_but_the_effect_is_applied() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    let slot = gateway.reserve("r", &text).await.unwrap();
    process.set_faults(&[times(1, Operation::Publish, FaultKind::DelayAfterCommit { milliseconds: 20_000 })]).await;
    let impatient = gateway.clone().with_timeout(SHORT_TIMEOUT);
    assert!(is_lost(&impatient.publish("p", &slot, &text).await.unwrap_err()));
    assert_eq!(process.wait_for_effect("p").await.outcome, Outcome::Applied);
    assert!(matches!(gateway.find_publication("p").await.unwrap(), Lookup::Applied { .. }));
}

#[tokio::test]
async fn a_refusal_has_code_and_reference_and_is_final() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    process.set_faults(&[times(1, Operation::Reserve, FaultKind::Refuse { code: "banned".to_owned() })]).await;
    let first = gateway.reserve("r", &text).await.unwrap_err();
    let GatewayError::Refused { code, reference, .. } = &first else { panic!("expected a refusal, got {first:?}") };
    assert_eq!((code.as_str(), reference.as_deref()), ("banned", Some("effect-1")));
    assert_eq!(gateway.reserve("r", &text).await.unwrap_err(), first);
    gateway.reserve("r2", &text).await.unwrap();
    assert_eq!(process.outcomes("r").await, [Outcome::Refused, Outcome::Duplicate]);
}

#[tokio::test]
async fn a_refused_release_can_be_retried_with_the_same_key() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    gateway.reserve("r", &text).await.unwrap();
    process.set_faults(&[times(2, Operation::Release, FaultKind::Refuse { code: "locked".to_owned() })]).await;
    for _ in 0..2 {
        let error = gateway.release("u", "r", &text).await.unwrap_err();
        assert!(matches!(&error, GatewayError::Refused { code, .. } if code == "locked"), "{error:?}");
    }
    assert_eq!(gateway.ledger().await.unwrap().reservations[0].state, ReservationState::Held);
    gateway.release("u", "r", &text).await.unwrap();
    assert_eq!(process.outcomes("u").await, [Outcome::Refused, Outcome::Refused, Outcome::Applied]);
}

#[tokio::test]
async fn down_is_counted_or_lasts_until_it_is_changed() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    let is_down = |error: GatewayError| matches!(error, GatewayError::Down { .. });
    process.set_faults(&[times(2, Operation::Reserve, FaultKind::Down)]).await;
    assert!(is_down(gateway.reserve("r", &text).await.unwrap_err()));
    assert!(is_down(gateway.reserve("r", &text).await.unwrap_err()));
    gateway.reserve("r", &text).await.unwrap();
    assert_eq!(process.outcomes("r").await, [Outcome::Applied]);

    process.set_faults(&[always(Operation::Find, FaultKind::Down), always(Operation::Release, FaultKind::Down)]).await;
    for _ in 0..4 {
        assert!(is_down(gateway.find_publication("p").await.unwrap_err()));
        assert!(is_down(gateway.release("u", "r", &text).await.unwrap_err()));
    }
    let counts = gateway.faults().await.unwrap();
    assert_eq!((counts[0].struck, counts[0].left), (4, None));
    process.set_faults(&[]).await;
    gateway.release("u", "r", &text).await.unwrap();
    assert_eq!(gateway.faults().await.unwrap(), []);
}

#[tokio::test]
async fn a_stopped_gateway_is_reported_as_unreachable() {
    let mut process = GatewayProcess::start(&[]);
    process.kill();
    let error = process.gateway().reserve("r", &submission("a")).await.unwrap_err();
    assert!(matches!(error, GatewayError::Unreachable { .. }), "{error:?}");
}

#[tokio::test]
async fn a_fault_affects_only_the_submission_it_names() {
    let process = GatewayProcess::start(&[]);
    let gateway = process.gateway();
    let fault = Fault { submission: Some("b".to_owned()), ..times(1, Operation::Reserve, FaultKind::LoseReply) };
    process.set_faults(std::slice::from_ref(&fault)).await;
    gateway.reserve("ra", &submission("a")).await.unwrap();
    let counts = gateway.faults().await.unwrap();
    assert_eq!((&counts[0].told, counts[0].struck, counts[0].left), (&fault, 0, Some(1)));
    assert!(is_lost(&gateway.reserve("rb", &submission("b")).await.unwrap_err()));
    gateway.reserve("rb", &submission("b")).await.unwrap();
}

#[tokio::test]
async fn a_lookup_can_lag_be_refused_be_late_and_be_lost() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    let slot = gateway.reserve("r", &text).await.unwrap();
    gateway.publish("p", &slot, &text).await.unwrap();
    process
        .set_faults(&[
            times(2, Operation::Find, FaultKind::Lag),
            times(1, Operation::Find, FaultKind::LoseReply),
            times(1, Operation::Find, FaultKind::Refuse { code: "private".to_owned() }),
        ])
        .await;
    let refused = gateway.find_publication("p").await.unwrap_err();
    assert!(matches!(&refused, GatewayError::Refused { code, .. } if code == "private"), "{refused:?}");
    assert!(is_lost(&gateway.find_publication("p").await.unwrap_err()));
    assert_eq!(gateway.find_publication("p").await.unwrap(), Lookup::NotFound);
    assert!(matches!(gateway.find_publication("p").await.unwrap(), Lookup::Applied { .. }));
    process.set_faults(&[times(1, Operation::Find, FaultKind::DelayAfterCommit { milliseconds: 20_000 })]).await;
    assert!(is_lost(&gateway.clone().with_timeout(SHORT_TIMEOUT).find_publication("p").await.unwrap_err()));
}

#[tokio::test]
async fn faults_combine_on_one_call() {
    let process = GatewayProcess::start(&[]);
    let (gateway, text) = (process.gateway(), submission("a"));
    process
        .set_faults(&[
            times(1, Operation::Reserve, FaultKind::DelayBeforeCommit { milliseconds: 1 }),
            times(1, Operation::Reserve, FaultKind::Refuse { code: "banned".to_owned() }),
            times(1, Operation::Reserve, FaultKind::DelayAfterCommit { milliseconds: 1 }),
            times(1, Operation::Reserve, FaultKind::LoseReply),
        ])
        .await;
    assert!(is_lost(&gateway.reserve("r", &text).await.unwrap_err()));
    let error = gateway.reserve("r", &text).await.unwrap_err();
    assert!(matches!(&error, GatewayError::Refused { code, .. } if code == "banned"), "{error:?}");
    assert!(gateway.faults().await.unwrap().iter().all(|count| count.left == Some(0)));
}
