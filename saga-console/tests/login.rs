//! The standalone server: token login, rate limiting and the session cookie.

use crate::shop::{self, TestResponse, send, shop};
use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use saga_console::{ConsoleServer, Person, Users, fresh_token};
use saga_core::operator::Role;

fn app(shop: &shop::TestShop, is_open: bool) -> (Router, String) {
    let (token, digest) = fresh_token();
    let anna =
        Person { token: digest, id: "anna".to_owned(), name: "Anna".to_owned(), role: Role::Operator, payloads: true };
    (ConsoleServer::new(shop.client.clone(), Users::new(vec![anna]).unwrap()).router(is_open), token)
}

pub async fn page(app: &Router, path: &str, cookie: &str) -> TestResponse {
    send(app, Request::get(path).header("cookie", format!("other=1; {cookie}")).body(Body::empty()).unwrap()).await
}

pub async fn post(app: &Router, path: &str, cookie: &str, form: &str) -> TestResponse {
    let request = Request::post(path).header("sec-fetch-site", "same-origin").header("cookie", cookie);
    send(app, request.body(Body::from(form.to_owned())).unwrap()).await
}

pub fn cookie(response: &TestResponse) -> String {
    response.headers["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned()
}

/// Moves the runtime's clock forward, and lets it run on.
pub async fn skip_time(duration: std::time::Duration) {
    tokio::time::pause();
    tokio::time::advance(duration).await;
    tokio::time::resume();
}

#[tokio::test]
async fn login_returns_to_the_requested_page_and_logout_ends_the_session() {
    let shop = shop().await;
    let (app, token) = app(&shop, true);
    let to = page(&app, "/runs?state=all", "").await.location().to_owned();
    assert_eq!(to, "/login?to=%2Fruns%3Fstate%3Dall");
    assert!(page(&app, &to, "").await.text.contains("value=\"/runs?state=all\""));
    let log_in = post(&app, "/login", "", &format!("token={token}&to=%2Fruns%3Fstate%3Dall")).await;
    assert_eq!(log_in.location(), "/runs?state=all");
    let set = log_in.headers["set-cookie"].to_str().unwrap();
    assert!(set.contains("; HttpOnly") && set.contains("; SameSite=Strict") && set.contains("; Secure"), "{set}");
    let session = cookie(&log_in);
    assert!(page(&app, "/rights", &session).await.text.contains("Anna"));
    let followed = Request::get("/runs").header("sec-fetch-site", "cross-site").body(Body::empty()).unwrap();
    let followed = send(&app, followed).await;
    assert_eq!(
        (followed.status, &followed.headers["refresh"]),
        (StatusCode::OK, &"0".parse().unwrap()),
        "the page must refresh itself"
    );
    let run = shop.engine.start(shop::reminder("a".to_owned())).await.unwrap().id();
    post(&app, &format!("/runs/{run}/note"), &session, "why=hello").await.location();
    assert_eq!(shop.audit_records().await[1].deed.actor.id, "anna");
    post(&app, "/logout", &session, "").await.location();
    assert!(page(&app, "/rights", &session).await.location().starts_with("/login"), "the old cookie must be invalid");
    assert_eq!(post(&app, &format!("/runs/{run}/note"), &session, "why=x").await.status, StatusCode::UNAUTHORIZED);
}

#[tokio::test]
async fn login_is_rate_limited_and_never_redirects_to_another_site() {
    let shop = shop().await;
    let (app, token) = app(&shop, false);
    for elsewhere in ["%2F%2Fevil.example", "https%3A%2F%2Fevil.example", "%2F%5Cevil.example", "%2F%09%2Fevil.example"]
    {
        let log_in = post(&app, "/login", "", &format!("token={token}&to={elsewhere}")).await;
        assert_eq!(log_in.location(), "/");
        assert!(!log_in.headers["set-cookie"].to_str().unwrap().contains("Secure"), "localhost needs no TLS");
    }
    let other_site =
        Request::post("/login").header("sec-fetch-site", "cross-site").body(Body::from(format!("token={token}")));
    assert_eq!(send(&app, other_site.unwrap()).await.status, StatusCode::FORBIDDEN);
    for _ in 0..10 {
        assert_eq!(post(&app, "/login", "", "token=guess").await.status, StatusCode::FORBIDDEN);
    }
    assert_eq!(post(&app, "/login", "", "token=guess").await.status, StatusCode::TOO_MANY_REQUESTS);
}

#[tokio::test]
async fn wrong_tokens_do_not_lock_out_a_valid_one() {
    let shop = shop().await;
    let (app, token) = app(&shop, false);
    for guess in 0..30 {
        post(&app, "/login", "", &format!("token={guess:064}")).await;
    }
    let log_in = post(&app, "/login", "", &format!("token={token}")).await;
    assert_eq!(log_in.status, StatusCode::SEE_OTHER, "{}", log_in.text);
}

#[tokio::test]
async fn cookies_are_secure_behind_tls_and_separate_per_port() {
    let shop = shop().await;
    let (app, token) = app(&shop, false);
    let mut cookies = Vec::new();
    for host in ["ops.example", "localhost:8787", "localhost:8788"] {
        let request = Request::post("/login").header("sec-fetch-site", "same-origin").header("host", host);
        let request = request.header("origin", format!("https://{host}")).body(Body::from(format!("token={token}")));
        let log_in = send(&app, request.unwrap()).await;
        let set = log_in.headers["set-cookie"].to_str().unwrap();
        assert!(set.contains("; Secure"), "{host}: {set}");
        cookies.push(cookie(&log_in));
    }
    // A browser sends the cookies of a host to all of its ports.
    for host in ["localhost:8787", "localhost:8788"] {
        let request = Request::get("/rights").header("host", host).header("cookie", cookies[1..].join("; "));
        let page = send(&app, request.body(Body::empty()).unwrap()).await;
        assert!(page.text.contains("Anna"), "{host}");
    }
    let names: std::collections::BTreeSet<&str> =
        cookies.iter().map(|cookie| cookie.split('=').next().unwrap()).collect();
    assert_eq!(names.len(), 3, "{names:?}");
}

#[tokio::test]
async fn audit_records_have_the_client_address_behind_a_proxy() {
    let shop = shop().await;
    let (token, digest) = fresh_token();
    let anna =
        Person { token: digest, id: "anna".to_owned(), name: "Anna".to_owned(), role: Role::Operator, payloads: true };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let served = ConsoleServer::new(shop.client.clone(), Users::new(vec![anna]).unwrap());
    let served = served.behind(["127.0.0.1".parse().unwrap()]);
    tokio::spawn(served.serve(listener, std::future::pending()));
    let run = shop.engine.start(shop::reminder("a".to_owned())).await.unwrap().id();
    let send = async |path: &str, cookie: &str, form: &str| {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: ops.example\r\nx-forwarded-for: 192.0.2.7\r\nsec-fetch-site: same-origin\r\n\
             cookie: {cookie}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{form}",
            form.len()
        );
        stream.write_all(head.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        response
    };
    let log_in = send("/login", "", &format!("token={token}")).await;
    let (_, cookie) = log_in.split_once("set-cookie: ").unwrap();
    assert!(cookie.lines().next().unwrap().contains("; Secure"), "{log_in}");
    send(&format!("/runs/{run}/note"), cookie.split(';').next().unwrap(), "why=hello").await;
    assert_eq!(shop.audit_records().await[1].deed.origin, "console, 192.0.2.7");
}
