//! The people who act in tests.

use saga_core::operator::{Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};

/// A person with this ID, whose name is the ID in capitals. Every role but the viewer sees payloads.
pub fn person(id: &str, role: Role) -> Principal {
    let actor = Actor { id: id.to_owned(), name: id.to_uppercase(), kind: ActorKind::Person };
    Principal { actor, role, payloads: role != Role::Viewer, origin: "a test".to_owned() }
}
