//! What every schedule is played with, besides the saga.

use super::fault_injector::Declared;
use super::other_store::OtherStore;
use super::stage::Message;
use super::verdict::End;
use super::world::Form;
use saga_store::DefinitionRow;
use std::collections::HashMap;
use std::sync::OnceLock;
use std::time::Duration;

type Check = Box<dyn Fn(&End) -> bool + Send + Sync>;

/// What every schedule is played with, besides the saga.
pub(crate) struct Setup {
    pub(crate) declared: HashMap<&'static str, Declared>,
    pub(crate) messages: Vec<Message>,
    pub(crate) checks: Vec<(String, Check)>,
    /// In which form the steps send their keys.
    pub(crate) form: Option<Form>,
    pub(crate) starter: Starter,
    pub(crate) lease: Duration,
    /// How many turns of an endless saga are played.
    pub(crate) turns: u64,
    /// With a blob store: the size above which payloads go there.
    pub(crate) blobs_above: Option<usize>,
    pub(crate) faults: usize,
    /// The most events in one schedule; `None` if events are off.
    pub(crate) events: Option<usize>,
    pub(crate) walks: u64,
    pub(crate) seed: u64,
    pub(crate) most: usize,
    /// Whether only the random schedules are played.
    pub(crate) only_walks: bool,
    pub(crate) other_store: Option<OtherStore>,
    /// The definitions of old and of new workers as text. Making it takes as long as a short schedule.
    pub(crate) described: [OnceLock<Vec<(DefinitionRow, String)>>; 2],
}

/// Who starts the run.
#[derive(Clone, Copy)]
pub(crate) enum Starter {
    /// A worker, which keeps it.
    Worker,
    /// A program in its transaction, at once or with this delay.
    Caller(Option<Duration>),
    /// A schedule with two times.
    #[cfg(feature = "schedules")]
    Schedule(saga_model::schedule::Overlap),
}

impl Starter {
    /// Whether a program starts the run, and no schedule.
    pub(crate) fn is_a_program(self) -> bool {
        matches!(self, Starter::Worker | Starter::Caller(_))
    }
}
