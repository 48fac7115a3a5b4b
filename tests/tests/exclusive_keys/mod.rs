//! Exclusive keys, which `exclusive(..)` declares.

pub mod deploys;
pub mod exclusion;
pub mod families;
pub mod long_waits;
pub mod ordering;
