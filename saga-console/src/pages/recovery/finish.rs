//! The form that finishes a recovery.
//!
//! It has a page of its own, which does not refresh itself, because the list of unguarded runs reads the row of every run.

use super::{checklist, form_fields, submit};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::pages::runbooks;
use maud::{Html, html};
use saga_core::operator::{OperatorAction, RecoveryView, UnguardedRun};
use saga_operator::text::{AFTER_THE_FINISH, counted};

const TITLE: &str = "Finish the recovery";

/// What a person has to tick off, as the name of a field and its label.
const STATEMENTS: [(&str, &str); 3] = [
    ("starts", "Every lost start was repeated, or its effects were settled by hand."),
    ("cancels", "Every lost cancel that had been accepted was sent again."),
    ("signals", "Every lost signal and answer was sent again."),
];

pub(crate) async fn form(context: RequestContext) -> PageResult {
    page(&context, None).await
}

pub(crate) async fn finish(context: RequestContext, form: Fields) -> PageResult {
    let action =
        OperatorAction::FinishRecovery { force: form.has("force"), compared: form.number("compared").unwrap_or(0) };
    let is_ticked_off = STATEMENTS.iter().all(|(name, _)| form.has(name));
    if !is_ticked_off && context.forbidden(&action).is_none() {
        return page(&context, Some(FormError::invalid("Nothing was done: tick off each statement first.", form)))
            .await;
    }
    match submit(&context, &action, &form).await? {
        Ok(()) => Ok(components::redirect(&context.url("/recovery"))),
        Err(refused) => page(&context, Some(refused)).await,
    }
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let recoveries = context.operator.recoveries().await?;
    let open = recoveries.iter().find(|recovery| recovery.finished.is_none() && recovery.shard.is_none());
    let Some(recovery) = open else { return checklist::page(context, form_error).await };
    let unguarded = context.operator.unguarded_runs().await?;
    let forbidden = context.forbidden(&OperatorAction::FinishRecovery { force: false, compared: 0 });
    let content = html! {
        div.title {
            h1 { (TITLE) }
            nav.more-links aria-label="Related pages" { a href=(context.url("/recovery")) { "All steps" } (runbooks::RESTORE.link(context)) }
        }
        (components::form_error(form_error.as_ref()))
        @if !unguarded.is_empty() { (unguarded_table(context, &unguarded)) }
        @match &forbidden {
            Some(reason) => (components::disabled_action(TITLE, reason)),
            None => (finish_form(context, recovery, unguarded.len(), form_error.as_ref().map(|error| &error.submitted))),
        }
    };
    Ok(components::form_page(context, TITLE, &content, form_error))
}

fn unguarded_table(context: &RequestContext, runs: &[UnguardedRun]) -> Html {
    html! {
        h2 { "Unguarded runs" }
        p {
            "These runs may have acted before their workers knew of the loss, and may have no review. Compare each with the "
            "services' records. Correct an effect that is doubled or left behind by hand."
        }
        table.lines {
            thead { tr { th { "Run key" } th { "Saga" } th { "State" } th { "Last changed" } } }
            tbody { @for run in runs { tr {
                td.run { a href=(context.run_url(run.run)) { span.key { (run.key) } } (display::tenant(&run.tenant)) }
                td { (run.saga) }
                td { (display::state(run.state)) }
                td { (display::time(run.updated)) }
            } } }
        }
    }
}

fn finish_form(
    context: &RequestContext,
    recovery: &RecoveryView,
    unguarded: usize,
    submitted: Option<&Fields>,
) -> Html {
    let was_ticked = |name: &str| submitted.is_some_and(|form| form.has(name));
    html! {
        form.sheet method="post" action=(context.url("/recovery/finish")) {
            (form_fields(recovery))
            fieldset {
                legend { "For the time from " (display::time(recovery.since)) " to " (display::time(recovery.until)) }
                @for (name, statement) in STATEMENTS {
                    label.tick { input type="checkbox" name=(name) value="yes" required checked[was_ticked(name)]; span { (statement) } }
                }
                @if unguarded > 0 {
                    label.tick {
                        input type="checkbox" name="compared" value=(unguarded) required;
                        span { "I have compared the " (counted(unguarded, "unguarded run")) " above with the services' records." }
                    }
                }
                // Only a refusal explains which work is behind, and when it is safe not to wait for it.
                @if submitted.is_some() {
                    label.tick {
                        input type="checkbox" name="force" value="yes";
                        span { (display::message("Force the finish, as `--force` does: the work that is behind repeats no signal and no `once` step.")) }
                    }
                }
            }
            p { (display::message(AFTER_THE_FINISH)) }
            (components::reason_field("Reason", true, submitted.and_then(|form| form.get("why"))))
            button.danger type="submit" { (TITLE) }
            p.hint { "This can take a minute, because it waits for the runs that have just started." }
        }
    }
}
