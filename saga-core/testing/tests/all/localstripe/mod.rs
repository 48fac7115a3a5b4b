//! Contract tests against localstripe, a third-party imitation of Stripe's API.

pub mod server;
pub mod stripe;

use crate::contracts::rows;
use saga_core::StepCx;
use saga_core::http::Remote;
use saga_core::testing::Experiment::*;
use saga_core::testing::Verdict::*;
use saga_core::testing::{ContractReport, TestCx, contract, contract_with};
use saga_programs::skip_without;
use server::Localstripe;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;
use stripe::*;

/// localstripe never lags, so a longer wait would only prolong the retries of its final errors.
const WAIT: Duration = Duration::from_millis(200);

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/all/localstripe").join(name)
}

async fn count(cx: &StepCx<Remote>, path: &str) -> Result<i64, Box<dyn Error>> {
    Ok(list(cx, path, &[]).await?.len().try_into()?)
}

async fn new_customer(stripe: &Remote) -> String {
    TestCx::new(stripe.clone()).call(create_customer).run().await.unwrap().into_inner()
}

/// Compares the table with the file that `README.md` shows. Run IDs are random, so they are masked.
fn assert_golden(name: &str, report: &ContractReport) {
    let mask = |word: &str| match word.split_once(':') {
        Some((run, rest)) if run.len() == 36 => format!("<run>:{rest}"),
        _ => word.to_owned(),
    };
    let table = report.to_string().split(' ').map(mask).collect::<Vec<_>>().join(" ") + "\n";
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        std::fs::write(file(name), &table).unwrap();
    }
    let golden = std::fs::read_to_string(file(name)).unwrap();
    assert!(
        table == golden,
        "{name} differs; set UPDATE_GOLDENS=1 to record this, then run `cargo xtask book`:\n{table}"
    );
}

#[tokio::test]
async fn charges_and_refunds_are_not_deduplicated() {
    skip_without!(Localstripe);
    let (_server, stripe) = Localstripe::start();
    let customer = new_customer(&stripe).await;
    let live = async |cx: &StepCx<Remote>| Ok(count(cx, "/charges").await? - count(cx, "/refunds").await?);

    let report = contract(stripe.clone(), |cx| charge(cx, &customer, 500)).effects(live).run().await;
    assert_eq!(rows(&report, Violated), [SentTwice, UndoTwice, DuplicateAfterUndo], "{report}");
    assert_golden("documented.txt", &report);

    let report = contract(stripe, |cx| charge_once(cx, &customer, 500)).effects(live).run().await;
    assert!(report.is_ok() && report.left_behind.is_empty(), "{report}");
    assert_golden("corrected.txt", &report);
}

#[tokio::test]
async fn a_second_capture_is_refused_and_moves_no_money() {
    skip_without!(Localstripe);
    let (_server, stripe) = Localstripe::start();
    let customer = new_customer(&stripe).await;
    let test = contract_with(stripe, async |test| {
        let authorization = test.call(|cx| authorize(cx, &customer, 500)).run().await?;
        Ok(test.call(|cx| capture(cx, authorization)))
    });
    let report = test.effects(async |cx| count(cx, "/balance_transactions").await).wait_up_to(WAIT).run().await;
    assert_eq!(rows(&report, Holds), [SentTwice], "{report}");
    assert!(report.is_ok() && report.findings[0].detail.contains("400 Bad Request"), "{report}");
}

#[tokio::test]
async fn a_chosen_id_deduplicates_only_until_the_undo() {
    skip_without!(Localstripe);
    let (_server, stripe) = Localstripe::start();
    let live = async |cx: &StepCx<Remote>| count(cx, "/coupons").await;

    let report = contract(stripe.clone(), |cx| coupon(cx, 10)).effects(live).wait_up_to(WAIT).run().await;
    assert_eq!((rows(&report, Violated), rows(&report, Holds).len()), (vec![DuplicateAfterUndo], 6), "{report}");
    assert!(report.findings[0].detail.contains("409 Conflict") && report.left_behind.is_empty(), "{report}");

    contract(stripe, |cx| coupon_once(cx, 10)).effects(live).prove().await;
}
