//! Text, numbers and size limits in stored payloads.

use crate::harness::{inspect, on_all_stores, row, stop_all, until_ended, until_review, until_state, with_one_worker};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::journal::Reason;
use saga_core::store::{Page, RunFilter};
use saga_core::time::seconds;
use saga_core::{
    CancelResult, CheckResult, ClientError, EngineBuilder, Failure, LARGEST_PAYLOAD, RunOutcome, Saga, Signal, StepCx,
    StepError, saga, signal, step,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 39,
        source: "hatchet-dev/hatchet PR #4619; windmill-labs/windmill PR #10274; osbuild/osbuild-composer PR #4779",
        symptom: "An error message contains NUL. Storing the failure fails, and is retried forever.",
        behaviour: "Every store returns text exactly as it was written, including NUL, in inputs, outputs, map keys \
                    and errors.",
        tests: &[here![nul_characters_round_trip]],
        needs: None,
    },
    Fault {
        number: 40,
        source: "astrid-runtime/astrid#73; vectordotdev/vector#1349; qltysh/qlty PR #1955",
        symptom: "Truncating a text panics when the limit falls inside a character.",
        behaviour: "Text is truncated at a character boundary, and marked as truncated.",
        tests: &[
            here![long_message_is_truncated_at_a_character_boundary],
            elsewhere!["saga-core/model/src/exchange/failure.rs": truncates_on_a_character_boundary_and_appends_a_marker],
        ],
        needs: None,
    },
    Fault {
        number: 41,
        source: "temporalio/ui#2670; cadence-workflow/cadence-web#28; riverqueue/riverui 0.18.0 (issue #593)",
        symptom: "A console rounds a 64-bit number, so a run that is started from it addresses the wrong entity.",
        behaviour: "Numbers keep all their digits wherever an operator views, copies or resubmits them.",
        tests: &[elsewhere![
            "tests/tests/payloads/redaction.rs": redacted_values_are_masked_and_integers_keep_their_precision,
            "tests/tests/operators/client.rs": the_run_page_shows_contracts_and_attempts_and_masks_secrets,
            "saga-cli/tests/command.rs": reviews_are_resolved_on_sqlite,
        ]],
        needs: None,
    },
    Fault {
        number: 42,
        source: "kurrent-io/KurrentDB#1541; ClickHouse/ClickHouse#103104; databricks/cli PR #5494",
        symptom: "Decimals and large integers are read back with different values.",
        behaviour: "The next step and the undo read exactly the values that were written, even after a restart.",
        tests: &[here![numbers_are_exact_after_a_restart]],
        needs: None,
    },
    Fault {
        number: 43,
        source: "Shopify/maintenance_tasks#493; datajoint/datajoint-python#265; Extra-Chill/data-machine#932",
        symptom: "An error message is longer than its column. The failure cannot be saved, and the run stays \
                  `running`.",
        behaviour: "No state change depends on whether free text fits. Long text is truncated and marked.",
        tests: &[
            here![failure_with_a_huge_message_is_stored],
            elsewhere!["saga-core/model/src/exchange/failure.rs": a_cyclic_source_chain_is_truncated],
        ],
        needs: None,
    },
    Fault {
        number: 44,
        source: "temporalio/temporal#6638 and #1267",
        symptom: "A run that exceeds the size limit can neither continue nor be terminated.",
        behaviour: "Sizes are checked before anything is stored. An oversized input is rejected. An oversized output \
                    fails its step, whose effect is then undone. Other runs are not affected.",
        tests: &[here![oversized_input_is_rejected_and_oversized_output_is_undone]],
        needs: None,
    },
];

type Texts = BTreeMap<String, String>;

#[step(compensable(undo = unecho), idempotent, retry(max_attempts = 1), timeout = "20s")]
pub async fn echo(cx: &StepCx<FakeRemote>, texts: &Texts) -> Result<Texts, RemoteError> {
    cx.env().note("echo");
    if texts.contains_key("fail") { Err(RemoteError::Said(texts["fail"].clone())) } else { Ok(texts.clone()) }
}
pub async fn unecho(cx: &StepCx<FakeRemote>, _texts: &Texts, _output: Option<&Texts>) -> Result<(), RemoteError> {
    cx.env().note("unecho");
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn echoing(cx: &mut Saga, texts: Texts) -> Result<Texts, Failed> {
    Ok(echo(cx, &texts).await?.into_inner())
}

/// hatchet-dev/hatchet PR #4619. Every store preserves NUL, so an input that contains it need not be rejected. Lone
/// surrogates need no test, because a Rust string cannot contain one.
#[test]
pub(crate) fn nul_characters_round_trip() {
    on_all_stores(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let texts: Texts = [("k\0ey", "v\0alue"), ("\u{FFFF}", "\\u0000"), ("", "\u{1F980}")]
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into();
        let run = client.start(echoing(texts.clone())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(texts));
        let bad: Texts = [("fail".to_owned(), "bad\0byte".to_owned())].into();
        let run = client.start(echoing(bad)).await.unwrap();
        let error = RemoteError::Said("bad\0byte".to_owned());
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Refused(StepError::Failed(error)));
        assert_eq!(row(&client, run.id()).await.error.as_deref(), Some("bad\0byte"));
        assert_eq!(remote.notes(), ["echo", "echo"]);
    });
}

/// astrid-runtime/astrid#73. Failure messages are truncated at 2,048 bytes. The test makes that limit fall on each byte
/// of a multi-byte character in turn.
#[test]
pub(crate) fn long_message_is_truncated_at_a_character_boundary() {
    with_one_worker(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        for (length, crabs) in (2_036..2_052).map(|length| (length, 1)).chain((0..4).map(|length| (length, 600))) {
            let text = "a".repeat(length) + &"\u{1F980}".repeat(crabs);
            let run = client.start(echoing([("fail".to_owned(), text.clone())].into())).await.unwrap();
            assert_eq!(
                run.outcome().await.unwrap(),
                RunOutcome::Refused(StepError::Failed(RemoteError::Said(text.clone())))
            );
            let shown = row(&client, run.id()).await.error.unwrap();
            assert!(shown.len() <= 2_048 && (shown == text || shown.ends_with(" [cut]")), "{length}: {shown}");
            assert_eq!(shown == text, text.len() <= 2_048, "{length}");
        }
    });
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Numbers {
    small: i64,
    large: u64,
    smallest: i128,
    largest: u128,
    tiny: f64,
    third: f64,
    decimals: Vec<String>,
}

fn numbers() -> Numbers {
    let decimals = ["0.1000", "12345678901234567890.123456789", "16.4"].map(str::to_owned).to_vec();
    Numbers {
        small: i64::MIN,
        large: u64::MAX,
        smallest: i128::MIN,
        largest: u128::MAX,
        tiny: f64::from_bits(1),
        third: 1.0 / 3.0,
        decimals,
    }
}

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

#[step(compensable(undo = uncount), idempotent, retry(max_attempts = 1), timeout = "20s")]
pub async fn count(cx: &StepCx<FakeRemote>, numbers: &Numbers) -> Result<Numbers, RemoteError> {
    cx.env().note("count");
    Ok(numbers.clone())
}
pub async fn uncount(cx: &StepCx<FakeRemote>, numbers: &Numbers, output: Option<&Numbers>) -> Result<(), RemoteError> {
    let exact = *numbers == self::numbers() && output == Some(&self::numbers());
    cx.env().note(format!("undone: {exact}"));
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn counting(cx: &mut Saga, numbers: Numbers) -> Result<u64, Failed> {
    let first = count(cx, &numbers).await?.into_inner();
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    let _second = count(cx, &first).await?;
    Ok(close(cx, "the books").await?.into_inner())
}

/// kurrent-io/KurrentDB#1541. Floats keep their exact bits, including the smallest subnormal. Decimals are strings, as
/// decimal types serialize them.
#[test]
pub(crate) fn numbers_are_exact_after_a_restart() {
    on_all_stores(|store, remote| async move {
        remote.always("close", Act::Refuse);
        let workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let run = client.start(counting(numbers())).await.unwrap();
        until_state(&client, run.id(), "waiting").await;
        stop_all(workers).await;
        run.send(Go).await.unwrap();
        let _workers = store.workers(&remote, sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(remote.notes(), ["count", "count", "undone: true", "undone: true"]);
    });
}

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum HugeError {
    #[failure(refused)]
    #[error("{0}")]
    Refused(String),
    #[failure(unknown)]
    #[error("{0}")]
    Lost(String),
}

fn huge_message() -> String {
    "\u{e9}".repeat(5 << 20)
}

/// Fails with a 10 MB message in the phase that `phase` names.
#[step(
    compensable(undo = unshout, needs = output, retry(max_attempts = 1)),
    verifiable(check = find_shout, settle = "10ms", retry(max_attempts = 1)),
    not_idempotent,
    retry(max_attempts = 1),
    timeout = "20s"
)]
pub async fn shout(cx: &StepCx<FakeRemote>, phase: &str) -> Result<u64, HugeError> {
    cx.env().note("shout");
    match phase {
        "forward" => Err(HugeError::Refused(huge_message())),
        "check" => Err(HugeError::Lost(huge_message())),
        _ => Ok(7),
    }
}
pub async fn unshout(cx: &StepCx<FakeRemote>, _how: &str, _output: &u64) -> Result<(), HugeError> {
    cx.env().note("unshout");
    Err(HugeError::Refused(huge_message()))
}
pub async fn find_shout(cx: &StepCx<FakeRemote>, _how: &str) -> Result<CheckResult<u64>, HugeError> {
    cx.env().note("find");
    Err(HugeError::Refused(huge_message()))
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum SagaError {
    #[error("failed: {0}")]
    Failed(String),
}

#[saga(version = 1, owner = "support")]
pub async fn shouting(cx: &mut Saga, phase: String) -> Result<u64, SagaError> {
    match shout(cx, &phase).await {
        Ok(_) => Err(SagaError::Failed("enough".to_owned())),
        Err(StepError::Failed(_)) => Err(SagaError::Failed("an error that large was kept".to_owned())),
        Err(StepError::Unanswered(cut)) => Err(SagaError::Failed(cut.message)),
    }
}

/// Shopify/maintenance_tasks#493: the step, its check and its undo each fail with a 10 MB message.
#[test]
pub(crate) fn failure_with_a_huge_message_is_stored() {
    with_one_worker(|store, remote| async move {
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        let cut = |text: &str| text.len() <= 2_048 && text.ends_with("\u{e9} [cut]");
        let run = client.start(shouting("forward".to_owned())).await.unwrap();
        match run.outcome().await.unwrap() {
            RunOutcome::Refused(SagaError::Failed(kept)) => assert!(cut(&kept), "{} bytes", kept.len()),
            other => panic!("{other:?}"),
        }
        for (phase, reason) in [("check", Reason::UnknownOutcome), ("undo", Reason::UndoRefused)] {
            let run = client.start(shouting(phase.to_owned())).await.unwrap().id();
            let review = until_review(&client, run).await;
            assert_eq!(review.reason, reason, "{phase}");
            assert!(cut(&review.last.message), "{phase}: {} bytes", review.last.message.len());
        }
        for row in client.store().list(RunFilter::default(), Page::first(9)).await.unwrap() {
            let shown = row.error.unwrap_or_default().len() + row.why.unwrap_or_default().len();
            assert!(shown < 6_000, "a list stays small: {shown} bytes");
        }
    });
}

#[step(compensable(undo = unemit), idempotent, retry(max_attempts = 2, initial_interval = "1ms"), timeout = "5s")]
pub async fn emit(cx: &StepCx<FakeRemote>, length: usize) -> Result<String, RemoteError> {
    cx.env().note("emit");
    Ok("x".repeat(length))
}
pub async fn unemit(cx: &StepCx<FakeRemote>, _length: usize, _output: Option<&String>) -> Result<(), RemoteError> {
    cx.env().note("unemit");
    Ok(())
}

/// Emits `length` bytes and returns their count. `filling` only makes the input larger.
#[saga(version = 1, owner = "support")]
pub async fn emitting(cx: &mut Saga, length: usize, filling: String) -> Result<usize, Failed> {
    let _ = filling;
    let output = emit(cx, length).await?.into_inner().len();
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    Ok(output)
}

/// Returns the size in bytes of a payload without its text. `empty_payload` is the same payload with an empty text.
fn overhead(empty_payload: &str) -> usize {
    empty_payload.len()
}

/// temporalio/temporal#6638: inputs and outputs of exactly the limit, one byte more, and ten times the limit.
#[test]
pub(crate) fn oversized_input_is_rejected_and_oversized_output_is_undone() {
    with_one_worker(|store, _| async move {
        // Writing and reading 10 MiB does not yield, and on a busy machine takes longer than a short lease.
        let (store, remote) = (store.long_leases(), FakeRemote::default());
        let client = store.client();
        let max = LARGEST_PAYLOAD - overhead(r#"{"length":1,"filling":""}"#);
        for length in [max + 1, 10 * max] {
            let error = client.start(emitting(1, "y".repeat(length))).await.unwrap_err();
            assert!(matches!(error, ClientError::Inputs(_)), "{error}");
            assert!(error.to_string().contains("the limit is 1048576"), "{error}");
        }
        assert!(
            client.store().list(RunFilter::default(), Page::first(9)).await.unwrap().is_empty(),
            "nothing is stored"
        );
        let largest = client.start(emitting(1, "y".repeat(max))).await.unwrap();
        let _workers = store.workers(&remote, sagas).await;
        until_state(&client, largest.id(), "waiting").await;
        assert_eq!(largest.cancel("anna", "").await.unwrap(), CancelResult::Accepted);
        assert_eq!(until_ended(&client, largest.id()).await, "cancelled");

        let max = LARGEST_PAYLOAD - overhead(r#""""#);
        let fits = client.start(emitting(max, String::new())).await.unwrap();
        fits.send(Go).await.unwrap();
        assert_eq!(fits.outcome().await.unwrap(), RunOutcome::Completed(max));
        for length in [max + 1, 10 * max] {
            let before = remote.notes().len();
            let run = client.start(emitting(length, String::new())).await.unwrap();
            let outcome = run.outcome().await.unwrap();
            let RunOutcome::Refused(StepError::Unanswered(failure)) = outcome else { panic!("{outcome:?}") };
            assert!(failure.message.contains("the limit is 1048576"), "{failure}");
            assert_eq!(remote.notes()[before..], ["emit", "emit", "unemit"], "the effect may exist, so it is undone");
            let last = inspect(&client, run.id()).await.step(saga_core::CallNumber(0)).unwrap().forward.last.clone();
            assert_eq!(last.unwrap().0.code.as_deref(), Some("unrecordable_output"));
        }
    });
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<echoing>().saga::<counting>().saga::<shouting>().saga::<emitting>()
}
