//! The application, whose code is the same for both releases. It reads commands, and prints outcomes and reviews.

use crate::Result;
use payments::{FraudCheck, Payment, PaymentError, Payments, capture, refund, secure};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use typed_sagas::Settings;
use typed_sagas::prelude::*;
use typed_sagas::review::{Notice, Notifier, NotifyError};

#[derive(Serialize, Deserialize, Signal)]
struct Delivered;

/// The refund is a discount. It takes a `Payment`, so a replay compares inputs of the type that changes.
#[saga(version = 1, owner = "shop", parts(secure))]
async fn order(cx: &mut Saga, id: String) -> std::result::Result<Payment, PaymentError> {
    let hold = secure(cx, &id, "visa", 1500).await?;
    let payment = capture(cx, hold).await?.into_inner();
    refund(cx, &payment, 100).await?;
    signal::<Delivered>(cx).forever().await;
    Ok(payment)
}

struct Pager;

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> std::result::Result<(), NotifyError> {
        println!("review for {}: {}", notice.owner, notice.reason.name());
        Ok(())
    }
}

pub(crate) async fn run(store: &str, provider: &str) -> Result {
    let mut settings = Settings::default();
    (settings.lease, settings.renew) = (seconds(3), millis(500));
    (settings.poll, settings.missing_after) = (millis(100), millis(500));
    let builder = Engine::builder(Arc::new(SqliteStore::open(store)?), Payments::new(provider, "test")?);
    let engine = payments::register(builder).saga::<order>().settings(settings).notify(Pager).start().await?;
    // Blocking is harmless here, because the engine has the runtime's other threads.
    for line in std::io::stdin().lines() {
        let line = line?;
        let (command, id) = line.split_once(' ').ok_or("expected a command and an order ID")?;
        println!("{line}: {}", execute(&engine, command, id).await?);
    }
    Ok(())
}

async fn execute(engine: &Engine<Payments>, command: &str, id: &str) -> Result<String> {
    if command == "start" {
        engine.start(order(id.to_owned())).key(id).await?;
    }
    let run = engine.find::<order>(id).await?.ok_or("no such order")?;
    let waits_for = async |signal: &str| -> Result {
        while !run.progress().await?.awaited_signals.iter().any(|name| name == signal) {
            tokio::time::sleep(millis(20)).await;
        }
        Ok(())
    };
    match command {
        "start" => waits_for("payments.fraud_check").await?,
        "clear" | "reject" => run.send(FraudCheck { passed: command == "clear" }).await?,
        "await-payment" => waits_for("Delivered").await?,
        "deliver" => run.send(Delivered).await?,
        "outcome" => {
            return Ok(match run.outcome().await? {
                RunOutcome::Completed(payment) => format!("cents {}", serde_json::to_value(payment)?["cents"]),
                other => format!("{other:?}"),
            });
        }
        _ => return Err(format!("unknown command `{command}`").into()),
    }
    Ok("ok".to_owned())
}
