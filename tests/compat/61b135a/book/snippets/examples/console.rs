//! The console behind a login of your own, and the console that asks for a token itself.
#![allow(missing_docs)]

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use std::error::Error;
use std::sync::Arc;
use tokio::net::TcpListener;
use typed_sagas::{
    console::{Console, People, Served, fresh_token},
    operator::{OperatorClient, Principal, Role},
    store::audit::{Actor, ActorKind},
    store::{MemoryStore, OperatorStore},
};

// ANCHOR: mount
/// Your application, with the console below `/ops`.
fn application(store: Arc<dyn OperatorStore>) -> Router {
    let console = Console::new(OperatorClient::new(store), |request| request.extensions.get::<Principal>().cloned());
    Router::new().nest("/ops", console.router()).layer(from_fn(your_login))
}

/// Whatever you have already: it leaves a `Principal` in the request of somebody who may look after runs.
async fn your_login(mut request: Request, next: Next) -> Response {
    if let Some(user) = your_user(&request) {
        let actor = Actor { id: user.to_owned(), name: user.to_owned(), kind: ActorKind::Person };
        let who = Principal { actor, role: Role::Operator, payloads: false, origin: "our intranet".to_owned() };
        request.extensions_mut().insert(who);
    }
    next.run(request).await
}
// ANCHOR_END: mount

fn your_user(request: &Request) -> Option<&'static str> {
    request.headers().contains_key("x-anna").then_some("anna")
}

// ANCHOR: serve
/// The console alone. `people` is the text of a file that says who has which token.
async fn serve(store: Arc<dyn OperatorStore>, people: &str, listener: TcpListener) -> Result<(), Box<dyn Error>> {
    let served = Served::new(OperatorClient::new(store), People::read(people)?);
    served.serve(listener, async { drop(tokio::signal::ctrl_c().await) }).await?;
    Ok(())
}
// ANCHOR_END: serve

// ANCHOR: people
/// A line of that file. The token goes to Anna; the file has only its digest.
fn people() -> (String, String) {
    let (token, digest) = fresh_token();
    let people = format!(
        r#"[{{"token": "{digest}", "id": "anna", "name": "Anna Berg", "role": "operator", "payloads": true}}]"#
    );
    (token, people)
}
// ANCHOR_END: people

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    use axum::body::Body;
    use axum::http::StatusCode;
    use tower::ServiceExt;

    let store = Arc::new(MemoryStore::new());
    let app = application(store.clone());
    let anna = Request::get("/ops/questions").header("x-anna", "yes").body(Body::empty())?;
    assert_eq!(app.clone().oneshot(anna).await?.status(), StatusCode::OK);
    let nobody = Request::get("/ops/questions").body(Body::empty())?;
    assert_eq!(app.oneshot(nobody).await?.status(), StatusCode::UNAUTHORIZED);

    let (_, people) = people();
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let serving = tokio::spawn(async move { serve(store, &people, listener).await.map_err(|error| error.to_string()) });
    assert!(tokio::net::TcpStream::connect(address).await.is_ok());
    serving.abort();
    Ok(())
}

#[test]
fn it_runs() -> Result<(), Box<dyn Error>> {
    main()
}
