//! Compile-fail tests: programs that must be rejected, and their error messages. Programs that must compile are in
//! `accepted`.

use std::process::Command;

/// The flags with which trybuild compiles the cases.
const FLAGS: &[&str] = &["--cfg", "trybuild", "--verbose", "-A", "dead_code", "--diagnostic-width=140"];

/// The variable that forces the same flags on both of trybuild's passes. By default the first pass omits the last flag,
/// so cargo would check all dependencies twice. Setting a variable in the current process requires `unsafe`, so the
/// test re-executes itself with the variable set.
const OVERRIDE: &str = "CARGO_ENCODED_RUSTFLAGS";

#[test]
fn invalid_programs_fail_with_the_expected_errors() {
    let flags = FLAGS.join("\x1f");
    if std::env::var(OVERRIDE).is_ok_and(|set| set == flags) {
        trybuild::TestCases::new().compile_fail("ui/fail/*.rs");
    } else {
        // Passing on this process's arguments selects this test again, and keeps a filter such as `trybuild=limit_`.
        let mut command = Command::new("nice");
        // Compile at low priority. Other tests poll while they wait, so slowing them down would waste CPU time.
        command.args(["-n", "10"]).arg(std::env::current_exe().unwrap());
        // The cases are never linked, so SQLite need not be compiled.
        command.env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1");
        // Cargo forks once for each case, which is faster if its heap has huge pages.
        command.env("GLIBC_TUNABLES", "glibc.malloc.hugetlb=1");
        assert!(command.args(std::env::args_os().skip(1)).env(OVERRIDE, flags).status().unwrap().success());
    }
}
