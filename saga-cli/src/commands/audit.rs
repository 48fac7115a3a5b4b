//! `saga audit`: lists, exports and verifies audit records.

use super::{print_answer, print_next_page_hint};
use crate::arguments::{Arguments, AuditCommand};
use crate::connection::{no_such_run, reader};
use crate::escape::escape_json;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::Operator;
use saga_core::store::audit::{AuditEntry, AuditFilter, Recorded};
use saga_core::store::limits::LONGEST_BATCH;
use saga_operator::text::audit_line;
use saga_operator::{AuditVerifier, require_whole_store};
use serde_json::json;
use std::io::IsTerminal;

pub(super) async fn perform(arguments: &Arguments, command: &AuditCommand, screen: Screen) -> Result<(), Exit> {
    let operator = reader(arguments, false).await?;
    match command {
        AuditCommand::List { filter, newest_first, after, limit } => {
            let run_id = match &filter.run {
                None => None,
                Some(name) => match operator.resolve_run(name).await? {
                    None => return Err(no_such_run(&operator, name, "").await),
                    found => found,
                },
            };
            let filter = AuditFilter {
                run: run_id,
                batch: filter.batch,
                actor: filter.by.clone(),
                action: filter.action.clone(),
                newest_first: *newest_first,
            };
            let entries = match operator.audit(filter, *after, *limit).await? {
                Ok(entries) => entries,
                Err(answer) => return print_answer(screen, &answer),
            };
            let mut rows: Vec<Recorded> = entries.into_iter().map(|entry| entry.recorded).collect();
            // Programs get the records as they are stored.
            if !screen.format.is_json() {
                operator.mark_failed_actions(&mut rows).await?;
            }
            let names = ["#", "AT", "WHO", "WHAT", "RUN", "REASON", "REFUSED BECAUSE"];
            screen.list(&rows, &names, "no audit records match", |row| cells(row, screen))?;
            print_next_page_hint(rows.len(), *limit, rows.last().map(|last| last.number));
            Ok(())
        }
        AuditCommand::Export => {
            // Earlier releases stored some control characters unescaped. A file still gets their text byte for byte.
            let escape = if std::io::stdout().is_terminal() { escape_json } else { str::to_owned };
            for_each_record(&operator, |entry| screen.print(&escape(&audit_line(entry)))).await.map(drop)
        }
        AuditCommand::Verify => {
            require_whole_store(operator.access(), "verify the audit log")
                .map_err(|refusal| Exit::Refused(format!("refused: {refusal}")))?;
            let mut verifier = AuditVerifier::new(arguments.shards.is_some());
            let entries = for_each_record(&operator, |entry| verifier.check(entry).map_err(Exit::Refused)).await?;
            let hash = verifier.finish();
            screen.one(&json!({ "entries": entries, "hash": hash }), || {
                format!("No audit record was changed or removed. Records: {entries}. Last hash: {hash}")
            })
        }
    }
}

/// Calls `each` with every audit record in order, and returns the number of records.
async fn for_each_record(
    operator: &Operator,
    mut each: impl FnMut(&AuditEntry) -> Result<(), Exit>,
) -> Result<u64, Exit> {
    let mut after = 0;
    let mut count = 0;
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

fn cells(recorded: &Recorded, screen: Screen) -> Vec<String> {
    let record = &recorded.deed;
    let action = if record.detail.is_empty() || record.detail == record.action.replace('_', " ") {
        record.action.clone()
    } else {
        format!("{} ({})", record.action, screen.cell(&record.detail, 80))
    };
    vec![
        recorded.number.to_string(),
        recorded.at.to_string(),
        record.actor.name.clone(),
        action,
        record.run.map(|run| run.to_string()).unwrap_or_default(),
        screen.cell(&record.why, 80),
        screen.cell(recorded.refused.as_deref().unwrap_or_default(), 80),
    ]
}
