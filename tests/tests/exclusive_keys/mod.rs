//! Exclusive keys, which `exclusive(..)` declares.

pub mod exclusion;
pub mod families;
pub mod ordering;
