//! Lists and reports: amounts, remote links, pending approvals, row selection, date filters, CSV and the failure chart.

use crate::events::{self, haggle, party};
use crate::shop::{Act, get, path, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::journal::Decision;
use saga_core::operator::Role;
use saga_core::store::{OperatorStore, Page, Store};
use std::collections::BTreeSet;

#[tokio::test]
async fn pages_show_amounts_and_remote_links() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let start = async |tenant: &str, customer: &str, cents| {
        shop.open_review(engine.start(party(customer.to_owned(), cents)).tenant(tenant).await.unwrap().id()).await
    };
    let held = start("north", "Lind", 1_250).await;
    start("south", "Sato", 100).await;
    shop.remote.script("take_deposit", &[Act::LoseReply, Act::LoseReply]);
    let (in_doubt, left) = (start("north", "Okafor", 700).await, start("north", "Petrov", 30).await);
    let abandoned =
        shop.operator("anna", Role::Approver).decide(left.run, left.review, Decision::Abandon, "gone", None).await;
    assert!(abandoned.unwrap().is_accepted());
    let _ = engine.run::<party>(left.run).await.unwrap().outcome().await.unwrap();

    let effect = shop.operator("anna", Role::Viewer).effect(&format!("{}:1:take_deposit", in_doubt.run)).await;
    let short = effect.unwrap().unwrap().key_in(saga_core::KeyForm::Short);
    let link = format!("href=\"https://bank.example/payments?key={}%3A1%3Atake_deposit&amp;id={short}\"", in_doubt.run);
    let held_page = format!("/runs/{}", held.run);
    let pages: [(&str, &[&str], &str); 9] = [
        ("/runs", &["13.50 EUR <small>held", "12.50 EUR <small>held", "7.00 EUR <small>in doubt"], "left behind"),
        ("/runs?state=all&tenant=north", &["0.30 EUR <small>left behind"], "13.50 EUR"),
        ("/amounts", &["13.50 EUR", "7.00 EUR", "0.30 EUR"], "12.50 EUR"),
        ("/amounts?tenant=south", &["1.00 EUR"], "7.00 EUR"),
        ("/reviews", &["7.00 EUR"], "0.30 EUR"),
        (&path(&in_doubt, ""), &["7.00 EUR", &link, "rel=\"noopener noreferrer\""], "12.50 EUR"),
        (
            &format!("/runs/{}", in_doubt.run),
            &["7.00 EUR <small>in doubt", &link, "two people above 1000.00 EUR"],
            "12.50 EUR",
        ),
        ("/search?text=Lind", &[&held_page, "12.50 EUR"], "7.00 EUR"),
        ("/runs.csv?tenant=north", &["\"12.50 EUR\",\"\",\"\",", "\"EUR\",0.00,7.00,0.00,"], "south"),
    ];
    for (page, has, lacks) in pages {
        let text = get(&shop.app, "anna operator", page).await.text;
        assert!(has.iter().all(|expected| text.contains(expected)) && !text.contains(lacks), "{page}: {text}");
    }
}

#[tokio::test]
async fn a_link_with_an_unsafe_scheme_is_not_shown() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = shop.open_review(engine.start(party("Lind".to_owned(), 1)).await.unwrap().id()).await.run;
    let page = async || get(&shop.app, "anna operator", &format!("/runs/{run}")).await.text;
    assert!(page().await.contains("Open in the remote service"));
    let definitions = shop.store.machines().await.unwrap().into_iter();
    let changed = definitions.map(|row| (row.definition, row.machine.replace("https://bank", "javascript://bank")));
    shop.store.describe(changed.collect()).await.unwrap();
    assert!(!page().await.contains("bank.example"));
}

#[tokio::test]
async fn the_approval_list_has_only_proposals_of_others() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    for (key, by) in [("of-anna", Some("anna approver")), ("of-bert", Some("bert approver")), ("of-nobody", None)] {
        let review = shop.open_review(engine.start(haggle()).key(key).await.unwrap().id()).await;
        if let Some(by) = by {
            post(&shop.app, by, &path(&review, "/answer"), &[("value.percent", "5"), ("why", "x")]).await.location();
        }
    }
    let list = get(&shop.app, "anna approver", "/reviews?agreement=yes").await.text;
    assert!(list.contains("of-bert") && !list.contains("of-anna") && !list.contains("of-nobody"), "{list}");
}

#[tokio::test]
async fn a_batch_has_exactly_the_selected_runs() {
    let shop = shop().await;
    let start =
        async |tenant: &str| shop.engine.start(reminder("a".to_owned())).tenant(tenant).key("same").await.unwrap().id();
    let (north, south, west) = (start("north").await, start("south").await, start("west").await);
    let checkbox = format!("name=\"run\" value=\"{south}\"");
    assert!(get(&shop.app, "anna operator", "/runs").await.text.contains(&checkbox));
    assert!(!get(&shop.app, "eve viewer", "/runs").await.text.contains(&checkbox));
    for wrong in ["chosen=yes", "run=", "run=same", &format!("run={north}&saga=dinner")] {
        let response = get(&shop.app, "anna operator", &format!("/batches/new?{wrong}&do=cancel")).await;
        assert!(response.status == StatusCode::BAD_REQUEST && !response.text.contains("name=\"confirm\""), "{wrong}");
    }
    let query = format!("?chosen=yes&run={north}&run={west}&do=cancel");
    let preview = get(&shop.app, "anna operator", &format!("/batches/new{query}")).await;
    let form = [("list", &*preview.hidden("list")), ("why", "closed"), ("confirm", "cancel 2")];
    post(&shop.app, "anna operator", &format!("/batches{query}"), &form).await.location();
    let items = shop.store.batches(Page::first(1)).await.unwrap().remove(0).frozen.items;
    assert_eq!(BTreeSet::from_iter(items), BTreeSet::from([(north, None), (west, None)]));
}

#[tokio::test]
async fn date_filters_are_inclusive_and_use_the_time_zone() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("reminded").await.unwrap();
    let day = run.status().await.unwrap().created.to_string()[..10].to_owned();
    let finds = async |query: String| {
        let response = get(&shop.app, "eve viewer", &format!("/runs?{query}")).await;
        assert_eq!(response.status, StatusCode::OK, "{}", response.text);
        response.text.contains("reminded")
    };
    assert!(finds(format!("from={day}&until={day}")).await);
    assert!(!finds(format!("until={day}T00:00")).await && !finds("from=2999-01-01".to_owned()).await);
    // These zones are 25 hours apart: no instant is on the same day in both.
    let on_that_day = async |zone: &str| finds(format!("from={day}&until={day}&zone=Pacific/{zone}")).await;
    assert!(!(on_that_day("Kiritimati").await && on_that_day("Pago_Pago").await));
    for page in ["/runs", "/runs.csv", "/amounts", "/failures", "/batches/new"] {
        for wrong in ["from=yesterday", "until=2026-02-30", "zone=Berlin", "from=2026-03-02&until=2026-03-01"] {
            assert_eq!(
                get(&shop.app, "eve viewer", &format!("{page}?{wrong}")).await.status,
                StatusCode::BAD_REQUEST,
                "{page}?{wrong}"
            );
        }
    }
}

#[tokio::test]
async fn a_csv_download_has_every_row_once_and_escapes_formulas() {
    let shop = shop().await;
    shop.dinner_in_review("=HYPERLINK(\"x\",\"y\")").await;
    let keys =
        ["+1", "-1", "@sum", " =1"].map(str::to_owned).into_iter().chain((0..500).map(|number| format!("r{number}")));
    let started = keys.map(async |key| shop.engine.start(reminder("a".to_owned())).key(key).await.unwrap());
    futures_util::future::join_all(started).await;
    let file = get(&shop.app, "eve viewer", "/runs.csv").await;
    assert!(file.text.starts_with("\u{feff}run,tenant,key,"));
    assert_eq!(
        (file.text.lines().count(), BTreeSet::from_iter(file.text.lines().map(|line| &line[..38])).len()),
        (506, 506)
    );
    let formula = ",\"'=HYPERLINK(\"\"x\"\",\"\"y\"\")\",";
    for cell in [formula, ",\"'+1\",", ",\"'-1\",", ",\"'@sum\",", ",\"' =1\",", ",\"r7\","] {
        assert!(file.text.contains(cell), "{cell}");
    }
    let reviews = get(&shop.app, "eve viewer", "/reviews.csv?saga=dinner").await;
    assert!(reviews.text.lines().count() == 2 && reviews.text.contains(formula), "{}", reviews.text);
    let named = get(&shop.app, "eve viewer", "/runs.csv?saga=%22%0D%0Ax").await;
    let name = named.headers["content-disposition"]
        .to_str()
        .unwrap()
        .replace(|character: char| character.is_ascii_digit(), "0");
    assert_eq!(name, "attachment; filename=\"runs-0000-00-00.csv\"");
    // With this many runs, the list links to the totals instead of computing them.
    let _engine = events::engine(shop.store.clone(), &shop.remote).await;
    assert!(get(&shop.app, "eve viewer", "/runs").await.text.contains("Add up the amounts"));
}

#[tokio::test]
async fn a_bar_of_the_chart_links_to_its_runs() {
    let shop = shop().await;
    shop.dinner_in_review("lost-reply").await;
    shop.engine.start(reminder("a".to_owned())).key("sound").await.unwrap();
    for query in ["", "?by=day", "?zone=Asia/Kolkata"] {
        let page = get(&shop.app, "eve viewer", &format!("/failures{query}")).await.text;
        assert!(
            page.contains("aria-label=\"1 of 2 runs failed") && page.matches("<rect class=\"review\"").count() == 1,
            "{page}"
        );
        assert!(page.contains("charge_card: unknown outcome") && !page.contains("style="));
        let link = page.split_once("data-label=\"review\"><a href=\"").unwrap().1.split('"').next().unwrap();
        let list = get(&shop.app, "eve viewer", &link.replace("&amp;", "&")).await.text;
        assert!(list.contains("lost-reply") && !list.contains(">sound<"), "{link}");
    }
    assert!(get(&shop.app, "eve viewer", "/failures?saga=reminder").await.text.contains("0 of 1 run failed"));
}
