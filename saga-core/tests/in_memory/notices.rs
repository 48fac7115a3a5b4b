//! Under `Defaults::V1`, a hand-written store without registers still gets one notice per cause.

use crate::custom_store::CustomStore;
use saga_core::journal::Reason;
use saga_core::store::MemoryStore;
use saga_core::time::minutes;
use saga_core::{Defaults, Engine, Notice, Notifier, NotifyError, PlainFailure, Saga, StepCx, saga, step};
use std::sync::{Arc, Mutex};

#[step(irreversible, idempotent, retriable)]
async fn send(_cx: &StepCx, is_refused: bool) -> Result<(), PlainFailure> {
    Err(if is_refused { PlainFailure::refused("no such address") } else { PlainFailure::transient("down") })
}

#[saga(version = 1, owner = "shop")]
async fn letter(cx: &mut Saga, is_refused: bool) -> Result<(), PlainFailure> {
    send(cx, is_refused).await?;
    Ok(())
}

#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Vec<Reason>>>);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.lock().unwrap().push(notice.reason);
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn a_store_without_registers_gets_one_notice_per_cause() {
    let (store, pager) = (Arc::new(CustomStore(Arc::new(MemoryStore::new()))), Pager::default());
    let builder = Engine::builder(store, ()).saga::<letter>().notify(pager.clone());
    let engine = builder.defaults(Defaults::V1).start().await.unwrap();
    for is_refused in [true, false].repeat(5) {
        engine.start(letter(is_refused)).await.unwrap();
    }
    tokio::time::sleep(minutes(30)).await;
    assert_eq!(*pager.0.lock().unwrap(), [Reason::ForwardExhausted, Reason::KeepsFailing]);
}
