//! The texts of all warnings, grouped by subject. Each is a short headline, then `note:` and `help:` lines.

mod answers;
mod branches;
mod declarations;
mod waits;

pub(crate) use answers::*;
pub(crate) use branches::*;
pub(crate) use declarations::*;
pub(crate) use waits::*;
