//! The errors about a saga's state type.

use proc_macro2::Ident;

pub(crate) fn variant_taken(state: &Ident, variant: &str) -> String {
    format!(
        "`{state}` already has a variant `{variant}`\n\
         note: a variant is named after the last segment of the path that the body uses\n\
         help: import this one under another name, with `use .. as ..`. That changes nothing in the journal"
    )
}
