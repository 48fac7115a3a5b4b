//! The steps of a recovery, with a tick for each that the store knows to be done.

use super::{form_fields, submit, summary};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::pages::runbooks;
use maud::{Html, html};
use saga_core::operator::{OperatorAction, RecoveryView};
use saga_operator::text::{TRUST_CLAIMS, backfill_steps, counted, recovery_steps};
use std::collections::{BTreeMap, BTreeSet};

/// What the steps need to know about the store.
struct StoreFacts {
    /// The steps of each saga that declare `once`, with the source text of their keys.
    sagas: BTreeMap<String, BTreeSet<(String, String)>>,
    derives_run_ids: bool,
}

pub(crate) async fn show(context: RequestContext) -> PageResult {
    page(&context, None).await
}

pub(crate) async fn trust(context: RequestContext, form: Fields) -> PageResult {
    match submit(&context, &OperatorAction::TrustClaims { saga: form.text("saga") }, &form).await? {
        Ok(()) => Ok(components::redirect(&context.url("/recovery"))),
        Err(refused) => page(&context, Some(refused)).await,
    }
}

pub(super) async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let operator = &context.operator;
    let recoveries = operator.recoveries().await?;
    let store = StoreFacts {
        sagas: operator.once_keys_by_saga().await?,
        derives_run_ids: operator.key_policy().await?.is_some_and(|policy| policy.derive_run_ids),
    };
    let submitted = form_error.as_ref().map(|error| &error.submitted);
    let content = html! {
        div.title { h1 { "Recovery" } (runbooks::RESTORE.link(context)) }
        (components::form_error(form_error.as_ref()))
        section #recovery data-live {
            @if recoveries.is_empty() { p.empty { "The store has had no recovery." } }
            @for recovery in &recoveries {
                (summary(context, recovery))
                @if recovery.shard.is_some() {
                    // The console acts on all shards at once, but each shard has its own recovery.
                    ol { @for step in recovery_steps(recovery) { li { (display::message(step)) } } }
                } @else {
                    (checklist(context, recovery, &store, submitted))
                }
            }
        }
    };
    Ok(components::form_page(context, "Recovery", &content, form_error))
}

fn checklist(
    context: &RequestContext,
    recovery: &RecoveryView,
    store: &StoreFacts,
    submitted: Option<&Fields>,
) -> Html {
    let is_finished = recovery.finished.is_some();
    let reviews: u64 = recovery.reviews.values().sum();
    let finish = OperatorAction::FinishRecovery { force: false, compared: 0 };
    let finish_url = context.url("/recovery/finish");
    html! {
        ol.checklist {
            (item("Start the recovery", true, &html! {
                p { "Each run now looks up what it may have done in the lost period, before it acts." }
            }))
            (item("Trust your sagas", is_finished || !recovery.trusted_sagas.is_empty(), &html! {
                @for saga in &recovery.trusted_sagas { p { code { (saga) } " is trusted." } }
                @if !is_finished { (trust_form(context, recovery, store, submitted)) }
            }))
            (item("Start the workers, and repeat the lost requests", is_finished, &html! {
                @if !is_finished { (requests_to_repeat(recovery, store)) }
            }))
            (item("Decide the reviews", is_finished && reviews == 0, &html! {
                @if reviews == 0 { p { "No review about the loss is open." } }
                @else { p { a href=(context.reviews_url()) { (counted(reviews, "review")) } " to decide, one by one, with the services' records." } }
            }))
            (item("Finish the recovery", is_finished, &html! {
                @if is_finished { p { "Take a new backup. When the services' statements arrive, reconcile the lost period." } }
                @else if let Some(reason) = context.forbidden(&finish) { (components::disabled_action("Finish the recovery", &reason)) }
                @else { div.buttons { a.button href=(finish_url) { "Tick off and finish\u{2026}" } } }
            }))
        }
    }
}

fn item(title: &str, is_done: bool, details: &Html) -> Html {
    html! {
        li.done[is_done] {
            h3 { (title) @if is_done { " " span.state.completed { "done" } } }
            (details)
        }
    }
}

fn trust_form(
    context: &RequestContext,
    recovery: &RecoveryView,
    store: &StoreFacts,
    submitted: Option<&Fields>,
) -> Html {
    const NAME: &str = "Trust a saga";
    if let Some(reason) = context.forbidden(&OperatorAction::TrustClaims { saga: String::new() }) {
        return components::disabled_action(NAME, &reason);
    }
    let untrusted = Vec::from_iter(store.sagas.iter().filter(|(saga, _)| !recovery.trusted_sagas.contains(*saga)));
    let options = untrusted.iter().map(|(saga, _)| (saga.as_str(), saga));
    html! {
        p { (display::message("Without the trust, a saga's runs can open a review at each signal, child or `once` step. Trust only a saga whose `once` key is its run key, such as an order's ID. Do so before you repeat the requests.")) }
        details.offer open[submitted.is_some()] {
            summary { b { (NAME) } small { "Spares its runs those reviews" } }
            form method="post" action=(context.url("/recovery/trust")) {
                (form_fields(recovery))
                p { (display::message(TRUST_CLAIMS)) }
                @for (saga, keys) in &untrusted { @for (step, expression) in *keys {
                    p { "In " code { (saga) } ", the " code { "once" } " key of " code { (step) } " is " code { (expression) } "." }
                } }
                (components::select(submitted.unwrap_or(&Fields::default()), "saga", "Saga", "Choose one", options))
                (components::reason_field("Reason", true, submitted.and_then(|form| form.get("why"))))
                button type="submit" { "Trust this saga" }
            }
        }
    }
}

fn requests_to_repeat(recovery: &RecoveryView, store: &StoreFacts) -> Html {
    html! {
        @if store.derives_run_ids {
            p {
                "From your own log, repeat the accepted requests since " (display::time(recovery.since)) ": first the starts, then the "
                "cancels, and then the signals and answers. A repeated start with a key finds its effects instead of doubling them."
            }
        } @else {
            p {
                b { "Do not repeat a start:" } " this store does not derive run IDs, so it would double its effects. "
                "From your own log, repeat the accepted cancels since " (display::time(recovery.since)) ", and then the signals and answers."
            }
        }
        p { "Leave out a request that was refused, such as a cancel that came too late. If a webhook's signature has expired, have its sender send it again." }
        p { (display::message("If a start is not repeated, find its effects with `saga reconcile`, and complete or undo them by hand.")) }
        @for step in backfill_steps(recovery) { p { (display::message(step)) } }
    }
}
