//! Copies of the store's data: backups, imported archives, CSV files and the audit export.

use crate::company::{ADMIN, Company};
use std::collections::{BTreeMap, BTreeSet};

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
async fn only_an_admin_makes_a_full_copy_and_it_is_as_private_as_its_source() {
    use std::os::unix::fs::PermissionsExt;
    let company = Company::open().await;
    company.tenant("acme").await;
    for line in ["store backup copy.db", "store migrate --yes"] {
        let refused = company.command("vera/viewer//", line);
        assert!(refused.status == 3 && refused.text.contains("admin"), "{refused:?}");
    }
    assert!(!company.path("copy.db").exists());
    assert_eq!(company.command(ADMIN, "token").status, 2, "SAGA_ROLE=admin must not make an admin's token");
    let archive = "store archive --ended-for 0s --to archive --reason r --yes";
    for line in ["store backup copy.db", archive, "run import archive --into view.db"] {
        let done = company.command(ADMIN, line);
        assert_eq!(done.status, 0, "{line}: {}", done.text);
    }
    let mode = |file| company.path(file).metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!((mode("view.db"), mode("copy.db")), (0o600, mode("company.db")));
    let backups = company.records("backup").await;
    let actors = Vec::from_iter(backups.iter().map(|record| (record.deed.actor.id.as_str(), record.refused.is_some())));
    assert_eq!(actors, [("vera", true), ("adam", false)]);
    assert!(company.command(ADMIN, "run find acme-ended").text.contains("rchived"));
}

fn rows(text: &str) -> BTreeSet<BTreeMap<String, String>> {
    csv::Reader::from_reader(text.as_bytes()).deserialize().map(Result::unwrap).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_and_the_command_export_the_same_columns() {
    let company = Company::open().await;
    let run = company.asking("acme", "o1", 4_500).await.run;
    saga_faults::wait_until!(company.call(ADMIN, &format!("GET /v1/runs/{run}")).await.json()["state"] == "waiting");
    let runs = rows(&company.page(ADMIN, "GET /runs.csv").await.text);
    assert_eq!(runs, rows(&company.command(ADMIN, "run list --output csv").text));
    let row = runs.first().unwrap();
    assert_eq!([&row["held_value"], &row["currency"], &row["labels"]], ["45.00", "EUR", "customer=Customer-acme"]);
    let reviews = rows(&company.page(ADMIN, "GET /reviews.csv").await.text);
    assert_eq!((reviews.len(), &reviews), (1, &rows(&company.command(ADMIN, "review list --output csv").text)));
    assert_eq!(company.page(ADMIN, "GET /audit.jsonl").await.status, 200);
    assert_eq!(company.records("download").await.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn exports_have_no_control_characters() {
    let company = Company::open().await;
    let text = "red\u{1b}[31m\u{9b}0m";
    let run = company.engine.start(crate::company::sagas::order(text.to_owned(), 1)).await.unwrap().id();
    company.review(run).await;
    assert!(company.operator(ADMIN).note(run, None, text).await.unwrap().is_accepted());
    let pages = [company.page(ADMIN, "GET /runs.csv").await, company.page(ADMIN, "GET /audit.jsonl").await];
    for export in pages.into_iter().chain([company.command(ADMIN, "audit export")]) {
        assert!(export.text.contains("[31m") && !export.text.contains(['\u{1b}', '\u{9b}']), "{export:?}");
    }
    assert_eq!(company.command(ADMIN, "audit verify").status, 0);
}
