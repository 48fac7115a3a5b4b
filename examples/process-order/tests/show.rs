//! Runs the demo with fewer orders. The demo checks its own result.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "test code")]

use saga_programs::skip_without;
use std::process::Command;

fn run_demo(flags: &[&str]) -> String {
    let mut show = Command::new(env!("CARGO_BIN_EXE_process-order"));
    let output = show.args(["show", "--orders", "150"]).args(flags).output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(stdout.matches("  ok  ").count(), 8, "{stdout}");
    stdout
}

#[test]
fn stock_orders_payments_and_tickets_agree_with_the_runs() {
    skip_without!(Postgres);
    assert!(run_demo(&[]).contains("The database was restarted."));
}

#[test]
fn they_agree_after_the_primary_was_killed() {
    skip_without!(Postgres);
    assert!(run_demo(&["--cluster"]).contains("The primary was killed"));
}

#[test]
fn they_agree_on_mysql() {
    skip_without!(MySql);
    assert!(run_demo(&["--mysql"]).contains("The database was killed with SIGKILL"));
}

#[test]
fn flags_that_contradict_mysql_are_rejected() {
    let work = "work --payments 127.0.0.1:0 --database mysql://127.0.0.1:0/saga";
    for (line, fragment) in [
        ("--mysql --cluster", "`--cluster` needs PostgreSQL"),
        (&format!("{work} --cluster"), "`--cluster` needs PostgreSQL"),
        (&format!("{work} --kitchen postgres://127.0.0.1:0/kitchen"), "both be MySQL"),
        ("--mysql payments --database postgres://127.0.0.1:0/payments", "`--mysql` needs a URL"),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_process-order")).args(line.split(' ')).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && stderr.contains(fragment), "{line}: {stderr}");
    }
}
