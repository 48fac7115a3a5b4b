//! The wording of a recovery from lost commits.

use crate::RecoveryView;
use saga_model::exchange::Code;
use saga_model::recovery::Concern;

/// The consequences of starting a recovery.
pub const START_RECOVERY: &str = "Each open run then looks up, repeats or reviews what it may have done since. Until you \
    finish the recovery, timeouts of those runs and all `once` steps open reviews. This cannot be taken back.";

/// The statement that a person makes by trusting a saga.
pub const TRUST_CLAIMS: &str = "You confirm that the lost signals of this saga are repeated unchanged, that none of its \
    calls repeats a `once` key that another call used in the lost period, and that you have not restored that period \
    before. Otherwise an effect can be doubled or left behind. Open reviews stay open. This cannot be taken back.";

/// The statement that a person makes by finishing a recovery.
pub const FINISH_RECOVERY: &str = "You confirm that every signal, answer and cancel of the lost period was sent again, that \
    every lost start was repeated or settled by hand, and that the unguarded runs were compared with the services.";

/// The consequences of finishing a recovery.
pub const AFTER_THE_FINISH: &str = "From then on, a missing signal counts as never sent, so a timeout can undo its run \
    without a review. A `once` step is sent if the store has no claim for it, and a lost start that is repeated gets new \
    keys. Open reviews stay open.";

/// Returns the problem of an error code, as a phrase that follows "the run", if the code is one of a recovery.
pub fn concern(code: &str) -> Option<&'static str> {
    let code = Code::named(code)?;
    let is_about_a_loss = Concern::ALL.into_iter().any(|concern| concern.code() == code);
    if is_about_a_loss { Some(code.problem()) } else { None }
}

/// Returns the command with the flag that selects the recovery's shard.
pub fn recovery_command(recovery: &RecoveryView) -> String {
    recovery.shard.as_ref().map_or_else(|| "saga".to_owned(), |name| format!("saga --shard={}", shell_word(name)))
}

fn shell_word(text: &str) -> String {
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

/// Returns the operator's remaining tasks, in order.
pub fn recovery_steps(recovery: &RecoveryView) -> Vec<String> {
    let mut steps = Vec::new();
    let saga = recovery_command(recovery);
    let is_open = recovery.finished.is_none();
    if is_open {
        if recovery.trusted_sagas.is_empty() {
            steps.push(format!(
                "Spare a saga's runs their reviews, if its signals will be repeated as they were and its run key is its \
                 `once` key: `{saga} recovery trust SAGA --reason TEXT`."
            ));
        }
        steps.push(
            "Repeat the starts of the lost period, then its accepted cancels, and then its signals and answers."
                .to_owned(),
        );
    }
    if !recovery.reviews.is_empty() {
        steps.push("Compare the runs in review with the services' records, and decide them.".to_owned());
    }
    if is_open {
        // `{from:.10}` below keeps only the date of a timestamp.
        let [from, to] = [recovery.since, recovery.until].map(|time| time.to_string());
        steps.push(format!(
            "If a start cannot be repeated, or has no derived ID, find its effects with each service's statement: `saga reconcile FILE --step STEP \
             --from {from:.10} --to {to:.10}`. Before you complete or undo an effect of no run by hand, check that no \
             open run or schedule is still going to repeat it."
        ));
        steps.push(format!(
            "List the runs that may have acted before their workers knew of the loss: `{saga} recovery unguarded`. \
             They may have no review, so compare them with the services' records."
        ));
        steps.extend(backfill_steps(recovery));
        steps.push(format!("Confirm all this with `{saga} recovery finish --reason TEXT`."));
    }
    steps
}

/// Returns a task for each schedule that may now skip times which it had run.
pub fn backfill_steps(recovery: &RecoveryView) -> Vec<String> {
    let saga = recovery_command(recovery);
    let mut steps = Vec::new();
    for times in &recovery.skippable_times {
        let (first, last) = (times.first, times.last);
        steps.push(format!(
            "A schedule may now skip times from {first} to {last} that it had run. Recover each such run under its \
             original keys: `{saga} schedule backfill --from TIME --to TIME --reason TEXT -- {}`. Leave out a time \
             that was backfilled in the lost period: its run had other keys, so its effects would be doubled.",
            shell_word(&times.schedule)
        ));
    }
    steps
}
