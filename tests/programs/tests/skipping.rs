//! What a test does if its program is present, missing, or named by a wrong variable.
#![allow(clippy::unwrap_used, reason = "test code")]

use saga_programs::{DISABLED, Program, SKIP_LOG, skip_without};
use std::ffi::OsStr;
use std::process::Command;

#[test]
#[ignore = "started as a process by the other tests"]
fn needs_nats() {
    skip_without!(Nats);
    std::fs::write(Program::Nats.find().unwrap(), "it ran").unwrap();
}

/// Runs the test above with only these variables. Returns whether it passed, and its output.
fn run(variables: &[(&str, &OsStr)]) -> (bool, String) {
    let mut test = Command::new(std::env::current_exe().unwrap());
    let output =
        test.args(["--ignored", "--exact", "needs_nats"]).env_clear().envs(variables.iter().copied()).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_missing_program_skips_the_test_and_says_how_to_get_it() {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("log");
    let (passed, output) =
        run(&[("PATH", folder.path().as_ref()), (SKIP_LOG, log.as_ref()), ("SAGA_NATS_SERVER", "".as_ref())]);
    let expected = "SKIPPED needs_nats: cannot find NATS: put `nats-server` on PATH (Debian: `apt-get install \
                    nats-server`), or set SAGA_NATS_SERVER to its path";
    assert!(passed && output.contains(expected), "{output}");
    assert!(std::fs::read_to_string(log).unwrap().ends_with(" needs_nats\n"));
}

#[test]
fn the_test_runs_if_that_advice_is_followed_unless_programs_are_disabled() {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("nats-server");
    let (on_path, named) = (("PATH", folder.path().as_ref()), ("SAGA_NATS_SERVER", program.as_ref()));
    for (variables, expected) in
        [(&[on_path][..], "it ran"), (&[named], "it ran"), (&[named, (DISABLED, "1".as_ref())], "")]
    {
        std::fs::write(&program, "").unwrap();
        let (passed, output) = run(variables);
        assert!(passed, "{output}");
        assert_eq!(std::fs::read_to_string(&program).unwrap(), expected, "{variables:?}");
    }
}

#[test]
fn a_wrong_variable_fails_the_test() {
    let (passed, output) = run(&[("SAGA_NATS_SERVER", "no-such-file".as_ref())]);
    assert!(!passed && output.contains("SAGA_NATS_SERVER is set, but") && output.contains("no-such-file"), "{output}");
}
