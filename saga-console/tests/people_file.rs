//! The file of people: limits, programs, and changes while the console runs.

use crate::login::{cookie, page, post};
use crate::shop::shop;
use axum::http::StatusCode;
use saga_console::{ConsoleServer, ParseUsersError, PeopleFile, Person, Users, fresh_token};
use saga_core::operator::{Access, Role};
use saga_core::store::audit::ActorKind;
use serde_json::{Value, json};

/// Returns a token, and its entry with these fields added.
pub fn entry(id: &str, role: &str, more: Value) -> (String, Value) {
    let (token, digest) = fresh_token();
    let mut entry = json!({"token": digest, "id": id, "name": id.to_uppercase(), "role": role});
    entry.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    (token, entry)
}

#[test]
fn an_entry_can_be_limited_and_can_name_a_program() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let identify = |more: Value| {
        let (token, entry) = entry("anna", "operator", more);
        std::fs::write(&file, json!([entry]).to_string()).unwrap();
        PeopleFile::open(file.path()).map(|people| people.identify(&token, "a test").unwrap())
    };
    let plain = identify(json!({})).unwrap();
    assert_eq!((plain.access, plain.principal.actor.kind), (Access::all(), ActorKind::Person));
    let limited = identify(json!({"tenants": ["acme"], "owners": [], "program": true})).unwrap();
    assert_eq!(limited.access, Access::all().with_tenants(["acme"]).with_owners([""; 0]));
    assert_eq!((limited.principal.actor.kind, limited.principal.origin.as_str()), (ActorKind::Key, "a test"));
    for invalid in [json!({"tenants": null}), json!({"owners": "shop"}), json!({"tenant": ["acme"]})] {
        let error = identify(invalid).unwrap_err().to_string();
        assert!(error.contains("expected") && error.contains(file.path().to_str().unwrap()), "{error}");
    }
}

#[test]
fn a_token_is_checked_against_the_current_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("people.json");
    let [(old, old_entry), (new, new_entry)] = [(); 2].map(|()| entry("anna", "operator", json!({})));
    let utf16: Vec<u8> = format!("\u{feff}{old_entry}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(&path, utf16).unwrap();
    let people = PeopleFile::open(&path).unwrap();
    let valid = || [&old, &new].map(|token| people.clone().identify(token, "a test").is_some());
    assert_eq!(valid(), [true, false]);
    std::fs::write(&path, old_entry.to_string()).unwrap();
    assert_eq!(valid(), [true, false]);
    // Neither the size nor the modification time shows this change.
    let modified = path.metadata().unwrap().modified().unwrap();
    std::fs::write(&path, new_entry.to_string()).unwrap();
    std::fs::File::options().write(true).open(&path).unwrap().set_modified(modified).unwrap();
    assert_eq!(valid(), [false, true]);
    std::fs::write(&path, format!("[{new_entry},]")).unwrap();
    assert_eq!(valid(), [false, false]);
    std::fs::remove_file(&path).unwrap();
    assert_eq!(valid(), [false, false]);
    std::fs::write(&path, new_entry.to_string()).unwrap();
    assert_eq!(valid(), [false, true]);
}

#[tokio::test]
async fn an_open_session_follows_the_file() {
    let shop = shop().await;
    let path = shop.folder.path().join("people.json");
    let write = |entries: Value| std::fs::write(&path, entries.to_string()).unwrap();
    let (token, mut anna) = entry("anna", "operator", json!({}));
    write(json!([anna]));
    let app = ConsoleServer::from_file(shop.client.clone(), PeopleFile::open(&path).unwrap()).router(false);
    let log_in = async || post(&app, "/login", "", &format!("token={token}")).await;
    let run = shop.engine.start(crate::shop::reminder("a".to_owned())).await.unwrap().id();
    let note = async |session: &str| post(&app, &format!("/runs/{run}/note"), session, "why=hello").await.status;
    let session = cookie(&log_in().await);
    assert_eq!(note(&session).await, StatusCode::SEE_OTHER);

    anna["role"] = json!("viewer");
    write(json!([anna]));
    assert_eq!(note(&session).await, StatusCode::FORBIDDEN);

    write(json!("broken"));
    assert_eq!([note(&session).await, log_in().await.status], [StatusCode::SERVICE_UNAVAILABLE; 2]);
    write(json!([anna]));
    assert_eq!(page(&app, "/rights", &session).await.status, StatusCode::OK, "a repair restores the session");

    let (replaced, mut renamed) = (entry("anna", "operator", json!({})).1, anna.clone());
    renamed["id"] = json!("bert");
    for revoked in [json!([]), json!([replaced]), json!([renamed])] {
        let session = cookie(&log_in().await);
        write(revoked);
        assert_eq!(note(&session).await, StatusCode::UNAUTHORIZED);
        write(json!([anna]));
        assert_eq!(note(&session).await, StatusCode::UNAUTHORIZED, "the session has ended");
    }
}

#[tokio::test]
async fn only_accepted_logins_are_audited() {
    let shop = shop().await;
    let (token, digest) = fresh_token();
    let billing = Person {
        token: digest,
        id: "billing".to_owned(),
        name: "Billing".to_owned(),
        role: Role::Viewer,
        payloads: false,
    };
    let people = Users::new(vec![billing]).unwrap();
    assert!(matches!(people.clone().with_access("Billing", Access::all()), Err(ParseUsersError::Unknown(_))));
    let people = people.with_access("billing", Access::all().with_tenants(["acme"])).unwrap();
    let app = ConsoleServer::new(shop.client.clone(), people.with_program("billing").unwrap()).router(false);
    post(&app, "/login", "", "token=wrong").await;
    post(&app, "/login", "", &format!("token={token}")).await;
    let records: Vec<_> = shop.audit_records().await.into_iter().map(|recorded| recorded.deed).collect();
    let [login] = &records[..] else { panic!("{records:?}") };
    assert_eq!(
        (&*login.action, login.actor.kind, &*login.detail),
        ("login", ActorKind::Key, "by token; tenant acme; all owners")
    );
}

#[tokio::test]
async fn assignees_are_suggested_only_from_shared_tenants() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let (token, anna) = entry("anna", "operator", json!({"tenants": [""]}));
    let others = [entry("bert", "operator", json!({})).1, entry("gina", "operator", json!({"tenants": ["globex"]})).1];
    let people = Users::read(&json!([anna, others[0], others[1]]).to_string()).unwrap();
    let app = ConsoleServer::new(shop.client.clone(), people).router(false);
    let session = cookie(&post(&app, "/login", "", &format!("token={token}")).await);
    let text = page(&app, &crate::shop::path(&review, ""), &session).await.text;
    assert!(text.contains("BERT") && !text.contains("GINA"), "{text}");
}
