//! A console that is mounted in an application: trailing slashes and logging out.

use crate::shop::{authenticate, get};
use axum::Router;
use axum::http::{StatusCode, header};
use saga_console::Console;
use saga_core::operator::OperatorClient;
use saga_core::store::MemoryStore;
use std::sync::Arc;

fn console() -> Console {
    Console::new(OperatorClient::new(Arc::new(MemoryStore::new())), authenticate)
}

#[tokio::test]
async fn the_first_page_is_served_with_and_without_a_slash() {
    let service = || Router::new().nest_service("/admin", console().router());
    for (app, base) in [(service(), "/admin"), (Router::new().nest("/tools", service()), "/tools/admin")] {
        for suffix in ["", "/", "?owner=support", "/?owner=support"] {
            let page = get(&app, "ada admin", &format!("{base}{suffix}")).await;
            assert_eq!(page.status, StatusCode::OK, "{base}{suffix}");
            assert!(page.text.contains(&format!("href=\"{base}/runs\"")), "{base}{suffix}: {}", page.text);
        }
        assert_eq!(get(&app, "nobody", &format!("{base}/")).await.status, StatusCode::UNAUTHORIZED);
        for path in ["/assets/console.css", "/runs", "/sagas"] {
            assert_eq!(get(&app, "ada admin", &format!("{base}{path}")).await.status, StatusCode::OK, "{path}");
        }
    }
}

#[tokio::test]
async fn an_inner_page_with_a_slash_redirects_and_keeps_its_query() {
    for (app, base) in [
        (Router::new().nest_service("/admin", console().router()), "/admin"),
        (Router::new().nest("/admin", console().router()), "/admin"),
        (Router::new().nest("/admin/", console().router()), "/admin"),
        (Router::new().merge(console().router()), ""),
    ] {
        for (path, target) in [("/runs/", "/runs"), ("/runs/order-7/?a=%2F&b", "/runs/order-7?a=%2F&b")] {
            let response = get(&app, "ada admin", &format!("{base}{path}")).await;
            assert_eq!(response.status, StatusCode::TEMPORARY_REDIRECT, "{base}{path}");
            assert_eq!(response.headers[header::LOCATION], format!("{base}{target}"));
        }
        assert_eq!(get(&app, "ada admin", &format!("{base}/nothing")).await.status, StatusCode::NOT_FOUND);
    }
}

#[tokio::test]
async fn a_trailing_slash_never_redirects_to_another_host() {
    for path in ["//example.org/", "/\\example.org/", "///"] {
        assert_eq!(get(&console().router(), "ada admin", path).await.status, StatusCode::NOT_FOUND, "{path}");
    }
}

#[tokio::test]
async fn a_mounted_console_shows_the_logout_of_its_application() {
    let page = async |console: Console, user| {
        get(&Router::new().nest("/admin", console.router()), user, "/admin/runs").await.text
    };
    assert!(!page(console(), "ada admin").await.contains("Log out"));
    let link = page(console().logout_link("/logout?to=a&b"), "ada admin").await;
    assert!(link.contains("<a href=\"/logout?to=a&amp;b\">Log out</a>"), "{link}");
    let button = page(console().logout_button("/logout"), "ada admin").await;
    assert!(button.contains("<form method=\"post\" action=\"/logout\">"), "{button}");
    assert!(!page(console().logout_link("/logout"), "nobody").await.contains("/login"));
}
