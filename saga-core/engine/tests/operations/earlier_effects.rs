//! The recipe in the rustdoc of `#[step]` gives claims to the effects that precede a step's `once`.

use crate::logs::Log;
use saga_core::store::MemoryStore;
use saga_core::time::{minutes, seconds};
use saga_core::{Engine, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use std::sync::{Arc, Mutex};

/// The invoices that were paid.
#[derive(Clone, Default)]
pub struct Bank(Arc<Mutex<Vec<u32>>>);

pub mod before {
    use super::Bank;
    use saga_core::{PlainFailure, Saga, StepCx, saga, step};

    #[step(irreversible, idempotent)]
    pub async fn pay(cx: &StepCx<Bank>, invoice: u32) -> Result<(), PlainFailure> {
        cx.env().0.lock().unwrap().push(invoice);
        Ok(())
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn settle(cx: &mut Saga, invoice: u32) -> Result<(), PlainFailure> {
        pay(cx, invoice).await?;
        Ok(())
    }
}

pub mod after {
    use super::Bank;
    use saga_core::{PlainFailure, Saga, StepCx, saga, step};

    #[step(irreversible, idempotent, once(payment = invoice))]
    pub async fn pay(cx: &StepCx<Bank>, invoice: u32) -> Result<(), PlainFailure> {
        cx.env().0.lock().unwrap().push(invoice);
        Ok(())
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn settle(cx: &mut Saga, invoice: u32) -> Result<(), PlainFailure> {
        pay(cx, invoice).await?;
        Ok(())
    }
}

// ANCHOR: saga
/// Sends nothing. Its key has the name, the value and the `ttl` of the step that pays.
#[step(no_undo, idempotent, once(payment = invoice))]
pub async fn claim_payment(_cx: &StepCx, invoice: u32) -> Result<(), PlainFailure> {
    let _ = invoice;
    Ok(())
}

#[saga(version = 1, owner = "billing")]
pub async fn paid_earlier(cx: &mut Saga, invoice: u32) -> Result<(), PlainFailure> {
    claim_payment(cx, invoice).await?;
    Ok(())
}
// ANCHOR_END: saga

#[tokio::test(start_paused = true)]
async fn an_invoice_that_was_paid_before_the_declaration_gets_its_claim() {
    let ((log, _guard), store, bank) = (Log::record(), Arc::new(MemoryStore::new()), Bank::default());
    let worker = || Engine::builder(store.clone(), bank.clone());
    let old = worker().saga::<before::settle>().start().await.unwrap();
    let run = old.start(before::settle(1)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    old.stop(seconds(1)).await;

    let engine = worker().saga::<after::settle>().saga::<paid_earlier>().start().await.unwrap();
    assert_eq!(log.count("hold no claim"), 1);
    let paid_invoices = bank.0.lock().unwrap().clone();
    for invoice in paid_invoices {
        let run = engine.start(paid_earlier(invoice)).key(format!("paid-earlier-{invoice}")).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    }
    engine.stop(seconds(1)).await;

    let engine = worker().saga::<after::settle>().start().await.unwrap();
    assert_eq!(log.count("hold no claim"), 1);
    for invoice in [1, 2] {
        engine.start(after::settle(invoice)).await.unwrap();
    }
    tokio::time::sleep(minutes(1)).await;
    assert_eq!(*bank.0.lock().unwrap(), [1, 2]);
}
