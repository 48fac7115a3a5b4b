//! The content of a notice about a review or an incident, whatever service it goes to.

use saga_core::journal::{Action, Discrepancy, Phase, Reason};
use saga_core::{Incident, IncidentCause, Notice, Timestamp};
use serde::Serialize;
use serde_json::{Value, json};

/// The parts from which each format builds its request.
pub(crate) struct Message<'a, D> {
    /// The event type of the standard format.
    pub(crate) kind: &'static str,
    pub(crate) at: Timestamp,
    pub(crate) urgency: Urgency,
    pub(crate) title: String,
    pub(crate) lines: Vec<String>,
    /// The name of the saga or the breaker.
    pub(crate) source: &'a str,
    pub(crate) class: &'static str,
    pub(crate) entity: String,
    pub(crate) data: D,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    Failure,
    /// A run that waits for an answer is working as intended. The service's own settings decide whether that pages anyone.
    AnswerWanted,
    Ended,
}

impl<D: Serialize> Message<'_, D> {
    /// Returns the body of the standard format.
    pub(crate) fn standard_body(&self) -> serde_json::Result<String> {
        #[derive(Serialize)]
        struct Body<D> {
            r#type: &'static str,
            timestamp: String,
            data: D,
        }
        serde_json::to_string(&Body { r#type: self.kind, timestamp: self.at.to_string(), data: &self.data })
    }

    /// Returns the fields of `data` as strings, for services that accept no other type.
    pub(crate) fn string_fields(&self) -> Value {
        let text = |value: &Value| match value {
            Value::Null => None,
            Value::String(text) => Some(text.clone()),
            Value::Array(items) => Some(Vec::from_iter(items.iter().filter_map(Value::as_str)).join(", ")),
            other => Some(other.to_string()),
        };
        json!(self.data)
            .as_object()
            .into_iter()
            .flatten()
            .filter_map(|(name, value)| Some((name, text(value)?)))
            .collect()
    }
}

pub(crate) fn of_incident(incident: &Incident) -> Message<'_, Value> {
    let Incident { id, number, owner, code, runs, since, ended, link, .. } = incident;
    let count = if *runs == 1 { "1 run".to_owned() } else { format!("{runs} runs") };
    let mut data = json!({ "id": id, "number": number, "owner": owner, "code": code, "runs": runs, "link": link });
    data["since"] = since.to_string().into();
    let (source, class, subject, command) = match &incident.cause {
        IncidentCause::Breaker { name, .. } => {
            data["breaker"] = json!(name);
            let state = if ended.is_some() { "has closed, after" } else { "is open, and" };
            (
                name.as_str(),
                "breaker_open",
                format!("the circuit breaker {name} {state} holding back {count}"),
                "saga breaker list",
            )
        }
        IncidentCause::Limit { name, .. } => {
            data["limit"] = json!(name);
            let state = if ended.is_some() { "moves again, after" } else { "stands still, and is" };
            let subject = format!("the queue at the limit {name} {state} holding back {count}");
            (name.as_str(), "limit_stalled", subject, "saga limit list")
        }
        IncidentCause::Reviews { saga, step, reason, .. } => {
            data["saga"] = json!(saga);
            data["step"] = json!(step);
            data["reason"] = json!(reason.name());
            let step = step.as_ref().map(|step| format!(" at its step {step}")).unwrap_or_default();
            let needs = if ended.is_some() { "no longer needs" } else { "needs" };
            let subject = format!("{saga} {needs} a decision for {count}{step}: {}", reason.name().replace('_', " "));
            (saga.as_str(), reason.name(), subject, "saga review list")
        }
        IncidentCause::KeepsFailing { saga, step, phase, .. } => {
            let reason = Reason::KeepsFailing.name();
            data["saga"] = json!(saga);
            data["step"] = json!(step);
            data["reason"] = json!(reason);
            data["phase"] = json!(phase);
            let what = if *phase == Phase::Undo { "the undo of its step" } else { "its step" };
            let subject = match ended {
                None => format!("{saga} keeps failing at {what} {step}, and is retrying {count}"),
                Some(_) => format!("{saga} no longer retries {what} {step}, which held up {count}"),
            };
            (saga.as_str(), reason, subject, "saga run list --state retrying")
        }
        IncidentCause::Recovery { lost, .. } => {
            let since = lost.since.to_string();
            let until = lost.until.to_string();
            let state = if ended.is_some() { "is finished, or a later one replaces it" } else { "needs an operator" };
            let subject = format!("the store lost commits between {since} and {until}, and the recovery {state}");
            data["lost_since"] = since.into();
            data["lost_until"] = until.into();
            ("typed-sagas", "recovery", subject, "saga recovery show")
        }
        IncidentCause::ServerChange => {
            data["server_changed"] = true.into();
            let subject = "the store's server has changed, so commits may be lost".to_owned();
            ("typed-sagas", "server_changed", subject, "saga recovery show")
        }
        _ => ("typed-sagas", "incident", format!("an incident affects {count}"), "saga run list"),
    };
    let (kind, urgency, prefix) = match ended {
        Some(_) => ("incident.ended", Urgency::Ended, "Resolved for "),
        None if *number > 1 => ("incident.updated", Urgency::Failure, "Update for "),
        None => ("incident.opened", Urgency::Failure, ""),
    };
    let mut lines = vec![ended.map_or_else(|| format!("Since {since}"), |ended| format!("From {since} to {ended}"))];
    lines.extend(code.as_ref().map(|code| describe_code(code, class == Reason::Discrepancy.name())));
    lines.push(format!("Details: {}", link.as_deref().unwrap_or(command)));
    let at = ended.unwrap_or(*since);
    let title = format!("{prefix}{owner}: {subject}");
    Message { kind, at, urgency, title, lines, source, class, entity: source.to_owned(), data }
}

pub(crate) fn of_review(notice: &Notice) -> Message<'_, impl Serialize> {
    Message {
        kind: if notice.reason == Reason::KeepsFailing { "run.keeps_failing" } else { "review.opened" },
        at: notice.opened,
        urgency: if notice.reason == Reason::AnswerWanted { Urgency::AnswerWanted } else { Urgency::Failure },
        title: title(notice),
        lines: lines(notice),
        source: &notice.saga,
        class: notice.reason.name(),
        entity: notice.run.to_string(),
        data: data(notice),
    }
}

/// Returns a one-line summary that names the owner and the action required.
fn title(notice: &Notice) -> String {
    let Notice { owner, saga, .. } = notice;
    let step = |prefix: &str| notice.step.as_ref().map_or_else(String::new, |step| format!("{prefix}{step}"));
    let request = match notice.reason {
        Reason::AnswerWanted => format!("waits for your answer{}", step(": ")),
        Reason::KeepsFailing => format!("keeps failing{}, and is retrying", step(" at its step ")),
        Reason::Discrepancy if notice.code.as_deref() == Some("unreadable_signal") => "cannot read a signal".to_owned(),
        Reason::Discrepancy => format!("differs from the other side's books{}", step(" at its step ")),
        reason => format!("needs a decision{}: {}", step(" at its step "), reason.name().replace('_', " ")),
    };
    match notice.reminder {
        0 => format!("{owner}: {saga} {request}"),
        number => format!("Reminder {number} for {owner}: {saga} {request}"),
    }
}

/// Returns the details that the owner needs in order to decide.
fn lines(notice: &Notice) -> Vec<String> {
    if notice.reason == Reason::KeepsFailing {
        let code = notice.code.iter().map(|code| describe_code(code, false));
        return code.chain([format!("Details: saga run show {}", notice.run)]).collect();
    }
    let mut lines = vec![format!("Run {}, review {}", notice.run, notice.review)];
    if notice.reason == Reason::AnswerWanted {
        lines.push(format!("Asked at {}", notice.opened));
        lines.push(format!("To answer: saga run answer {}", notice.run));
        return lines;
    }
    let is_discrepancy = notice.reason == Reason::Discrepancy;
    lines.extend(notice.code.as_ref().map(|code| describe_code(code, is_discrepancy)));
    lines.extend(notice.reference.as_ref().map(|reference| format!("Remote reference: {}", truncate(reference, 300))));
    let label = |action: &Action| match action {
        Action::MarkUndone if is_discrepancy => "mark as put right".to_owned(),
        action => action.name().replace('_', " "),
    };
    let actions: Vec<String> = notice.actions.iter().map(label).collect();
    if !actions.is_empty() {
        lines.push(format!("Possible decisions: {}", actions.join(", ")));
    }
    lines.push(format!("Details: saga review show {}", notice.run));
    lines
}

fn describe_code(code: &str, is_discrepancy: bool) -> String {
    if is_discrepancy { describe_discrepancy(code) } else { format!("Last error code: {}", truncate(code, 300)) }
}

/// Describes a discrepancy, given its code.
fn describe_discrepancy(code: &str) -> String {
    let known = [
        (Discrepancy::OnlyThere, "The remote service has an effect that is undone here, or was never applied"),
        (Discrepancy::OnlyHere, "The remote service does not have an effect that is confirmed here"),
        (Discrepancy::AmountDiffers, "The remote service has a different amount, or has the effect more than once"),
    ];
    let text = known.into_iter().find(|(kind, _)| kind.name() == code).map(|(_, text)| text);
    let text = text.or(match code {
        "once_key_changed" => Some("A deploy has changed a `once` key, so effects may be repeated"),
        "unreadable_signal" => Some("A program has sent an invalid signal, and the run continues without it"),
        "unknown_call" => Some("The remote service has an effect that the journal lacks, so commits may be lost"),
        // Only release 0.1.3 opens this review, but its notice may be sent after an upgrade.
        "name_reused" => Some("Two sagas have one name, so one may execute the runs of the other"),
        _ => None,
    });
    text.map_or_else(|| truncate(code, 300), str::to_owned)
}

#[derive(Serialize)]
struct Data<'a> {
    run: String,
    saga: &'a str,
    review: u32,
    step: Option<&'a str>,
    reason: &'static str,
    owner: &'a str,
    code: Option<&'a str>,
    reference: Option<&'a str>,
    actions: Vec<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reminder: Option<u32>,
}

fn data(notice: &Notice) -> Data<'_> {
    Data {
        run: notice.run.to_string(),
        saga: &notice.saga,
        review: notice.review,
        step: notice.step.as_deref(),
        reason: notice.reason.name(),
        owner: &notice.owner,
        code: notice.code.as_deref(),
        reference: notice.reference.as_deref(),
        actions: notice.actions.iter().map(|action| action.name()).collect(),
        reminder: Some(notice.reminder).filter(|number| *number > 0),
    }
}

/// Truncates a string to `max_chars` characters, including the ellipsis.
pub(crate) fn truncate(text: &str, max_chars: usize) -> String {
    if text.chars().count() <= max_chars {
        return text.to_owned();
    }
    text.chars().take(max_chars - 1).chain(['\u{2026}']).collect()
}
