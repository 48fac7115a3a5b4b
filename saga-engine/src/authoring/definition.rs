//! From what `#[saga]` writes down to the machine: read only where it is asked for, because each constant costs the user's compiler time.
//!
//! Decides which sagas need no walk: one without a pivot, or whose only pivot comes last, and whose steps require no others, cannot
//! break an order rule. What the rules are is decided in `definition`.

use super::await_point::{Site, SiteOn};
use super::saga_type::{MachineOf, SagaType};
use super::step_table::StepTable;
use saga_model::definition::notes::Note;
use saga_model::definition::outline::{self, Chain};
use saga_model::definition::{Checked, Definition, NodeKind};

/// How many states and transitions a saga has.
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

/// A body as the order rules are checked on it, where more can be told of it than its fingerprint covers.
pub trait Reading: Sized + 'static {
    /// Its machine, in short.
    const OUTLINE: &'static str;
    /// Its steps, each once.
    const STEPS: Chain<NodeKind>;
    /// What it awaits besides steps, in the order of the text.
    const WAITS: &'static [NodeKind] = &[];
    /// What the macro knows beyond the machine.
    const NOTES: &'static [Note] = &[];
    /// The same of each call of a part, in the order of the text.
    const NOTES_OF_PARTS: &'static [&'static [Note]] = &[];
    /// What reads that.
    type Machine: Read<Self>;
}

/// The machine of a [`Reading`].
pub trait Read<R> {
    /// As a value.
    const MACHINE: Definition;
    /// Its notes, with those of its parts.
    const NOTES: &'static [Note];
    /// Walked.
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

/// What `#[saga]` asks at each awaited place of a body: nothing where no rule can be broken.
#[derive(Debug, Clone, Copy)]
pub struct Order(Option<&'static Checked>);

impl Order {
    /// Looks whether the machine has to be walked. Asks nothing of its steps unless `known`: whether there is anything of each awaited name.
    /// If not, rustc says so, and what follows from it is not reported on top.
    pub const fn of<S: SagaType, Awaited: Steps>(known: bool) -> Order {
        if !known { Order(None) } else { looked_at::<S, Awaited>() }
    }

    /// The same for a body that is read more precisely than its fingerprint covers it.
    pub const fn read<R: Reading>(known: bool) -> Order {
        if !known { Order(None) } else { precise::<R>() }
    }

    /// Ends the compilation if node `index` is at fault; `words` are the user's own at this place.
    #[track_caller]
    pub const fn at(self, index: usize, words: &str) {
        if let Order(Some(checked)) = self {
            checked.at(index, words);
        }
    }

    /// The same in a part, for the faults that do not depend on where it is called.
    #[track_caller]
    pub const fn in_part(self, index: usize, words: &str) {
        if let Order(Some(checked)) = self {
            checked.in_part(index, words);
        }
    }

    /// Ends the compilation if one of the `names` in the expression of a label is redacted.
    #[track_caller]
    pub const fn label_of(self, names: &[&str]) {
        if let Order(Some(checked)) = self {
            checked.label_of(names);
        }
    }

    /// Ends the compilation if the turn that ends at node `index` may leave an undo open.
    #[track_caller]
    pub const fn turn_ends(self, index: usize) {
        if let Order(Some(checked)) = self {
            checked.turn_ends(index);
        }
    }

    /// Ends the compilation if the signal awaited at node `index` has the name of one at `others`, which are of other types.
    #[track_caller]
    pub const fn signal_apart_from(self, index: usize, others: &[usize]) {
        if let Order(Some(checked)) = self {
            checked.signal_apart_from(index, others);
        }
    }
}

/// Passes the conditions of warnings on to [`Checked`].
macro_rules! conditions {
    ($($name:ident($($more:ident: $type:ty)?);)*) => {
        #[allow(missing_docs, reason = "`Checked` documents them")]
        impl Order {$(
            pub const fn $name(self, index: usize $(, $more: $type)?) -> bool {
                matches!(self, Order(Some(checked)) if checked.may_warn() && checked.$name(index $(, $more)?))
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
    is_kept_by_a_search();
    matches_a_value();
    waits_after_a_rejection();
    repeats_all_items();
    retries_all_items();
    never_advances();
    never_joins();
    waits_after_a_failure();
    gives_up(names_a_failure: bool);
    declines_a_request();
    falls_back_after_completion();
    detaches_in_each_turn();
    repeats_the_turn(other: usize);
    repeats_a_call(is_a_copy: bool);
    repeats_for_each_item();
    repeats_in_a_child(earlier: usize);
    may_refund_again();
    is_retried_after_completion(is_a_retry: bool);
    retries_a_pivot(has_same_input: bool);
    detaches_too_early();
    spins(has_same_input: bool);
    shares_a_signal();
    may_lose_a_signal();
    never_answers();
}

// Functions of their own: the compiler evaluates all constants of a function before it begins it.

const fn looked_at<S: SagaType, Awaited: Steps>() -> Order {
    if cannot_be_broken(Awaited::OUTLINES, S::WAITS, S::OUTLINE) { Order(None) } else { walked::<S>() }
}

const fn precise<R: Reading>() -> Order {
    Order(Some(&R::Machine::CHECKED))
}

const fn walked<S: SagaType>() -> Order {
    if S::Machine::SOUND { Order(None) } else { doubtful::<S>() }
}

const fn doubtful<S: SagaType>() -> Order {
    Order(Some(&S::Machine::CHECKED))
}

/// `outline` begins with a mark for each step.
const fn cannot_be_broken(steps: &[&str], waits: &[NodeKind], outline: &str) -> bool {
    // A child may have a pivot; of two signals one may have the other's name.
    let harmless = matches!(waits, [] | [NodeKind::Signal { bounded: true, .. }]);
    if !harmless {
        return false;
    }
    let (mut step, mut pivots) = (0, 0);
    while step < steps.len() {
        let [class, _, requires, name @ ..] = steps[step].as_bytes() else { return false };
        // It requires others, or can be undone only for a time.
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
            // Names that look alike are compared in the walk.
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

/// The steps of a saga, each once: a tuple, or several in [`More`].
pub trait Steps {
    /// Their places in a machine.
    const NODES: Chain<NodeKind>;
    /// Their short forms. For more than one tuple holds one that says nothing, so that the machine is walked.
    const OUTLINES: &'static [&'static str] = &[""];
}

/// The places of steps. A call, because constants that are only named are evaluated wherever the compiler looks at them.
pub const fn nodes<S: Steps>() -> Chain<NodeKind> {
    S::NODES
}

/// Steps that an engine with environment `P` can run.
pub trait StepsOn<P>: Steps {
    /// Adds them to those that it can run.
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
