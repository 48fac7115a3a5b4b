//! Step views mask redacted inputs and outputs, and show large integers without rounding.

use crate::fixtures::{FakeRemote, RemoteError, virtual_store};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, UndoCx, saga, step};

#[step(compensable(undo = uncharge), idempotent(key), redact(card, output))]
pub async fn charge(cx: &StepCx<FakeRemote>, card: &str, amount: u64) -> Result<String, RemoteError> {
    let _ = amount;
    cx.env().act("charge", cx.key(), 1).await.map(|_| format!("receipt of {card}"))
}
pub async fn uncharge(
    cx: &UndoCx<FakeRemote>,
    _card: &str,
    _amount: u64,
    _made: Option<&String>,
) -> Result<(), RemoteError> {
    cx.env().act("uncharge", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "checkout")]
pub async fn sale(cx: &mut Saga, card: String) -> Result<String, StepError<RemoteError>> {
    Ok(charge(cx, &card, 18_446_744_073_709_551_615).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn redacted_values_are_masked_and_integers_keep_their_precision() {
    let engine = Engine::builder(virtual_store(), FakeRemote::default()).saga::<sale>().start().await.unwrap();
    let run = engine.start(sale("4242".to_owned())).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("receipt of 4242".to_owned()));
    let step = run.steps().await.unwrap().remove(0);
    let shown = [("amount", "18446744073709551615"), ("card", "[redacted]")];
    assert_eq!(step.inputs, shown.map(|(name, text)| (name.to_owned(), text.to_owned())));
    assert_eq!((step.output.as_deref(), step.state), (Some("[redacted]"), "applied"));
}
