//! Which waits "retry now" ends, and which it does not.

use super::*;
use saga_core::operator::OperatorAction::RetryNow;
use saga_faults::{Act, Look};

#[tokio::test(start_paused = true)]
async fn it_ends_the_backoffs_of_steps_and_undos_also_in_a_child() {
    let outage = Outage::new().await;
    outage.bank.script("hold", &[Act::Busy]);
    outage.bank.script("book", &[Act::Busy, Act::Refuse]);
    outage.bank.script("void", &[Act::Busy]);
    let run = outage.engine.start(rental()).await.unwrap().id();
    for sent in [[2, 1, 0], [2, 2, 1], [2, 2, 2]] {
        assert_eq!(outage.perform(RetryNow { run }).await, "");
        assert_eq!(["hold", "book", "void"].map(|step| outage.bank.count(step)), sent);
    }
    assert_eq!(outage.state(run).await, State::Refused);
}

#[tokio::test(start_paused = true)]
async fn it_repeats_a_failed_check_but_keeps_the_quiet_time() {
    let outage = Outage::new().await;
    outage.bank.script("book", &[Act::Late(Duration::from_secs(900))]);
    outage.bank.looks("book", &[Look::Busy, Look::Truth]);
    let run = outage.engine.start(rental()).await.unwrap().id();
    assert_eq!(outage.perform(RetryNow { run }).await, "");
    assert_has(&outage.perform(RetryNow { run }).await, "unanswered request");
    assert_eq!(outage.bank.notes(), ["find"; 2]);
    tokio::time::sleep(Duration::from_secs(1_200)).await;
    assert_eq!((outage.state(run).await, outage.bank.made("book")), (State::Completed, 1));
}

#[tokio::test(start_paused = true)]
async fn it_bypasses_neither_a_pause_nor_a_limit() {
    let outage = Outage::new().await;
    outage.bank.script("text", &[Act::Busy]);
    let run = outage.engine.start(greeting()).await.unwrap().id();
    outage.perform(OperatorAction::PauseRun { run }).await;
    assert_has(&outage.perform(RetryNow { run }).await, "paused");
    outage.perform(OperatorAction::ResumeRun { run }).await;
    assert_eq!(outage.perform(RetryNow { run }).await, "");
    assert_eq!(outage.bank.count("text"), 1);
}

#[tokio::test(start_paused = true)]
async fn it_does_not_wait_for_the_attempt_of_another_branch() {
    let outage = Outage::new().await;
    outage.bank.script("hold", &[Act::Hold, Act::Busy]);
    let run = outage.engine.start(two_deposits()).await.unwrap().id();
    assert_eq!(outage.perform(RetryNow { run }).await, "");
    assert_eq!(outage.bank.count("hold"), 3);
}

#[tokio::test(start_paused = true)]
async fn a_delayed_request_does_not_end_a_later_backoff() {
    let outage = Outage::new().await;
    outage.bank.always("hold", Act::Busy);
    let run = outage.engine.start(deposit(1)).await.unwrap().id();
    assert_eq!(outage.perform(RetryNow { run }).await, "");
    let first = r#"{"retry_now":{"by":"bert","backoffs":[{"call":0,"phase":"forward","attempt":1}]}}"#;
    let client = &outage.bert.client().client;
    client.post(client.directive_item(run, &serde_json::from_str(first).unwrap(), "bert").unwrap()).await.unwrap();
    let_workers_run().await;
    assert_eq!(outage.bank.count("hold"), 2);
    assert_has(&outage.anna.readable_history(run).await.unwrap().pop().unwrap().words, "no longer waits");
}
