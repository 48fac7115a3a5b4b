//! `saga breaker`: lists circuit breakers, and opens them for maintenance.

use super::request::{Confirm, Request};
use crate::arguments::{Arguments, BreakerCommand};
use crate::connection::{operator, reader};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::Timestamp;
use saga_core::operator::OperatorAction;

pub(super) async fn perform(arguments: &Arguments, command: &BreakerCommand, screen: Screen) -> Result<(), Exit> {
    let (name, duration, reason) = match command {
        BreakerCommand::List => return list(arguments, screen).await,
        BreakerCommand::Open { name, duration, reason } => (name, Some(*duration), reason),
        BreakerCommand::Close { name, reason } => (name, None, reason),
    };
    let (verb, effect) = match duration {
        Some(_) => ("open", "Its steps, checks and undos wait until the window ends. Deadlines still apply."),
        None => ("close", "One call probes the service, and traffic rises if it answers."),
    };
    let operator = operator(arguments, false).await?;
    let action = OperatorAction::SetMaintenance { breaker: name.clone(), duration };
    let request = Request::new(&operator, action, &reason.text, format!("{verb} the circuit breaker {name}")).await?;
    request.confirmed(Confirm::Yes, effect).run(screen).await
}

async fn list(arguments: &Arguments, screen: Screen) -> Result<(), Exit> {
    let breakers = reader(arguments, false).await?.breakers().await?;
    let time = |at: Option<Timestamp>| at.map(|at| at.to_string()).unwrap_or_default();
    let columns = ["BREAKER", "STATE", "SINCE", "CODE", "UNTIL", "OPENED BY"];
    screen.list(&breakers, &columns, "no worker has a circuit breaker", |view| {
        let code = view.code.clone().unwrap_or_default();
        let by = view.opened_by.clone().unwrap_or_default();
        vec![view.name.clone(), view.state.name().to_owned(), time(view.since), code, time(view.maintenance_until), by]
    })
}
