//! An editor answers in the console, in a real browser: the form is made of the signal's type and its doc comments.

use crate::chromium::Browser;
use crate::office::{Office, ended};
use approval::workflow::Refusal;
use typed_sagas::operator::Role;
use typed_sagas::{RunId, RunOutcome};

const REASON: &str = "<b>Needs</b> \"sources\" & \u{fc}bersetzung";

/// From the list of reviews to the one of this run.
async fn open_review(browser: &Browser, run: RunId) {
    browser.open("/questions").await;
    browser.click(&format!("a[href^='/runs/{run}/questions/']")).await;
    browser.sees("Shall this submission be published?").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_editor_approves_one_submission_and_rejects_another() {
    let office = Office::open();
    let _worker = office.worker();
    let (tides, ferns) = (office.asking("tides").await, office.asking("ferns").await);
    let browser = Browser::start(office.client.clone(), &[("edda", Role::Operator), ("vera", Role::Viewer)]).await;

    browser.log_in("vera").await;
    open_review(&browser, tides.run()).await;
    assert!(!browser.has("#answer").await, "a viewer gets no form");

    browser.log_in("edda").await;
    open_review(&browser, tides.run()).await;
    browser.sees("Publish it as it is.").await;
    browser.click("#answer [value=Approve]").await;
    browser.write("#answer [name=why]", "I read it twice").await;
    browser.click("#answer button").await;
    assert!(matches!(ended(&tides).await, RunOutcome::Completed(published) if published.submission == "tides"));
    assert!(office.has_recorded(&["edda", "I read it twice"]).await);

    // A rejection without its reason is not sent, and what was typed stays.
    open_review(&browser, ferns.run()).await;
    browser.click("#answer [value=Reject]").await;
    browser.sees("The author reads this.").await;
    browser.write("#answer [name=why]", "no source is named").await;
    browser.click("#answer button").await;
    browser.sees("Nothing was done").await;
    browser.fits("editor").await;
    browser.write("#answer [name='value.Reject.reason']", REASON).await;
    browser.click("#answer button").await;
    assert!(matches!(ended(&ferns).await, RunOutcome::Refused(Refusal::Rejected(reason)) if reason == REASON));
    assert!(office.has_recorded(&["edda", "no source is named"]).await);
    assert!(office.desk.reviews().await.unwrap().is_empty());
    browser.quit().await;
}
