//! The first pass: parses the attribute and its function. Rules about combinations of properties are in `check`.

pub(crate) mod duration;
mod item;
mod properties;

pub(crate) use item::{FunctionItem, take_repeated_attributes};
pub(crate) use properties::{LONGEST_NAME, Settings, read};
pub(crate) use properties::{Value, literal};
