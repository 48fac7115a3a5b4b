//! The table of operations, and their handlers.

mod breakers;
mod causes;
mod perform;
mod reviews;
mod run_actions;
mod runs;

use crate::operation::Operation;

/// Returns all operations. The router and the OpenAPI document are both built from this table.
pub(crate) fn operations() -> Vec<Operation> {
    vec![
        Operation::get(("/v1/me", "get_caller", "Describes the caller"), runs::caller),
        Operation::get(("/v1/sagas", "list_sagas", "Lists the registered sagas"), runs::sagas),
        Operation::post(
            ("/v1/sagas/{saga}/runs", "start", "Starts a run of the saga's current version"),
            run_actions::start,
        ),
        Operation::post(
            ("/v1/sagas/{saga}/versions/{version}/runs", "start", "Starts a run of this version"),
            run_actions::start,
        ),
        Operation::get(("/v1/runs", "list_runs", "Lists runs, newest first"), runs::list),
        Operation::get(("/v1/causes", "list_causes", "Groups the failing runs by step and error code"), causes::list),
        Operation::get(("/v1/breakers", "list_breakers", "Lists the circuit breakers"), breakers::list),
        Operation::get(("/v1/search", "search_runs", "Searches open and ended runs"), runs::search),
        Operation::get(("/v1/runs/{run}", "get_run", "Describes a run and its steps"), runs::show),
        Operation::get(("/v1/runs/{run}/outcome", "get_outcome", "Waits for a run to end"), runs::outcome),
        Operation::post(
            ("/v1/runs/{run}/cancel", "cancel_run", "Cancels a run, which then undoes its effects"),
            run_actions::cancel,
        ),
        Operation::post(
            ("/v1/runs/{run}/retry", "retry_run", "Ends the backoffs of a run and its children"),
            run_actions::retry,
        ),
        Operation::post(
            (
                "/v1/runs/{run}/take-over",
                "take_over_run",
                "Stops a retrying run and opens a review. The run is stopped only if the result is `carried_out`",
            ),
            run_actions::take_over,
        ),
        Operation::post(
            ("/v1/runs/{run}/restart", "restart_run", "Restarts a failed run with its stored input, once"),
            run_actions::restart,
        ),
        Operation::post(("/v1/runs/{run}/signals/{signal}", "send", "Sends a signal"), run_actions::signal),
        Operation::post(
            ("/v1/runs/{run}/requests/{signal}", "ask", "Sends a request, and waits for the run's answer"),
            run_actions::ask,
        ),
        Operation::get(
            ("/v1/runs/{run}/replies/{request}", "get_reply", "Waits for the answer to a request"),
            run_actions::reply,
        ),
        Operation::get(("/v1/reviews", "list_reviews", "Lists reviews, oldest first"), reviews::list),
        Operation::get(("/v1/runs/{run}/reviews/{review}", "get_review", "Describes a review"), reviews::show),
        Operation::post(
            ("/v1/runs/{run}/answers/{signal}", "answer", "Answers the review that asks for this signal"),
            reviews::answer,
        ),
        Operation::post(
            ("/v1/runs/{run}/reviews/{review}/decisions/{decision}", "decide_review", "Decides a review"),
            reviews::decide,
        ),
        Operation::post(
            (
                "/v1/runs/{run}/reviews/{review}/decisions/mark_applied",
                "mark_applied",
                "Decides that the effect exists",
            ),
            reviews::mark_applied,
        ),
        Operation::post(
            (
                "/v1/runs/{run}/reviews/{review}/decisions/escalate",
                "escalate_review",
                "Passes a review to another owner",
            ),
            reviews::escalate,
        ),
        Operation::post(
            ("/v1/runs/{run}/reviews/{review}/approval", "approve_proposal", "Approves another person's proposal"),
            reviews::approve,
        ),
        Operation::post(
            ("/v1/runs/{run}/reviews/{review}/withdrawal", "withdraw_proposal", "Withdraws or rejects a proposal"),
            reviews::withdraw,
        ),
    ]
}
