//! `saga outbox ..`

use super::{Intent, Nothing, answered, dry_run, hindrance};
use crate::arguments::{Arguments, OutboxCommand};
use crate::connect::operator;
use crate::exit::Exit;
use crate::screen::Screen;
use crate::words::ago;
use saga_core::operator::Right;
use saga_core::store::Page;

pub(super) async fn perform(arguments: &Arguments, command: &OutboxCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    match command {
        OutboxCommand::List { limit, skip } => {
            let now = operator.desk().now().await?;
            let rows = operator.undelivered(Page { skip: *skip, limit: *limit }).await?;
            let names = ["MESSAGE", "TOPIC", "KEY", "ATTEMPTS", "STATE", "WHY"];
            screen.list(&rows, &names, "no message waits to be retried or skipped", |row| {
                let state = match (row.dead_since, row.holds_key) {
                    (None, _) => "a relay tries again".to_owned(),
                    (Some(at), true) => format!("dead for {}, and its key waits", ago(now, at)),
                    (Some(at), false) => format!("dead for {}", ago(now, at)),
                };
                let (topic, key) = (screen.cell(&row.topic, 40), screen.cell(&row.key, 40));
                vec![row.message.to_string(), topic, key, row.attempts.to_string(), state, screen.cell(&row.error, 200)]
            })
        }
        OutboxCommand::Retry { message, reason } => {
            if screen.dry_run {
                let what = Intent::same(format!("have a relay send the message {message} again"));
                return dry_run(screen, operator.may_not(Right::Act), what, Nothing {}, String::new());
            }
            answered(screen, &operator.retry_message(*message, &reason.why).await?)
        }
        OutboxCommand::Skip { message, reason } => {
            let what = format!("remove the message {message}: nobody gets it, and the next one with its key can go");
            if screen.dry_run {
                let refused = hindrance(&operator, Right::Decide, &reason.why);
                return dry_run(screen, refused, Intent::same(what), Nothing {}, String::new());
            }
            screen.confirm(&format!("This will {what}."))?;
            answered(screen, &operator.skip_message(*message, &reason.why).await?)
        }
    }
}
