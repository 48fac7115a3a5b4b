//! What finds a run: whatever somebody has in hand, also after the run has ended.

use crate::shop::{self, get, path, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::KeyForm;
use saga_core::decide::State;

#[tokio::test]
async fn a_run_that_ended_is_found_by_all_that_names_it() {
    let shop = shop().await;
    let question = shop.asked("table-5").await;
    let form = [("action", "compensate"), ("why", "the guest left"), ("confirm", "undo")];
    post(&shop.app, "anna operator", &path(&question, "/decide"), &form).await.to();
    let run = shop.engine.run::<shop::dinner>(question.run).await.unwrap();
    let _ = run.outcome().await.unwrap();
    assert!(run.status().await.unwrap().state.is_terminal());
    shop.engine.start(reminder("a".to_owned())).key("another").await.unwrap();

    let step = shop.operator("anna", saga_core::operator::Role::Operator).run(question.run, false).await.unwrap();
    let [step, short, uuid] =
        [KeyForm::Long, KeyForm::Short, KeyForm::Uuid].map(|form| step.steps[1].key_in(question.run, form));
    let reference = question.last.reference.clone().unwrap();
    // Where the field at the top of every page leads.
    let top = get(&shop.app, "anna operator", "/").await.text;
    let (_, form) = top.split_once("role=\"search\" action=\"").unwrap();
    let to = form.split('"').next().unwrap();
    let mut lost = Vec::new();
    for text in [question.run.to_string(), "table-5".to_owned(), "able-".to_owned(), step.clone(), reference] {
        let query = form_urlencoded::Serializer::new(String::new()).append_pair("text", &text).finish();
        let found = get(&shop.app, "anna operator", &format!("{to}?{query}")).await.text;
        let link = format!("href=\"/runs/{}\"", question.run);
        if !found.contains(&link) || found.contains("another") {
            lost.push(text);
        }
    }
    assert!(lost.is_empty(), "{lost:#?}");

    // A link by key leads to the run, and one to nothing says so on a page.
    for name in ["table-5", &step, &short, &uuid] {
        let page = get(&shop.app, "anna operator", &format!("/runs/{name}")).await;
        assert_eq!(page.status, StatusCode::OK, "{name}: {}", page.text);
        assert!([&step, &short, &uuid].iter().all(|key| page.text.contains(*key)), "{name}");
    }
    assert!(get(&shop.app, "anna operator", &format!("/record?run={uuid}")).await.text.contains("the guest left"));
    for page in
        ["/runs/nobody", "/runs/nobody/questions/1", "/runs/table-5/questions/x", "/batches/x", "/sagas/dinner/x"]
    {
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
