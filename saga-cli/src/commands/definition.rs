//! `saga definition ..`

use super::{Intent, Nothing, answered, dry_run, hindrance, not_in_vain};
use crate::arguments::{Arguments, DefinitionCommand};
use crate::connect::{operator, reader};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::contract::{Idempotency, Needs, Reversibility};
use saga_core::definition::Promise;
use saga_core::operator::Right;
use saga_core::store::DescriptionRow;
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &DefinitionCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, DefinitionCommand::List | DefinitionCommand::Graph { .. });
    let operator = if reads { reader(arguments, false).await? } else { operator(arguments, false).await? };
    match command {
        DefinitionCommand::List => {
            let paused = operator.desk().store().paused().await?;
            let workers = operator.desk().store().workers().await?;
            let rows: Vec<Known> = operator
                .definitions()
                .await?
                .into_iter()
                .map(|(row, _)| Known {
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
                let numbers = [row.open.to_string(), row.workers.to_string()];
                let [open, workers] = numbers;
                let paused = row.paused.clone().unwrap_or_default();
                vec![row.saga.clone(), row.version.to_string(), row.fingerprint.clone(), open, workers, paused]
            })
        }
        DefinitionCommand::Graph { saga, version } => {
            let known = operator.definitions().await?.into_iter().filter_map(|(_, blueprint)| blueprint);
            let wanted =
                known.filter(|known| known.saga == *saga && version.is_none_or(|version| known.version == version));
            let blueprint = wanted.max_by_key(|known| known.version);
            let blueprint = blueprint.ok_or_else(|| {
                Exit::Refused(format!("no worker has registered this saga: `{saga}`; see `saga definition list`"))
            })?;
            screen.one(&*blueprint, || blueprint.mermaid.clone())
        }
        DefinitionCommand::Pause { saga, version, reason } => {
            let what = Intent::new(
                format!("pause {saga} v{version}: workers take up none of its runs until somebody resumes it"),
                format!("have no worker take up runs of {saga} v{version}"),
            );
            let known = operator.definitions().await?;
            let is_this = |row: &DescriptionRow| (&row.definition.saga, row.definition.version) == (saga, *version);
            let unknown = || {
                (!known.iter().any(|(row, _)| is_this(row))).then(|| format!("no worker ever had {saga} v{version}"))
            };
            let refused = hindrance(&operator, Right::Pause, &reason.why).or_else(unknown);
            if screen.dry_run {
                return dry_run(screen, refused, what, Nothing {}, String::new());
            }
            not_in_vain(screen, refused)?;
            screen.confirm(&format!("This will {}.", what.text))?;
            answered(screen, &operator.pause(saga, *version, &reason.why).await?)
        }
        DefinitionCommand::Resume { saga, version, reason } => {
            if screen.dry_run {
                let what = Intent::new(
                    format!("resume {saga} v{version}: workers take up its runs again"),
                    format!("have workers take up runs of {saga} v{version}"),
                );
                return dry_run(screen, operator.may_not(Right::Pause), what, Nothing {}, String::new());
            }
            answered(screen, &operator.resume(saga, *version, &reason.why).await?)
        }
    }
}

#[derive(Serialize)]
struct Known {
    saga: String,
    version: u32,
    fingerprint: String,
    open: u64,
    workers: usize,
    paused: Option<String>,
}

/// What a step declares, in a few words.
pub(super) fn class(promise: &Promise) -> String {
    let reversibility = match promise.reversibility {
        Reversibility::Compensable { needs: Needs::Nothing } => "compensable",
        Reversibility::Compensable { needs: Needs::Output } => "compensable with its output",
        Reversibility::Kept => "may stay",
        Reversibility::Irreversible => "irreversible",
        Reversibility::ReadOnly => "read only",
    };
    let idempotency = match promise.idempotency {
        Idempotency::Idempotent => "idempotent",
        Idempotency::ByKey => "idempotent by key",
        Idempotency::NotIdempotent => "not idempotent",
        Idempotency::Transactional => "transactional",
    };
    let verifiable = if promise.verifiable { ", verifiable" } else { "" };
    format!("{reversibility}{verifiable}, {idempotency}")
}
