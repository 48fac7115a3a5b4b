//! `saga run causes`: what is failing.

use crate::arguments::CauseArgs;
use crate::escape::one_line;
use crate::exit::Exit;
use crate::screen::{Format, Screen};
use saga_core::Timestamp;
use saga_core::journal::{Phase, Reason};
use saga_core::operator::{FailureCause, Operator};
use saga_operator::text::{age, run_count, status_first};

pub(super) async fn list(operator: &Operator, args: &CauseArgs, screen: Screen) -> Result<(), Exit> {
    let causes = operator.causes(args.saga.clone(), args.tenant.clone()).await?;
    let now = operator.client().now().await?;
    let names = ["SAGA", "STEP", "PHASE", "CODE", "PROBLEM", "RUNS", "SINCE", "AMOUNT", "MESSAGE"];
    screen.list(&causes, &names, "no step is failing", |cause| {
        vec![
            cause.saga.clone(),
            cause.step.clone().unwrap_or_default(),
            cause.phase.map_or("mixed", Phase::name).to_owned(),
            cause.code.clone().unwrap_or_default(),
            cause.review.map_or("retrying", Reason::name).to_owned(),
            cause.runs.to_string(),
            if screen.format == Format::Csv {
                cause.since.to_string()
            } else {
                format!("{} ago", age(now, cause.since))
            },
            Vec::from_iter(cause.amounts.iter().map(ToString::to_string)).join(", "),
            screen.cell(&status_first(&cause.message), 120),
        ]
    })
}

/// Describes a cause in one line.
pub(super) fn describe(cause: &FailureCause, now: Timestamp) -> String {
    let FailureCause { saga, runs, .. } = cause;
    let step = cause.step.as_deref().unwrap_or_default();
    let error = cause.code.as_ref().unwrap_or(&cause.message);
    format!(
        "{step} in {} of {saga}, for {}: {}",
        run_count(runs),
        age(now, cause.since),
        one_line(&status_first(error), 120)
    )
}
