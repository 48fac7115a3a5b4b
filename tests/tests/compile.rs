//! What does not compile, and what rustc says then. What does compile is in `accepted`.

use std::process::Command;

/// The flags with which trybuild compiles the cases.
const FLAGS: &[&str] = &["--cfg", "trybuild", "--verbose", "-A", "dead_code", "--diagnostic-width=140"];

/// Trybuild first checks the dependencies without the last flag, so cargo would check them all twice. This variable overrides the flags
/// of both passes. Only unsafe code can set a variable of its own process, so the test starts itself again.
const OVERRIDE: &str = "CARGO_ENCODED_RUSTFLAGS";

#[test]
fn what_is_wrong_does_not_compile_and_says_why() {
    let flags = FLAGS.join("\x1f");
    if std::env::var(OVERRIDE).is_ok_and(|set| set == flags) {
        trybuild::TestCases::new().compile_fail("ui/fail/*.rs");
    } else {
        // The same arguments select this test again, and keep a filter such as `trybuild=limit_`.
        let mut again = Command::new("nice");
        // Other tests poll while they wait, so delaying them would cost processor time.
        again.args(["-n", "10"]).arg(std::env::current_exe().unwrap());
        // The cases are never linked, so SQLite need not be compiled.
        again.env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1");
        assert!(again.args(std::env::args_os().skip(1)).env(OVERRIDE, flags).status().unwrap().success());
    }
}
