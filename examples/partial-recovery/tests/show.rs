//! Runs the whole demo, and checks that each command exits as its script expects and that the final comparison agrees.

use std::process::Command;

#[test]
fn the_demo_ends_with_runs_and_services_in_agreement() {
    let show = Command::new(env!("CARGO_BIN_EXE_partial-recovery")).output().unwrap();
    let printed = String::from_utf8_lossy(&show.stdout);
    assert!(show.status.success(), "{printed}\n{}", String::from_utf8_lossy(&show.stderr));
    assert!(printed.ends_with("Everything agrees.\n") && !printed.contains("DIFFERS"), "{printed}");
    for expected in [
        "the receiver responds with 200: settles an open step",
        "the receiver responds with 200: agrees with the journal",
        "the receiver responds with 200: contradicts the journal",
        "2400.00 EUR in doubt",
        "The statement agrees with the journals to the cent.",
        "Collected: 3168.11 EUR",
    ] {
        assert!(printed.contains(expected), "no {expected:?} in {printed}");
    }
}
