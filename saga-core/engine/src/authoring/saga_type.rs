//! The trait behind `#[saga]`, and the value that starts a saga.

use super::after_undo::{AfterUndo, AnyStart};
use super::identity::{Identity, NameClash};
use super::inputs::{InputReader, InputWriter};
use super::label::Labels;
use super::signals::{Signal, SignalForm};
use super::step_table::StepTable;
use saga_model::definition::notes::SinceCalls;
use saga_model::definition::outline::Chain;
use saga_model::definition::{Checked, Definition, NodeKind, Revealed, States};
use saga_model::exchange::{DecodeError, EncodeError, Exchange, Saga, SignalReader};
use saga_model::journaled::Journaled;
use saga_model::payload::Payload;
use saga_model::run::{Priority, RunId};
use saga_model::shape::ShapeOf;
use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;

/// The runtime description of a signal type. Used by generated code.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct SignalShape {
    pub name: &'static str,
    pub(crate) identity: Identity,
    pub(crate) shape: ShapeOf,
    pub(crate) answer_shape: Option<ShapeOf>,
    pub(crate) reads: SignalReader,
    pub(crate) form: SignalForm,
}

/// Sagas, each with its type and its calls of `since`. Used by generated code.
pub type Versions = Vec<(&'static Definition, Identity, SinceCalls)>;

/// Returns the definition of `Old`, and those of the versions that its `continues` covers. Used by generated code.
pub fn continued<Old: SagaType>() -> Versions {
    [(const { &Old::DEFINITION }, identity_of::<Old>(), Old::SINCE)]
        .into_iter()
        .chain(Old::earlier_versions())
        .collect()
}

pub(crate) const fn identity_of<S: SagaType>() -> Identity {
    Identity::of::<S>(S::DEFINITION.name)
}

/// A boxed body.
pub type BodyFuture<'a, T, E> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// The future of a saga's body. It must be `Send`, because it may move between the engine's threads.
///
/// The trait has no supertraits on purpose: with them, the compiler would replace this diagnostic with its own.
#[diagnostic::on_unimplemented(
    message = "this saga cannot move to another thread, which the engine's workers require",
    label = "its body holds a non-`Send` value across an `.await`, such as an `Rc`, a `RefCell`'s guard or a raw pointer",
    note = "drop the value before the `.await`, in its own block if necessary, or use a type that is `Send`, such as an `Arc`"
)]
pub trait Body<'a, T, E>: Sized {
    /// Boxes the future. Used by generated code.
    fn boxed(self) -> BodyFuture<'a, T, E>;
}

#[diagnostic::do_not_recommend]
impl<'a, T, E, F: Future<Output = Result<T, E>> + Send + 'a> Body<'a, T, E> for F {
    fn boxed(self) -> BodyFuture<'a, T, E> {
        Box::pin(self)
    }
}

/// The future of a body, or the error from deserializing its inputs. Used by generated code.
pub struct Begun<'a, S: SagaType>(pub(super) Result<BodyFuture<'a, S::Output, S::Error>, DecodeError>);

impl<'a, S: SagaType> Begun<'a, S> {
    /// Creates a run's body from its journaled inputs. Fails if incompatible code wrote them.
    pub(crate) fn body(
        saga: &'a mut Saga,
        run: RunId,
        inputs: &Payload,
    ) -> Result<BodyFuture<'a, S::Output, S::Error>, DecodeError> {
        S::body(saga, &InputReader::new(run, inputs, &[])?).0
    }
}

/// Checks that the saga can deserialize these inputs.
pub(crate) fn can_begin<S: SagaType>(run: RunId, inputs: &Payload) -> Result<(), DecodeError> {
    Begun::<S>::body(&mut Saga { exchange: Exchange::new(run) }, run, inputs).map(drop)
}

/// Returns the name and shape of each of the saga's inputs.
pub(crate) fn shapes<S: SagaType>() -> Vec<(&'static str, ShapeOf)> {
    let mut saga = Saga { exchange: Exchange::new(RunId(uuid::Uuid::nil())) };
    InputReader::collect_shapes(|inputs| drop(S::body(&mut saga, inputs)))
}

/// A saga. `#[saga]` implements this trait for a marker type named after the function. Do not implement it by hand.
#[diagnostic::on_unimplemented(message = "`{Self}` is not a saga", label = "declare it with `#[saga(..)]`")]
pub trait SagaType: Sized + 'static {
    /// The compact encoding of the graph.
    #[doc(hidden)]
    const OUTLINE: &'static str;
    /// The source text of the inputs and the output, each enclosed in line breaks. `continues` compares this text.
    #[doc(hidden)]
    const SIGNATURE: &'static str = "";
    /// The Rust path of a saga that declares `name`.
    #[doc(hidden)]
    const FUNCTION: &'static str = "";
    /// The distinct steps.
    #[doc(hidden)]
    const STEPS: Chain<NodeKind>;
    /// The awaited expressions other than steps, in source order.
    #[doc(hidden)]
    const WAITS: &'static [NodeKind] = &[];
    /// The distinct signal types that the body waits for.
    #[doc(hidden)]
    const SIGNALS: &'static [SignalShape] = &[];
    /// Whether its body calls parts.
    #[doc(hidden)]
    const HAS_PARTS: bool = false;
    /// Its calls of `since`.
    #[doc(hidden)]
    const SINCE: SinceCalls = SinceCalls::NONE;
    /// Builds the saga to start after a run is undone.
    #[doc(hidden)]
    const AFTER_UNDO: Option<AfterUndo> = None;
    /// Computes a run's labels.
    #[doc(hidden)]
    const LABELS: Option<Labels> = None;
    /// The names of the labels.
    #[doc(hidden)]
    const LABEL_NAMES: &'static [&'static str] = &[];
    /// The parameters that reach nothing but inputs of steps. Each input is an index into `STEPS`, and a position.
    #[doc(hidden)]
    const INPUT_USES: &'static [(&'static str, &'static [(usize, usize)])] = &[];
    /// The saga's `exclusive` key. Only one run at a time executes for each value of the key.
    #[doc(hidden)]
    const ALONE: Option<super::Exclusive> = None;
    /// The saga's `priority`.
    #[doc(hidden)]
    const PRIORITY: Option<Priority> = None;
    /// The items of `keeps(..)`.
    #[doc(hidden)]
    const KEEPS: &'static [saga_model::contract::Keep] = &[];
    /// The mapping to the saga's state type, if it declares `state`.
    #[doc(hidden)]
    const STATES: Option<&'static States> = None;
    /// The type that builds the definition.
    #[doc(hidden)]
    type Machine: MachineOf<Self>;
    /// The saga's name, version and graph.
    const DEFINITION: Definition = <Self::Machine as MachineOf<Self>>::DEFINITION;
    /// The value that a completed run returns.
    type Output: Journaled + Send + 'static;
    /// The error with which the body fails.
    type Error: Journaled + fmt::Display + Send + 'static;

    /// Creates the future of the body.
    #[doc(hidden)]
    fn body<'a>(saga: &'a mut Saga, inputs: &InputReader<'_>) -> Begun<'a, Self>;

    /// Returns the earlier versions whose open runs this version takes over with `continues`.
    #[doc(hidden)]
    fn earlier_versions() -> Versions {
        Vec::new()
    }

    /// Returns the definitions of those versions.
    #[doc(hidden)]
    fn continued() -> Vec<&'static Definition> {
        Self::earlier_versions().into_iter().map(|(definition, ..)| definition).collect()
    }

    /// Returns the values in `reveal(..)`.
    #[doc(hidden)]
    fn revealed() -> Revealed {
        Revealed::default()
    }

    /// Returns the signals that the saga's parts wait for.
    #[doc(hidden)]
    fn signals_of_parts() -> Vec<SignalShape> {
        Vec::new()
    }
}

/// A saga whose steps can all run on an engine with environment `P`. Implemented by `#[saga]`.
#[diagnostic::on_unimplemented(
    message = "an engine with environment `{P}` cannot run the saga `{Self}`",
    label = "one of its steps needs an environment that `{P}` does not provide"
)]
pub trait RunsOn<P>: SagaType {
    /// Adds the saga's steps to `table`.
    fn register(table: &mut StepTable<P>);
}

/// A saga that waits for signals of type `M`. Implemented by `#[saga]` for every `signal::<M>(cx)` in the body.
#[diagnostic::on_unimplemented(
    message = "the saga `{Self}` never waits for `{M}`",
    label = "sent to a saga that has no `signal::<{M}>(cx)`"
)]
pub trait Awaits<M>: SagaType {}

/// A signal that the saga `S` waits for. Implemented wherever [`Awaits`] is.
pub trait SentTo<S>: Signal {}

impl<S: Awaits<M>, M: Signal> SentTo<S> for M {}

/// Fails the build if a saga with parts never waits for `M`. `#[saga]` cannot see the signals of parts, so such a saga
/// implements [`Awaits`] for every type. The build compares names, and the call then compares types.
pub(crate) fn check_sent_to<S: SagaType, M: Signal>() -> Result<(), NameClash> {
    const {
        assert!(
            !S::HAS_PARTS || S::DEFINITION.waits_for(M::NAME),
            "neither this saga nor one of its parts waits for this signal"
        )
    }
    check_signal_type::<S, M>()
}

/// Fails if the saga waits for another type with the name of `M`.
pub(crate) fn check_signal_type<S: SagaType, M: Signal>() -> Result<(), NameClash> {
    let sent = Identity::of::<M>(M::NAME);
    let of_parts = S::signals_of_parts();
    S::SIGNALS.iter().chain(&of_parts).try_for_each(|awaited| sent.check_apart(awaited.identity, "signal"))
}

/// A saga and its arguments, ready to start.
///
/// Calling a saga's function returns this value. Pass it to [`Engine::start`](crate::Engine::start) or
/// [`Client::start`](crate::Client::start).
#[must_use = "a saga that is not handed to `engine.start(..)` does not run"]
#[derive(Debug)]
pub struct Start<S> {
    inputs: InputWriter,
    saga: PhantomData<fn() -> S>,
}

impl<S: SagaType> Start<S> {
    pub(super) fn with(write: impl FnOnce(&mut InputWriter)) -> Self {
        // The run does not exist yet, so no evidence can belong to it.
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

/// Builds the definition of the saga `S`.
pub trait MachineOf<S> {
    /// The decoded definition.
    const DEFINITION: Definition;
    /// The result of checking the order rules.
    const CHECKED: Checked;
    /// Whether it breaks no rule.
    const SOUND: bool;
}
