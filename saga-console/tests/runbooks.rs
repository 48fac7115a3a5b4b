//! The runbooks, and the pages that link to them.

use crate::shop::{get, reminder, shop};

/// Returns each part of `text` that lies between `start` and `end`.
fn between<'a>(text: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    text.split(start).skip(1).map(|rest| rest.split_once(end).unwrap().0).collect()
}

#[tokio::test]
async fn pages_link_to_runbooks_that_name_pages_of_the_book() {
    let shop = shop().await;
    let run = format!("/runs/{}", shop.engine.start(reminder("a".to_owned())).await.unwrap().id());
    let runbooks = get(&shop.app, "vera viewer", "/runbooks").await.text;
    for path in [
        "/",
        "/breakers",
        "/failures",
        "/batches",
        "/batches/new",
        "/health",
        "/recovery",
        "/messages",
        "/schedules",
        &run,
    ] {
        let page = get(&shop.app, "vera viewer", path).await.text;
        let [id] = between(&page, "href=\"/runbooks#", "\"")[..] else { panic!("{path} has no link: {page}") };
        assert!(runbooks.contains(&format!("id=\"{id}\"")), "{path} links to {id}");
    }
    let contents = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../book/src/SUMMARY.md")).unwrap();
    for title in between(&runbooks, "<cite>", "</cite>") {
        assert!(contents.contains(&format!("[{title}]")), "the book has no page {title}");
    }
}
