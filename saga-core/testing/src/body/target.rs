//! The Rust type that a stub replaces.

use saga_model::exchange::Callee;
use std::any::{TypeId, type_name};

/// A step, a saga or a part.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// The name in the journal. A part has none.
    pub(super) name: Option<&'static str>,
    pub(super) id: TypeId,
    path: &'static str,
}

impl Target {
    pub(super) fn of<T: 'static>(name: Option<&'static str>) -> Target {
        Target { name, id: TypeId::of::<T>(), path: type_name::<T>() }
    }

    pub(super) fn called(name: &'static str, callee: &Callee) -> Target {
        Target { name: Some(name), id: callee.id, path: (callee.path)() }
    }

    /// Returns the name of the function, for advice that contains code.
    pub(super) fn function(self) -> &'static str {
        self.path.rsplit("::").next().unwrap_or(self.path)
    }

    pub(super) fn label(self) -> &'static str {
        self.name.unwrap_or_else(|| self.function())
    }

    /// Fails if the body calls another type of this name.
    pub(super) fn check_against(self, called: Target) -> Result<(), String> {
        if self.name != called.name || self.id == called.id {
            return Ok(());
        }
        Err(format!(
            "the test names `{}`, but the body calls `{}`, which is also called `{}`",
            self.path,
            called.path,
            self.label()
        ))
    }
}
