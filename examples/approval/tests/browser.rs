//! Tests an editor's answer in the console, in a real browser. The form is generated from the signal's type and its doc
//! comments.

use crate::chromium::Browser;
use crate::office::{Office, wait_for_outcome};
use approval::workflow::Refusal;
use saga_programs::skip_without;
use typed_sagas::operator::Role;
use typed_sagas::{RunId, RunOutcome};

const REASON: &str = "<b>Needs</b> \"sources\" & \u{fc}bersetzung";

/// Navigates from the list of reviews to the review of this run.
async fn open_review(browser: &Browser, run: RunId) {
    browser.open("/reviews").await;
    browser.click(&format!("a[href^='/runs/{run}/reviews/']")).await;
    browser.wait_for_text("Should this submission be published?").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_editor_approves_one_submission_and_rejects_another() {
    skip_without!(Chromium);
    let office = Office::open();
    let _worker = office.worker();
    let (tides, ferns) = (office.submit_and_wait("tides").await, office.submit_and_wait("ferns").await);
    let browser = Browser::start(office.client.clone(), &[("edda", Role::Operator), ("vera", Role::Viewer)]).await;

    browser.log_in("vera").await;
    open_review(&browser, tides.id()).await;
    assert!(!browser.has("#answer").await, "a viewer gets no form");

    browser.log_in("edda").await;
    open_review(&browser, tides.id()).await;
    browser.wait_for_text("Publish it as it is.").await;
    browser.click("#answer [value=Approve]").await;
    browser.write("#answer [name=why]", "I read it twice").await;
    browser.click("#answer button").await;
    assert!(
        matches!(wait_for_outcome(&tides).await, RunOutcome::Completed(published) if published.submission == "tides")
    );
    assert!(office.has_audit_record(&["edda", "I read it twice"]).await);

    // The console refuses a rejection that has no reason, and keeps what the editor typed in the form.
    open_review(&browser, ferns.id()).await;
    browser.click("#answer [value=Reject]").await;
    browser.wait_for_text("The author reads this.").await;
    browser.write("#answer [name=why]", "no source is named").await;
    browser.click("#answer button").await;
    browser.wait_for_text("Nothing was done").await;
    browser.assert_fits("editor").await;
    browser.write("#answer [name='value.Reject.reason']", REASON).await;
    browser.click("#answer button").await;
    assert!(
        matches!(wait_for_outcome(&ferns).await, RunOutcome::Refused(Refusal::Rejected(reason)) if reason == REASON)
    );
    assert!(office.has_audit_record(&["edda", "no source is named"]).await);
    assert!(office.app.reviews().await.unwrap().is_empty());
    browser.quit().await;
}
