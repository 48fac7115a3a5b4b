//! The whole show, as `cargo run -p partial-recovery` plays it: every command ends as its script says, and the books agree.

use std::process::Command;

#[test]
fn the_morning_after_the_import_ends_with_books_that_agree() {
    let show = Command::new(env!("CARGO_BIN_EXE_partial-recovery")).output().unwrap();
    let printed = String::from_utf8_lossy(&show.stdout);
    assert!(show.status.success(), "{printed}\n{}", String::from_utf8_lossy(&show.stderr));
    assert!(printed.ends_with("Everything agrees.\n") && !printed.contains("DIFFERS"), "{printed}");
    for words in [
        "the receiver answers 200: settles an open step",
        "the receiver answers 200: agrees with the journal",
        "the receiver answers 200: contradicts the journal",
        "2400.00 EUR in doubt",
        "The statement agrees with the journals to the cent.",
        "Collected: 3168.11 EUR",
    ] {
        assert!(printed.contains(words), "no {words:?} in {printed}");
    }
}
