//! Labels, the context, progress and published state.

use crate::shop::{get, shop};
use axum::http::StatusCode;
use saga_core::{Engine, PlainFailure, Saga, StepCx, publish_state, saga, step};

#[saga(version = 1, owner = "me", labels(customer: String = customer))]
async fn sale(cx: &mut Saga, customer: String) -> Result<(), PlainFailure> {
    publish_state::<String>(cx, format!("sold to {customer}")).await;
    Ok(())
}

#[tokio::test]
async fn a_label_finds_its_run_and_is_escaped() {
    let shop = shop().await;
    let engine = Engine::builder(shop.engine.store().clone(), ()).saga::<sale>().start().await.unwrap();
    engine.start(sale("ben".to_owned())).key("other-sale").await.unwrap();
    let run = engine.start(sale("<i>anna".to_owned())).key("this-sale").await.unwrap();
    let list = get(&shop.app, "vera viewer", "/runs?state=all&label=customer%3D%3Ci%3Eanna").await.text;
    assert!(list.contains("this-sale") && !list.contains("other-sale") && !list.contains("<i>"), "{list}");
    let page = get(&shop.app, "adam admin", &format!("/runs/{}", run.id())).await.text;
    assert!(
        page.contains("customer = &lt;i&gt;anna") && page.contains("Published state") && !page.contains("<i>"),
        "{page}"
    );
    assert_ne!(get(&shop.app, "vera viewer", "/runs?label=customer").await.status, StatusCode::OK);
}

#[tokio::test]
async fn the_context_is_escaped_and_hidden_like_a_payload() {
    let shop = shop().await;
    let engine = Engine::builder(shop.engine.store().clone(), ()).saga::<sale>().start().await.unwrap();
    let run = engine.start(sale("ben".to_owned())).context("user", "<i>clara").await.unwrap();
    let path = format!("/runs/{}", run.id());
    let page = get(&shop.app, "adam admin", &path).await.text;
    assert!(page.contains("<dt>Context</dt>") && page.contains("&lt;i&gt;clara") && !page.contains("<i>"), "{page}");
    assert!(!get(&shop.app, "vera viewer", &path).await.text.contains("clara"));
}

#[step(read_only, idempotent, timeout = "1h")]
async fn scan(cx: &StepCx) -> Result<(), PlainFailure> {
    cx.report_progress("<i>3 of 9 files");
    std::future::pending().await
}

#[saga(version = 1, owner = "me")]
async fn audit(cx: &mut Saga) -> Result<(), PlainFailure> {
    scan(cx).await?;
    Ok(())
}

#[tokio::test]
async fn the_progress_of_a_running_step_is_shown_as_text() {
    let shop = shop().await;
    let engine = Engine::builder(shop.engine.store().clone(), ()).saga::<audit>().start().await.unwrap();
    let path = format!("/runs/{}", engine.start(audit()).await.unwrap().id());
    saga_faults::wait_until!(get(&shop.app, "vera viewer", &path).await.text.contains("&lt;i&gt;3 of 9 files"));
}
