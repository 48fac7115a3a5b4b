//! Tells apart sagas, steps and signals that a store knows by one name.

use std::any::{TypeId, type_name};

/// A Rust type, and its name in the journal. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct Identity {
    name: &'static str,
    id: TypeId,
    path: fn() -> &'static str,
}

impl Identity {
    pub(crate) const fn of<T: 'static>(name: &'static str) -> Identity {
        Identity { name, id: TypeId::of::<T>(), path: type_name::<T> }
    }

    pub(crate) fn path(self) -> &'static str {
        (self.path)()
    }

    /// Returns the type for advice that shows code: its name, or its path if it declares another name.
    pub(crate) fn in_code(self) -> &'static str {
        if self.path().rsplit("::").next() == Some(self.name) { self.name } else { self.path() }
    }

    /// Fails if `other` is another type of the same name. `kind` is the attribute that declares both.
    pub(crate) fn check_apart(self, other: Identity, kind: &'static str) -> Result<(), NameClash> {
        if self.id == other.id || self.name != other.name {
            return Ok(());
        }
        Err(NameClash { kind, name: self.name, paths: [self.path(), other.path()] })
    }
}

/// Two different sagas, steps or signals have one name, so a store could not tell them apart.
#[derive(Debug, Clone, thiserror::Error)]
#[error(
    "the {kind}s `{}` and `{}` are both called `{name}`: give one of them another name with `#[{kind}(name = \"..\")]`{}",
    paths[0],
    paths[1],
    advice_for_libraries(kind)
)]
#[non_exhaustive]
pub struct NameClash {
    /// `saga`, `step`, `part` or `signal`.
    pub kind: &'static str,
    /// The name that both have.
    pub name: &'static str,
    /// Their paths in Rust. Two releases of one crate have the same paths.
    pub paths: [&'static str; 2],
}

/// An application cannot rename the items of two libraries. A child has names of its own, except for those of sagas.
fn advice_for_libraries(kind: &str) -> &'static str {
    if kind == "saga" { "" } else { "; if neither is yours, use one of them only in a child saga" }
}
