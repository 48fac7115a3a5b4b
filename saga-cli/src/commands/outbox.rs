//! `saga outbox`: lists, shows, retries and skips undelivered messages.

use super::Intent;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, OutboxCommand};
use crate::connection::{operator, reader};
use crate::escape::{key, quoted};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::Timestamp;
use saga_core::operator::{MessageDetails, OperatorAction};
use saga_core::store::Page;
use saga_operator::text::message_state;

pub(super) async fn perform(arguments: &Arguments, command: &OutboxCommand, screen: Screen) -> Result<(), Exit> {
    let operator = match command {
        OutboxCommand::List { .. } => reader(arguments, false).await?,
        OutboxCommand::Show { payloads, .. } => reader(arguments, *payloads).await?,
        _ => operator(arguments, false).await?,
    };
    let now = operator.client().now().await?;
    match command {
        OutboxCommand::List { limit, skip } => {
            let rows =
                operator.message_details(operator.undelivered(Page { skip: *skip, limit: *limit }).await?).await?;
            let names = ["MESSAGE", "TOPIC", "KEY", "ATTEMPTS", "STATE", "WHY", "RUN"];
            screen.list(&rows, &names, "no undelivered messages", |details| {
                let row = &details.row;
                vec![
                    row.message.to_string(),
                    screen.cell(&row.topic, 40),
                    screen.cell(&row.key, 40),
                    row.attempts.to_string(),
                    screen.cell(&message_state(row, now), 120),
                    screen.cell(&row.error, 200),
                    run_name(details),
                ]
            })
        }
        OutboxCommand::Show { message, .. } => {
            let row = operator.client().store().undelivered_message(*message).await?;
            let missing =
                || Exit::Refused(format!("no undelivered message has the ID {message}: see `saga outbox list`"));
            let details = operator.message_details(Vec::from_iter(row)).await?.pop().ok_or_else(missing)?;
            screen.one(&details, || describe(&details, now))
        }
        OutboxCommand::Retry { message, reason } => {
            let intent = Intent::new(
                format!("retry the message {message}"),
                format!("have a relay send the message {message} again"),
            );
            let action = OperatorAction::RetryMessage { message: *message };
            Request::new(&operator, action, &reason.text, intent).await?.run(screen).await
        }
        OutboxCommand::Skip { message, reason } => {
            let intent = Intent::new(
                format!("delete the message {message} without delivering it, and unblock the next one with its key"),
                format!("remove the message {message}: nobody gets it, and the next one with its key can go"),
            );
            let action = OperatorAction::SkipMessage { message: *message };
            let request = Request::new(&operator, action, &reason.text, intent).await?;
            request.confirmed(Confirm::Yes, "").run(screen).await
        }
    }
}

/// Names the run of a message by its key, or by its ID if it has been purged.
fn run_name(details: &MessageDetails) -> String {
    match (&details.tenant, &details.run_key) {
        (Some(tenant), Some(name)) => key(tenant, name),
        _ => details.run.map_or_else(|| "-".to_owned(), |run| run.to_string()),
    }
}

fn describe(details: &MessageDetails, now: Timestamp) -> String {
    let row = &details.row;
    let facts = [
        ("message", row.message.to_string()),
        ("topic", row.topic.clone()),
        ("key", row.key.clone()),
        ("run", run_name(details)),
        ("written", row.written.to_string()),
        ("attempts", row.attempts.to_string()),
        ("state", message_state(row, now)),
        ("error", row.error.clone()),
        ("body", details.body.clone()),
    ];
    facts.iter().map(|(name, value)| format!("{name:<10}{}\n", quoted(value))).collect()
}
