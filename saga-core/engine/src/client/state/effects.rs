//! The types with which rustdoc shows whether a state is undone or irreversible. Used by generated code.

/// An unwind undoes the effect of the state.
#[derive(Debug)]
pub enum HasUndo {}

/// The state has no effect, or one that stays.
#[derive(Debug)]
pub enum NoUndo {}

/// The state has an irreversible call.
#[derive(Debug)]
pub enum Irreversible {}

/// Selects the type that describes a state.
pub trait Effect<const HAS_UNDO: bool, const IS_IRREVERSIBLE: bool> {
    /// One of the types of this module.
    type Shown;
}

impl Effect<true, false> for () {
    type Shown = HasUndo;
}

impl Effect<false, false> for () {
    type Shown = NoUndo;
}

impl<const HAS_UNDO: bool> Effect<HAS_UNDO, true> for () {
    type Shown = Irreversible;
}
