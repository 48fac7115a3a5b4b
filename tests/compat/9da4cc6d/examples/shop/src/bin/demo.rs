//! Runs the shop with mocks of its remote services, and with a temporary database unless `DATABASE_URL` is set.
#![allow(clippy::print_stdout, reason = "the demo prints what to try")]

#[path = "../../tests/mocks/mod.rs"]
mod mocks;

use anyhow::Context;
use mocks::provider::Provider;
use serde_json::json;
use shop::config::Config;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::net::TcpListener;
use tracing_subscriber::EnvFilter;
use typed_sagas::console::fresh_token;
use typed_sagas::webhook::Signatures;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("warn,shop=info"));
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();

    let (database_url, server) = match std::env::var("DATABASE_URL") {
        Ok(url) => (url, None),
        Err(_) => temporary_database().map(|(url, server)| (url, Some(server)))?,
    };
    let provider = Arc::new(Provider::default());
    let payments_url = mocks::serve(mocks::provider::router(provider.clone())).await?;
    let carrier_url = mocks::serve(mocks::carrier::router(Arc::default())).await?;
    let ((token, digest), (secret, _)) = (fresh_token(), fresh_token());
    let user = json!({ "token": digest, "id": "demo", "name": "Demo", "role": "admin", "payloads": true });
    // These override the environment, so that the demo never calls a real provider.
    let variables = BTreeMap::from([
        ("DATABASE_URL", database_url.clone()),
        ("PAYMENTS_URL", payments_url.clone()),
        ("PAYMENTS_API_KEY", "demo".to_owned()),
        ("PAYMENTS_WEBHOOK_SECRETS", secret.clone()),
        ("CARRIER_URL", carrier_url.clone()),
        ("CARRIER_API_KEY", "demo".to_owned()),
        ("CONSOLE_USERS", user.to_string()),
    ]);
    let config = Config::read(|name| variables.get(name).cloned().or_else(|| std::env::var(name).ok()))?;
    let listener = TcpListener::bind(config.listen_address).await;
    let listener =
        listener.with_context(|| format!("cannot listen on {}: set LISTEN_ADDRESS", config.listen_address))?;
    let shop = format!("http://{}", listener.local_addr()?);
    tokio::spawn(send_fraud_checks(provider, Signatures::standard([secret])?, format!("{shop}/webhooks/payments")));

    // A URL from the environment may contain a password.
    let store = if server.is_some() { database_url.as_str() } else { "\"$DATABASE_URL\"" };
    println!(
        r#"The shop is at {shop}
Stop it with Ctrl-C. In another terminal, try:

  curl {shop}/orders --json '{{"id": "order-1", "card": "visa", "items": ["book", "lamp"]}}'
  curl {shop}/orders/order-1

With a new ID each time, try these too:

  the item "piano"      the carrier refuses it, so it is refunded
  the card "declined"   the provider refuses the payment
  the card "stolen"     the fraud check fails, so the hold is released
  the card "stuck"      the same, but the release fails and opens a review
  the card "slow"       the fraud check never arrives: curl -X POST {shop}/orders/ID/cancel

Console:   {shop}/admin/ with the token {token}
Command:   export SAGA_STORE={store}
Metrics:   {shop}/metrics
The mocks: {payments_url}/payments {payments_url}/refunds {carrier_url}/labels
"#
    );
    shop::server::run(config, listener).await
}

/// Plays the provider's fraud department, which reports on each payment until the shop acknowledges the report.
async fn send_fraud_checks(provider: Arc<Provider>, signatures: Signatures, url: String) -> reqwest::Result<()> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    let mut acknowledged = BTreeSet::new();
    loop {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let payments = provider.ledger().payments.clone();
        for payment in payments {
            let id = format!("evt_{}", payment.id);
            if payment.card == "slow" || acknowledged.contains(&id) {
                continue;
            }
            let passed = !matches!(payment.card.as_str(), "stolen" | "stuck");
            let event = json!({ "type": "fraud_check", "id": id, "order_id": payment.order_id, "passed": passed });
            let body = event.to_string();
            let mut request = client.post(&url);
            for (name, value) in signatures.sign(&id, body.as_bytes(), SystemTime::now()) {
                request = request.header(name, value);
            }
            if request.body(body).send().await.is_ok_and(|response| response.status().is_success()) {
                acknowledged.insert(id);
            }
        }
    }
}

/// Returns the URL of a new server, which is removed when the second value is dropped.
#[cfg(unix)]
fn temporary_database() -> anyhow::Result<(String, impl Sized)> {
    let server = saga_cluster::Cluster::start().map_err(anyhow::Error::msg);
    let server = server.context("DATABASE_URL is not set, and a temporary server did not start")?;
    Ok((server.url(), server))
}

#[cfg(not(unix))]
fn temporary_database() -> anyhow::Result<(String, ())> {
    anyhow::bail!("set DATABASE_URL: the temporary server needs a Unix shell")
}
