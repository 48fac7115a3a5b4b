//! Checks that the metrics reference lists exactly the metrics that the library records.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

fn collect_metrics(folder: &Path, found: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect_metrics(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let calls =
                ["counter!(\"", "histogram!(\"", "gauge!(\""].into_iter().flat_map(|call| text.split(call).skip(1));
            found.extend(calls.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned())));
        }
    }
}

#[test]
fn every_metric_is_in_the_book() {
    let book = fs::read_to_string("../src/reference/metrics.md").unwrap();
    let table = book.lines().filter(|line| line.starts_with("| `saga_"));
    let named: BTreeSet<String> =
        table.flat_map(|line| line.split('`')).filter(|part| part.starts_with("saga_")).map(str::to_owned).collect();
    let mut found = BTreeSet::new();
    // Scans every library crate, so that a metric in a new crate is not missed.
    let top = fs::read_dir("../..").unwrap().map(Result::unwrap);
    let top = top.filter(|entry| entry.file_name().to_string_lossy().starts_with("saga-"));
    for entry in top.chain(fs::read_dir("../../saga-core").unwrap().map(Result::unwrap)) {
        if entry.path().join("Cargo.toml").exists() {
            collect_metrics(&entry.path().join("src"), &mut found);
        }
    }
    assert!(found.len() > 9, "{found:?}");
    assert_eq!(named, found);
    let rules = fs::read_to_string("../../examples/shop/monitoring/alerts.yml").unwrap();
    let tokens = rules.split(|character: char| !character.is_alphanumeric() && character != '_');
    for metric in tokens.filter(|token| token.starts_with("saga_")) {
        assert!(found.contains(metric), "an alert rule uses the unknown metric {metric}");
    }
}
