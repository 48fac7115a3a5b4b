//! Calls of single steps, checks and undos.

use crate::gateway::*;
use saga_core::blobs::{Blob, BlobError};
use saga_core::http::step_headers;
use saga_core::testing::TestCx;
use saga_core::time::seconds;
use saga_core::{CheckResult, Environment, KeyForm, PlainFailure, StepCx, StepOutput, UndoCx, step};

#[tokio::test]
async fn a_step_its_check_and_its_undo_share_a_key() {
    let test = TestCx::new(Gateway::default());
    assert_eq!(test.call(|cx| charge(cx, 50_000)).run().await.unwrap_err(), GatewayError::Declined);

    let call = test.call(|cx| charge(cx, 500));
    let payment = call.run().await.unwrap();
    assert_eq!(call.check().await, Ok(CheckResult::Applied(*payment)));
    assert_eq!(call.undo(StepOutput::Unknown).await, Ok(())); // as after a lost reply
    assert_eq!(find_charge(&call.step_cx(), 500).await, Ok(CheckResult::NotApplied)); // a direct call
    assert_eq!(test.env().state().charges[0].key, call.key());
    assert_eq!(call.step_cx().key_in(KeyForm::Short), call.undo_cx().effect_key_in(KeyForm::Short));
    assert_ne!(call.step_cx().key_in(KeyForm::Short), call.undo_cx().undo_key_in(KeyForm::Short));
    assert_eq!(call.undo_cx().undo_key(), call.undo_key());
    assert_ne!(test.call(|cx| charge(cx, 500)).key(), call.key());
}

#[tokio::test]
async fn an_undo_returns_its_own_error() {
    let test = TestCx::new(Gateway::with(&[Flaw::RefusesUnknownRefund]));
    assert_eq!(test.call(|cx| charge(cx, 5)).undo(StepOutput::Unknown).await, Err(GatewayError::NotFound));
    assert_eq!(refund(&test.undo_cx(), 5, StepOutput::Known(&9)).await, Err(GatewayError::NotFound));
}

#[tokio::test]
async fn evidence_is_made_up_or_comes_from_a_real_step() {
    let test = TestCx::new(Gateway::default());
    let authorization = test.done::<authorize>(41).await;
    assert_eq!(test.call(|cx| capture(cx, authorization)).run().await.unwrap_err(), GatewayError::NotFound);
    let authorization = test.call(|cx| authorize(cx, 5)).run().await.unwrap();
    test.call(|cx| add_fee(cx, &authorization)).run().await.unwrap();
    test.call(|cx| capture(cx, authorization)).run().await.unwrap();
}

#[tokio::test]
#[should_panic(expected = "evidence is valid only in the run that produced it")]
async fn evidence_is_useless_in_another_run() {
    let forged = TestCx::new(()).done::<authorize>(0).await;
    drop(TestCx::new(Gateway::default()).call(|cx| capture(cx, forged)));
}

#[step(compensable(undo = fail_otherwise), idempotent)]
async fn inspect(cx: &StepCx) -> Result<(String, u32, u64, bool), GatewayError> {
    Ok((cx.tenant().to_owned(), cx.attempt(), cx.time_left().as_secs(), cx.is_cancelled()))
}

async fn fail_otherwise(cx: &StepCx, _: Option<&(String, u32, u64, bool)>) -> Result<(), PlainFailure> {
    Err(PlainFailure::refused(format!("cancelled: {}", cx.is_cancelled())))
}

#[tokio::test(start_paused = true)]
async fn the_context_reports_what_the_test_sets() {
    assert_eq!(*TestCx::new(()).call(inspect).run().await.unwrap(), (String::new(), 1, 30, false));
    let test = TestCx::new(()).tenant("acme").time_left(seconds(2));
    test.cancel();
    assert_eq!(*test.call(inspect).attempt(3).run().await.unwrap(), ("acme".to_owned(), 3, 2, true));
}

#[tokio::test]
#[should_panic(expected = "another error type than the step's (cancelled: false)")]
async fn an_undo_with_another_error_type_gets_a_hint() {
    let test = TestCx::new(());
    test.cancel();
    drop(test.call(inspect).undo(StepOutput::Unknown).await);
}

#[tokio::test]
#[should_panic(expected = "`authorize` declares `needs = output`")]
async fn an_undo_that_needs_the_output_rejects_unknown() {
    drop(TestCx::new(Gateway::default()).call(|cx| authorize(cx, 5)).undo(StepOutput::Unknown).await);
}

#[step(read_only, idempotent, timeout = "2s")]
async fn wait_for_cancel(cx: &StepCx) -> Result<(), GatewayError> {
    cx.cancelled().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "no answer within its timeout of 2s")]
async fn a_step_that_hangs_times_out() {
    drop(TestCx::new(()).call(wait_for_cancel).run().await);
}

#[tokio::test(start_paused = true)]
async fn a_cancel_reaches_an_attempt_in_flight() {
    let test = TestCx::new(());
    let call = test.call(wait_for_cancel);
    tokio::join!(biased; call.run(), async { test.cancel() }).0.unwrap();
}

#[step(read_only, idempotent)]
async fn double(cx: &StepCx, blob: &Blob) -> Result<Blob, BlobError> {
    let (mut reader, mut writer) = (cx.read_blob(blob).await?, cx.write_blob()?);
    while let Some(chunk) = reader.next().await? {
        writer.write(&chunk.repeat(2)).await?;
    }
    writer.finish().await
}

#[tokio::test]
async fn steps_read_and_write_blobs() {
    let test = TestCx::new(());
    let mut writer = test.step_cx::<()>().write_blob().unwrap();
    writer.write(b"abc").await.unwrap();
    let blob = writer.finish().await.unwrap();
    assert_eq!(test.call(|cx| double(cx, &blob)).run().await.unwrap().size(), 6);
}

#[tokio::test]
async fn a_step_gets_its_field_of_the_environment() {
    #[derive(Environment)]
    struct Services {
        gateway: Gateway,
    }
    let test = TestCx::new(Services { gateway: Gateway::default() });
    test.call(|cx| charge(cx, 5)).run().await.unwrap();
    let undo: UndoCx<Gateway> = test.undo_cx();
    assert_eq!(undo.effect_key(), test.step_cx::<Gateway>().key());
}

#[step(read_only, idempotent)]
async fn echo(_cx: &StepCx, text: &str, bytes: &[u8], ratio: f64) -> Result<(String, Vec<u8>, f64), GatewayError> {
    Ok((text.to_owned(), bytes.to_vec(), ratio))
}

#[tokio::test]
async fn borrowed_inputs_reach_the_step() {
    let text = "a \"quoted\"\nline".to_owned();
    let echoed = TestCx::new(()).call(|cx| echo(cx, &text, &[1, 2], 0.1)).run().await.unwrap();
    assert_eq!(*echoed, (text, vec![1, 2], 0.1));
}

#[test]
fn a_direct_check_sends_no_key_but_a_direct_undo_does() {
    let test = TestCx::new(Gateway::default());
    let call = test.call(|cx| charge(cx, 5));
    for cx in [test.step_cx::<Gateway>(), call.step_cx()] {
        assert_eq!(step_headers(&cx).get("idempotency-key"), None);
    }
    assert_eq!(step_headers(&call.undo_cx())["idempotency-key"], call.undo_key());
}
