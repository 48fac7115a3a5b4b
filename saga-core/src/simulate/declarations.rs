//! What a saga declares outside its definition, without its types: its `alone` key, its limits, the signals that people
//! give, and the functions of its handle.

use crate::contract::Limit;
use crate::definition::Definition;
use crate::engine::body::Body;
use crate::engine::{Client, ClientError};
use crate::exchange::unpanicked;
use crate::journal::Run;
use crate::payload::Payload;
use crate::run::RunId;
use crate::saga::{Alone, InputReader, RunsOn, StepTable};
use std::collections::BTreeMap;
use std::pin::Pin;

pub(crate) type ClientFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ClientError>> + Send + 'a>>;

/// Sends a signal, given by its name and its value, to a run under a deduplication ID.
type SendOnce = for<'a> fn(&'a Client, RunId, &'static str, Payload, &'a str) -> ClientFuture<'a, ()>;

#[derive(Debug, Clone)]
pub(crate) struct Declarations {
    pub(crate) definition: &'static Definition,
    /// The earlier versions whose runs it continues.
    pub(crate) continues: Vec<u32>,
    pub(crate) alone: Option<Alone>,
    /// By step.
    pub(crate) limits: BTreeMap<&'static str, Limit>,
    /// The amounts up to which one person is enough, by step.
    pub(crate) two_people_above: BTreeMap<&'static str, u64>,
    /// The signals for which a review asks a person.
    pub(crate) asked: Vec<&'static str>,
    /// Goes through a handle of the saga's type, as a program does.
    pub(crate) send_once: SendOnce,
    /// Waits for the answer to the request with this number in a run's inbox, likewise.
    pub(crate) answer_of: fn(&Client, RunId, u64) -> ClientFuture<'_, Payload>,
    /// Builds its body, if that has parts or branches.
    pub(crate) body_with_compounds: Option<fn(RunId, Payload) -> Body>,
}

impl Declarations {
    pub(crate) fn of<S: RunsOn<P>, P>() -> Declarations {
        let mut steps = StepTable::<P>::new();
        S::register(&mut steps);
        let extras = || steps.extras.iter();
        let signals = S::SIGNALS.iter().copied().chain(S::signals_of_parts());
        Declarations {
            definition: const { &S::DEFINITION },
            continues: S::continued().iter().map(|old| old.version).collect(),
            alone: S::ALONE,
            limits: extras().filter_map(|(step, extras)| Some((*step, extras.limit?))).collect(),
            two_people_above: extras().filter_map(|(step, extras)| Some((*step, extras.two_people_above?))).collect(),
            asked: signals.filter(|signal| signal.form.ask.is_some()).map(|signal| signal.name).collect(),
            send_once: |client, run, name, payload, id| {
                Box::pin(async move { client.run::<S>(run).await?.send_untyped(name, payload, id).await })
            },
            answer_of: |client, run, item| {
                Box::pin(async move { client.run::<S>(run).await?.answer_of("a request", run, item, false).await })
            },
            body_with_compounds: (S::HAS_PARTS || S::DEFINITION.has_branches()).then_some(Body::of::<S>),
        }
    }

    /// Whether a worker with this saga takes the runs of that name and version.
    pub(crate) fn runs(&self, saga: &str, version: u32) -> bool {
        self.definition.name == saga && (self.definition.version == version || self.continues.contains(&version))
    }

    /// The name and the value of the run's `alone` key.
    pub(crate) fn key_of(&self, run: &Run) -> Option<(&'static str, String)> {
        let (name, value) = self.alone?;
        let value = unpanicked(|| value(&InputReader::new(run.id, &run.inputs, &[])?))?.ok()?;
        Some((name, value))
    }
}
