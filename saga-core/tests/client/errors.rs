//! Converting other errors to a `PlainFailure` with an explicit class.

use anyhow::Context;
use saga_core::{Classify, PlainFailure, StepCx, step};

async fn fetch_price(item: &str) -> anyhow::Result<u64> {
    item.parse().context("reading the reply").context("fetching the price")
}

// ANCHOR: classify
#[step(read_only, idempotent)]
pub async fn price(_cx: &StepCx, item: &str) -> Result<u64, PlainFailure> {
    fetch_price(item).await.or_transient() // returns an `anyhow::Result`
}
// ANCHOR_END: classify

#[tokio::test]
async fn anyhow_errors_keep_their_causes_in_each_class() {
    let message = "fetching the price: reading the reply: invalid digit found in string";
    assert_eq!(fetch_price("x").await.or_transient(), Err(PlainFailure::transient(message)));
    assert_eq!(fetch_price("x").await.or_refused(), Err(PlainFailure::refused(message)));
    assert_eq!(fetch_price("x").await.or_unknown(), Err(PlainFailure::unknown(message)));
    assert_eq!(fetch_price("7").await.or_unknown(), Ok(7));
}

#[test]
fn strings_and_boxed_errors_convert() {
    let boxed: Box<dyn std::error::Error + Send + Sync> = "gone".into();
    assert_eq!(Err::<(), _>(boxed).or_refused(), Err::<(), _>("gone").or_refused());
    assert!(Err::<(), _>("x".repeat(9_000)).or_unknown().unwrap_err().to_string().len() <= 2_048);
}
