//! Operators for the snippets.

use std::sync::Arc;
use typed_sagas::operator::{Operator, OperatorClient, Principal, Role};
use typed_sagas::store::MemoryStore;
use typed_sagas::store::audit::{Actor, ActorKind};

/// Returns an operator who has this role and may read payloads.
pub fn operator(store: &Arc<MemoryStore>, id: &str, role: Role) -> Operator {
    let actor = Actor { id: id.to_owned(), name: id.to_owned(), kind: ActorKind::Person };
    OperatorClient::new(store.clone()).operator(Principal {
        actor,
        role,
        payloads: true,
        origin: "the book".to_owned(),
    })
}
