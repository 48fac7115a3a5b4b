//! The trait behind `#[saga]`: a definition, the types, and the user's own body.

use super::after_undo::{AfterUndo, AnyStart};
use super::inputs::{InputReader, InputWriter};
use super::label::Labels;
use super::signals::{Signal, SignalForm};
use super::step_table::StepTable;
use saga_model::definition::notes::SinceCalls;
use saga_model::definition::outline::Chain;
use saga_model::definition::{Checked, Definition, NodeKind};
use saga_model::exchange::{DecodeError, EncodeError, Exchange, Saga, SignalReader};
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use std::fmt;
use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;

/// What a worker knows of the type of a signal. Used by generated code.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct SignalShape {
    pub name: &'static str,
    pub(crate) shape: fn() -> JsonShape,
    pub(crate) reads: SignalReader,
    pub(crate) form: SignalForm,
}

/// The machine of `Old`, and those that it continues. Used by generated code.
pub fn continued<Old: SagaType>() -> Vec<&'static Definition> {
    [const { &Old::DEFINITION }].into_iter().chain(Old::continued()).collect()
}

/// A boxed body.
pub type BodyFuture<'a, T, E> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// The body of a saga as a value: a future that may move to another thread, because the engine's workers share threads.
///
/// It has no supertraits on purpose: with them the compiler would speak of `Send` in its own words.
#[diagnostic::on_unimplemented(
    message = "this saga cannot move to another thread, as the engine's workers need it to",
    label = "its body holds a value across an `.await` that is not `Send`, such as an `Rc`, a `RefCell`'s guard or a raw pointer",
    note = "drop the value before the `.await`, in a block of its own if need be, or use one that is `Send`, such as an `Arc`"
)]
pub trait Body<'a, T, E>: Sized {
    /// Boxes it. Used by generated code.
    fn boxed(self) -> BodyFuture<'a, T, E>;
}

#[diagnostic::do_not_recommend]
impl<'a, T, E, F: Future<Output = Result<T, E>> + Send + 'a> Body<'a, T, E> for F {
    fn boxed(self) -> BodyFuture<'a, T, E> {
        Box::pin(self)
    }
}

/// A body that was begun, if its inputs could be read. Used by generated code.
pub struct Begun<'a, S: SagaType>(pub(super) Result<BodyFuture<'a, S::Output, S::Error>, DecodeError>);

impl<S: SagaType> fmt::Debug for Begun<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Begun").finish_non_exhaustive()
    }
}

impl<'a, S: SagaType> Begun<'a, S> {
    /// The body of a run, with the inputs as they are journaled.
    ///
    /// # Errors
    /// When the journal was written by other code.
    pub(crate) fn body(
        saga: &'a mut Saga,
        run: RunId,
        inputs: &Payload,
    ) -> Result<BodyFuture<'a, S::Output, S::Error>, DecodeError> {
        S::body(saga, &InputReader::new(run, inputs, &[])?).0
    }
}

/// Whether the saga can begin with these inputs.
///
/// # Errors
/// When they are none of this code.
pub(crate) fn can_begin<S: SagaType>(run: RunId, inputs: &Payload) -> Result<(), DecodeError> {
    Begun::<S>::body(&mut Saga { exchange: Exchange::new(run) }, run, inputs).map(drop)
}

/// The shapes of a saga's inputs, by name.
pub(crate) fn shapes<S: SagaType>() -> Vec<(&'static str, JsonShape)> {
    let inputs = InputReader::asking();
    drop(S::body(&mut Saga { exchange: Exchange::new(RunId(uuid::Uuid::nil())) }, &inputs));
    inputs.into_shapes()
}

/// A saga. `#[saga]` implements it for a marker type with the name of the function; it is not meant to be written by hand.
#[diagnostic::on_unimplemented(message = "`{Self}` is not a saga", label = "declare it with `#[saga(..)]`")]
pub trait SagaType: Sized + 'static {
    /// Its machine, in short.
    #[doc(hidden)]
    const OUTLINE: &'static str;
    /// Its inputs and its output as they are written, each between two line breaks. A version that continues it compares them.
    #[doc(hidden)]
    const SIGNATURE: &'static str = "";
    /// Its steps, each once.
    #[doc(hidden)]
    const STEPS: Chain<NodeKind>;
    /// What it awaits besides steps, in the order of the text.
    #[doc(hidden)]
    const WAITS: &'static [NodeKind] = &[];
    /// The signals for which it waits, each type once.
    #[doc(hidden)]
    const SIGNALS: &'static [SignalShape] = &[];
    /// Whether its body calls parts.
    #[doc(hidden)]
    const HAS_PARTS: bool = false;
    /// Its calls of `since`.
    #[doc(hidden)]
    const SINCE: SinceCalls = SinceCalls::NONE;
    /// The saga that begins when a run is undone.
    #[doc(hidden)]
    const AFTER_UNDO: Option<AfterUndo> = None;
    /// Its labels.
    #[doc(hidden)]
    const LABELS: Option<Labels> = None;
    /// Their names.
    #[doc(hidden)]
    const LABEL_NAMES: &'static [&'static str] = &[];
    /// The key for which it has one run at a time.
    #[doc(hidden)]
    const ALONE: Option<super::Alone> = None;
    /// What reads that.
    #[doc(hidden)]
    type Machine: MachineOf<Self>;
    /// The machine.
    const DEFINITION: Definition = <Self::Machine as MachineOf<Self>>::DEFINITION;
    /// What it ends with.
    type Output: Journaled + Send + 'static;
    /// Why it was refused.
    type Error: Journaled + fmt::Display + Send + 'static;

    /// Begins the body.
    #[doc(hidden)]
    fn body<'a>(saga: &'a mut Saga, inputs: &InputReader<'_>) -> Begun<'a, Self>;

    /// The earlier versions whose open runs it continues.
    #[doc(hidden)]
    fn continued() -> Vec<&'static Definition> {
        Vec::new()
    }

    /// The signals for which its parts wait.
    #[doc(hidden)]
    fn signals_of_parts() -> Vec<SignalShape> {
        Vec::new()
    }
}

/// A saga all of whose steps an engine with environment `P` can run. Implemented by `#[saga]`.
#[diagnostic::on_unimplemented(
    message = "an engine with environment `{P}` cannot run the saga `{Self}`",
    label = "one of its steps needs an environment that `{P}` does not provide"
)]
pub trait RunsOn<P>: SagaType {
    /// Adds its steps to those the engine can run.
    fn register(table: &mut StepTable<P>);
}

/// A saga that waits for signals of type `M`. Implemented by `#[saga]` for every `signal::<M>(cx)` in the body.
#[diagnostic::on_unimplemented(
    message = "the saga `{Self}` never waits for `{M}`",
    label = "sent to a saga that has no `signal::<{M}>(cx)`"
)]
pub trait Awaits<M>: SagaType {}

/// A signal that may be sent to saga `S`: one for which `S` waits. Implemented wherever [`Awaits`] is.
pub trait SentTo<S>: Signal {}

impl<S: Awaits<M>, M: Signal> SentTo<S> for M {}

/// Ends the build if a saga with parts never waits for `M`. `#[saga]` cannot see the signals of parts, so [`Awaits`] holds for any type there.
pub(crate) const fn check_sent_to<S: SagaType, M: Signal>() {
    const {
        assert!(
            !S::HAS_PARTS || S::DEFINITION.waits_for(M::NAME),
            "neither this saga nor one of its parts waits for this signal"
        )
    }
}

/// A saga with its parameters, ready to start: what you get when you call a saga's function. Pass it to [`Engine::start`](crate::Engine::start) or
/// [`Client::start`](crate::Client::start).
#[must_use = "a saga that is not handed to `engine.start(..)` does not run"]
#[derive(Debug)]
pub struct Start<S> {
    inputs: InputWriter,
    saga: PhantomData<fn() -> S>,
}

impl<S: SagaType> Start<S> {
    /// A start with its inputs, which `write` has written.
    pub(super) fn with(write: impl FnOnce(&mut InputWriter)) -> Self {
        // The run has not begun: no evidence is of it.
        let mut inputs = InputWriter::new(RunId(uuid::Uuid::nil()));
        write(&mut inputs);
        Start { inputs, saga: PhantomData }
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub fn any(self) -> AnyStart {
        AnyStart { saga: S::DEFINITION.name, inputs: self.inputs() }
    }

    pub(crate) fn inputs(self) -> Result<Payload, EncodeError> {
        self.inputs.finish().map(|written| written.payload)
    }
}

/// The machine of saga `S`.
pub trait MachineOf<S> {
    /// As a value.
    const DEFINITION: Definition;
    /// Walked.
    const CHECKED: Checked;
    /// Whether it breaks no rule.
    const SOUND: bool;
}
