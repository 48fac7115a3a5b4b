//! Exclusive keys, which `alone(..)` declares.

pub mod exclusion;
pub mod families;
pub mod ordering;
