//! Builds a saga's definition from the outline that `#[saga]` generates, and checks its order rules at compile time.
//!
//! Each constant costs the user compile time, so definitions are evaluated lazily, and the graph of a simple saga is
//! not walked at all. The order rules restrict which steps may follow which, and are in `saga_model::definition`. A
//! saga cannot break one if no step requires another and its only pivot, if any, comes last.
//!
//! An *outline* is a compact string that encodes a saga's graph or a step's contract. The *pivot* is the first
//! irreversible step. A `Reading` is one analysis of a body's control flow, and a `Machine` decodes its outline.

use super::await_point::{Site, SiteOn};
use super::saga_type::{MachineOf, SagaType};
use super::step_table::StepTable;
use saga_model::definition::notes::Note;
use saga_model::definition::outline::{self, Chain};
use saga_model::definition::{Checked, Definition, NodeKind};

/// Builds a definition with the given numbers of states and transitions.
#[derive(Debug)]
pub struct Machine<const STATES: usize, const TRANSITIONS: usize>;

impl<S: SagaType, const STATES: usize, const TRANSITIONS: usize> MachineOf<S> for Machine<STATES, TRANSITIONS> {
    const DEFINITION: Definition = outline::read(
        S::OUTLINE,
        &outline::nodes::<STATES>(S::OUTLINE, S::STEPS, S::WAITS),
        &outline::edges::<TRANSITIONS>(S::OUTLINE),
    );
    const CHECKED: Checked = Checked::of(&<Self as MachineOf<S>>::DEFINITION);
    const SOUND: bool = Checked::of(&<Self as MachineOf<S>>::DEFINITION).is_sound();
}

/// A control-flow analysis of a body, for the order rules. It may be more precise than the one for the fingerprint.
pub trait Reading: Sized + 'static {
    /// The compact encoding of the graph.
    const OUTLINE: &'static str;
    /// The distinct steps.
    const STEPS: Chain<NodeKind>;
    /// The awaited expressions other than steps, in source order.
    const WAITS: &'static [NodeKind] = &[];
    /// Facts about the body that the graph does not express.
    const NOTES: &'static [Note] = &[];
    /// The notes of each called part, in source order.
    const NOTES_OF_PARTS: &'static [&'static [Note]] = &[];
    /// The type that builds the definition.
    type Machine: Read<Self>;
}

/// Builds the definition of a [`Reading`].
pub trait Read<R> {
    /// The decoded definition.
    const MACHINE: Definition;
    /// The notes of the body and of its parts.
    const NOTES: &'static [Note];
    /// The result of checking the order rules.
    const CHECKED: Checked;
}

impl<R: Reading, const STATES: usize, const TRANSITIONS: usize> Read<R> for Machine<STATES, TRANSITIONS> {
    const MACHINE: Definition = outline::read(
        R::OUTLINE,
        &outline::nodes::<STATES>(R::OUTLINE, R::STEPS, R::WAITS),
        &outline::edges::<TRANSITIONS>(R::OUTLINE),
    );
    const NOTES: &'static [Note] = R::NOTES;
    const CHECKED: Checked = Checked::with_notes(&<Self as Read<R>>::MACHINE, R::NOTES);
}

/// The order checks that `#[saga]` runs at each await point. They do nothing if the saga cannot break a rule.
///
/// The fields are the result of checking the rules (`None` skips all checks), and the source line of each node.
#[derive(Debug, Clone, Copy)]
pub struct Order(Option<&'static Checked>, &'static [u32]);

impl Order {
    /// Checks the saga, and walks its graph only if necessary.
    ///
    /// `known` is whether every awaited name resolves. If one does not, rustc reports it, and the checks are skipped to
    /// avoid follow-on errors.
    pub const fn of<S: SagaType, Awaited: Steps>(known: bool) -> Order {
        if !known { Order(None, &[]) } else { check_unless_trivial::<S, Awaited>() }
    }

    /// Like [`Order::of`], for a body that has a more precise analysis than the one used for its fingerprint.
    pub const fn read<R: Reading>(known: bool) -> Order {
        if !known { Order(None, &[]) } else { check_reading::<R>() }
    }

    /// Adds the source line of each node, for the messages.
    pub const fn with_lines(self, lines: &'static [u32]) -> Order {
        Order(self.0, lines)
    }

    /// Fails the build if node `index` breaks a rule. `source` is the user's code at that node.
    #[track_caller]
    pub const fn at(self, index: usize, source: &str) {
        if let Order(Some(checked), _) = self {
            checked.at_with_lines(index, source, self.1);
        }
    }

    /// Like [`Order::at`] inside a part, for the rules that do not depend on the call site.
    #[track_caller]
    pub const fn in_part(self, index: usize, source: &str) {
        if let Order(Some(checked), _) = self {
            checked.in_part(index, source);
        }
    }

    /// Fails the build if any of `names`, which a label expression uses, is redacted.
    #[track_caller]
    pub const fn label_of(self, names: &[&str]) {
        if let Order(Some(checked), _) = self {
            checked.label_of(names);
        }
    }

    /// Fails the build if a name in `keeps(..)` has no effect.
    #[track_caller]
    pub const fn kept(self, name: &str, source: &str, needs_undo: bool) {
        if let Order(Some(checked), _) = self {
            checked.kept(name, source, needs_undo);
        }
    }

    /// Fails the build if the turn that ends at node `index` may leave an effect that still needs its undo.
    #[track_caller]
    pub const fn turn_ends(self, index: usize) {
        if let Order(Some(checked), _) = self {
            checked.turn_ends(index, self.1);
        }
    }

    /// Fails the build if the signal at node `index` and a signal at one of `others` share a name but not a type.
    /// `types` are their types in the source, in that order.
    #[track_caller]
    pub const fn signal_apart_from(self, index: usize, others: &[usize], types: &[&str]) {
        if let Order(Some(checked), _) = self {
            checked.signal_apart_with_types(index, others, types);
        }
    }

    /// Returns whether the name that is awaited at node `index` is that of a step or a built-in call.
    pub const fn is_journaled(self, index: usize) -> bool {
        matches!(self, Order(Some(checked), _) if checked.is_journaled(index))
    }
}

/// Generates one method for each compile-time warning, which asks [`Checked`] whether the warning applies to a node.
macro_rules! conditions {
    ($($name:ident($($more:ident: $type:ty)?);)*) => {
        #[allow(missing_docs, reason = "`Checked` documents them")]
        impl Order {$(
            pub const fn $name(self, index: usize $(, $more: $type)?) -> bool {
                matches!(self, Order(Some(checked), _) if checked.may_warn() && checked.$name(index $(, $more)?))
            }
        )*}
    };
}

conditions! {
    is_half_done(repeats: bool);
    stays();
    can_be_undone();
    never_undoes();
    undoes_an_outer_effect();
    matches_a_value();
    waits_after_a_rejection();
    never_joins();
    waits_after_a_failure();
    detaches_in_each_turn();
    detaches_too_early();
    spins(has_same_input: bool);
    shares_a_signal();
    may_lose_a_signal();
    never_answers();
    ignores_refusal_for_an_item();
}

// These are separate functions because the compiler evaluates all of a function's constants before running it.

const fn check_unless_trivial<S: SagaType, Awaited: Steps>() -> Order {
    if cannot_be_broken(Awaited::OUTLINES, S::WAITS, S::OUTLINE) { Order(None, &[]) } else { check_graph::<S>() }
}

const fn check_reading<R: Reading>() -> Order {
    Order(Some(&R::Machine::CHECKED), &[])
}

const fn check_graph<S: SagaType>() -> Order {
    if S::Machine::SOUND { Order(None, &[]) } else { with_findings::<S>() }
}

const fn with_findings<S: SagaType>() -> Order {
    Order(Some(&S::Machine::CHECKED), &[])
}

/// Returns whether the saga is too simple to break an order rule. `outline` starts with one flag per step, which is `!`
/// if nothing can fail after that step.
const fn cannot_be_broken(steps: &[&str], waits: &[NodeKind], outline: &str) -> bool {
    // Other waits need the full check: a child may have a pivot, and two signals may share a name.
    let harmless = matches!(waits, [] | [NodeKind::Signal { bounded: true, .. }]);
    if !harmless {
        return false;
    }
    // The loop reads each step's outline. Byte 0 is its class (`i` for irreversible), byte 2 is `-` unless it needs the
    // full check, and the bytes from 3 on stand for its name.
    let mut step = 0;
    let mut pivots = 0;
    while step < steps.len() {
        let [class, _, requires, name @ ..] = steps[step].as_bytes() else { return false };
        // The step requires other steps, is provisional, or its undo expires.
        if *requires != b'-' {
            return false;
        }
        if *class == b'i' {
            pivots += 1;
            if pivots > 1 || outline.as_bytes()[step] != b'!' {
                return false;
            }
        }
        let mut earlier = 0;
        while earlier < step {
            // If two names may be equal, fall back to the graph walk, which compares them in full.
            let other = steps[earlier].as_bytes();
            if name[0] == other[3] && name[1] == other[4] {
                return false;
            }
            earlier += 1;
        }
        step += 1;
    }
    true
}

/// The distinct steps of a saga: a tuple, or several tuples chained with [`More`].
pub trait Steps {
    /// The steps' nodes in the definition.
    const NODES: Chain<NodeKind>;
    /// The steps' compact contracts. The default, used by [`More`], forces a walk of the graph.
    const OUTLINES: &'static [&'static str] = &[""];
}

/// Returns the steps' nodes. A constant is evaluated wherever it is named, but a call only if it is reached.
pub const fn nodes<S: Steps>() -> Chain<NodeKind> {
    S::NODES
}

/// Steps that an engine with environment `P` can run.
pub trait StepsOn<P>: Steps {
    /// Adds the steps to `table`.
    fn register(table: &mut StepTable<P>);
}

/// A part whose steps an engine with environment `P` can run.
///
/// With [`SiteOn`], its blanket impl would be a second candidate, and the compiler would not name the missing type.
pub trait PartOn<P> {
    /// Adds the part's steps to `table`.
    fn register(table: &mut StepTable<P>);
}

/// More steps than one tuple holds.
#[derive(Debug)]
pub struct More<First, Others>(First, Others);

impl<First: Steps, Others: Steps> Steps for More<First, Others> {
    const NODES: Chain<NodeKind> = Chain { here: First::NODES.here, rest: Some(&Others::NODES) };
}

impl<P, First: StepsOn<P>, Others: StepsOn<P>> StepsOn<P> for More<First, Others> {
    fn register(table: &mut StepTable<P>) {
        First::register(table);
        Others::register(table);
    }
}

macro_rules! tuples {
    ($(($($Step:ident)*))*) => {$(
        impl<$($Step: Site),*> Steps for ($($Step,)*) {
            const NODES: Chain<NodeKind> = Chain { here: &[$($Step::NODE),*], rest: None };
            const OUTLINES: &'static [&'static str] = &[$($Step::OUTLINE),*];
        }

        impl<P, $($Step: SiteOn<P>),*> StepsOn<P> for ($($Step,)*) {
            fn register(_table: &mut StepTable<P>) {
                $($Step::register(_table);)*
            }
        }
    )*};
}

tuples! {
    () (A) (A B) (A B C) (A B C D) (A B C D E) (A B C D E F) (A B C D E F G) (A B C D E F G H) (A B C D E F G H I) (A B C D E F G H I J)
    (A B C D E F G H I J K) (A B C D E F G H I J K L)
}
