//! Operators for tests.

use saga_core::operator::{Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};

/// Returns a person whose name is `id` in upper case. Every role except the viewer may see payloads.
pub fn person(id: &str, role: Role) -> Principal {
    let actor = Actor { id: id.to_owned(), name: id.to_uppercase(), kind: ActorKind::Person };
    Principal { actor, role, payloads: role != Role::Viewer, origin: "a test".to_owned() }
}
