//! Two ways to serve the console: behind an application's own authentication, and with the console's tokens.

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use typed_sagas::{
    console::{Console, ConsoleServer, PeopleFile, fresh_token},
    operator::{OperatorClient, Principal, Role},
    store::audit::{Actor, ActorKind},
    store::{MemoryStore, OperatorStore},
};

// ANCHOR: mount
fn application(store: Arc<dyn OperatorStore>) -> Router {
    let console = Console::new(OperatorClient::new(store), |request| request.extensions.get::<Principal>().cloned());
    let console = console.logout_link("/logout");
    Router::new().nest_service("/ops", console.router()).layer(from_fn(your_login))
}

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

/// Mounts the console, with its own login page, at `/ops`.
fn with_tokens(store: Arc<dyn OperatorStore>, people_json: &Path) -> Result<Router, Box<dyn Error>> {
    let app = Router::new();
    // ANCHOR: serve
    let console = ConsoleServer::from_file(OperatorClient::new(store), PeopleFile::open(people_json)?);
    let app = app.nest_service("/ops", console.router(true)); // `true`: the session cookie requires TLS
    // ANCHOR_END: serve
    Ok(app)
}

/// Returns a token for Anna, and a token file that contains only its digest.
fn people() -> (String, String) {
    let (token, digest) = fresh_token();
    let people = format!(
        r#"[{{"token": "{digest}", "id": "anna", "name": "Anna Berg", "role": "operator", "payloads": true}}]"#
    );
    (token, people)
}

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
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("people.json");
    std::fs::write(&file, people)?;
    let app = with_tokens(store, &file)?;
    let anonymous = app.clone().oneshot(Request::get("/ops/reviews").body(Body::empty())?).await?;
    assert_eq!(anonymous.status(), StatusCode::SEE_OTHER);
    assert!(anonymous.headers()["location"].to_str()?.starts_with("/ops/login"));
    assert_eq!(app.oneshot(Request::get("/ops/login").body(Body::empty())?).await?.status(), StatusCode::OK);
    Ok(())
}

#[test]
fn the_console_requires_a_login() -> Result<(), Box<dyn Error>> {
    main()
}
