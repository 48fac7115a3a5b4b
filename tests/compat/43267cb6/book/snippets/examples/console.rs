//! Two ways to serve the console: behind an application's own authentication, and standalone with tokens.

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use std::error::Error;
use std::sync::Arc;
use tokio::net::TcpListener;
use typed_sagas::{
    console::{Console, ConsoleServer, Users, fresh_token},
    operator::{OperatorClient, Principal, Role},
    store::audit::{Actor, ActorKind},
    store::{MemoryStore, OperatorStore},
};

// ANCHOR: mount
/// Mounts the console at `/ops`.
fn application(store: Arc<dyn OperatorStore>) -> Router {
    let console = Console::new(OperatorClient::new(store), |request| request.extensions.get::<Principal>().cloned());
    let console = console.logout_link("/logout");
    Router::new().nest_service("/ops", console.router()).layer(from_fn(your_login))
}

/// Your own authentication middleware. It adds a `Principal` to the requests of operators.
async fn your_login(mut request: Request, next: Next) -> Response {
    if let Some(user) = your_user(&request) {
        let actor = Actor { id: user.to_owned(), name: user.to_owned(), kind: ActorKind::Person };
        let principal = Principal { actor, role: Role::Operator, payloads: false, origin: "our intranet".to_owned() };
        request.extensions_mut().insert(principal);
    }
    next.run(request).await
}
// ANCHOR_END: mount

fn your_user(request: &Request) -> Option<&'static str> {
    request.headers().contains_key("x-anna").then_some("anna")
}

// ANCHOR: serve
/// Serves the console standalone. `people` is the content of the token file.
async fn serve(store: Arc<dyn OperatorStore>, people: &str, listener: TcpListener) -> Result<(), Box<dyn Error>> {
    let served = ConsoleServer::new(OperatorClient::new(store), Users::read(people)?);
    served.serve(listener, async { drop(tokio::signal::ctrl_c().await) }).await?;
    Ok(())
}
// ANCHOR_END: serve

// ANCHOR: people
/// Returns a token for Anna, and a token file that contains only its digest.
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
    let anna = Request::get("/ops/reviews").header("x-anna", "yes").body(Body::empty())?;
    assert_eq!(app.clone().oneshot(anna).await?.status(), StatusCode::OK);
    let anonymous = Request::get("/ops/reviews").body(Body::empty())?;
    assert_eq!(app.oneshot(anonymous).await?.status(), StatusCode::UNAUTHORIZED);

    let (_, people) = people();
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let serving = tokio::spawn(async move { serve(store, &people, listener).await.map_err(|error| error.to_string()) });
    assert!(tokio::net::TcpStream::connect(address).await.is_ok());
    serving.abort();
    Ok(())
}

#[test]
fn the_console_requires_a_login() -> Result<(), Box<dyn Error>> {
    main()
}
