//! `saga definition`: lists, graphs, pauses and resumes sagas.

use super::Intent;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, DefinitionCommand};
use crate::connection::{operator, reader};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::OperatorAction;
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &DefinitionCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, DefinitionCommand::List | DefinitionCommand::Graph { .. });
    let operator = if reads { reader(arguments, false).await? } else { operator(arguments, false).await? };
    match command {
        DefinitionCommand::List => {
            let paused = operator.client().store().paused().await?;
            let workers = operator.client().store().workers().await?;
            let rows: Vec<ListedDefinition> = operator
                .definitions()
                .await?
                .into_iter()
                .map(|(row, _)| ListedDefinition {
                    workers: workers.iter().filter(|worker| worker.definitions.contains(&row.definition)).count(),
                    paused: paused
                        .iter()
                        .find(|paused| (&paused.saga, paused.version) == (&row.definition.saga, row.definition.version))
                        .map(|paused| format!("by {}: {}", paused.by, paused.why)),
                    saga: row.definition.saga,
                    version: row.definition.version,
                    fingerprint: row.definition.fingerprint.to_string(),
                    open: row.open,
                })
                .collect();
            let names = ["SAGA", "VERSION", "FINGERPRINT", "OPEN RUNS", "WORKERS", "PAUSED"];
            screen.list(&rows, &names, "no worker has registered a saga yet", |row| {
                let open = row.open.to_string();
                let workers = row.workers.to_string();
                let paused = row.paused.clone().unwrap_or_default();
                vec![row.saga.clone(), row.version.to_string(), row.fingerprint.clone(), open, workers, paused]
            })
        }
        DefinitionCommand::Graph { saga, version } => {
            let known = operator.definitions().await?.into_iter().filter_map(|(_, definition)| definition);
            let matching =
                known.filter(|known| known.saga == *saga && version.is_none_or(|version| known.version == version));
            let definition = matching.max_by_key(|known| known.version);
            let definition = definition.ok_or_else(|| {
                Exit::Refused(format!("no worker has registered this saga: `{saga}`; see `saga definition list`"))
            })?;
            screen.one(&*definition, || definition.mermaid.clone())
        }
        DefinitionCommand::Pause { saga, version, reason } => {
            let intent = Intent::new(
                format!("pause {saga} v{version}: workers claim none of its runs until it is resumed"),
                format!("have no worker take up runs of {saga} v{version}"),
            );
            let action = OperatorAction::PauseSaga { saga: saga.clone(), version: *version };
            Request::new(&operator, action, &reason.text, intent).await?.confirmed(Confirm::Yes, "").run(screen).await
        }
        DefinitionCommand::Resume { saga, version, reason } => {
            let intent = Intent::new(
                format!("resume {saga} v{version}: workers claim its runs again"),
                format!("have workers take up runs of {saga} v{version}"),
            );
            let action = OperatorAction::ResumeSaga { saga: saga.clone(), version: *version };
            Request::new(&operator, action, &reason.text, intent).await?.run(screen).await
        }
    }
}

#[derive(Serialize)]
struct ListedDefinition {
    saga: String,
    version: u32,
    fingerprint: String,
    open: u64,
    workers: usize,
    paused: Option<String>,
}
