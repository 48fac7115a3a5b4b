//! `saga audit ..`

use super::{answered, more};
use crate::arguments::{Arguments, AuditCommand};
use crate::connection::{no_such_run, reader};
use crate::exit::Exit;
use crate::screen::Screen;

use saga_core::operator::Operator;
use saga_core::shards::ShardedStore;
use saga_core::store::audit::{AuditEntry, AuditFilter, Recorded};
use saga_core::store::limits::LONGEST_BATCH;
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &AuditCommand, screen: Screen) -> Result<(), Exit> {
    let operator = reader(arguments, false).await?;
    match command {
        AuditCommand::List { filter, newest_first, after, limit } => {
            let about = match &filter.run {
                None => None,
                Some(name) => Some(operator.resolve_run(name).await?.ok_or_else(|| no_such_run(name, ""))?),
            };
            let filter = AuditFilter {
                run: about,
                batch: filter.batch,
                actor: filter.by.clone(),
                action: filter.action.clone(),
                newest_first: *newest_first,
            };
            let entries = match operator.audit(filter, *after, *limit).await? {
                Ok(entries) => entries,
                Err(answer) => return answered(screen, &answer),
            };
            let rows: Vec<Recorded> = entries.into_iter().map(|entry| entry.recorded).collect();
            let names = ["#", "AT", "WHO", "WHAT", "RUN", "REASON", "REFUSED BECAUSE"];
            screen.list(&rows, &names, "no audit records match", |row| listed(row, screen))?;
            more(rows.len(), *limit, rows.last().map(|last| last.number.to_string()));
            Ok(())
        }
        AuditCommand::Export => {
            // Byte for byte what the console gives for download: both have one checksum.
            walk(&operator, |entry| screen.print(&format!("{{\"hash\":\"{}\",\"entry\":{}}}", entry.hash, entry.text)))
                .await
                .map(drop)
        }
        AuditCommand::Verify => {
            let (mut before, mut expected, mut hashes) = (String::new(), 1, Vec::new());
            let entries = walk(&operator, |entry| {
                let number = entry.recorded.number;
                // The records of the next shard begin a chain of their own.
                let first = number - number % ShardedStore::AUDIT_NUMBERS + 1;
                if first > expected && arguments.shards.is_some() {
                    hashes.push(std::mem::take(&mut before));
                    expected = first;
                }
                if number != expected || !entry.follows(&before) {
                    return Err(Exit::Refused(format!(
                        "somebody changed or removed an audit record: record {number} does not follow record {}",
                        expected - 1
                    )));
                }
                expected += 1;
                before.clone_from(&entry.hash);
                Ok(())
            })
            .await?;
            hashes.push(before);
            let hash = hashes.join(" ").trim_start().to_owned();
            screen.one(&Verified { entries, hash: hash.clone() }, || {
                format!("No audit record was changed or removed. Records: {entries}. Last hash: {hash}")
            })
        }
    }
}

#[derive(Serialize)]
struct Verified {
    entries: u64,
    hash: String,
}

/// Calls `each` with every audit record, in order. Returns how many there are.
async fn walk(operator: &Operator, mut each: impl FnMut(&AuditEntry) -> Result<(), Exit>) -> Result<u64, Exit> {
    let (mut after, mut count) = (0, 0);
    loop {
        let page = match operator.audit(AuditFilter::default(), after, LONGEST_BATCH).await? {
            Ok(page) => page,
            Err(answer) => return Err(Exit::Refused(answer.to_string())),
        };
        page.iter().try_for_each(&mut each)?;
        count += page.len() as u64;
        match page.last() {
            Some(last) => after = last.recorded.number,
            None => return Ok(count),
        }
    }
}

fn listed(recorded: &Recorded, screen: Screen) -> Vec<String> {
    let deed = &recorded.deed;
    let what = if deed.detail.is_empty() || deed.detail == deed.action.replace('_', " ") {
        deed.action.clone()
    } else {
        format!("{} ({})", deed.action, screen.cell(&deed.detail, 80))
    };
    vec![
        recorded.number.to_string(),
        recorded.at.to_string(),
        deed.actor.name.clone(),
        what,
        deed.run.map(|run| run.to_string()).unwrap_or_default(),
        screen.cell(&deed.why, 80),
        screen.cell(recorded.refused.as_deref().unwrap_or_default(), 80),
    ]
}
