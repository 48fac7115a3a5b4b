//! `saga outbox`: lists, retries and skips undelivered messages.

use super::Intent;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, OutboxCommand};
use crate::connection::operator;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::OperatorAction;
use saga_core::store::Page;
use saga_operator::text::age;

pub(super) async fn perform(arguments: &Arguments, command: &OutboxCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    match command {
        OutboxCommand::List { limit, skip } => {
            let now = operator.client().now().await?;
            let rows = operator.undelivered(Page { skip: *skip, limit: *limit }).await?;
            let names = ["MESSAGE", "TOPIC", "KEY", "ATTEMPTS", "STATE", "WHY"];
            screen.list(&rows, &names, "no undelivered messages", |row| {
                let state = match (row.dead_since, row.holds_key) {
                    (None, _) => "a relay tries again".to_owned(),
                    (Some(at), true) => format!("dead for {}; blocks later messages with its key", age(now, at)),
                    (Some(at), false) => format!("dead for {}", age(now, at)),
                };
                let (topic, key) = (screen.cell(&row.topic, 40), screen.cell(&row.key, 40));
                vec![row.message.to_string(), topic, key, row.attempts.to_string(), state, screen.cell(&row.error, 200)]
            })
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
