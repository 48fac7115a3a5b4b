//! The page layout and the static assets.

use crate::context::RequestContext;
use crate::state::Logout;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Html, html};

const STYLE: &str = concat!(
    include_str!("assets/console.css"),
    include_str!("assets/login.css"),
    include_str!("assets/run.css"),
    include_str!("assets/value_form.css")
);
const SCRIPT: &str = include_str!("assets/console.js");
const ICON: &str = include_str!("assets/icon.svg");
const INLINE_ICON: Html = Html::from_already_escaped_const(ICON);

/// Appended to asset URLs, so that browsers fetch the assets again after an upgrade.
const VERSION: &str = env!("CARGO_PKG_VERSION");

const NAVIGATION: [(&str, &str); 8] = [
    ("/reviews", "Reviews"),
    ("/runs", "Runs"),
    ("/batches", "Batches"),
    ("/sagas", "Sagas"),
    ("/schedules", "Schedules"),
    ("/messages", "Messages"),
    ("/health", "Health"),
    ("/audit", "Audit"),
];

const SHORTCUTS: [(&str, &str); 7] = [
    ("/", "Find runs"),
    ("j", "Next row"),
    ("k", "Previous row"),
    ("Enter", "Open the row"),
    ("x", "Select the row"),
    ("?", "Show this list"),
    ("Esc", "Close this list, or leave the search field"),
];

/// Renders a full page, with the header and the navigation.
pub(crate) fn page(context: &RequestContext, title: &str, content: &Html) -> Html {
    let principal = context.operator.principal();
    // `/questions` and `/record` are the paths that earlier releases had for `/reviews` and `/audit`.
    let is_review = context.path.contains("/reviews") || context.path.contains("/questions");
    // The root path shows the overview, or the list of reviews if it has a query.
    let is_root = &*context.path == "/";
    let is_home = is_root && context.query.filled().next().is_none();
    let is_review_list_at_root = is_root && !is_home;
    // A console that is mounted with `nest` is not served with a trailing slash.
    let home = if context.base_path.is_empty() { "/" } else { &context.base_path };
    let is_current = |path: &str| match path {
        "/reviews" => is_review_list_at_root || is_review,
        "/audit" if &*context.path == "/record" => true,
        "/runs" if matches!(&*context.path, "/amounts" | "/failures") => true,
        "/runs" => context.path.starts_with("/runs") && !is_review,
        path => context.path.starts_with(path),
    };
    let is_search = matches!(&*context.path, "/runs" | "/search");
    let search_text = if is_search { context.query.get("text") } else { None };
    let body = html! {
        header.top {
            a.skip href="#main" { "Skip to the content" }
            a.brand href=(home) { (INLINE_ICON) "Saga console" }
            nav aria-label="Pages" {
                a href=(home) aria-current=[is_home.then_some("page")] { "Overview" }
                @for (path, name) in NAVIGATION {
                    a href=(context.url(path)) aria-current=[is_current(path).then_some("page")] { (name) }
                }
            }
            form.search role="search" action=(context.url("/search")) {
                input #search type="search" name="text" value=[search_text] placeholder="Find runs"
                    aria-label="Find runs by label, ID, key, reference or error" title="Press / to search, and ? for all shortcuts";
            }
            div.who {
                a href=(context.url("/rights")) title="Your permissions" { (principal.actor.name) " " small { (context.operator.role().name()) @if let Some(tenant) = context.operator.only_tenant().filter(|tenant| !tenant.is_empty()) { " in " (tenant) } } }
                @match &context.state.logout {
                    Some(Logout::BuiltIn) => (logout_button(&context.url("/logout"))),
                    Some(Logout::Post(url)) => (logout_button(url)),
                    Some(Logout::Link(url)) => a href=(&**url) { "Log out" },
                    None => {}
                }
            }
        }
        p #stale .notice.warn role="status" hidden {
            span { } " " a href="" { "Reload the page" }
        }
        aside #keys popover aria-label="Keyboard shortcuts" {
            h2 { "Keyboard shortcuts" }
            dl { @for (key, description) in SHORTCUTS { dt { kbd { (key) } } dd { (description) } } }
        }
        main #main tabindex="-1" { (content) }
    };
    frame(&context.base_path, title, &body)
}

fn logout_button(url: &str) -> Html {
    html! { form method="post" action=(url) { button.quiet type="submit" { "Log out" } } }
}

/// Renders a page without navigation, for a user who is not logged in.
pub(crate) fn bare(base_path: &str, title: &str, content: &Html) -> Html {
    frame(base_path, title, &html! { main.bare { h1 { (INLINE_ICON) (title) } (content) } })
}

fn frame(base_path: &str, title: &str, body: &Html) -> Html {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " \u{b7} Saga console" }
                link rel="icon" type="image/svg+xml" href={ (base_path) "/assets/icon.svg?" (VERSION) };
                link rel="stylesheet" href={ (base_path) "/assets/console.css?" (VERSION) };
                script src={ (base_path) "/assets/console.js?" (VERSION) } defer {}
            }
            body { (body) }
        }
    }
}

/// Serves an embedded asset.
pub(crate) async fn asset(Path(name): Path<String>) -> Response {
    let (content_type, text) = match name.as_str() {
        "console.css" => ("text/css; charset=utf-8", STYLE),
        "console.js" => ("text/javascript; charset=utf-8", SCRIPT),
        "icon.svg" => ("image/svg+xml", ICON),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    ([(header::CONTENT_TYPE, content_type), (header::CACHE_CONTROL, "max-age=3600")], text).into_response()
}
