//! The decisions of a review: what each would do, and what waits for a second person. Decides what people type to
//! confirm a decision that cannot be taken back. The operator API says which decisions there are.

use crate::context::RequestContext;
use crate::fields::Fields;
use crate::{components, value_form};
use maud::{Markup, html};
use saga_core::decide::Planned;
use saga_core::journal::{Action, Reason};
use saga_core::operator::{
    Consequences, Expected, Form, Offer, OperatorAction, Proposed, Refusal, ReviewView, StepPage,
};
use saga_operator::text::{self, DecisionText};

/// A review, and what stands around it.
pub(crate) struct Case<'a> {
    pub(crate) context: &'a RequestContext,
    pub(crate) question: &'a ReviewView,
    pub(crate) step: Option<&'a StepPage>,
    /// What an undo of the whole run would do.
    pub(crate) plan: &'a [Planned],
    /// Whether the run is being cancelled: then it undoes its effects.
    pub(crate) cancelled: bool,
    /// What the step can have returned, if that is known.
    pub(crate) output: Option<&'a Expected>,
    /// The fields of the answer, if the review asks for a signal.
    pub(crate) form: Option<&'a Form>,
    /// What somebody had typed whose form was refused.
    pub(crate) typed: &'a Fields,
    /// The refusals that approving and withdrawing the proposal would get.
    pub(crate) approval: Option<Refusal>,
    pub(crate) withdrawal: Option<Refusal>,
}

impl Case<'_> {
    fn to(&self, what: &str) -> String {
        self.context.to(format_args!("/runs/{}/questions/{}/{what}", self.question.run, self.question.review))
    }

    fn asks_for_answer(&self) -> bool {
        self.question.reason == Reason::AnswerWanted
    }

    /// What a decision does to the effects of the run: the same for who proposes it and for who agrees.
    fn consequences(&self, action: Action) -> Markup {
        html! {
            @match self.question.consequences(action, self.plan.to_vec()) {
                Consequences::Undoes(plan) => (undos(&plan)),
                Consequences::Leaves(plan) => (left(&plan)),
                Consequences::MayUndo(plan) if !plan.is_empty() => {
                    p.hint { @if self.cancelled { "The run then undoes, in this order:" } @else { "The saga may then undo, in this order:" } }
                    ol.plan { @for planned in &plan { li { (effect(planned)) } } }
                },
                _ => {}
            }
        }
    }
}

pub(crate) fn choices(case: &Case<'_>) -> Markup {
    let question = case.question;
    html! {
        h2 { @if case.asks_for_answer() { "Your answer" } @else { "Decisions" } }
        @if question.offers.is_empty() { p { "This review is settled." } }
        @if let Some(proposed) = &question.proposed { (proposal(case, proposed)) }
        @for offer in &question.offers { (choice(case, offer)) }
        @if !question.offers.is_empty() { (arrange(case)) }
    }
}

/// What waits for a second person, who sees all that the first one saw.
fn proposal(case: &Case<'_>, proposed: &Proposed) -> Markup {
    let own = case.context.operator.is_self(&proposed.by);
    let DecisionText { label: name, description: what, .. } =
        text::decision(case.question, proposed.action, case.cancelled);
    // Both forms have a reason; only the one that agrees has a word to confirm.
    let typed = |agrees: bool| {
        let is_this = case.typed.has("proposed") && case.typed.has("confirm") == agrees;
        case.typed.get("why").filter(|_| is_this)
    };
    html! {
        div.proposal {
            p { b { (proposed.by) } " proposes: " b { (name) } ". " small { (what) } }
            (components::said(&proposed.why))
            @if let Some(output) = &proposed.output { p { @if case.asks_for_answer() { "The answer is " } @else { "The step returned " } (components::value(output)) } }
            (case.consequences(proposed.action))
            @match &case.approval {
                Some(refusal) => (cannot_agree(refusal)),
                None => form method="post" action=(case.to("approve")) {
                    (components::once())
                    input type="hidden" name="seen" value=(case.question.length);
                    input type="hidden" name="proposed" value=(proposed.at.0);
                    (components::why("What you checked yourself", false, typed(true)))
                    (components::confirm("agree"))
                    button.grave type="submit" { "Agree, and do it" }
                }
            }
            @if case.withdrawal.is_none() {
                form method="post" action=(case.to("withdraw")) {
                    (components::once())
                    input type="hidden" name="proposed" value=(proposed.at.0);
                    @if !own { (components::why("Why you turn it down", true, typed(false))) }
                    button type="submit" { @if own { "Take it back" } @else { "Turn it down" } }
                }
            }
        }
    }
}

/// Explains why this person cannot approve a proposal.
pub(crate) fn cannot_agree(refusal: &Refusal) -> Markup {
    html! { p.hint { "A second person has to agree. " @if *refusal == Refusal::OwnProposal { "This proposal is yours." } @else { (refusal) } } }
}

fn choice(case: &Case<'_>, offer: &Offer) -> Markup {
    let DecisionText { label: name, description: what, .. } =
        text::decision(case.question, offer.action, case.cancelled);
    let two = if offer.two_people { " A second person has to agree." } else { "" };
    if let Some(why) = &offer.refused {
        return html! { div.offer.off aria-disabled="true" { b { (name) } small { (why) } } };
    }
    if let Some(form) = case.form.filter(|_| offer.action == Action::MarkApplied) {
        return answer(case, offer, form);
    }
    let is_typed = case.typed.get("action") == Some(offer.action.name());
    let text = |field: &str| case.typed.get(field).filter(|_| is_typed);
    html! {
        details.offer name="offer" id=(offer.action.name()) open[is_typed] {
            summary { b { (name) } small { (what) (two) } }
            form method="post" action=(case.to("decide")) {
                (components::once())
                input type="hidden" name="action" value=(offer.action.name());
                input type="hidden" name="seen" value=(case.question.length);
                (case.consequences(offer.action))
                @match offer.action {
                    Action::Retry => @if let Some(step) = case.step { p.hint { "Key: " code.break { (step.key) } } },
                    Action::MarkApplied => label.wide {
                        @match case.output {
                            Some(output) => span { "What the step returned, as JSON: " (output.words) },
                            None => span { "What the step returned, as JSON: text in quotes, like " code { "\"R-17\"" } ", and " code { "null" } " for nothing" },
                        }
                        textarea.code name="output" rows="3" required spellcheck="false" placeholder=[case.output.map(|output| &output.example)] { (text("output").unwrap_or_default()) }
                    },
                    Action::Escalate => label.wide { span { "New owner" } input name="owner" required value=[text("owner")] autocomplete="off"; },
                    _ => {}
                }
                @if offer.sensitive {
                    @let is_mark = offer.action.name().starts_with("mark");
                    (components::why(if is_mark { "How you know this: it is kept as evidence" } else { "Reason" }, true, text("why")))
                    (components::confirm(word(offer.action, case.question.reason)))
                }
                button.grave[offer.sensitive] type="submit" { @if offer.two_people { "Propose: " } (name) }
            }
        }
    }
}

/// The form for a signal. It stands open, unless another answer waits for a second person.
fn answer(case: &Case<'_>, offer: &Offer, form: &Form) -> Markup {
    let typed = Some(case.typed).filter(|typed| typed.get("action") == Some("answer"));
    let is_second = case.question.proposed.is_some();
    let sheet = html! {
        form #answer .sheet[!is_second] method="post" action=(case.to("answer")) {
            (components::once())
            input type="hidden" name="action" value="answer";
            input type="hidden" name="seen" value=(case.question.length);
            (value_form::controls(form, typed))
            (components::why("Reason: it is kept with your name", true, typed.and_then(|typed| typed.get("why"))))
            @if offer.two_people { p.hint { "A second person has to agree." } }
            button type="submit" { @if offer.two_people { "Propose this answer" } @else { "Send the answer" } }
        }
    };
    if is_second {
        html! { details.offer name="offer" open[typed.is_some()] { summary { b { "Propose another answer" } } (sheet) } }
    } else {
        sheet
    }
}

/// The word that people type to confirm a decision that cannot be taken back.
pub(crate) fn word(action: Action, reason: Reason) -> &'static str {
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

/// What an undo does about one effect.
pub(crate) fn effect(planned: &Planned) -> Markup {
    html! { b { (planned.step) } " " (text::undo(planned.plan)) }
}

/// What would be undone, in its order, and what would not.
pub(crate) fn undos(plan: &[Planned]) -> Markup {
    html! {
        @if plan.is_empty() { p.hint { "There is nothing to undo." } }
        @else {
            p.hint { "An undo of the whole run goes in this order:" }
            ol.plan { @for planned in plan { li { (effect(planned)) } } }
        }
    }
}

fn left(plan: &[Planned]) -> Markup {
    html! {
        @if plan.is_empty() { p.hint { "No effects stay." } }
        @else {
            p.hint { "These effects, certain or possible, stay, and nobody undoes them:" }
            ul.plan { @for planned in plan { li { b { (planned.step) } } } }
        }
    }
}

fn arrange(case: &Case<'_>) -> Markup {
    let (context, question, typed) = (case.context, case.question, case.typed);
    let me = &context.operator.principal().actor.id;
    let assignee = question.assignee.as_deref().unwrap_or_default();
    let was = html! { (components::once()) input type="hidden" name="was" value=(assignee); };
    // Only what belongs to this form: the others have their own.
    let to = typed.get("to").filter(|_| typed.get("action").is_none());
    let note = typed.get("why").filter(|_| typed.get("note").is_some());
    html! {
        @match context.forbidden(&OperatorAction::Note { run: question.run, review: Some(question.review) }) {
            Some(why) => div.offer.off aria-disabled="true" { b { "Add a note, assign the review" } small { (why) } }
            None => div.arrange {
                form method="post" action=(case.to("assign")) {
                    (was)
                    @if context.operator.is_self(assignee) {
                        input type="hidden" name="to" value="";
                        button type="submit" { "Unassign me" }
                    } @else {
                        input type="hidden" name="to" value=(me);
                        button type="submit" { @if assignee.is_empty() { "Assign to me" } @else { "Take over from " (assignee) } }
                    }
                }
                form method="post" action=(case.to("assign")) {
                    (was)
                    @if let Some(to) = to { input type="hidden" name="anyway" value=(to); }
                    input name="to" required value=[to] placeholder="A person's ID" aria-label="The ID of the person to assign" autocomplete="off" list="people";
                    datalist id="people" { @for (id, name) in context.state.people.iter() { option value=(id) { (name) } } }
                    button type="submit" { "Assign" }
                }
                form.note method="post" action=(case.to("note")) {
                    (components::once())
                    input type="hidden" name="note" value="yes";
                    textarea name="why" rows="1" required placeholder="A note, kept for good" aria-label="A note, kept for good" { (note.unwrap_or_default()) }
                    button type="submit" { "Add note" }
                }
            }
        }
    }
}
