//! Optional integrations cost nothing unless a program enables them.

use std::process::Command;

/// Returns the names of the crates that a program compiles with these features.
#[allow(clippy::unwrap_used, reason = "test code")]
fn compiled_with(features: &str) -> Vec<String> {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--package", "typed-sagas", "--edges", "normal,build", "--prefix", "none"]);
    let output = tree.args(["--features", features]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let names = String::from_utf8(output.stdout).unwrap();
    names.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn only_its_feature_compiles_an_integration() {
    let optional = ["chrono", "http", "reqwest", "rustls", "saga-http", "sqlx-core", "time"];
    let enabled = |features| {
        let compiled = compiled_with(features);
        optional.into_iter().filter(|name| compiled.iter().any(|found| found == name)).collect::<Vec<_>>()
    };
    assert_eq!(enabled("simulate"), [""; 0]);
    assert_eq!(enabled("http,chrono,sqlx,time"), optional);
}
