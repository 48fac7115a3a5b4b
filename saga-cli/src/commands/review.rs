//! `saga review`: lists, shows and resolves reviews.

use super::approvals::{ProposalNames, proposal_names};
use super::decision::{
    cancelled, consequences, decide, print_outcome, skip as skip_step, status_of, warn_of_early_mark,
};
use super::request::{Confirm, Request};
use super::{Intent, print_next_page_hint, review_facts};
use crate::arguments::{Arguments, Resolution, ReviewCommand};
use crate::connection::{find_review, find_review_offering, find_review_where, operator, reader};
use crate::escape::{key, one_line, quoted};
use crate::exit::Exit;
use crate::screen::{Format, Screen, print_table};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{Expected, Offer, Operator, OperatorAction, Proposed, ReviewView, RunDetails};
use saga_core::store::audit::Recorded;
use saga_core::store::{Page, ReviewFilter, ReviewQuery};
use saga_core::{Amount, Payload, Timestamp};
use saga_operator::text::{self, Guidance, age, review_name, status_first};
use saga_operator::{ReviewFacts, RunNames, SKIP};
use serde::Serialize;

/// The columns that earlier releases printed as CSV, in their order.
const FIRST_COLUMNS: [&str; 13] = [
    "run",
    "number",
    "saga",
    "tenant",
    "key",
    "step",
    "reason",
    "opened",
    "owner",
    "assigned_to",
    "decided",
    "reference",
    "message",
];

pub(super) async fn perform(arguments: &Arguments, command: &ReviewCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, ReviewCommand::List { .. } | ReviewCommand::Show { .. });
    let operator = if reads {
        reader(arguments, matches!(command, ReviewCommand::Show { payloads: true, .. })).await?
    } else {
        // An approver must be able to read the proposed result.
        operator(arguments, matches!(command, ReviewCommand::Approve { .. })).await?
    };
    let now = operator.client().store().now().await?;
    match command {
        ReviewCommand::List {
            all,
            to_approve,
            owner,
            assignee,
            tenant,
            saga,
            review_reason,
            failure,
            limit,
            after,
            skip,
        } => {
            let filter = ReviewFilter {
                settled: *all,
                run: None,
                saga: saga.clone(),
                owner: owner.clone(),
                reason: *review_reason,
                assignee: assignee.clone(),
            };
            let mut filter: ReviewQuery = filter.into();
            if let Some(tenant) = tenant {
                filter = filter.tenant(tenant);
            }
            filter.step = failure.step.clone();
            filter.code = failure.code.condition();
            if *to_approve {
                return super::approvals::list(&operator, filter, *limit, screen).await;
            }
            let rows = match *after {
                Some((run, review)) => operator.query_reviews_after(filter, run, review, *limit).await?,
                None => operator.query_reviews(filter, Page { skip: *skip, limit: *limit }).await?,
            };
            if screen.format == Format::Csv {
                let mut table = operator.review_table(&rows, &FIRST_COLUMNS).await?;
                // In the command's earlier releases, `decided` is a sentence. In the console's, it is a time.
                let decided = table.header.iter().position(|name| *name == "decided").unwrap_or_default();
                for (cells, row) in table.rows.iter_mut().zip(&rows) {
                    cells[decided] = row.decided.as_ref().map(ToString::to_string).unwrap_or_default();
                }
                print_table(table)?;
            } else {
                let names = ["RUN", "#", "KEY", "STEP", "REASON", "CODE", "AGE", "OWNER", "ASSIGNED TO", "MESSAGE"];
                let runs = operator.run_names(rows.iter().map(|row| row.key.as_str()).collect()).await?;
                let proposed = proposal_names(&operator, &rows).await?;
                screen.list(&rows, &names, "no reviews match", |row| table_cells(row, &runs, &proposed, now))?;
            }
            print_next_page_hint(rows.len(), *limit, rows.last().map(|last| format!("{}:{}", last.run, last.review)));
            Ok(())
        }
        ReviewCommand::Show { selector, payloads } => {
            let view = find_review(&operator, selector).await?;
            let is_offered = view.offers.iter().any(|offer| offer.action == Action::MarkApplied);
            let form = if is_offered { operator.answer_form(view.run, view.review).await? } else { None };
            let result = if is_offered { operator.expected_output(view.run, view.review).await? } else { None };
            let notes = operator.notes(&view).await?;
            let details = operator.run_details(view.run, false).await?;
            let facts = operator.review_facts(&details, &view).await?;
            let cancelled = if view.offers.is_empty() { None } else { cancelled(&details.page.status) };
            let amount = operator.amounts_in_review(std::slice::from_ref(&view)).await?.into_values().next();
            let warning = operator.review_warning(&view).await?;
            let choices = Choices::of(&operator, &view).await?;
            let page = ReviewPage { view: &view, amount, facts, cancelled, warning, choices, result, form, notes };
            let name = key(&view.tenant, &operator.run_name(view.run).await?);
            screen.one(&page, || page.text(&details, &name, *payloads, now))
        }
        ReviewCommand::Assign { selector, to } => {
            let ReviewView { run, review, .. } = find_review(&operator, selector).await?;
            let name = to.as_deref().unwrap_or("nobody");
            let intent = Intent::new(
                format!("assign {} of run {run} to {name}", review_name(review)),
                format!("give question {review} of run {run} to {name}"),
            );
            let action = OperatorAction::Assign { run, review, to: to.clone(), seen_assignee: None };
            Request::new(&operator, action, "", intent).await?.run(screen).await
        }
        ReviewCommand::Escalate { selector, to, reason } => {
            let view = find_review(&operator, selector).await?;
            decide(&operator, &view, Decision::Escalate { owner: to.clone() }, &reason.text, screen).await
        }
        ReviewCommand::Note { selector, text } => {
            let ReviewView { run, review, .. } = find_review(&operator, selector).await?;
            let intent = Intent::new(
                format!("add a note to {} of run {run}", review_name(review)),
                format!("write a note about question {review} of run {run}"),
            );
            let action = OperatorAction::Note { run, review: Some(review) };
            Request::new(&operator, action, text, intent).await?.run(screen).await
        }
        ReviewCommand::Resolve { selector, decision, result, reason } => {
            let result = result.as_deref().map(crate::files::inline_or_file).transpose()?;
            let corrects = *decision == Resolution::MarkCorrected;
            let skips = *decision == Resolution::Skip;
            let decision = decision_of(*decision, result.as_deref())?;
            let is_discrepancy = |view: &ReviewView| view.reason == Reason::Discrepancy;
            let view = if corrects {
                find_review_where(&operator, selector, is_discrepancy).await?
            } else {
                find_review_offering(&operator, selector, decision.action()).await?
            };
            if skips {
                return skip_step(&operator, &view, &reason.text, screen).await;
            }
            if corrects && !is_discrepancy(&view) {
                return Err(Exit::Refused(
                    "`mark-corrected` applies only to a discrepancy: see `saga review show`".to_owned(),
                ));
            }
            let decision = match result {
                Some(result) => {
                    decision_of(Resolution::MarkApplied, Some(&result_as_json(&operator, &view, &result).await?))?
                }
                None => decision,
            };
            decide(&operator, &view, decision, &reason.text, screen).await
        }
        ReviewCommand::Approve { selector, result, reason } => {
            let entered = result.as_deref().map(crate::files::inline_or_file).transpose()?;
            let view = find_review_where(&operator, selector, |view| view.proposed.is_some()).await?;
            let Some(proposed) = &view.proposed else {
                return Err(Exit::Refused("no proposed decision awaits approval".to_owned()));
            };
            let with = if view.reason == Reason::AnswerWanted { "with" } else { "with the result" };
            let output = proposed.output.as_ref().map_or_else(String::new, |output| format!(" {with} {output}"));
            let name = operator.proposal_name(&view).await?.unwrap_or_default();
            let action = name.replace('_', " ");
            let proposal_reason = quoted(&proposed.why);
            let ReviewView { run, review, length, .. } = view;
            let by = &proposed.by;
            let intent = Intent::new(
                format!(
                    "decide {} of run {run}: {action}{output}. {by} proposed this: {proposal_reason}",
                    review_name(review)
                ),
                format!("{action}{output}: question {review} of run {run}, as {by} proposed: {proposal_reason}"),
            );
            let entered = match entered {
                Some(entered) => Some(operator.pasted_output(run, review, &entered).await?),
                None => None,
            };
            let approve =
                OperatorAction::Approve { run, review, proposed_at: proposed.at, seen: Some(length), output: entered };
            let request = Request::new(&operator, approve, &reason.text, intent).await?;
            // Show the approver everything that the proposer saw.
            warn_of_early_mark(&operator, &view, proposed.action).await?;
            let previews = operator.preview_decisions(&view).await?;
            let preview = if name == SKIP { previews.of_skip() } else { previews.of(proposed.action) };
            let wording = if name == SKIP {
                text::skip(&view, &preview)
            } else {
                text::decision(&view, proposed.action, &preview)
            };
            let mut effects = format!("{}\n{}", wording.description, consequences(&operator, run, &preview).await?.1);
            if let Some(cancelled) = cancelled(&status_of(&operator, run).await?) {
                effects = format!("{cancelled}\n{effects}");
            }
            for note in operator.notes(&view).await? {
                effects = format!("{}\n{}", effects.trim_end(), note_text(&note));
            }
            let request = request.confirmed(Confirm::Typed(operator.run_name(run).await?), effects);
            print_outcome(&operator, &view, request.submit(screen, ()).await?, screen).await
        }
        ReviewCommand::Withdraw { selector, reason } => {
            let ReviewView { run, review, proposed, .. } =
                find_review_where(&operator, selector, |view| view.proposed.is_some()).await?;
            let intent = Intent::new(
                format!("withdraw the decision that somebody proposed about {} of run {run}", review_name(review)),
                format!("take back what waits about question {review} of run {run}"),
            );
            let action = OperatorAction::Withdraw { run, review, seen_proposal: proposed.map(|proposed| proposed.at) };
            Request::new(&operator, action, &reason.text, intent).await?.run(screen).await
        }
    }
}

/// A review with the context needed to decide it.
#[derive(Serialize)]
struct ReviewPage<'a> {
    #[serde(flatten)]
    view: &'a ReviewView,
    /// The value of the effect under review.
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<Amount>,
    facts: ReviewFacts,
    /// A warning, if the run is being cancelled.
    #[serde(skip_serializing_if = "Option::is_none")]
    cancelled: Option<&'static str>,
    /// A warning, if a request may still be in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<String>,
    #[serde(flatten)]
    choices: Choices,
    /// The format that `--result` expects.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<Expected>,
    /// The fields that `saga run answer` asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<saga_core::operator::Form>,
    /// Notes on the review and on its run.
    notes: Vec<Recorded>,
}

/// What a [`ReviewView`] cannot say about its question, its offers and its proposal.
#[derive(Serialize)]
pub(super) struct Choices {
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    offers_skip: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal_name: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guidance: Option<Guidance>,
    /// The offered decisions, including a skip.
    decisions: Vec<Choice>,
}

/// A decision, and what it would do to this run.
#[derive(Serialize)]
struct Choice {
    name: String,
    description: String,
    /// The offer that has its conditions.
    #[serde(skip)]
    offer: Offer,
}

impl Choices {
    pub(super) async fn of(operator: &Operator, view: &ReviewView) -> Result<Choices, Exit> {
        let offers_skip = operator.offers_skip(view).await?;
        let previews = operator.preview_decisions(view).await?;
        let mut decisions = Vec::new();
        for offer in &view.offers {
            let name = text::decision_name(view, offer.action);
            let description = text::decision(view, offer.action, &previews.of(offer.action)).description;
            decisions.push(Choice { name, description, offer: offer.clone() });
            if offers_skip && offer.action == Action::MarkNotApplied {
                let description = text::skip(view, &previews.of_skip()).description;
                decisions.push(Choice { name: SKIP.to_owned(), description, offer: offer.clone() });
            }
        }
        let proposal_name = operator.proposal_name(view).await?;
        Ok(Choices { offers_skip, proposal_name, guidance: text::guidance(view), decisions })
    }
}

impl ReviewPage<'_> {
    fn text(&self, details: &RunDetails, name: &str, payloads: bool, now: Timestamp) -> String {
        let mut text = describe_review(self.view, &self.choices, now);
        text.push_str(&format!("    {:<12}{name}\n", "run"));
        text.push_str(&review_facts::describe(details, &self.facts, payloads));
        if !payloads && self.view.proposed.as_ref().is_some_and(|proposed| proposed.output.is_some()) {
            text.push_str("    [not shown]: add `--payloads` to see the proposed value\n");
        }
        for warning in self.cancelled.into_iter().chain(self.warning.as_deref()) {
            text.push_str(&format!("    {warning}\n"));
        }
        text.push_str(&describe_choices(self.view, &self.choices));
        if let Some(form) = &self.form {
            text.push_str(&format!(
                "\n`saga run answer` prompts in a terminal, or takes these flags:\n{}",
                crate::form::flags(form)
            ));
        } else if let Some(result) = &self.result {
            text.push_str(&format!("    with `mark-applied`, `--result` must be {}\n", result.words));
        }
        for note in &self.notes {
            text.push_str(&format!("    {}\n", note_text(note)));
        }
        text
    }
}

fn note_text(note: &Recorded) -> String {
    quoted(&format!("{} {} notes: {}", note.at, note.deed.actor.name, note.deed.why))
}

async fn result_as_json(operator: &Operator, view: &ReviewView, result: &str) -> Result<String, Exit> {
    let json = operator.pasted_output(view.run, view.review, result).await?;
    let Some(error) = serde_json::from_str::<serde::de::IgnoredAny>(&json).err() else { return Ok(json) };
    let advice = match operator.expected_output(view.run, view.review).await? {
        Some(expected) => format!("it must be {}", expected.words),
        None => "strings need quotes: '\"text\"'".to_owned(),
    };
    Err(Exit::Usage(format!("`--result` is not JSON: {error}; {advice}")))
}

fn decision_of(resolution: Resolution, result: Option<&str>) -> Result<Decision, Exit> {
    if result.is_some() && resolution != Resolution::MarkApplied {
        return Err(Exit::Usage(
            "`--result` is the step's result, so it works only with `--with mark-applied`".to_owned(),
        ));
    }
    Ok(match resolution {
        Resolution::Retry => Decision::Retry,
        Resolution::Verify => Decision::Verify,
        Resolution::Compensate => Decision::Compensate,
        // Without `--result`, assume that the step returns `()`, which serializes as `null`.
        Resolution::MarkApplied => {
            Decision::MarkApplied { output: Payload::from_bytes(result.unwrap_or("null").trim().as_bytes()) }
        }
        // A skip includes this mark, so it looks for a review that offers the mark.
        Resolution::MarkNotApplied | Resolution::Skip => Decision::MarkNotApplied,
        Resolution::MarkUndone | Resolution::MarkCorrected => Decision::MarkUndone,
        Resolution::Abandon => Decision::Abandon,
    })
}

fn table_cells(row: &ReviewView, runs: &RunNames, proposals: &ProposalNames, now: Timestamp) -> Vec<String> {
    let proposal = row
        .proposed
        .as_ref()
        .map_or_else(String::new, |proposed| format!("[{} proposes {}] ", proposed.by, proposals.of(row)));
    vec![
        row.run.to_string(),
        row.review.to_string(),
        key(&row.tenant, &runs.of(&row.tenant, &row.key)),
        row.step.clone().unwrap_or_else(|| "-".to_owned()),
        row.reason.name().to_owned(),
        one_line(row.last.code.as_deref().unwrap_or("-"), 40),
        age(now, row.opened),
        if row.level > 0 { format!("{} (escalated {}x)", row.owner, row.level) } else { row.owner.clone() },
        row.assignee.clone().unwrap_or_else(|| "-".to_owned()),
        format!("{proposal}{}", one_line(&status_first(&row.last.message), 120)),
    ]
}

pub(super) fn describe_review(view: &ReviewView, choices: &Choices, now: Timestamp) -> String {
    let about = view.step.as_ref().map_or_else(|| "the run".to_owned(), |step| format!("`{step}`"));
    let mut text = format!(
        "{} of {about}: {}; owner {}, opened {} ago\n",
        review_name(view.review).trim_start_matches("the "),
        view.reason.name(),
        view.owner,
        age(now, view.opened)
    );
    let mut fact = |name: &str, value: Option<String>| {
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            text.push_str(&format!("    {name:<12}{}\n", quoted(&value)));
        }
    };
    let (label, code) = match view.reason {
        Reason::AnswerWanted => ("asks", None),
        Reason::Discrepancy => ("differs", view.last.code.clone()),
        _ => ("last answer", view.last.code.clone()),
    };
    fact(label, Some(status_first(&view.last.message)));
    fact("code", code);
    fact("reference", view.last.reference.clone());
    if let Some(first) = &view.first
        && first.message != view.last.message
    {
        fact("first error", Some(status_first(&first.message)));
    }
    if view.level > 0 {
        fact("escalated", Some(format!("{}x", view.level)));
    }
    fact("assigned to", view.assignee.clone());
    fact("decided", view.decided.as_ref().map(ToString::to_string));
    if let Some(Proposed { by, at, why, output, .. }) = &view.proposed {
        let name = choices.proposal_name.unwrap_or_default();
        fact("proposed", Some(format!("{name} by {by} at {at}: {why}")));
        fact("with value", output.clone());
    }
    text
}

/// Describes the review's question, and the decisions that answer it.
pub(super) fn describe_choices(view: &ReviewView, choices: &Choices) -> String {
    let mut text = String::new();
    if let Some(Guidance { question, look_up, decide, runbook, .. }) = choices.guidance {
        text.push_str(&format!("\n    {question}\n    Look up {look_up}.\n    Then {decide}.\n"));
        text.push_str(&format!("    The book has the details in \"{runbook}\".\n\n"));
    }
    for Choice { name, description, offer } in &choices.decisions {
        let approval_note = if offer.two_people { " (needs two people)" } else { "" };
        let refused = if offer.refused.is_some() { " (not available to you now)" } else { "" };
        let command = match offer.action {
            Action::MarkApplied if view.reason == Reason::AnswerWanted => " Use `saga run answer`.",
            Action::Escalate => " Use `saga review escalate`.",
            _ => "",
        };
        text.push_str(&format!("    {name:<18}{description}{command}{approval_note}{refused}\n"));
    }
    text
}
