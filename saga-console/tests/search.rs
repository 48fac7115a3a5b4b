//! Searching for a run by any of its identifiers, including after it has ended.

use crate::shop::{self, get, path, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::KeyForm;
use saga_core::decide::State;

#[tokio::test]
async fn an_ended_run_is_found_by_each_of_its_identifiers() {
    let shop = shop().await;
    let review = shop.dinner_in_review("table-5").await;
    let form = [("action", "compensate"), ("why", "the guest left"), ("confirm", "undo")];
    post(&shop.app, "anna operator", &path(&review, "/decide"), &form).await.location();
    let run = shop.engine.run::<shop::dinner>(review.run).await.unwrap();
    let _ = run.outcome().await.unwrap();
    assert!(run.status().await.unwrap().state.is_terminal());
    shop.engine.start(reminder("a".to_owned())).key("another").await.unwrap();

    let step = shop.operator("anna", saga_core::operator::Role::Operator).run(review.run, false).await.unwrap();
    let [step, short, uuid] =
        [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].map(|form| step.steps[1].key_in(review.run, form));
    let reference = review.last.reference.clone().unwrap();
    // Use the target of the search field in the header.
    let home = get(&shop.app, "anna operator", "/").await.text;
    let (_, form) = home.split_once("role=\"search\" action=\"").unwrap();
    let to = form.split('"').next().unwrap();
    let mut not_found = Vec::new();
    for text in [review.run.to_string(), "table-5".to_owned(), "able-".to_owned(), step.clone(), reference] {
        let query = form_urlencoded::Serializer::new(String::new()).append_pair("text", &text).finish();
        let found = get(&shop.app, "anna operator", &format!("{to}?{query}")).await.text;
        let link = format!("href=\"/runs/{}\"", review.run);
        if !found.contains(&link) || found.contains("another") {
            not_found.push(text);
        }
    }
    assert!(not_found.is_empty(), "{not_found:#?}");

    // Any key works in a run's URL, and an unknown one gets a "not found" page.
    for name in ["table-5", &step, &short, &uuid] {
        let page = get(&shop.app, "anna operator", &format!("/runs/{name}")).await;
        assert_eq!(page.status, StatusCode::OK, "{name}: {}", page.text);
        assert!([&step, &short, &uuid].iter().all(|key| page.text.contains(*key)), "{name}");
    }
    assert!(get(&shop.app, "anna operator", &format!("/audit?run={uuid}")).await.text.contains("the guest left"));
    for page in ["/runs/nobody", "/runs/nobody/reviews/1", "/runs/table-5/reviews/x", "/batches/x", "/sagas/dinner/x"] {
        let gone = get(&shop.app, "anna operator", page).await;
        assert_eq!(gone.status, StatusCode::NOT_FOUND, "{page}: {}", gone.text);
        assert!(
            gone.text.contains("<h1>Not found</h1>") && gone.text.contains("role=\"search\""),
            "{page}: {}",
            gone.text
        );
    }
    assert_eq!(run.status().await.unwrap().state, State::Refused);
}
