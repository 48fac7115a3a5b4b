//! The texts of all warnings, grouped by subject.

mod answers;
mod branches;
mod declarations;
mod evidence;
mod repetition;

pub(crate) use answers::*;
pub(crate) use branches::*;
pub(crate) use declarations::*;
pub(crate) use evidence::*;
pub(crate) use repetition::*;
