//! Login by the identity headers of a proxy.

use crate::chromium::browser;
use crate::login::{post, skip_time};
use crate::people_file::entry;
use crate::shop::{TestResponse, TestShop, reminder, send, shop};
use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::{Request, StatusCode};
use saga_console::{ConsoleServer, ProxyLogin, Users};
use saga_programs::skip_without;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

fn config() -> Value {
    let mapping = json!({
        "id": "X-Forwarded-User",
        "name": "X-Forwarded-Preferred-Username",
        "groups": "X-Forwarded-Groups",
        "roles": {"viewer": ["staff"], "operator": ["support"]},
        "payloads": ["privacy"],
        "tenants": {"from": "X-Forwarded-Groups", "prefix": "tenant:", "unlimited": ["platform"]},
    });
    json!({"proxies": ["127.0.0.1"], "logout_url": "/oauth2/sign_out", "mapping": mapping})
}

fn served(shop: &TestShop) -> ConsoleServer {
    ConsoleServer::new(shop.client.clone(), Users::default())
        .with_proxy_login(ProxyLogin::read(&config().to_string()).unwrap())
}

async fn logins(shop: &TestShop) -> Vec<String> {
    let records = shop.audit_records().await.into_iter().map(|recorded| recorded.deed);
    let logins = records.filter(|record| record.action == "login");
    logins.map(|record| format!("{} {} {}", record.actor.id, record.role, record.detail)).collect()
}

/// Starts a reverse proxy that names the same user in every request, and returns its URL.
async fn proxy(console: SocketAddr, user: &'static str, groups: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let forward = async move |client: TcpStream| -> std::io::Result<()> {
        let (mut client, mut line) = (BufReader::new(client), String::new());
        if client.read_line(&mut line).await? == 0 {
            return Ok(());
        }
        if line.contains("/oauth2/sign_out") {
            while client.read_line(&mut line).await? > 2 {}
            return client
                .write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 14\r\n\r\nLeft the proxy")
                .await;
        }
        let mut upstream = TcpStream::connect(console).await?;
        let added = format!("connection: close\r\nx-forwarded-user: {user}\r\nx-forwarded-groups: {groups}\r\n");
        let mut head = format!("{line}{added}x-forwarded-for: 192.0.2.7\r\n");
        while !head.ends_with("\r\n\r\n") && client.read_line(&mut head).await? > 0 {}
        upstream.write_all(head.replace("Connection: keep-alive\r\n", "").as_bytes()).await?;
        tokio::io::copy_bidirectional(&mut client, &mut upstream).await.map(drop)
    };
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(async move { forward(client).await });
        }
    });
    url
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proxy_logs_people_in_and_out() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(served(&shop).serve(listener, std::future::pending()));
    let mut browser = browser(format!("http://{address}")).await;
    browser.open("/runs").await;
    browser.wait_for_text("login proxy").await;
    browser.check_page("login-proxy").await;

    browser.console = proxy(address, "dora", "visitors").await;
    browser.open("/runs").await;
    browser.wait_for_text("The account dora has no role").await;
    browser.assert_usable("the refusal").await;

    browser.console = proxy(address, "anna", "support,platform").await;
    let run = shop.engine.start(reminder("a".to_owned())).await.unwrap().id();
    browser.open(&format!("/login?to=/runs/{run}")).await;
    browser.wait_for_text("anna operator").await;
    let note =
        format!("return fetch('/runs/{run}/note', {{method: 'POST', body: 'why=hello'}}).then((reply) => reply.ok)");
    assert_eq!(browser.run(&note).await, true);
    browser.click(".who button").await;
    browser.wait_for_text("Left the proxy").await;
    assert_eq!(logins(&shop).await, ["anna operator by proxy; all tenants; all owners"]);
    let note = shop.audit_records().await.pop().unwrap().deed;
    assert_eq!((&*note.action, &*note.actor.id, &*note.origin), ("note", "anna", "console, 192.0.2.7"));
}

/// Requests a page in memory. `peer` is the address that the server would report for the connection.
async fn request(app: &Router, path: &str, peer: Option<&str>, headers: &[(&str, &[u8])]) -> TestResponse {
    let mut request = Request::get(path);
    if let Some(peer) = peer {
        request = request.extension(ConnectInfo(SocketAddr::new(peer.parse().unwrap(), 1)));
    }
    let request =
        headers.iter().fold(request, |request, (name, value)| request.header(format!("x-forwarded-{name}"), *value));
    send(app, request.body(Body::empty()).unwrap()).await
}

const PROXY: Option<&str> = Some("127.0.0.1");
const ANNA: (&str, &[u8]) = ("user", b"anna");
const GROUPS: (&str, &[u8]) = ("groups", b"staff, tenant:acme");

#[tokio::test]
async fn untrusted_duplicate_and_malformed_headers_are_refused() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    let app = served(&shop).behind(["192.0.2.1".parse().unwrap()]).router(false);
    let refuse = async |peer, headers: &[(&str, &[u8])], reason: &str| {
        let response = request(&app, "/rights", peer, headers).await;
        assert!(response.status == StatusCode::FORBIDDEN && response.text.contains(reason), "{reason}: {response:?}");
        assert!(response.headers.contains_key("content-security-policy"));
    };
    // Trusting a proxy's `X-Forwarded-For` does not let it name users.
    for peer in [None, Some("192.0.2.9"), Some("192.0.2.1")] {
        refuse(peer, &[ANNA, GROUPS, ("for", b"127.0.0.1")], "did not come from a trusted proxy").await;
    }
    refuse(PROXY, &[ANNA, ANNA, GROUPS], "only once").await;
    refuse(PROXY, &[ANNA, GROUPS, ("groups", b"support")], "only once").await;
    refuse(PROXY, &[("user", b"bert, anna"), GROUPS], "without a comma").await;
    refuse(PROXY, &[("user", b"j\xf6rg"), GROUPS], "must be UTF-8").await;
    refuse(PROXY, &[("user", b"an\tna"), GROUPS], "control characters").await;
    refuse(PROXY, &[("user", &[b'a'; 256]), GROUPS], "at most 255 bytes").await;
    refuse(PROXY, &[("user", b""), GROUPS], "is missing").await;
    refuse(PROXY, &[ANNA], "has no role").await;
    refuse(PROXY, &[ANNA, ("groups", b"staff,tenant:")], "access to no tenant").await;
    assert_eq!(shop.audit_records().await.len(), 0);
}

#[tokio::test]
async fn only_the_configured_groups_read_payloads() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    let app = served(&shop).router(false);
    let run = shop.engine.start(reminder("Okafor".to_owned())).await.unwrap().id();
    for (groups, is_shown) in [("support,platform", false), ("staff,platform,privacy", true)] {
        let response = request(&app, &format!("/runs/{run}"), PROXY, &[ANNA, ("groups", groups.as_bytes())]).await;
        assert_eq!((response.status, response.text.contains("Okafor")), (StatusCode::OK, is_shown), "{groups}");
    }
}

#[tokio::test]
async fn a_login_is_audited_once_per_person_period_and_permissions() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    assert!(shop.engine.stop(Duration::from_secs(5)).await);
    let app = served(&shop).router(false);
    let visit = async |headers: &[(&str, &[u8])]| {
        assert_eq!(request(&app, "/rights", PROXY, headers).await.status, StatusCode::OK);
    };
    tokio::join!(visit(&[ANNA, GROUPS]), visit(&[ANNA, GROUPS]), visit(&[ANNA, GROUPS, ("for", b"192.0.2.7")]));
    visit(&[("user", "j\u{f6}rg".as_bytes()), GROUPS]).await;
    let promoted = [ANNA, ("groups", b"support,tenant:acme,tenant:globex")];
    for hours in [0, 11, 2] {
        skip_time(Duration::from_hours(hours)).await;
        visit(&promoted).await;
    }
    let promoted = "anna operator by proxy; tenants acme, globex; all owners";
    let viewers = ["anna", "j\u{f6}rg"].map(|id| format!("{id} viewer by proxy; tenant acme; all owners"));
    assert_eq!(logins(&shop).await, [&viewers[0], &viewers[1], promoted, promoted]);
}

#[tokio::test]
async fn nobody_gets_in_while_logins_cannot_be_audited() {
    skip_without!(Chromium, NpmPackages);
    let shop = shop().await;
    let (token, bert) = entry("bert", "viewer", json!({}));
    let served = ConsoleServer::new(shop.client.clone(), Users::read(&bert.to_string()).unwrap());
    let app = served.with_proxy_login(ProxyLogin::read(&config().to_string()).unwrap()).router(false);
    let log_in = async || {
        let by_token = post(&app, "/login", "", &format!("token={token}")).await;
        [by_token.status, request(&app, "/rights", PROXY, &[ANNA, GROUPS]).await.status]
    };
    let database = rusqlite::Connection::open(shop.folder.path().join("shop.db")).unwrap();
    database
        .execute_batch("CREATE TRIGGER fault BEFORE INSERT ON saga_audit BEGIN SELECT raise(ABORT, 'full'); END")
        .unwrap();
    assert_eq!(log_in().await, [StatusCode::SERVICE_UNAVAILABLE; 2]);
    database.execute_batch("DROP TRIGGER fault").unwrap();
    assert_eq!(log_in().await, [StatusCode::SEE_OTHER, StatusCode::OK]);
    assert_eq!(logins(&shop).await.len(), 2);
}

#[test]
fn an_invalid_configuration_says_what_was_expected() {
    skip_without!(Chromium, NpmPackages);
    for (field, value, expected) in [
        ("proxies", json!([]), "expected the addresses of the proxy"),
        ("proxies", json!(["0.0.0.0/0"]), "expected the addresses of the proxy"),
        ("proxies", json!(["proxy.example"]), "expected an address such as"),
        ("logout_url", json!("javascript:alert(1)"), "expected a URL or a path"),
        ("separator", json!(", "), "expected a character"),
        ("mapping.id", json!("X Forwarded User"), "expected the name of a header"),
        ("mapping.payloads", json!(["cn=privacy,dc=example"]), "can never match"),
        ("mapping.payloads", json!([""]), "empty string"),
    ] {
        let mut config = config();
        *field.split('.').fold(&mut config, |object, name| &mut object[name]) = value;
        let error = ProxyLogin::read(&config.to_string()).unwrap_err().to_string();
        assert!(error.contains(expected), "{field}: {error}");
    }
}
