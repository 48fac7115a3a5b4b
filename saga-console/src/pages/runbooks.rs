//! Short runbooks, and the links to them.
//!
//! They are part of the console, so that they match its version and need no other server during an incident. Each
//! names the page of the book that has the details.

use crate::context::RequestContext;
use crate::{display, layout};
use maud::{Html, html};
use saga_core::journal::QUARANTINE_REVIEW;
use saga_core::operator::ReviewView;

/// The steps for one kind of trouble.
pub(crate) struct Runbook {
    /// The fragment of its URL.
    id: &'static str,
    title: &'static str,
    /// The console's page to start from, as a path and a name.
    start: (&'static str, &'static str),
    steps: &'static [&'static str],
    /// The title of the book's page.
    book_page: &'static str,
}

pub(crate) const OUTAGE: Runbook = Runbook {
    id: "outage",
    title: "A provider is down",
    start: ("/", "the overview"),
    steps: &[
        "Read the error of each cause. An outage ends without you, but a rejected API key does not.",
        "Leave retrying runs alone. They continue when the provider is back, also if they wait at a circuit breaker.",
        "If one run cannot wait, take it over on its page. Do its work by hand only once its review is open.",
        "When the provider is back, use the button of each cause that remains. Before you mark a step as not applied, \
         confirm with the provider that it has no such effect: a 503 does not prove that.",
        "Check that no step is failing, and compare the provider's records with the runs that you have decided.",
    ],
    book_page: "A provider is down",
};

pub(crate) const STALLED_RUN: Runbook = Runbook {
    id: "stalled-run",
    title: "A run is not moving",
    start: ("/runs", "the list of runs"),
    steps: &[
        "Open the run. The top of its page says why it is not moving.",
        "If it or a child is in review, follow the button, and decide the review.",
        "If it waits for a signal, find out why the sender has not sent it. You can send it from the run's page.",
        "If it is paused, read the reason, and resume it when that no longer applies.",
        "If no worker has its saga version, start one. After a worker's crash, another takes over without you.",
        "If it waits for a `once` or an `exclusive` key, look at the run that holds the key.",
    ],
    book_page: "Find what is wrong",
};

pub(crate) const REVIEW: Runbook = Runbook {
    id: "review",
    title: "A review is open",
    start: ("/reviews", "the list of reviews"),
    steps: &[
        "Read the review's question, and look the answer up at the service. Use the link, the key or the inputs on its page.",
        "Choose the decision that states what you have found. Its button says what the run does then.",
        "Give your evidence as the reason. If you cannot tell, decide nothing: add a note, or escalate the review.",
        "Abandon a run only if no other decision fits. Its effects then remain, and you have to correct them by hand.",
    ],
    book_page: "Decide a review",
};

pub(crate) const BATCH: Runbook = Runbook {
    id: "batch",
    title: "Many runs need the same action",
    start: ("/runs", "the list of runs"),
    steps: &[
        "Filter the runs by saga, step and error code. A search for text also matches keys.",
        "Choose the action. Check the included runs, the skipped runs and the total amount in the preview.",
        "A mark states a fact about every run. Confirm it with the provider for all of them first.",
        "Start the batch, and read the outcomes on its page. You can stop and resume it: no run is handled twice.",
    ],
    book_page: "Operator actions",
};

pub(crate) const QUARANTINE: Runbook = Runbook {
    id: "quarantine",
    title: "No worker can continue a run",
    start: ("/health", "the health page"),
    steps: &[
        "If no worker has the run's saga version, start one that does. The run then continues.",
        "If its journal does not match the code, deploy code that can replay it. The engine tries again by itself.",
        "If the run keeps crashing its worker, fix the cause, and retry the run from its review.",
        "As a last resort, abandon the run. Its review lists the effects that you must then correct by hand.",
    ],
    book_page: "Decide a review",
};

pub(crate) const SCHEDULE: Runbook = Runbook {
    id: "schedule",
    title: "A schedule is held up",
    start: ("/schedules", "the list of schedules"),
    steps: &[
        "Open the schedule. Its status names the cause.",
        "If an open run holds it up, decide that run's review, or resume the run.",
        "If its saga is paused, resume the saga. If no worker has the saga, start one.",
    ],
    book_page: "Schedules and endless sagas",
};

pub(crate) const MESSAGE: Runbook = Runbook {
    id: "message",
    title: "A message is not delivered",
    start: ("/messages", "the list of messages"),
    steps: &[
        "Read the message's error. A relay keeps trying, unless the message is a dead letter.",
        "For a dead letter, fix the cause, and retry it. By default, later messages with its key wait until then.",
        "Skip it only if the receiver can handle those later messages without it.",
    ],
    book_page: "Transactions and the outbox",
};

pub(crate) const RESTORE: Runbook = Runbook {
    id: "restore",
    title: "The store has lost commits",
    start: ("/recovery", "the recovery's checklist"),
    steps: &[
        "After a restore, run `saga recovery start` before you start the workers.",
        "Trust each saga whose signals will be repeated unchanged, and whose `once` key is its \
         run key. Skip this if you have restored the same period before.",
        "Repeat the lost starts from your log, then the cancels that were accepted, and then the signals. Do not repeat a start unless the \
         store derives run IDs, which the checklist shows.",
        "Decide each review on its own page, with the services' records.",
        "Finish the recovery, and take a new backup. Reconcile when the statements arrive.",
    ],
    book_page: "After a restore",
};

const ALL: [&Runbook; 8] = [&OUTAGE, &STALLED_RUN, &REVIEW, &BATCH, &QUARANTINE, &SCHEDULE, &MESSAGE, &RESTORE];

impl Runbook {
    /// Returns the runbook for a review.
    pub(crate) fn of(review: &ReviewView) -> &'static Runbook {
        if review.review == QUARANTINE_REVIEW { &QUARANTINE } else { &REVIEW }
    }

    /// Renders the link to this runbook.
    pub(crate) fn link(&self, context: &RequestContext) -> Html {
        html! { a.runbook href={ (context.url("/runbooks")) "#" (self.id) } title=(self.title) { "Runbook" } }
    }
}

pub(crate) async fn show(context: RequestContext) -> Html {
    let content = html! {
        div.title { h1 { "Runbooks" } p { "The first steps for each kind of trouble." } }
        @for runbook in ALL {
            @let (path, name) = runbook.start;
            // A console that is mounted with `nest` is not served with a trailing slash.
            @let url = if path == "/" && !context.base_path.is_empty() { context.url("") } else { context.url(path) };
            section.sheet.runbook-steps id=(runbook.id) {
                h2 { (runbook.title) }
                ol { @for step in runbook.steps { li { (display::message(step)) } } }
                p.hint { "Start on " a href=(url) { (name) } ". The typed-sagas book has the details in " cite { (runbook.book_page) } "." }
            }
        }
    };
    layout::page(&context, "Runbooks", &content)
}
