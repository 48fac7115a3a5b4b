//! Resolves the demo's invoices through the console's forms in a real browser, until the statement agrees.

#[path = "../../approval/tests/chromium/mod.rs"]
mod chromium;

use chromium::Browser;
use partial_recovery::billing::Billing;
use partial_recovery::billing::invoice::collect;
use saga_faults::{wait_for, wait_until};
use saga_programs::skip_without;
use std::path::Path;
use std::sync::Arc;
use typed_sagas::decide::State;
use typed_sagas::operator::{OperatorClient, Role};
use typed_sagas::store::Page;
use typed_sagas::{Handle, SqliteStore};

struct Morning {
    billing: Billing,
    browser: Browser,
}

impl Morning {
    async fn run(&self, invoice: &str) -> Handle<collect> {
        wait_for!(self.billing.engine.find::<collect>(invoice).await.unwrap())
    }

    async fn wait_for_state(&self, invoice: &str, state: State) {
        let run = self.run(invoice).await;
        wait_until!(run.status().await.unwrap().state == state, seconds = 30, "{invoice} is not {state}");
    }

    async fn has_review(&self, invoice: &str) -> bool {
        let run = self.run(invoice).await.id();
        self.billing.engine.reviews(Page::first(20)).await.unwrap().iter().any(|review| review.run == run)
    }

    /// Navigates from the list of reviews to the review of this invoice.
    async fn open_review(&self, invoice: &str) {
        wait_until!(self.has_review(invoice).await);
        self.browser.open("/reviews").await;
        self.browser.click(&format!("a[href^='/runs/{}/reviews/']", self.run(invoice).await.id())).await;
    }

    /// Fills in and sends the form of a decision.
    async fn decide(&self, invoice: &str, action: &str, confirm: &str) {
        self.open_review(invoice).await;
        self.browser.click(&format!("#{action} > summary")).await;
        if action == "mark_applied" {
            self.browser.write("#mark_applied [name=output]", &format!("\"pi_{invoice}\"")).await;
        }
        self.browser.write(&format!("#{action} [name=why]"), "<i>see</i> the dashboard").await;
        self.browser.write(&format!("#{action} [name=confirm]"), confirm).await;
        self.browser.assert_fits(&format!("{invoice}-{action}")).await;
        self.browser.click(&format!("#{action} button")).await;
    }

    async fn agree(&self, invoice: &str) {
        self.open_review(invoice).await;
        self.browser.wait_for_text("<i>see</i> the dashboard").await;
        self.browser.write(".proposal [name=confirm]", "agree").await;
        self.browser.assert_fits(&format!("{invoice}-proposal")).await;
        self.browser.click(".proposal button.danger").await;
        wait_until!(!self.has_review(invoice).await);
    }

    async fn simulate(&self, event: &str) {
        self.billing.simulate(event).await.unwrap();
    }

    /// Reconciles a new statement, and returns the exit status.
    async fn reconcile(&self, folder: &Path) -> Option<i32> {
        self.simulate("the provider sends its statement").await;
        let line = "saga --store sagas.db --as anna reconcile --step charge statement.csv --open-reviews --reason nightly --yes";
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_partial-recovery"));
        command.args(line.split(' ')).current_dir(folder).output().await.unwrap().status.code()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_invoices_are_settled_in_the_console_and_the_statement_agrees() {
    skip_without!(Chromium);
    let folder = tempfile::tempdir().unwrap();
    let store = Arc::new(SqliteStore::open(folder.path().join("sagas.db")).unwrap());
    let billing = Billing::start(store.clone(), folder.path()).await.unwrap();
    let people = [("anna", Role::Approver), ("carl", Role::Approver)];
    let morning = Morning { billing, browser: Browser::start(OperatorClient::new(store), &people).await };
    let browser = &morning.browser;
    for invoice in ["i03", "i04", "i05", "i06"] {
        morning.wait_for_state(invoice, State::Review).await;
    }
    browser.log_in("anna").await;
    browser.assert_fits("morning").await;
    browser.open("/runs").await;
    browser.wait_for_text("2400.00 EUR").await;
    browser.assert_fits("amounts").await;

    // An answer is validated before it is sent.
    morning.open_review("i02").await;
    browser.click("#answer [value=Reduce]").await;
    browser.wait_for_text("How many cents are taken off.").await;
    browser.write("#answer [name='value.Reduce.cents']", "30,00").await;
    browser.write("#answer [name=why]", "one box was damaged").await;
    browser.click("#answer button").await;
    browser.wait_for_text("must be a whole number").await;
    browser.assert_fits("i02-answer").await;
    browser.write("#answer [name='value.Reduce.cents']", "3000").await;
    browser.click("#answer button").await;
    morning.wait_for_state("i02", State::Completed).await;
    assert_eq!(morning.billing.provider.charged_cents("i02"), 15_000);

    morning.simulate("the provider reports the charge of i03").await;
    morning.wait_for_state("i03", State::Completed).await;

    // A small amount needs one person, and a large one needs two.
    morning.decide("i04", "mark_applied", "applied").await;
    morning.wait_for_state("i04", State::Completed).await;
    morning.decide("i05", "mark_applied", "applied").await;
    browser.wait_for_text("This proposal is yours").await;
    assert!(morning.has_review("i05").await);

    morning.decide("i06", "compensate", "undo").await;
    morning.wait_for_state("i06", State::Refused).await;
    morning.simulate("the provider belatedly books the charge of i06").await;
    morning.simulate("the provider reports the charge of i06").await;
    morning.simulate("anna refunds one charge of i06").await;
    morning.decide("i06", "mark_undone", "put right").await;
    wait_until!(!morning.has_review("i06").await);

    // Start a run from its input form, and send its signal directly rather than through the review.
    browser.open("/sagas/collect/1/start").await;
    browser.write("[name='value.invoice.number']", "i09").await;
    browser.write("[name='value.invoice.cents']", "999").await;
    browser.click("[name='value.invoice.disputed'][value=yes]").await;
    browser.write("#start [name=key]", "i09").await;
    browser.write("#start [name=why]", "it was missing from the file").await;
    browser.assert_fits("start").await;
    browser.click("#start button").await;
    morning.wait_for_state("i09", State::Waiting).await;
    browser.open(&format!("/runs/{}/signal", morning.run("i09").await.id())).await;
    browser.click("#signal-Verdict [value=Uphold]").await;
    browser.write("#signal-Verdict [name=why]", "the customer took it back").await;
    browser.assert_fits("signal").await;
    browser.click("#signal-Verdict button").await;
    morning.wait_for_state("i09", State::Completed).await;

    assert_eq!(morning.reconcile(folder.path()).await, Some(4));
    morning.simulate("anna refunds one charge of i07").await;
    morning.simulate("the provider belatedly books the charge of i08").await;
    morning.decide("i08", "mark_undone", "put right").await;
    wait_until!(!morning.has_review("i08").await);
    morning.decide("i07", "mark_undone", "put right").await;
    browser.wait_for_text("This proposal is yours").await;
    browser.log_in("carl").await;
    morning.agree("i05").await;
    morning.agree("i07").await;
    morning.wait_for_state("i05", State::Completed).await;

    assert_eq!(morning.reconcile(folder.path()).await, Some(0));
    assert_eq!(morning.billing.engine.reviews(Page::first(20)).await.unwrap(), []);
    morning.browser.quit().await;
}
