//! The frame of every page: navigation, script and style. Knows no page's content.

use crate::context::RequestContext;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};

const STYLE: &str = include_str!("assets/console.css");
const SCRIPT: &str = include_str!("assets/console.js");
const ICON: &str = include_str!("assets/icon.svg");

/// A page changes its style and script with the version of this crate, and browsers ask again.
const VERSION: &str = env!("CARGO_PKG_VERSION");

const WAYS: [(&str, &str); 8] = [
    ("/questions", "Reviews"),
    ("/runs", "Runs"),
    ("/batches", "Batches"),
    ("/sagas", "Sagas"),
    ("/schedules", "Schedules"),
    ("/messages", "Messages"),
    ("/health", "Health"),
    ("/record", "Audit"),
];

const KEYS: [(&str, &str); 7] = [
    ("/", "Find runs"),
    ("j", "Next line"),
    ("k", "Previous line"),
    ("Enter", "Open the line"),
    ("x", "Tick the line"),
    ("?", "Show this list"),
    ("Esc", "Close this list, or leave the search field"),
];

/// A page with everything around it.
pub(crate) fn page(context: &RequestContext, title: &str, content: &Markup) -> Markup {
    let who = context.operator.principal();
    let is_here = |way: &str| match way {
        "/questions" => &*context.path == "/" || context.path.contains("/questions"),
        "/runs" if matches!(&*context.path, "/amounts" | "/failures") => true,
        "/runs" => context.path.starts_with("/runs") && !context.path.contains("/questions/"),
        way => context.path.starts_with(way),
    };
    let text = context.query.get("text").filter(|_| matches!(&*context.path, "/runs" | "/search"));
    frame(
        &context.home,
        title,
        &html! {
            header.top {
                a.skip href="#main" { "Skip to the content" }
                a.brand href=(context.to("/questions")) { (maud::PreEscaped(ICON)) "Saga console" }
                nav aria-label="Pages" {
                    @for (way, name) in WAYS {
                        a href=(context.to(way)) aria-current=[is_here(way).then_some("page")] { (name) }
                    }
                }
                form.search role="search" action=(context.to("/search")) {
                    input #search type="search" name="text" value=[text] placeholder="Find runs"
                        aria-label="Find runs by label, ID, key, reference or error" title="Press / to search, and ? for all keys";
                }
                div.who {
                    a href=(context.to("/rights")) title="What you may do" { (who.actor.name) " " small { (who.role) } }
                    @if context.state.logs_out {
                        form method="post" action=(context.to("/logout")) { button.quiet type="submit" { "Log out" } }
                    }
                }
            }
            p #stale .notice.warn role="status" hidden {
                span { } " " a href="" { "Reload the page" }
            }
            aside #keys popover aria-label="Keys" {
                h2 { "Keys" }
                dl { @for (key, does) in KEYS { dt { kbd { (key) } } dd { (does) } } }
            }
            main #main tabindex="-1" { (content) }
        },
    )
}

/// A page for a person who is not logged in.
pub(crate) fn bare(home: &str, title: &str, content: &Markup) -> Markup {
    frame(home, title, &html! { main.bare { h1 { (maud::PreEscaped(ICON)) (title) } (content) } })
}

fn frame(home: &str, title: &str, body: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " \u{b7} Saga console" }
                link rel="icon" type="image/svg+xml" href={ (home) "/assets/icon.svg?" (VERSION) };
                link rel="stylesheet" href={ (home) "/assets/console.css?" (VERSION) };
                script src={ (home) "/assets/console.js?" (VERSION) } defer {}
            }
            body { (body) }
        }
    }
}

/// One of the files that belong to every page.
pub(crate) async fn asset(Path(name): Path<String>) -> Response {
    let (kind, text) = match name.as_str() {
        "console.css" => ("text/css; charset=utf-8", STYLE),
        "console.js" => ("text/javascript; charset=utf-8", SCRIPT),
        "icon.svg" => ("image/svg+xml", ICON),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "max-age=3600")], text).into_response()
}
