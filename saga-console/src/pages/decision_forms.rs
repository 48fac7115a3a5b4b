//! The forms on a review's page: decisions, proposals, answers, assignment and notes.
//!
//! The operator API determines which decisions are offered. This module adds the words that a user types to confirm.

use super::review_plans::ReviewPlans;
use super::undo_preview::UndoPreview;
use crate::context::RequestContext;
use crate::display;
use crate::fields::Fields;
use crate::{components, value_form};
use maud::{Html, html};
use saga_core::journal::{Action, Reason};
use saga_core::operator::{
    DecisionPreviews, Expected, Form, Offer, OperatorAction, Proposed, Refusal, ReviewView, StepPage,
};
use saga_operator::SKIP;
use saga_operator::text::{self, DecisionText};

/// Everything needed to render the forms of a review.
pub(crate) struct ReviewForms<'a> {
    pub(crate) context: &'a RequestContext,
    pub(crate) review: &'a ReviewView,
    pub(crate) step: Option<&'a StepPage>,
    /// The undo plan for the whole run.
    pub(crate) plan: &'a UndoPreview,
    pub(crate) previews: &'a DecisionPreviews,
    /// The expected shape of the step's output, if known.
    pub(crate) output: Option<&'a Expected>,
    /// The fields of the answer, if the review asks for a signal.
    pub(crate) form: Option<&'a Form>,
    /// The values of a rejected submission, or no values.
    pub(crate) submitted: &'a Fields,
    pub(crate) plans: ReviewPlans,
}

impl ReviewForms<'_> {
    fn url(&self, path: &str) -> String {
        format!("{}/{path}", self.context.review_url(self.review.run, self.review.review))
    }

    fn asks_for_answer(&self) -> bool {
        self.review.reason == Reason::AnswerWanted
    }

    /// Returns the wording of a decision, and the effects that it changes. The proposer and the approver see the same.
    fn preview(&self, action: Action) -> (DecisionText, Html) {
        let preview = self.previews.of(action);
        (text::decision(self.review, action, &preview), self.plan.consequences(&preview.consequences))
    }

    fn preview_of_skip(&self) -> (DecisionText, Html) {
        let preview = self.previews.of_skip();
        (text::skip(self.review, &preview), self.plan.consequences(&preview.consequences))
    }
}

/// Renders the forms. `other_actions` are links to actions that can settle the review without a decision.
pub(crate) fn decisions(forms: &ReviewForms<'_>, other_actions: &Html) -> Html {
    let review = forms.review;
    html! {
        h2 { @if forms.asks_for_answer() { "Your answer" } @else { "Decisions" } }
        @if review.offers.is_empty() { p { "This review is settled." } }
        @if let Some(proposed) = &review.proposed { (proposal(forms, proposed)) }
        (other_actions)
        @for offer in &review.offers {
            (decision_form(forms, offer))
            @if offer.action == Action::MarkNotApplied { (skip_form(forms, offer)) }
        }
        @if !review.offers.is_empty() { (assignment_and_notes(forms)) }
    }
}

/// Renders a proposal that awaits approval, with everything that the proposer saw.
fn proposal(forms: &ReviewForms<'_>, proposed: &Proposed) -> Html {
    let is_own = forms.context.operator.is_self(&proposed.by);
    let (DecisionText { label, description, .. }, consequences) =
        if forms.plans.proposes_skip { forms.preview_of_skip() } else { forms.preview(proposed.action) };
    let approval = forms.plans.approval.as_ref();
    let refusal = approval.and_then(|plan| plan.refusal.as_ref());
    let needs_output = refusal == Some(&Refusal::OutputRequired);
    // The approval form stays available if the approver only has to enter the result.
    let blocking_refusal = if needs_output { None } else { refusal };
    // The approval and the withdrawal form both have a reason field. Tell them apart by the approval's `confirm` field.
    let submitted_reason = if forms.submitted.has("proposed") { forms.submitted.get("why") } else { None };
    let was_approval = forms.submitted.has("confirm");
    let approval_reason = if was_approval { submitted_reason } else { None };
    let rejection_reason = if was_approval { None } else { submitted_reason };
    html! {
        div.proposal {
            p { b { (proposed.by) } " proposes: " b { (label) } ". " small { (display::message(&description)) } }
            (components::quote(&proposed.why))
            @if let Some(output) = &proposed.output { div.proposed-value { @if forms.asks_for_answer() { "The answer is " } @else { "The step returned " } (components::value(forms.context, output)) } }
            (consequences)
            @match blocking_refusal {
                Some(refusal) => (approval_refusal(refusal)),
                None => form method="post" action=(forms.url("approve")) {
                    (components::form_key())
                    input type="hidden" name="seen" value=(forms.review.length);
                    input type="hidden" name="proposed" value=(proposed.at.0);
                    (components::plan_field(approval.map_or("none", |plan| &plan.token)))
                    @if needs_output {
                        label.wide {
                            span { "The result is redacted. Enter the result that you verified. It must equal the proposed one." }
                            // A redacted value is never sent back, so this field is not refilled.
                            textarea.code name="output" rows="2" required spellcheck="false" autocomplete="off" placeholder=[forms.output.map(|output| &output.example)] {}
                        }
                    }
                    (components::reason_field("What you verified", false, approval_reason))
                    (components::confirmation_field("agree"))
                    button.danger type="submit" { "Agree, and do it" }
                }
            }
            @if forms.plans.withdrawal.is_none() {
                form method="post" action=(forms.url("withdraw")) {
                    (components::form_key())
                    input type="hidden" name="proposed" value=(proposed.at.0);
                    @if !is_own { (components::reason_field("Reason for rejecting it", true, rejection_reason)) }
                    button type="submit" { @if is_own { "Withdraw the proposal" } @else { "Reject the proposal" } }
                }
            }
        }
    }
}

/// Explains why this person cannot approve a proposal.
pub(crate) fn approval_refusal(refusal: &Refusal) -> Html {
    html! { p.hint { "A second person must approve. " @if *refusal == Refusal::OwnProposal { "This proposal is yours." } @else { (display::message(refusal)) } } }
}

fn decision_form(forms: &ReviewForms<'_>, offer: &Offer) -> Html {
    let (DecisionText { label, description, .. }, consequences) = forms.preview(offer.action);
    let approval_hint = if offer.two_people { " A second person must approve." } else { "" };
    if let Some(reason) = &offer.refused {
        return components::disabled_action(&label, reason);
    }
    if offer.action == Action::MarkApplied
        && let Some(form) = forms.form
    {
        return answer_form(forms, offer, form);
    }
    let was_submitted = forms.submitted.get("action") == Some(offer.action.name());
    let value = |field: &str| if was_submitted { forms.submitted.get(field) } else { None };
    html! {
        details.offer name="offer" id=(offer.action.name()) open[was_submitted] {
            summary { b { (label) } " " code { (text::decision_name(forms.review, offer.action)) } small { (display::message(&description)) (approval_hint) } }
            form method="post" action=(forms.url("decide")) {
                (components::form_key())
                (components::plan_field(forms.plans.token(offer.action)))
                input type="hidden" name="action" value=(offer.action.name());
                input type="hidden" name="seen" value=(forms.review.length);
                (consequences)
                @match offer.action {
                    Action::Retry => @if let Some(step) = forms.step { p.hint { "Step key: " code.break { (step.key) } } },
                    Action::MarkApplied if forms.review.is_about_a_leftover() => { input type="hidden" name="output" value="null"; },
                    Action::MarkApplied => label.wide {
                        @match forms.output {
                            Some(output) => span { "What the step returned. If that is only one value, such as an ID, paste it. Otherwise enter the result as JSON: " (output.words) },
                            None => span { "What the step returned, as JSON: a string in quotes, such as " code { "\"R-17\"" } ", or " code { "null" } " for no value" },
                        }
                        textarea.code name="output" rows="3" required spellcheck="false" placeholder=[forms.output.map(|output| &output.example)] { (value("output").unwrap_or_default()) }
                    },
                    Action::Escalate => label.wide { span { "New owner" } input name="owner" required value=[value("owner")] autocomplete="off"; },
                    _ => {}
                }
                @if offer.sensitive {
                    @let is_mark = matches!(offer.action, Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone);
                    (components::reason_field(if is_mark { "How you know this (recorded as evidence)" } else { "Reason" }, true, value("why")))
                    (components::confirmation_field(confirmation(offer.action, forms.review.reason)))
                }
                button.danger[offer.sensitive] type="submit" { @if offer.two_people { "Propose: " } (label) }
            }
        }
    }
}

/// Renders the form of a skip, if that is offered. It needs the same role and approval as `mark`.
fn skip_form(forms: &ReviewForms<'_>, mark: &Offer) -> Html {
    let Some(token) = &forms.plans.skip_token else { return Html::default() };
    let (DecisionText { label, description, .. }, consequences) = forms.preview_of_skip();
    if let Some(reason) = &mark.refused {
        return components::disabled_action(&label, reason);
    }
    let was_submitted = forms.submitted.get("action") == Some(SKIP);
    html! {
        details.offer name="offer" id=(SKIP) open[was_submitted] {
            summary { b { (label) } " " code { (SKIP) } small { (display::message(&description)) @if mark.two_people { " A second person must approve." } } }
            form method="post" action=(forms.url("decide")) {
                (components::form_key())
                (components::plan_field(token))
                input type="hidden" name="action" value=(SKIP);
                input type="hidden" name="seen" value=(forms.review.length);
                (consequences)
                (components::reason_field("Reason", true, if was_submitted { forms.submitted.get("why") } else { None }))
                (components::confirmation_field(SKIP))
                button.danger type="submit" { @if mark.two_people { "Propose: " } (label) }
            }
        }
    }
}

/// Renders the form for a signal. It is collapsed while another answer awaits approval.
fn answer_form(forms: &ReviewForms<'_>, offer: &Offer, form: &Form) -> Html {
    let submitted = Some(forms.submitted).filter(|submitted| submitted.get("action") == Some("answer"));
    let has_proposal = forms.review.proposed.is_some();
    let sheet = html! {
        form #answer .sheet[!has_proposal] method="post" action=(forms.url("answer")) {
            (components::form_key())
            (components::plan_field(forms.plans.token(offer.action)))
            input type="hidden" name="action" value="answer";
            input type="hidden" name="seen" value=(forms.review.length);
            (value_form::controls(form, submitted))
            (components::reason_field("Reason (recorded with your name)", true, submitted.and_then(|submitted| submitted.get("why"))))
            @if offer.two_people { p.hint { "A second person must approve." } }
            button type="submit" { @if offer.two_people { "Propose this answer" } @else { "Send the answer" } }
        }
    };
    if has_proposal {
        html! { details.offer name="offer" open[submitted.is_some()] { summary { b { "Propose another answer" } } (sheet) } }
    } else {
        sheet
    }
}

/// Returns the text that the user must type to confirm an irreversible decision.
pub(crate) fn confirmation(action: Action, reason: Reason) -> &'static str {
    match action {
        Action::MarkUndone if reason == Reason::Discrepancy => "put right",
        Action::Compensate => "undo",
        Action::MarkApplied => "applied",
        Action::MarkNotApplied => "not applied",
        Action::MarkUndone => "undone",
        Action::Abandon => "abandon",
        Action::Retry | Action::Verify | Action::Escalate => "yes",
    }
}

fn assignment_and_notes(forms: &ReviewForms<'_>) -> Html {
    let context = forms.context;
    let review = forms.review;
    let submitted = forms.submitted;
    let user_id = &context.operator.principal().actor.id;
    let assignee = review.assignee.as_deref().unwrap_or_default();
    let hidden_fields = html! { (components::form_key()) input type="hidden" name="was" value=(assignee); };
    // Refill only the form that was submitted.
    let to = if submitted.get("action").is_none() { submitted.get("to") } else { None };
    let note = if submitted.get("note").is_some() { submitted.get("why") } else { None };
    html! {
        @match context.forbidden(&OperatorAction::Note { run: review.run, review: Some(review.review) }) {
            Some(reason) => (components::disabled_action("Add a note or assign the review", &reason)),
            None => div.assignment {
                form method="post" action=(forms.url("assign")) {
                    (hidden_fields)
                    @if context.operator.is_self(assignee) {
                        input type="hidden" name="to" value="";
                        button type="submit" { "Unassign me" }
                    } @else {
                        input type="hidden" name="to" value=(user_id);
                        button type="submit" { @if assignee.is_empty() { "Assign to me" } @else { "Take over from " (assignee) } }
                    }
                }
                form method="post" action=(forms.url("assign")) {
                    (hidden_fields)
                    @if let Some(to) = to { input type="hidden" name="anyway" value=(to); }
                    input name="to" required value=[to] placeholder="User ID" aria-label="User ID of the assignee" autocomplete="off" list="people";
                    datalist id="people" { @for (id, name) in context.people() { option value=(id) { (name) } } }
                    button type="submit" { "Assign" }
                }
                form.note method="post" action=(forms.url("note")) {
                    (components::form_key())
                    input type="hidden" name="note" value="yes";
                    textarea name="why" rows="1" required placeholder="A note (cannot be deleted)" aria-label="A note (cannot be deleted)" { (note.unwrap_or_default()) }
                    button type="submit" { "Add note" }
                }
            }
        }
    }
}
