//! One value each for a step, its check and its undo.

use crate::journal::entries::Phase;
use std::ops::{Index, IndexMut};

/// A value for each phase of a call, indexed by [`Phase`].
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct ByPhase<T> {
    forward: T,
    check: T,
    undo: T,
}

impl<T> Index<Phase> for ByPhase<T> {
    type Output = T;

    fn index(&self, phase: Phase) -> &T {
        match phase {
            Phase::Forward => &self.forward,
            Phase::Check => &self.check,
            Phase::Undo => &self.undo,
        }
    }
}

impl<T> IndexMut<Phase> for ByPhase<T> {
    fn index_mut(&mut self, phase: Phase) -> &mut T {
        match phase {
            Phase::Forward => &mut self.forward,
            Phase::Check => &mut self.check,
            Phase::Undo => &mut self.undo,
        }
    }
}
