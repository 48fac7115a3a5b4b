//! The parts that a body test replaces, and the results that it hands to their calls.
//!
//! A stubbed part requests a sleep, which lets the test delay it. The test stores the result before the sleep ends.

use crate::run::CallNumber;
use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The state that a test shares with the stubbed parts of one body. A call number is that of a part's sleep.
#[derive(Debug, Default)]
pub struct PartStubs {
    /// The stubbed parts, each with the time that it takes.
    pub delays: BTreeMap<TypeId, Duration>,
    /// The calls that have started, each with its part.
    pub calls: BTreeMap<CallNumber, TypeId>,
    /// The steps whose evidence a stub has made up. The part requests them next, so that its branch owns them.
    pub steps: BTreeMap<CallNumber, Vec<&'static str>>,
    /// The values that the calls return.
    pub results: BTreeMap<CallNumber, Box<dyn Any + Send>>,
}
