//! Operators for the snippets.

use std::error::Error;
use std::sync::Arc;
use typed_sagas::operator::{Operator, OperatorClient, Principal, Role, open_states};
use typed_sagas::store::audit::{Actor, ActorKind};
use typed_sagas::store::{MemoryStore, RunFilter};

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

/// Returns the journals of the open runs, one line for each, as `saga run journal --open` prints them.
///
/// # Errors
/// Fails if the export is refused, or the store is unavailable.
pub async fn export_open_runs(store: &Arc<MemoryStore>) -> Result<String, Box<dyn Error>> {
    let ada = operator(store, "ada", Role::Admin);
    let open = RunFilter { states: open_states(), ..RunFilter::default() };
    let mut export = ada.export(open, "to test a release").await?.map_err(|refused| refused.to_string())?;
    let lines: Result<Vec<String>, _> = export.next(100).await?.iter().map(|run| run.to_line()).collect();
    Ok(lines?.join("\n"))
}
