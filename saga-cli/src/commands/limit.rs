//! `saga limit`: lists limits, and changes their sizes while the workers run.

use super::request::{Confirm, Request};
use crate::arguments::{Arguments, LimitArgs, LimitCommand};
use crate::connection::{operator, reader};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::contract::LimitSize;
use saga_core::operator::OperatorAction;

pub(super) async fn perform(arguments: &Arguments, command: &LimitCommand, screen: Screen) -> Result<(), Exit> {
    let (LimitArgs { name, key, reason }, size) = match command {
        LimitCommand::List => return list(arguments, screen).await,
        LimitCommand::Set { target, max_concurrent, rate } => (target, Some(LimitSize::new(*max_concurrent, *rate))),
        LimitCommand::Reset(target) => (target, None),
    };
    let operator = operator(arguments, false).await?;
    let target =
        format!("the limit {name}{}", key.as_ref().map(|key| format!(" for the key {key}")).unwrap_or_default());
    let intent = size.map_or_else(|| format!("reset {target}"), |size| format!("set {target} to {size}"));
    let limits = operator.limits().await?;
    let of = |key: &Option<String>| limits.iter().find(|view| view.name == *name && view.key == *key);
    let now = of(key).or_else(|| of(&None)).map(|view| format!("It is now {}.", view.size)).unwrap_or_default();
    let action = OperatorAction::SetLimit { limit: name.clone(), key: key.clone(), size };
    Request::new(&operator, action, &reason.text, intent).await?.confirmed(Confirm::Yes, &now).run(screen).await
}

async fn list(arguments: &Arguments, screen: Screen) -> Result<(), Exit> {
    let limits = reader(arguments, false).await?.limits().await?;
    screen.list(&limits, &["LIMIT", "KEY", "SIZE", "DECLARED", "CHANGED BY"], "no worker has a limit", |view| {
        let key = view.key.clone().unwrap_or_else(|| if view.has_keys { "(each)" } else { "" }.to_owned());
        let declared = view.declared.map(|size| size.to_string()).unwrap_or_default();
        vec![view.name.clone(), key, view.size.to_string(), declared, view.changed_by.clone().unwrap_or_default()]
    })
}
