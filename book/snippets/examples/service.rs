//! An axum handler that starts the tutorial's saga.

use book_snippets::{Decision, Gateway, Submission, approval};
use std::{error::Error, sync::Arc};
use typed_sagas::{Engine, MemoryStore, RunOutcome};

// ANCHOR: handler
use axum::extract::{Path, State};
use axum::{Router, http::StatusCode, routing::put};
use typed_sagas::Client;

fn routes(client: Client) -> Router {
    Router::new().route("/submissions/{id}", put(submit)).with_state(client)
}

/// Starts a run and returns its ID. A repeated request returns the same run, because `id` is its key.
async fn submit(
    State(client): State<Client>,
    Path(id): Path<String>,
    title: String,
) -> Result<String, (StatusCode, String)> {
    let start = client.start(approval(Submission { title })).key(&id);
    let run = start.await.map_err(|error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    Ok(run.run().to_string())
}
// ANCHOR_END: handler

#[tokio::test]
async fn a_repeated_request_starts_one_run() -> Result<(), Box<dyn Error>> {
    use axum::{body::Body, body::to_bytes, http::Request};
    use tower::ServiceExt;

    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let engine = Engine::builder(store.clone(), gateway.clone()).saga::<approval>().start().await?;
    let app = routes(Client::new(store));
    let mut run_ids = Vec::new();
    for _ in 0..2 {
        let response = app.clone().oneshot(Request::put("/submissions/81").body(Body::from("On dunes"))?).await?;
        assert_eq!(response.status(), StatusCode::OK);
        run_ids.push(to_bytes(response.into_body(), 100).await?);
    }
    assert_eq!(run_ids[0], run_ids[1]);

    let run = engine.find::<approval>("81").await?.ok_or("no run has the key")?;
    run.send(Decision::Approve).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    assert_eq!(gateway.sent(), ["reserve", "publish"]);
    Ok(())
}
