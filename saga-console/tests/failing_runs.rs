//! The run and review pages of an order whose children and provider fail.

use crate::orders::{order, orders};
use crate::run_page::{click_live, open_console, texts, visit_run};
use crate::shapes::{Go, looped, race, rebooking, shapes, trip};
use crate::shop::{authenticate, get, principal};
use saga_console::Console;
use saga_core::RunOutcome;
use saga_core::operator::{Access, Identity, OperatorAction, OperatorClient, Role};
use saga_operator::text::status_first;
use saga_programs::skip_without;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_reads_a_failing_order_and_pastes_the_refunds_id() {
    skip_without!(Chromium, NpmPackages);
    let orders = orders().await;
    let browser = open_console(&OperatorClient::new(orders.store.clone())).await;
    let errors_in = async |selector| texts(&browser, selector).await.concat().matches("upstream unavailable").count();

    visit_run(&browser, "order", orders.refunding).await;
    browser.check_page("order").await;
    assert_eq!(texts(&browser, ".diagram .child:not(.completed)").await, ["shipment 1 refused \u{b7} 2 done"]);
    let mut labels = texts(&browser, ".diagram .label").await;
    labels.sort();
    assert_eq!(labels, ["failed", "no items", "otherwise", "passed is true", "succeeded"]);
    assert_eq!(texts(&browser, ".why .activity").await, ["unknown outcome payments must decide"]);
    assert_eq!(texts(&browser, ".why .state").await, ["unknown outcome"]);
    let error = texts(&browser, ".why .error").await.concat();
    assert!(error.starts_with("503 Service Unavailable: upstream unavailable (POST 127."), "{error}");
    assert_eq!((errors_in("#status, #reviews").await, errors_in("#steps").await), (1, 1));
    assert_eq!(texts(&browser, ".steps .name a").await, [3, 4, 5].map(|call| format!("order-1/shipment#{call}")));
    assert_eq!(texts(&browser, ".steps .values a").await, ["the result of authorize#0", "the result of capture#2"]);
    assert!(texts(&browser, "#call-6").await[0].contains("progress done 0"), "a user's value is not evidence");
    assert!(texts(&browser, ".offer.off b").await.concat().contains("Rewind to a step"));

    click_live(&browser, ".why .primary").await;
    browser.wait_for_text("What is known").await;
    browser.wait_for_text("the result of capture#2").await;
    assert_eq!(errors_in("main").await, 1);
    browser.click("#mark_applied > summary").await;
    for (field, text) in [("output", "ch_3abc\n"), ("why", "in the dashboard"), ("confirm", "applied")] {
        browser.write(&format!("#mark_applied [name={field}]"), text).await;
    }
    browser.check_page("order-review").await;
    browser.click("#mark_applied button").await;
    browser.wait_for_text("Carried out").await;
    let outcome = orders.engine.run::<order>(orders.refunding).await.unwrap().outcome().await.unwrap();
    assert!(matches!(&outcome, RunOutcome::Completed(ids) if ids == &["ok_1", "ch_3abc", "ok_1"]), "{outcome:?}");

    click_live(&browser, ".crumbs a:last-child").await;
    browser.wait_for_text("Timeline").await;
    click_live(&browser, ".diagram a:has(.child)").await;
    browser.wait_for_text("Child of\norder-1").await;
    assert_eq!(texts(&browser, "h1").await, ["order-1/shipment#4"]);
    assert_eq!(texts(&browser, "#status").await[0].matches("too heavy").count(), 1);
    browser.check_page("order-child").await;

    visit_run(&browser, "order-waiting", orders.shipping).await;
    browser.wait_for_text("(run order-2/shipment#").await;
    browser.wait_for_text("its child shipment is in review\n503 Service Unavailable").await;
    click_live(&browser, ".why .primary").await;
    browser.wait_for_text("Reviews / shipment order-2/shipment#4").await;

    browser.open("/batches/new?do=retry").await;
    assert!(!browser.is_visible("[name=to]").await, "only an escalation has a new owner");
    browser.click("option[value=escalate]").await;
    assert!(browser.is_visible("[name=to]").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_primary_button_of_a_paused_run_opens_the_form_that_resumes_it() {
    skip_without!(Chromium);
    let shapes = shapes().await;
    let run = shapes.engine.start(trip()).await.unwrap().id();
    shapes.until(run, "waits for the signal Go").await;
    shapes.admin.perform(&OperatorAction::PauseRun { run }, "a test").await.unwrap().unwrap();
    shapes.until(run, "is paused").await;
    let browser = open_console(&shapes.client).await;
    browser.open(&format!("/runs/{run}")).await;
    click_live(&browser, ".why .primary").await;
    browser.click("#resume button").await;
    browser.wait_for_text("waits for the signal Go").await;
}

#[tokio::test]
async fn a_name_reveals_no_parent_that_the_reader_may_not_see() {
    let orders = orders().await;
    let admin = OperatorClient::new(orders.store.clone()).operator(principal("adam", Role::Admin));
    let child = admin.run_named("acme", "order-2/shipment#4").await.unwrap().unwrap();
    assert_eq!(admin.run_name(child).await.unwrap(), "order-2/shipment#4");
    assert_eq!(admin.run_named("acme", "order-2/shipment#9").await.unwrap(), None);
    assert_eq!(admin.search("order-2/shipment#4").await.unwrap().runs[0].run, child);

    let forged = format!("{}:4:shipment", orders.shipping);
    let foreign = orders.engine.start(order(Vec::new())).tenant("globex").key(&forged).await.unwrap().id();
    assert_eq!(admin.run_name(foreign).await.unwrap(), forged);
    let warehouse = admin
        .client()
        .operator_for(Identity::new(principal("wim", Role::Admin), Access::all().with_owners(["warehouse"])));
    assert_eq!(warehouse.run_name(child).await.unwrap(), forged);
    assert_eq!(warehouse.run_named("acme", "order-2/shipment#4").await.unwrap(), None);
}

#[tokio::test]
async fn only_a_bare_value_is_converted_to_a_result() {
    let orders = orders().await;
    let admin = OperatorClient::new(orders.store.clone()).operator(principal("adam", Role::Admin));
    let read = async |text| admin.pasted_output(orders.refunding, 1, text).await.unwrap();
    for id in ["ch_3abc", "8815329842815468", "007", "1e5", "A 17/\u{e4}\\"] {
        assert_eq!(serde_json::from_str::<serde_json::Value>(&read(id).await).unwrap()["id"], id);
    }
    for text in [r#"{"id":"x"}"#, "{id: x}", "\"x", "x\"", "'x'", "\u{201c}x\u{201d}", "null", "", "a\nb"] {
        assert_eq!(read(text).await, text);
    }
}

#[tokio::test]
async fn exactly_the_rewinds_that_can_work_are_offered() {
    let shapes = shapes().await;
    let app = Console::new(shapes.client.clone(), authenticate).router();
    let run = shapes.engine.start(race()).await.unwrap().id();
    shapes.until(run, "waits for the signal").await;
    assert!(get(&app, "adam admin", &format!("/runs/{run}")).await.text.contains("/rewind\""));

    let run = shapes.engine.start(rebooking()).await.unwrap().id();
    shapes.until(run, "waits for the signal Go").await;
    let page = get(&app, "adam admin", &format!("/runs/{run}/rewind")).await.text;
    for (call, works) in [(0, true), (1, false)] {
        let preview = shapes.admin.preview_rewind(run, saga_core::CallNumber(call)).await.unwrap();
        assert_eq!((preview.refused.is_none(), page.contains(&format!("?to={call}"))), (works, works));
    }

    let long = shapes.engine.start(looped(120)).await.unwrap();
    shapes.until(long.id(), "waits for the signal Go").await;
    assert_eq!(shapes.admin.possible_rewinds(long.id(), usize::MAX).await.unwrap().unwrap().len(), 120);
    long.send(Go).await.unwrap();
    shapes.until(long.id(), "): completed").await;
    assert_eq!(shapes.admin.possible_rewinds(long.id(), 1).await.unwrap(), Err("it has ended".to_owned()));
}

#[test]
fn each_kind_of_http_error_starts_with_its_outcome() {
    for (stored, shown) in [
        ("DELETE a.test/holds/1 returned 503 Service Unavailable", "503 Service Unavailable (DELETE a.test/holds/1)"),
        ("no charge: POST a.test/ timed out", "no charge: timed out (POST a.test/)"),
        ("GET a.test/ was not sent: refused", "not sent: refused (GET a.test/)"),
        ("PUT a.test/ has no response: reset", "no response: reset (PUT a.test/)"),
        ("PUT a.test/ has an unreadable response: EOF", "unreadable response: EOF (PUT a.test/)"),
        ("POST a.test/ returned the gRPC status 14", "gRPC status 14 (POST a.test/)"),
        ("the request to a.test/ returned 410 Gone", "410 Gone (the request to a.test/)"),
        ("the request returned 410 Gone", "410 Gone"),
    ] {
        assert_eq!([status_first(stored), status_first(shown)], [shown; 2]);
    }
    for other in ["", "POST ", "the customer returned 200 items", "GET a/b returned nothing", "\u{e4} \u{1f600}"] {
        assert_eq!(status_first(other), other);
    }
}
