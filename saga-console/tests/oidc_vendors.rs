//! The tokens of particular OpenID providers, including those that the provider of the browser tests cannot issue.

use crate::login::{cookie, page, post};
use crate::shop::shop;
use axum::Router;
use axum::routing::any;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use saga_console::{ConsoleServer, Oidc, Users};
use serde_json::{Value, json};
use std::collections::HashMap;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

const SECRET: &str = "secret";
const ANN: &str = "ann@example.com";

fn merged(mut object: Value, more: &Value) -> Value {
    object.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
    object
}

fn config(issuer: &str, case: &Value) -> Oidc {
    let mapping = json!({"id": "sub", "groups": "groups", "roles": {"admin": ["ops", ANN, "+15550100"]}});
    let config = json!({
        "issuer": issuer,
        "client_id": "console",
        "console_url": "https://ops.example",
        "userinfo": case["userinfo"].is_object(),
        "mapping": merged(mapping, &case["mapping"]),
    });
    Oidc::read(&merged(config, &case["config"]).to_string(), SECRET).unwrap()
}

/// Returns a provider that takes the authorization code as the nonce.
fn provider(issuer: &str, case: &Value) -> Router {
    let reply = |body: Value| std::future::ready(([("content-type", "application/json")], body.to_string()));
    let fixed = |body: Value| any(move || reply(body.clone()));
    let discovery = json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/auth"),
        "token_endpoint": format!("{issuer}/token"),
        "jwks_uri": format!("{issuer}/keys"),
        "userinfo_endpoint": format!("{issuer}/me"),
        "end_session_endpoint": format!("{issuer}/logout"),
        "response_types_supported": ["code"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["HS256"],
    });
    let now = jiff::Timestamp::now().as_second();
    let claims = json!({"iss": issuer, "aud": "console", "sub": "u1", "iat": now, "exp": now + 600, "groups": ["ops"]});
    let claims = merged(claims, &case["token"]);
    let token = move |form: String| {
        let form: HashMap<_, _> = form_urlencoded::parse(form.as_bytes()).collect();
        let parts = [json!({"alg": "HS256"}), merged(claims.clone(), &json!({"nonce": form["code"]}))];
        let text = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let mac = Hmac::<sha2::Sha256>::new_from_slice(SECRET.as_bytes()).unwrap().chain_update(&text);
        let token = format!("{text}.{}", URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes()));
        reply(json!({"token_type": "Bearer", "access_token": "opaque", "id_token": token}))
    };
    Router::new()
        .route("/.well-known/openid-configuration", fixed(discovery))
        .route("/keys", fixed(json!({"keys": []})))
        .route("/me", fixed(merged(json!({"sub": "u1"}), &case["userinfo"])))
        .route("/token", any(token))
}

/// Logs in and out. Returns the audited name and the logout page, or the page of the refusal.
///
/// `case` has changes to the `config`, its `mapping`, the ID `token` and the `userinfo`.
async fn log_in(case: &Value) -> Result<(String, String), String> {
    let (shop, listener) = (shop().await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let issuer = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, provider(&issuer, case)).into_future());
    let app = ConsoleServer::new(shop.client.clone(), Users::default()).with_oidc(config(&issuer, case)).router(false);
    let start = page(&app, "/login/oidc", "").await;
    let query: HashMap<_, _> = form_urlencoded::parse(start.location().split_once('?').unwrap().1.as_bytes()).collect();
    let callback = format!("/login/oidc/callback?code={}&state={}", query["nonce"], query["state"]);
    let back = page(&app, &callback, &cookie(&start)).await;
    match shop.audit_records().await.pop() {
        Some(login) => Ok((login.deed.actor.name, post(&app, "/logout", &cookie(&back), "").await.text)),
        None => Err(back.text),
    }
}

async fn assert_refused(case: &Value, expected: &str) {
    let page = log_in(case).await.expect_err(&case.to_string());
    assert!(page.contains(expected), "{case}: {page}");
}

#[tokio::test]
async fn an_unverified_value_gives_no_role_tenant_owner_or_id() {
    let email = json!({"email": ANN, "login": "Ann@Example.com", "preferred_username": ANN});
    for (mapping, token, flag) in [
        (json!({"groups": "email"}), &email, "email_verified"),
        (json!({"groups": "email"}), &email, "xms_edov"),
        (json!({"groups": "preferred_username"}), &email, "email_verified"),
        (json!({"tenants": {"from": "email"}}), &email, "email_verified"),
        (json!({"owners": {"from": "email"}}), &email, "email_verified"),
        (json!({"id": "login"}), &email, "email_verified"),
        (json!({"groups": "phone_number"}), &json!({"phone_number": "+15550100"}), "phone_number_verified"),
        (json!({"groups": "urn:shop:team"}), &json!({"urn:shop:team": ["ops"]}), "urn:shop:team_verified"),
    ] {
        let case = |value: Value| json!({"mapping": mapping, "token": merged(json!({flag: value}), token)});
        for (no, yes) in [(json!(false), json!(true)), (json!("false"), json!("true"))] {
            assert_refused(&case(no), "Verify it at your identity provider").await;
            log_in(&case(yes)).await.unwrap();
        }
    }
}

#[tokio::test]
async fn an_address_without_a_verification_needs_trusted_claims() {
    log_in(&json!({"mapping": {"groups": "group_emails"}, "token": {"group_emails": [ANN]}})).await.unwrap();
    for claim in [
        "email",
        "emails",
        "https://shop.example/email",
        "user_email",
        "primaryEmail",
        "custom:work_email",
        "otherMails",
        "mobilePhone",
    ] {
        let mut case = json!({"mapping": {"groups": claim}, "token": {claim: ANN}});
        assert_refused(&case, "trusted_claims").await;
        case["config"] = json!({"trusted_claims": [claim]});
        log_in(&case).await.unwrap();
        case["userinfo"] = json!({"email": ANN, "email_verified": false});
        assert_refused(&case, "is not verified").await;
    }
}

#[tokio::test]
async fn a_verification_applies_only_to_its_own_address() {
    let mut case = json!({"mapping": {"groups": "email"}, "token": {"email": ANN}});
    case["userinfo"] = json!({"email": "bert@example.com", "email_verified": true});
    assert_refused(&case, "is not verified").await;
    case["userinfo"]["email"] = json!(ANN);
    log_in(&case).await.unwrap();
}

#[tokio::test]
async fn userinfo_may_have_strings_for_all_claims_but_must_be_about_the_user() {
    let userinfo = json!({"email": ANN, "email_verified": "True", "updated_at": "1700000000", "address": "1 Main St"});
    let case = |change| json!({"mapping": {"groups": "email"}, "userinfo": merged(userinfo.clone(), &change)});
    log_in(&case(json!({}))).await.unwrap();
    assert_refused(&case(json!({"email_verified": "False"})), "is not verified").await;
    for subject in [json!("u2"), Value::Null] {
        log_in(&case(json!({"sub": subject}))).await.unwrap_err();
    }
}

#[tokio::test]
async fn an_unverified_address_is_not_used_as_the_name() {
    for (is_verified, name) in [(false, "u1"), (true, ANN)] {
        let case = json!({"mapping": {"name": "email"}, "token": {"email": ANN, "email_verified": is_verified}});
        assert_eq!(log_in(&case).await.unwrap().0, name);
    }
}

#[tokio::test]
async fn a_missing_claim_is_explained_and_the_advice_works() {
    let mut keycloak = json!({"mapping": {"groups": "realm_access.roles"}});
    assert_refused(&keycloak, "Add to ID token").await;
    keycloak["token"] = json!({"realm_access": {"roles": ["ops"]}});
    log_in(&keycloak).await.unwrap();

    for overage in [json!({"_claim_names": {"groups": "src1"}}), json!({"hasgroups": true})] {
        let mut entra = json!({"token": merged(json!({"groups": null, "roles": ["ops"]}), &overage)});
        assert_refused(&entra, "too many groups").await;
        entra["mapping"] = json!({"groups": "roles", "tenants": {"from": "groups"}});
        assert_refused(&entra, "too many groups").await;
        entra["mapping"] = json!({"groups": "roles"});
        log_in(&entra).await.unwrap();
    }

    assert_refused(&json!({"token": {"groups": null}}), "userinfo").await;
    log_in(&json!({"token": {"groups": null}, "userinfo": {"groups": ["ops"]}})).await.unwrap();
}

#[tokio::test]
async fn another_audience_needs_our_authorized_party_or_an_entry_in_the_configuration() {
    for (token, trusted, is_accepted) in [
        (json!({"aud": ["console", "project"], "azp": "console"}), "other", true),
        (json!({"aud": ["console", "project"]}), "project", true),
        (json!({"aud": ["console", "project"]}), "other", false),
        (json!({"aud": ["console", "project"], "azp": "project"}), "project", false),
        (json!({"aud": ["project"], "azp": "console"}), "project", false),
    ] {
        let case = json!({"token": token, "config": {"trusted_audiences": [trusted]}});
        assert_eq!(log_in(&case).await.is_ok(), is_accepted, "{case}");
    }
}

#[tokio::test]
async fn the_roles_of_zitadel_are_the_keys_of_an_object() {
    let claim = "urn:zitadel:iam:org:project:roles";
    let case = |granted_by| json!({"mapping": {"groups": claim}, "token": {claim: {"ops": granted_by}}});
    log_in(&case(json!({"17": "shop.example"}))).await.unwrap();
    assert_refused(&case(json!({})), "has no role").await;
}

#[tokio::test]
async fn only_cognito_gets_a_logout_uri() {
    for (token, expected) in [(json!({"cognito:username": "ann"}), true), (json!({}), false)] {
        let (_, page) = log_in(&json!({"token": token})).await.unwrap();
        assert!(page.contains("client_id=console"), "{page}");
        assert_eq!(page.contains("logout_uri=https%3A%2F%2Fops.example%2Flogin"), expected, "{page}");
    }
}

#[tokio::test]
async fn tls_to_the_provider_is_tunnelled_through_the_outgoing_proxy() {
    let (provider, proxy) = (TcpListener::bind("127.0.0.1:0").await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let address = provider.as_ref().unwrap().local_addr().unwrap();
    let url = format!("http://ann:p%40ss@{}", proxy.local_addr().unwrap());
    let oidc = config(&format!("https://{address}"), &json!({"config": {"outgoing_proxy": url}}));
    let tunnel = async {
        let (mut stream, mut head) = (BufReader::new(proxy.accept().await.unwrap().0), String::new());
        while stream.read_line(&mut head).await.unwrap() > 2 {}
        assert!(head.starts_with(&format!("CONNECT {address} ")) && head.contains("Basic YW5uOnBAc3M="), "{head}");
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        assert_eq!(stream.read_u8().await.unwrap(), 22, "a TLS handshake must follow");
    };
    tokio::select! {
        () = tunnel => {}
        ended = oidc.discover() => panic!("the proxy was not used: {ended:?}"),
    }
}
