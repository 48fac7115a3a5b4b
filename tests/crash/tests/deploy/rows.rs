//! The changes of a type that the new release makes, and which release can read the values of the other.

use super::checkout::Checkout;
use super::{new, old};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Release {
    Old,
    New,
}

/// The value whose type changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Value {
    Input,
    Signal,
    Output,
}

/// The releases that read the values of the other one in full.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Readers {
    Both,
    OnlyNew,
    Neither,
}

/// One row of the table of type changes in "Changing a saga" in the book.
pub struct Row {
    pub saga: &'static str,
    pub changed: Value,
    readers: Readers,
    old: Checkout,
    new: Checkout,
}

impl Row {
    pub fn checkout(&self, release: Release) -> Checkout {
        match release {
            Release::Old => self.old,
            Release::New => self.new,
        }
    }

    /// Returns whether only the workers of `release` can read the value that it writes.
    pub fn needs_workers_of(&self, release: Release) -> bool {
        match release {
            Release::Old => self.readers == Readers::Neither,
            Release::New => self.readers != Readers::Both,
        }
    }
}

macro_rules! rows {
    ($($saga:ident: $changed:ident, $readers:ident;)*) => {
        pub static ROWS: &[Row] = &[$(Row {
            saga: stringify!($saga),
            changed: Value::$changed,
            readers: Readers::$readers,
            old: old::$saga::CHECKOUT,
            new: new::$saga::CHECKOUT,
        }),*];
    };
}

rows! {
    optional_input: Input, OnlyNew;
    default_input: Input, OnlyNew;
    optional_signal: Signal, OnlyNew;
    optional_output: Output, OnlyNew;
    added_variant: Input, OnlyNew;
    renamed_field: Input, OnlyNew;
    renamed_variant: Input, OnlyNew;
    removed_field: Input, Both;
    required_field: Input, Neither;
    reused_name: Input, Neither;
}
