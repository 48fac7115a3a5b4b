//! Deploys releases 1.0, 1.1, 1.0 and 1.1 on one store, and checks the provider's ledger.

use crate::Result;
use crate::process::{Process, TIMEOUT};
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use payments::mock::{self, Provider};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

/// The outcomes of a completed order. Only release 1.1 has the field `cents`.
const WITH_CENTS: &str = "cents 1500";
const WITHOUT_CENTS: &str = "cents null";

pub(crate) fn run(runtime: &Runtime, store: &str, old: &str, new: &str) -> Result {
    let provider = Arc::new(Provider::default());
    let (sender, reply_withheld) = channel();
    let url = runtime.block_on(serve(provider.clone(), sender))?;

    println!("  release 1.0");
    let mut app = Process::start(old, store, &url)?;
    for id in ["old", "old-fraud", "old-mixed", "old-idle"] {
        app.execute(id, &["start"])?;
    }
    app.execute("old-in-doubt", &["start", "clear"])?;
    reply_withheld.recv_timeout(TIMEOUT)?;
    app.execute("old-paid", &["start", "clear", "await-payment"])?;
    drop(app);

    println!("  upgrade to 1.1");
    let mut app = Process::start(new, store, &url)?;
    app.finish("old", &["clear", "deliver"], WITH_CENTS)?;
    app.finish("old-fraud", &["reject"], "Refused(NotCleared)")?;
    app.finish("old-in-doubt", &["deliver"], WITHOUT_CENTS)?;
    app.finish("old-paid", &["deliver"], WITHOUT_CENTS)?;
    app.execute("old-mixed", &["clear", "await-payment"])?;
    app.finish("new", &["start", "clear", "deliver"], WITH_CENTS)?;
    app.execute("new-open", &["start"])?;
    drop(app);

    println!("  roll back to 1.0");
    let mut app = Process::start(old, store, &url)?;
    // Release 1.1 has recorded this order's payment with `cents`, which 1.0 would lose.
    app.execute("old-mixed", &["deliver"])?;
    app.wait_for("review for shop: journal_broken")?;
    app.finish("old-idle", &["clear", "deliver"], WITHOUT_CENTS)?;
    app.execute("new-open", &["clear"])?;
    app.wait_for("review for shop: definition_missing")?;
    app.execute("old-again", &["start"])?;
    drop(app);
    assert_eq!(records(&provider, "new-open"), [("held", false, 0)], "1.0 must not continue a run of 1.1");

    println!("  upgrade to 1.1 again");
    let mut app = Process::start(new, store, &url)?;
    app.finish("new-open", &["deliver"], WITH_CENTS)?;
    app.finish("old-again", &["clear", "deliver"], WITH_CENTS)?;
    app.finish("old-mixed", &[], WITH_CENTS)?;
    drop(app);

    for id in ["old", "old-mixed", "old-idle", "old-in-doubt", "old-paid", "old-again", "new", "new-open"] {
        assert_eq!(records(&provider, id), [("captured", id.starts_with("new"), 1)], "{id}");
    }
    assert_eq!(records(&provider, "old-fraud"), [("voided", false, 0)]);
    Ok(())
}

/// Returns the state, the approval and the number of refunds of each payment for an order.
fn records(provider: &Provider, order_id: &str) -> Vec<(&'static str, bool, usize)> {
    let ledger = provider.ledger();
    let refunds = |id: &str| ledger.refunds.iter().filter(|refund| refund.payment_id == id).count();
    let payments = ledger.payments.iter().filter(|payment| payment.order_id == order_id);
    payments.map(|payment| (payment.state, payment.approved, refunds(&payment.id))).collect()
}

/// Serves the mock, and returns its URL. The first refund takes effect, but gets no reply.
async fn serve(provider: Arc<Provider>, reply_withheld: Sender<()>) -> Result<String> {
    let is_first = Arc::new(AtomicBool::new(true));
    let router = mock::router(provider).layer(from_fn(move |request: Request, next: Next| {
        let withhold = request.uri().path() == "/refunds" && is_first.swap(false, Ordering::Relaxed);
        let reply_withheld = reply_withheld.clone();
        async move {
            let response = next.run(request).await;
            if withhold && reply_withheld.send(()).is_ok() {
                std::future::pending::<()>().await;
            }
            response
        }
    }));
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(axum::serve(listener, router).into_future());
    Ok(url)
}
