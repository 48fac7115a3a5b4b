//! The first pass: parses the attribute and its function. Rules about combinations of properties are in `check`.

mod constants;
pub(crate) mod duration;
mod item;
mod properties;

pub(crate) use constants::LONGEST_NAME;
pub(crate) use item::{Attributes, FunctionItem, take_repeated_attributes};
pub(crate) use properties::{Key, Settings, Value, read, scalar};
