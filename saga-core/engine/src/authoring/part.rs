//! The trait behind `#[part]`, and the definition of a body that calls parts. Used by generated code.
//!
//! A part's control flow is analysed twice. The *recorded* analysis yields the fingerprint, which is stored with each
//! run. The *precise* one serves the compile-time rules about the order of steps.

use super::definition::{Read, Reading};
use super::identity::Identity;
use super::saga_type::{MachineOf, SignalShape};
use super::step_table::StepTable;
use saga_model::definition::notes::{Note, SinceCalls};
use saga_model::definition::{Checked, Definition, NodeKind, PartSummary, Spliced, SplicedNotes, part_node};
use std::marker::PhantomData;

/// A piece of a body that several sagas share.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a part",
    label = "declare it with `#[part]`, or remove it from `parts(..)`"
)]
pub trait Part {
    /// The analysis from which the fingerprint is computed.
    type Recorded: Reading;
    /// The analysis of the body that the order rules use.
    type Precise: Reading;
    /// The node for a call of the part, in the caller's `Recorded` analysis.
    const RECORDED: NodeKind = part_node(&<<Self::Recorded as Reading>::Machine as Read<Self::Recorded>>::MACHINE);
    /// The node for a call of the part, in the caller's `Precise` analysis.
    const PRECISE: NodeKind = part_node(&<<Self::Precise as Reading>::Machine as Read<Self::Precise>>::MACHINE);
    /// The notes of the precise analysis.
    const NOTES: &'static [Note] = <<Self::Precise as Reading>::Machine as Read<Self::Precise>>::NOTES;
    /// A summary of the part's calls.
    const SUMMARY: PartSummary =
        PartSummary::of(&<<Self::Precise as Reading>::Machine as Read<Self::Precise>>::MACHINE);
    /// Whether it returns the evidence of a compensable step.
    const RETURNS_EVIDENCE: bool = false;
    /// If the part returns exactly `Result<Done<S>, _>`, the name of `S`.
    const EVIDENCE: &'static str = "";
    /// Whether it only reads or waits, and returns a value that can mean "no".
    const RETURNS_AN_ANSWER: bool = false;
    /// Its longest wait with a literal duration, in microseconds.
    const LONGEST_WAIT: u64 = 0;
    /// Its calls of `since`.
    const SINCE: SinceCalls = SinceCalls::NONE;

    /// Returns the signals that this part and its nested parts wait for.
    fn signals() -> Vec<SignalShape>;
}

/// Returns the definition of a part, from which its callers' fingerprints are computed.
pub fn definition_of_part<T: Part>() -> &'static Definition {
    const { &<<T::Recorded as Reading>::Machine as Read<T::Recorded>>::MACHINE }
}

impl<P> StepTable<P> {
    /// Adds a part to those that a saga calls. Used by generated code.
    #[doc(hidden)]
    pub fn add_part<T: Part + 'static>(&mut self) {
        let definition = definition_of_part::<T>();
        self.types.parts.push((definition, Identity::of::<T>(definition.name)));
    }
}

/// The definition `M` with its parts inlined.
#[derive(Debug)]
pub struct WithParts<M>(PhantomData<M>);

impl<S, M: MachineOf<S>> MachineOf<S> for WithParts<M> {
    const DEFINITION: Definition = Spliced::definition(&Spliced::of(&M::DEFINITION), &M::DEFINITION);
    const CHECKED: Checked = Checked::with_parts(&<Self as MachineOf<S>>::DEFINITION, &[], &M::DEFINITION);
    const SOUND: bool = <Self as MachineOf<S>>::CHECKED.is_sound();
}

impl<R: Reading, M: Read<R>> Read<R> for WithParts<M> {
    const MACHINE: Definition = Spliced::definition(&Spliced::of(&M::MACHINE), &M::MACHINE);
    const NOTES: &'static [Note] = SplicedNotes::notes(&SplicedNotes::of(&M::MACHINE, R::NOTES, R::NOTES_OF_PARTS));
    const CHECKED: Checked = Checked::with_parts(&<Self as Read<R>>::MACHINE, <Self as Read<R>>::NOTES, &M::MACHINE);
}
