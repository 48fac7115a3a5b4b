//! `saga review ..`

use super::decision::{cancelled, consequences, decide, ended};
use super::request::{Confirm, Request};
use super::{Intent, Nothing, more};
use crate::arguments::{Arguments, Resolution, ReviewCommand};
use crate::connection::{operator, question, question_for, question_where, reader};
use crate::escape::{key, line, quoted};
use crate::exit::Exit;
use crate::screen::{Form, Screen};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{Expected, Operator, OperatorAction, ReviewView};
use saga_core::store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, ReviewFilter};
use saga_core::{Payload, Timestamp};
use saga_operator::text::{age, decision, decision_name};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &ReviewCommand, screen: Screen) -> Result<(), Exit> {
    let reads = matches!(command, ReviewCommand::List { .. } | ReviewCommand::Show { .. });
    let operator = if reads {
        reader(arguments, false).await?
    } else {
        // Whoever agrees to a result has to read it.
        operator(arguments, matches!(command, ReviewCommand::Approve { .. })).await?
    };
    let now = operator.client().store().now().await?;
    match command {
        ReviewCommand::List { all, to_approve, owner, assignee, saga, question, limit, after, skip } => {
            let filter = ReviewFilter {
                settled: *all,
                run: None,
                saga: saga.clone(),
                owner: owner.clone(),
                reason: *question,
                assignee: assignee.clone(),
            };
            if *to_approve {
                return super::approvals::list(&operator, filter, *limit, screen).await;
            }
            let rows = match *after {
                Some((run, review)) => operator.reviews_after(filter, run, review, *limit).await?,
                None => operator.reviews(filter, Page { skip: *skip, limit: *limit }).await?,
            };
            if screen.form == Form::Csv {
                let names = [
                    "RUN",
                    "#",
                    "SAGA",
                    "TENANT",
                    "KEY",
                    "STEP",
                    "REASON",
                    "OPENED",
                    "OWNER",
                    "ASSIGNED TO",
                    "DECIDED",
                    "REFERENCE",
                    "MESSAGE",
                ];
                screen.list(&rows, &names, "no reviews match", in_full)?;
            } else {
                let names = ["RUN", "#", "KEY", "STEP", "REASON", "AGE", "OWNER", "ASSIGNED TO", "MESSAGE"];
                screen.list(&rows, &names, "no reviews match", |row| listed(row, now))?;
            }
            more(rows.len(), *limit, rows.last().map(|last| format!("{}:{}", last.run, last.review)));
            Ok(())
        }
        ReviewCommand::Show { question: asked } => {
            let question = question(&operator, asked).await?;
            let is_offered = question.offers.iter().any(|offer| offer.action == Action::MarkApplied);
            let form = if is_offered { operator.answer_form(question.run, question.review).await? } else { None };
            let result = if is_offered { operator.expected_output(question.run, question.review).await? } else { None };
            let notes = notes(&operator, &question).await?;
            let cancelled = if question.offers.is_empty() { None } else { cancelled(&operator, question.run).await? };
            let page = ReviewPage { question: &question, cancelled, result, form, notes };
            screen.one(&page, || page.text(now))
        }
        ReviewCommand::Assign { question: asked, to } => {
            let ReviewView { run, review, .. } = question(&operator, asked).await?;
            let name = to.as_deref().unwrap_or("nobody");
            let what = Intent::new(
                format!("assign review {review} of run {run} to {name}"),
                format!("give question {review} of run {run} to {name}"),
            );
            Request::new(&operator, OperatorAction::Assign { run, review, to: to.clone() }, "", what)
                .await?
                .run(screen)
                .await
        }
        ReviewCommand::Escalate { question: asked, to, reason } => {
            let question = question(&operator, asked).await?;
            decide(&operator, &question, Decision::Escalate { owner: to.clone() }, &reason.why, screen).await
        }
        ReviewCommand::Note { question: asked, text } => {
            let ReviewView { run, review, .. } = question(&operator, asked).await?;
            let what = Intent::new(
                format!("add a note to review {review} of run {run}"),
                format!("write a note about question {review} of run {run}"),
            );
            Request::new(&operator, OperatorAction::Note { run, review: Some(review) }, text, what)
                .await?
                .run(screen)
                .await
        }
        ReviewCommand::Resolve { question: asked, decision, result, reason } => {
            let result = result.as_deref().map(crate::files::typed).transpose()?;
            let (corrects, decision) = (*decision == Resolution::Corrected, decision_of(*decision, result.as_deref())?);
            let is_discrepancy = |question: &ReviewView| question.reason == Reason::Discrepancy;
            let question = if corrects {
                question_where(&operator, asked, is_discrepancy).await?
            } else {
                question_for(&operator, asked, decision.action()).await?
            };
            if corrects && !is_discrepancy(&question) {
                return Err(Exit::Refused("`corrected` is for a discrepancy: see `saga review show`".to_owned()));
            }
            decide(&operator, &question, decision, &reason.why, screen).await
        }
        ReviewCommand::Approve { question: asked, reason } => {
            let question = question_where(&operator, asked, |question| question.proposed.is_some()).await?;
            let Some(proposed) = &question.proposed else {
                return Err(Exit::Refused("nobody has proposed a decision that needs a second person".to_owned()));
            };
            let with = if question.reason == Reason::AnswerWanted { "with" } else { "with the result" };
            let output = proposed.output.as_ref().map_or_else(String::new, |output| format!(" {with} {output}"));
            let (action, why) = (decision_name(&question, proposed.action).replace('_', " "), quoted(&proposed.why));
            let ReviewView { run, review, length, .. } = question;
            let by = &proposed.by;
            let what = Intent::new(
                format!("decide review {review} of run {run}: {action}{output}. {by} proposed this: {why}"),
                format!("{action}{output}: question {review} of run {run}, as {by} proposed: {why}"),
            );
            // All that the first person saw.
            let (_, mut effects) = consequences(&operator, &question, proposed.action).await?;
            if let Some(cancelled) = cancelled(&operator, run).await? {
                effects = format!("{cancelled}\n{effects}");
            }
            for note in notes(&operator, &question).await? {
                effects = format!("{}\n{}", effects.trim_end(), note_text(&note));
            }
            let approve = OperatorAction::Approve { run, review, proposed_at: proposed.at, seen: Some(length) };
            let request = Request::new(&operator, approve, &reason.why, what)
                .await?
                .confirmed(Confirm::Typed(question.key.clone()), effects);
            ended(&operator, &question, request.submit(screen, Nothing {}).await?, screen).await
        }
        ReviewCommand::Withdraw { question: asked, reason } => {
            let ReviewView { run, review, .. } =
                question_where(&operator, asked, |question| question.proposed.is_some()).await?;
            let what = Intent::new(
                format!("withdraw the decision that somebody proposed about review {review} of run {run}"),
                format!("take back what waits about question {review} of run {run}"),
            );
            Request::new(&operator, OperatorAction::Withdraw { run, review }, &reason.why, what)
                .await?
                .run(screen)
                .await
        }
    }
}

/// A review with what people need to decide it.
#[derive(Serialize)]
struct ReviewPage<'a> {
    #[serde(flatten)]
    question: &'a ReviewView,
    /// What follows if the run is being cancelled.
    #[serde(skip_serializing_if = "Option::is_none")]
    cancelled: Option<&'static str>,
    /// What to type behind `--result`.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<Expected>,
    /// What to fill in for `saga run answer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<saga_core::operator::Form>,
    /// Notes about the review, and about its run.
    notes: Vec<Recorded>,
}

impl ReviewPage<'_> {
    fn text(&self, now: Timestamp) -> String {
        let mut text = shown(self.question, self.cancelled.is_some(), now);
        if let Some(cancelled) = self.cancelled {
            text.push_str(&format!("    {cancelled}\n"));
        }
        if let Some(form) = &self.form {
            text.push_str(&format!(
                "\n`saga run answer` asks you at a terminal, or takes:\n{}",
                crate::form::flags(form)
            ));
        } else if let Some(result) = &self.result {
            text.push_str(&format!("    with `applied`, `--result` has to be {}\n", result.words));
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

async fn notes(operator: &Operator, question: &ReviewView) -> Result<Vec<Recorded>, Exit> {
    let filter = AuditFilter { run: Some(question.run), action: Some("note".to_owned()), ..AuditFilter::default() };
    let noted = operator.audit(filter, 0, LONGEST_BATCH).await?;
    let noted = noted.map_err(|answer| Exit::Refused(answer.to_string()))?;
    let is_about = |deed: &AuditRecord| deed.review.is_none_or(|review| review == question.review);
    let recorded = noted.into_iter().map(|entry| entry.recorded);
    Ok(recorded.filter(|recorded| recorded.refused.is_none() && is_about(&recorded.deed)).collect())
}

fn decision_of(resolution: Resolution, result: Option<&str>) -> Result<Decision, Exit> {
    if let Some(result) = result {
        if resolution != Resolution::Applied {
            return Err(Exit::Usage(
                "`--result` works only with `--with applied`: it is what the step returned".to_owned(),
            ));
        }
        if let Err(error) = serde_json::from_str::<&serde_json::value::RawValue>(result) {
            return Err(Exit::Usage(format!("`--result` is not JSON: {error}; text needs quotes: '\"text\"'")));
        }
    }
    Ok(match resolution {
        Resolution::Retry => Decision::Retry,
        Resolution::Verify => Decision::Verify,
        Resolution::Compensate => Decision::Compensate,
        // A step that returns nothing returned `null`.
        Resolution::Applied => {
            Decision::MarkApplied { output: Payload::from_bytes(result.unwrap_or("null").trim().as_bytes()) }
        }
        Resolution::NotApplied => Decision::MarkNotApplied,
        Resolution::Undone | Resolution::Corrected => Decision::MarkUndone,
        Resolution::Abandon => Decision::Abandon,
    })
}

fn listed(row: &ReviewView, now: Timestamp) -> Vec<String> {
    let waits = row.proposed.as_ref().map_or_else(String::new, |proposed| {
        format!("[{} proposes {}] ", proposed.by, decision_name(row, proposed.action))
    });
    vec![
        row.run.to_string(),
        row.review.to_string(),
        key(&row.tenant, &row.key),
        row.step.clone().unwrap_or_else(|| "-".to_owned()),
        row.reason.name().to_owned(),
        age(now, row.opened),
        if row.level > 0 { format!("{} (escalated {}x)", row.owner, row.level) } else { row.owner.clone() },
        row.assignee.clone().unwrap_or_else(|| "-".to_owned()),
        format!("{waits}{}", line(&row.last.message, 120)),
    ]
}

fn in_full(row: &ReviewView) -> Vec<String> {
    vec![
        row.run.to_string(),
        row.review.to_string(),
        row.saga.clone(),
        row.tenant.clone(),
        row.key.clone(),
        row.step.clone().unwrap_or_default(),
        row.reason.name().to_owned(),
        row.opened.to_string(),
        row.owner.clone(),
        row.assignee.clone().unwrap_or_default(),
        row.decided.as_ref().map(ToString::to_string).unwrap_or_default(),
        row.last.reference.clone().unwrap_or_default(),
        row.last.message.clone(),
    ]
}

pub(super) fn shown(question: &ReviewView, is_cancelled: bool, now: Timestamp) -> String {
    let about = question.step.as_ref().map_or_else(|| "the run".to_owned(), |step| format!("`{step}`"));
    let mut text = format!(
        "review {} of {about}: {}; owner {}, opened {} ago\n",
        question.review,
        question.reason.name(),
        question.owner,
        age(now, question.opened)
    );
    let mut fact = |name: &str, value: Option<String>| {
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            text.push_str(&format!("    {name:<12}{}\n", quoted(&value)));
        }
    };
    let (label, code) = match question.reason {
        Reason::AnswerWanted => ("asks", None),
        Reason::Discrepancy => ("differs", question.last.code.clone()),
        _ => ("last answer", question.last.code.clone()),
    };
    fact(label, Some(question.last.message.clone()));
    fact("code", code);
    fact("reference", question.last.reference.clone());
    fact("first error", question.first.as_ref().map(|first| first.message.clone()));
    fact("escalated", (question.level > 0).then(|| format!("{}x", question.level)));
    fact("assigned to", question.assignee.clone());
    fact("decided", question.decided.as_ref().map(ToString::to_string));
    fact(
        "proposed",
        question.proposed.as_ref().map(|proposed| {
            format!(
                "{} by {} at {}: {}",
                decision_name(question, proposed.action),
                proposed.by,
                proposed.at,
                proposed.why
            )
        }),
    );
    for offer in &question.offers {
        let two = if offer.two_people { " (needs two people)" } else { "" };
        let refused = if offer.refused.is_some() { " (not allowed for you, or not now)" } else { "" };
        let what = decision(question, offer.action, is_cancelled).description;
        // The name is what `saga review resolve --with` takes.
        let name = decision_name(question, offer.action).trim_start_matches("mark_").replace('_', "-");
        let command = match name.as_str() {
            "answer" => " Use `saga run answer`.",
            "escalate" => " Use `saga review escalate`.",
            _ => "",
        };
        text.push_str(&format!("    {name:<14}{what}{command}{two}{refused}\n"));
    }
    text
}
