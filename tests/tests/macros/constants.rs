//! The library constants that `saga-macros` duplicates, because it cannot depend on the crates that use it.

use saga_core::{contract, definition, store, time};

#[test]
fn the_constants_in_the_macros_match_the_library() {
    assert_eq!(contract::DEFAULT_TIMEOUT, time::seconds(30), "saga-macros/src/check/step.rs says 30 s");
    assert_eq!(definition::LONGEST_BODY, 256, "saga-macros/src/check/saga.rs says 256");
    assert_eq!(store::limits::LONGEST_NAME, 255, "saga-macros/src/parse/constants.rs says 255");
    assert_eq!(time::LONGEST, time::days(36_500), "saga-macros/src/parse/duration.rs says 36500d");
}
