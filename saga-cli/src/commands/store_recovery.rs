//! `saga recovery`: starts, shows and finishes the recovery of a store that has lost commits.

use super::request::{Confirm, Request};
use crate::arguments::{Arguments, RecoveryCommand};
use crate::connection::{operator, reader};
use crate::escape::one_line;
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use saga_core::operator::{Operator, OperatorAction, RecoveryView};
use saga_operator::text::{
    AFTER_THE_FINISH, FINISH_RECOVERY, START_RECOVERY, TRUST_CLAIMS, concern, counted, recovery_command,
    recovery_steps, run_count,
};
use serde_json::json;

pub(super) async fn perform(arguments: &Arguments, command: &RecoveryCommand, screen: Screen) -> Result<(), Exit> {
    let (action, reason, intent, meaning) = match command {
        RecoveryCommand::Show => return show(&reader(arguments, false).await?, screen).await,
        RecoveryCommand::Unguarded => return list_unguarded(&reader(arguments, false).await?, screen).await,
        RecoveryCommand::Start { since, reason } => {
            let intent = format!("record that the store has lost its commits since {since}");
            (OperatorAction::StartRecovery { since: *since }, reason, intent, START_RECOVERY)
        }
        RecoveryCommand::Trust { saga, reason } => {
            let intent = format!("trust the `once` claims of {}", one_line(saga, 200));
            (OperatorAction::TrustClaims { saga: saga.clone() }, reason, intent, TRUST_CLAIMS)
        }
        RecoveryCommand::Finish { force, compared, reason } => (
            OperatorAction::FinishRecovery { force: *force, compared: *compared },
            reason,
            "finish the recovery".to_owned(),
            &*format!("{FINISH_RECOVERY}\n{AFTER_THE_FINISH}"),
        ),
        RecoveryCommand::Dismiss { reason } => {
            let meaning = "You confirm that the new server has every commit of the old one.";
            (OperatorAction::DismissServerChange, reason, "dismiss the change of server".to_owned(), meaning)
        }
    };
    let operator = operator(arguments, false).await?;
    let request = Request::new(&operator, action, &reason.text, intent).await?;
    let open = operator.recoveries().await?.into_iter().filter(|recovery| recovery.finished.is_none());
    let notes = String::from_iter(open.map(|recovery| format!("Open recovery: {}.\n", summary(&recovery))));
    request.confirmed(Confirm::Yes, notes + meaning).run(screen).await?;
    let has_started = matches!(command, RecoveryCommand::Start { .. }) && !screen.dry_run;
    if has_started && !screen.format.is_json() {
        // The standard output stays as it is, because scripts read it.
        for recovery in operator.recoveries().await?.iter().filter(|recovery| recovery.finished.is_none()) {
            print_message(&format!("For the next steps, run `{} recovery show`.", recovery_command(recovery)));
        }
    }
    Ok(())
}

async fn show(operator: &Operator, screen: Screen) -> Result<(), Exit> {
    let recoveries = operator.recoveries().await?;
    let changes = operator.server_changes().await?;
    screen.one(&json!({ "recoveries": recoveries, "server_changes": changes }), || {
        let parts = Vec::from_iter(changes.iter().cloned().chain(recoveries.iter().map(describe)));
        if parts.is_empty() { "the store has had no recovery".to_owned() } else { parts.join("\n\n") }
    })
}

async fn list_unguarded(operator: &Operator, screen: Screen) -> Result<(), Exit> {
    let columns = ["RUN", "SAGA", "KEY", "STATE", "CREATED", "UPDATED"];
    screen.list(&operator.unguarded_runs().await?, &columns, "no run is unguarded", |run| {
        let key = screen.cell(&run.key, 60);
        let state = run.state.name().to_owned();
        vec![run.run.to_string(), run.saga.clone(), key, state, run.created.to_string(), run.updated.to_string()]
    })
}

/// Describes a recovery in one line.
pub(super) fn summary(recovery: &RecoveryView) -> String {
    let RecoveryView { shard, since, until, open_runs, waiting_runs, reviews, .. } = recovery;
    let subject = shard.as_ref().map_or_else(|| "the store".to_owned(), |name| format!("the shard {name}"));
    let runs = counted(open_runs, "open run");
    let reviews = counted(reviews.values().sum::<u64>(), "review");
    format!("{subject} lost commits from {since} to {until}: {runs}, {waiting_runs} waiting, {reviews}")
}

fn describe(recovery: &RecoveryView) -> String {
    let RecoveryView { since, until, open_runs, waiting_runs, .. } = recovery;
    let saga = recovery_command(recovery);
    let mut lines = Vec::new();
    let mut fact = |name: &str, value: String| lines.push(format!("{name:<19}{value}"));
    recovery.shard.iter().for_each(|name| fact("shard", name.clone()));
    fact("recovery", recovery.finished.map_or_else(|| "open".to_owned(), |at| format!("finished at {at}")));
    fact("lost period", format!("{since} to {until}"));
    fact("started by", recovery.by.clone());
    recovery.reason.iter().for_each(|reason| fact("evidence", one_line(reason, 500)));
    fact("still open", format!("{}: `{saga} run list --until {until}`", run_count(open_runs)));
    fact("waiting", format!("{waiting_runs} of them: `{saga} run list --state waiting --until {until}`"));
    for trusted in &recovery.trusted_sagas {
        fact("trusted", trusted.clone());
    }
    for (code, count) in &recovery.reviews {
        let Some(problem) = concern(code) else { continue };
        fact(code, format!("{}: {problem}", counted(count, "review")));
        fact("", format!("`{saga} run list --state review --code {code}`"));
    }
    let steps = recovery_steps(recovery);
    if !steps.is_empty() {
        lines.push("\nNext steps:".to_owned());
    }
    lines.extend(steps.iter().zip(1..).map(|(step, number)| format!("{number}. {step}")));
    lines.join("\n")
}
