//! What is wrong in the body of a saga, and what to write instead. No logic.

use proc_macro2::Ident;
use quote::ToTokens;

pub(crate) fn handle_used(handle: &str) -> String {
    format!(
        "`{handle}` is only the first argument of a step or a wait that is awaited right here: `step({handle}, ..).await`"
    )
}

pub(crate) fn handle_in_closure(handle: &str) -> String {
    format!(
        "a closure cannot use `{handle}`: the order of what it would await cannot be read; write a loop or a branch, or \
         `all!({handle}, item in items => {{ .. }})`"
    )
}

pub(crate) fn not_awaited(handle: &str) -> String {
    format!(
        "`{handle}` goes only to a step or a wait that is awaited right here: if this is one, write `.await` directly behind it; if not, call it without \
         `{handle}`"
    )
}

pub(crate) fn borrowed_again(handle: &str) -> String {
    format!("`{handle}` is a `&mut Saga` already: write `{handle}` without `&mut`")
}

pub(crate) fn question_mark_first(handle: &str) -> String {
    format!("`.await` comes before `?`: write `step({handle}, ..).await?`")
}

pub(crate) const AWAITED_BEHIND_A_CHOICE: &str = "write `.await` in each arm, directly behind the call";

pub(crate) fn awaited_inside(handle: &str) -> String {
    format!("await the step itself, with nothing around it: `step({handle}, ..).await`")
}

pub(crate) const EVIDENCE_RETURNED: &str = "a step answers with evidence, and a saga returns data: write `Ok(` before this, and `?.into_inner())` behind it; if this is a part, name it in `parts(..)`";

pub(crate) const INSTRUMENTED: &str =
    "this attribute has rewritten the body, which `#[saga]` has to read as you wrote it: put `#[saga(..)]` above it";

pub(crate) fn not_journaled(handle: &str) -> String {
    format!(
        "a saga may await only steps and waits, and each takes `{handle}` first: put work outside into a `#[step]` and await \
         `step({handle}, ..)`; put what awaits steps into a `#[saga]` and await `child({handle}, saga(..))`"
    )
}

pub(crate) fn chained_before_await(method: &Ident) -> String {
    format!(
        "`.{method}(..)` comes between a call and its `.await`: await the call first; limits are declared on the step"
    )
}

pub(crate) fn shared_signal(signal: &impl ToTokens) -> String {
    let signal = signal.to_token_stream();
    format!(
        "branches that go on side by side wait for `{signal}`, and each may take what was meant for another: let each choose by a field, \
         `signal::<{signal}>(..).matching(&value)`, which `#[signal(matching = field)]` names on `{signal}`; if any will do, say `.any()`"
    )
}

pub(crate) fn bound_inside(name: &Ident) -> String {
    format!(
        "`{name}` is bound inside the body, where the machine cannot see it: import or declare the step outside of the saga"
    )
}

pub(crate) fn hidden_by_a_variable(name: &Ident) -> String {
    format!(
        "`{name}` is a variable here, and a step is called by its own name: give the variable another name if it hides a step; to choose between \
         steps, write `if` or `match` with a call in each"
    )
}

pub(crate) fn imports_all(module: &Ident) -> String {
    format!(
        "what `{module}::*` brings is hidden from the machine, which looks for steps outside of the body: put this import above the saga"
    )
}

pub(crate) fn await_in_macro(path: &syn::Path, handle: &str) -> String {
    let name = path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default();
    let instead = match name.as_str() {
        "join" | "try_join" => {
            format!(
                "side by side is written `typed_sagas::join!({handle}, {{ .. }}, {{ .. }}).await`, each block a `Result`"
            )
        }
        "select" => format!(
            "the first of several is written `typed_sagas::first!({handle}, {{ .. }}, {{ .. }}).await`, each block a `Result`"
        ),
        _ => "await one step after the other, outside of a macro".to_owned(),
    };
    format!("what `{name}!` awaits cannot be read: {instead}")
}

pub(crate) fn branches_not_awaited(path: &syn::Path) -> String {
    let name = path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default();
    format!("`{name}!` is not awaited here, so its branches do not run: write `.await` directly behind it")
}

pub(crate) fn forbidden(path: &impl ToTokens, why: &Replayed) -> String {
    let name = path.to_token_stream().to_string().replace(' ', "");
    format!("`{name}` {}: {}", why.harm, why.instead)
}

/// What is wrong with something in a body, and what to write instead.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Replayed {
    harm: &'static str,
    instead: &'static str,
}

const fn answers(instead: &'static str) -> Replayed {
    Replayed { harm: "gives another answer when the body is replayed", instead }
}

const fn happens(instead: &'static str) -> Replayed {
    Replayed { harm: "happens once more whenever the body is replayed", instead }
}

pub(crate) static TIME: Replayed = answers("take the time from the journal, `now(cx).await`");
pub(crate) static CHANCE: Replayed = answers("draw from the journal, `new_uuid(cx).await`");
pub(crate) static SURROUNDINGS: Replayed =
    answers("read it before the saga starts and pass it as an input, or read it in a step");
pub(crate) static ORDER: Replayed =
    answers("its items come in another order each time, so take a `BTreeMap`, a `BTreeSet` or a `Vec`");
pub(crate) static PAUSE: Replayed = happens("let time pass by the journal, `sleep(cx, ..).await`");
pub(crate) static EXIT: Replayed = Replayed {
    harm: "ends the worker with all its runs, and does so again after a restart",
    instead: "return an error",
};
pub(crate) static WORK: Replayed = happens("work outside belongs in a step");
pub(crate) static LIMIT: Replayed =
    happens("say how long a step may take in its declaration, `timeout = \"..\"`, and a wait with `.within(..)`");

pub(crate) const ASYNC_BLOCK: &str =
    "an `async` block is not journaled: await the steps directly in the body, and put other work into a `#[step]`";
pub(crate) const CALLED_BY_VALUE: &str =
    "the awaited function must be named by a plain path, so that its contract can be read";
pub(crate) const SIGNAL_FIELD_SKIPPED: &str = "a message is written to the journal and read back, and this field is left out, so the saga never gets it: remove the attribute, or the field";
pub(crate) const SIGNAL_WITHOUT_TYPE: &str = "say which signal: write `signal::<YourSignal>(cx)`";
pub(crate) const CHILD_WITHOUT_SAGA: &str = "say which saga, and with what: write `child(cx, your_saga(..))`";
pub(crate) const CHILD_OF_ITSELF: &str =
    "a saga cannot be its own child, or its machine would have no end: write a loop, or a saga for each level";
pub(crate) const UNDO_OF_A_CHILD: &str = "a child is undone together with its parent: return an error here, or make what is to be undone a step of this saga";
pub(crate) const CONDITIONAL_STEP: &str =
    "`#[cfg]` on a step would give builds with different machines for the same journal: use a plain `if`";
pub(crate) const UNREADABLE: &str =
    "the flow of this expression cannot be read: write it with `if`, `match`, `loop` and `?`";

pub(crate) const ANSWER_DROPPED: &str = "the answer of this wait is dropped, so that a refusal and silence count as a yes: `match` it, or write `let _ =` \
     before it if any message will do";

pub(crate) fn left_behind(name: &str, handle: &Ident) -> String {
    format!(
        "on a path to here, no step takes over the effect of `{name}`, and it stays: write `undo({handle}, {name}).await?` on that path, before \
         anything irreversible, or return an error; if it is meant to stay, allow this warning with `#[allow(deprecated)]`"
    )
}

pub(crate) fn ends_with_the_turn(name: &str, step: &syn::Path, handle: &Ident) -> String {
    let step = ToTokens::to_token_stream(step).to_string().replace(' ', "");
    format!(
        "`{name}` ends with this turn of the loop, and its effect stays: call `{step}` before the loop, or write `undo({handle}, {name}).await?` here"
    )
}

pub(crate) fn left_without_a_name(step: &Ident, handle: &Ident) -> String {
    format!(
        "on a path to here, the effect of `{step}` stays, and no variable holds its evidence: name it where it is made or matched, as in `Ok(done)`, and \
         write `undo({handle}, done).await?`, or return an error; if it is meant to stay, allow this warning with `#[allow(deprecated)]`"
    )
}

pub(crate) const RETRIABLE_DROPPED: &str =
    "write `?` behind `.await`: the saga goes on when this is done, and a refusal goes to a person";

pub(crate) fn refusal_dropped(step: &Ident) -> String {
    format!(
        "the saga goes on as if `{step}` was done, also where it is refused: write `?` behind `.await`, or `let _ =` before it if that does not matter"
    )
}

pub(crate) fn yes_or_no_dropped(step: &Ident) -> String {
    format!(
        "the yes or no of `{step}` is dropped: look at it, `if *{step}(..).await? {{ .. }}`, or write `let _ =` before it"
    )
}

pub(crate) fn yes_or_no_of_a_child_dropped(saga: &Ident) -> String {
    format!(
        "the yes or no of `{saga}` is dropped: look at it, `if child(cx, {saga}(..)).await? {{ .. }}`, or write `let _ =` before it"
    )
}

pub(crate) fn yes_or_no_answered(step: &Ident) -> String {
    format!("`.is_ok()` tells that `{step}` answered, not what: write `*{step}(..).await?`")
}

pub(crate) const FILTERED: &str = "where `.filter(..)` drops the evidence, the effect stays: write `match`, with `undo(cx, ..).await?` where it is not wanted";
pub(crate) const SILENCE_PASSES: &str = "silence goes on here like any other answer: name the answer that the saga needs, and leave it for all others, \
     `let Some(..) = .. else { return .. };`";

pub(crate) fn hides_another(name: &Ident, handle: &Ident) -> String {
    format!(
        "this `{name}` ends with the block and its effect stays, while the saga goes on with the outer `{name}`: write `{name} = ..` without `let` and undo \
         the old one before, or `undo({handle}, {name}).await?` in the block"
    )
}

pub(crate) fn other_errors_pass(step: &Ident) -> String {
    format!(
        "where `{step}` fails in another way, as without an answer, the saga goes on as if it was done: take every `Err(..)` here, or `match` its result"
    )
}

pub(crate) fn some_left_behind(name: &str, handle: &Ident) -> String {
    format!(
        "on a path to here, no step takes over all the effects in `{name}`, and the others stay: write `undo({handle}, ..).await?` for each of them, \
         before anything irreversible, or return an error; if they are meant to stay, allow this warning with `#[allow(deprecated)]`"
    )
}

pub(crate) fn left_on_one_way(name: &str) -> String {
    format!(
        "where `{name}` is not handed on, its effect stays when its block ends: write `else {{ undo(cx, {name}).await?; }}`, or return an error"
    )
}

pub(crate) fn one_of_them(list: &str, method: &Ident) -> String {
    format!(
        "`.{method}(..)` drops others of `{list}`, and their effects stay: go through the list, keep what is wanted, and write `undo(cx, each).await?` for the rest"
    )
}

pub(crate) fn dropped_by_a_condition(name: &str) -> String {
    format!(
        "where a condition behind `{name}` in the same `if` does not hold, `{name}` is dropped and its effect stays: ask that condition inside of the \
         block, with `undo(cx, {name}).await?` where it does not hold"
    )
}

pub(crate) fn left_after_refusal(name: &str, step: &Ident) -> String {
    format!(
        "where `{step}` is refused, nothing takes `{name}` over, and the saga ends well and keeps its effect: return an error, which undoes it; or, to go another way, let \
         `{step}` take `&Done<..>`, and write `undo(cx, {name}).await?` first"
    )
}

pub(crate) fn left_beside_a_refusal(name: &str) -> String {
    format!(
        "where a branch is refused, what the others did stays, here `{name}`, as the saga ends well: return the error, which undoes it"
    )
}

pub(crate) fn stands_on(step: &Ident, undone: &syn::Expr, handle: &Ident) -> String {
    let undone = ToTokens::to_token_stream(undone);
    format!(
        "`{step}` was done with `{undone}` and stays when that is undone: keep what `{step}` gives, and write `undo({handle}, ..).await?` with it \
         before this"
    )
}

pub(crate) const NO_PASSES: &str = "this answer goes on behind the `match` like a yes: `return` here, or do the rest only in the arm of the answer that the \
     saga needs";

pub(crate) fn data_of_what_is_undone(step: &Ident) -> String {
    format!(
        "this came from a step that is undone on a path to here, and `{step}` goes on with it: take what the new step gives"
    )
}

pub(crate) const OUTLASTS_THE_DEADLINE: &str = "this wait is as long as the saga may last or longer, so its silence ends the saga and what follows \
     never happens: wait shorter, or give the saga a later `deadline`";

pub(crate) const ATTEMPT_OUTLASTS_THE_DEADLINE: &str = "one attempt of this step may take as long as the whole saga, whose `deadline` ends it first: give the step a shorter \
     `timeout`, or the saga a later `deadline`";
pub(crate) const NEVER_FAILS: &str = "this step is `retriable`, so the saga never gets this error: where the step is refused, a person decides; if the saga shall go on by \
     itself, remove `retriable` from the step, as `retry(..)` repeats it anyway";
pub(crate) const ASKS_AT_ONCE: &str = "this loop asks again at once, until the journal of the run is full: let time pass in it, `sleep(cx, seconds(30)).await`";

pub(crate) const LAST_TURN_SAID_NO: &str = "after the last turn this may still have said no, and the saga goes on behind the loop: `return` an error there unless it said yes";
pub(crate) const LAST_TURN_WAS_SILENT: &str = "after the last turn nobody may have answered, and the saga goes on behind the loop: `return` an error there unless somebody said yes";
pub(crate) const ONLY_COUNTED: &str = "silence is counted like an answer: count those that you need, `.iter().filter(|answer| matches!(answer, Some(..))).count()`";
pub(crate) const ANSWER_ONLY_LOGGED: &str =
    "this answer is only written to a log, so that a refusal and silence count as a yes: `match` it";

pub(crate) fn called_again(step: &Ident) -> String {
    format!(
        "`{step}` was done with the same inputs before, and nothing uses this second one: remove it, or write `let _ =` before it if both are meant"
    )
}

pub(crate) fn last_child_refused(saga: &Ident) -> String {
    format!(
        "where the last turn is refused too, the saga goes on behind the loop as if `{saga}` was done: return an error there"
    )
}

pub(crate) fn done_again(step: &Ident) -> String {
    format!("each turn does `{step}` again, also after it was done: `break` where it is `Ok`")
}

pub(crate) fn sent_again(step: &Ident) -> String {
    format!(
        "where `{step}` fails, its effect may be there all the same, and this sends it again: go on without it, or declare it `idempotent(key)` with `retry(..)`"
    )
}

pub(crate) fn all_done_again(step: &Ident) -> String {
    format!(
        "where one branch is refused, what the others did stays, and this calls `{step}` for all of them again: try again inside of the branch, or return \
         the error, which undoes them"
    )
}

pub(crate) fn last_turn_refused(step: &Ident) -> String {
    format!(
        "where the last turn is refused too, the saga goes on behind the loop as if `{step}` was done: write `{step}(..).await?` without a loop and \
         `retry(times = .., base = \"..\")` in its declaration, or return an error behind the loop"
    )
}

pub(crate) fn runs_both(method: &Ident) -> String {
    format!(
        "both steps run, whatever `.{method}(..)` gives: write `match`, with the second step where the first was refused"
    )
}

pub(crate) fn evidence_dropped(name: &Ident, handle: &Ident) -> String {
    format!("this drops the evidence, and the effect of `{name}` stays: write `undo({handle}, {name}).await?`")
}

pub(crate) fn evidence_sorted_out(list: &str, method: &Ident, handle: &Ident) -> String {
    format!(
        "`.{method}(..)` drops evidence, and the effects that it sorts out of `{list}` stay: go through the list, and keep each or write \
         `undo({handle}, each).await?`"
    )
}

pub(crate) fn evidence_replaced(holder: &syn::Expr, method: &Ident, handle: &Ident) -> String {
    let holder = ToTokens::to_token_stream(holder);
    format!(
        "this drops the evidence that `{holder}` held, and its effect stays: write `if let Some(old) = {holder}.{method}(..) {{ undo({handle}, old).await?; }}`"
    )
}

pub(crate) fn dropped_for_another(method: &Ident, handle: &Ident) -> String {
    format!(
        "where the step succeeds, `.{method}(..)` drops the evidence in it, and that effect stays: write `match`, with `undo({handle}, ..).await?` in the arm of `Ok`"
    )
}

pub(crate) fn evidence_cleared(list: &str, handle: &Ident) -> String {
    format!(
        "this drops the evidence, and the effects in `{list}` stay: write `for each in {list}.drain(..) {{ undo({handle}, each).await?; }}`"
    )
}

pub(crate) fn bound_over(name: &Ident, handle: &Ident) -> String {
    format!(
        "the effect that `{name}` stood for stays when it gets another one: write `undo({handle}, ..).await?` with the old one before, or keep both; \
         in a loop that needs only one, `break` behind it"
    )
}

pub(crate) const AGAIN_IN_A_BRANCH: &str =
    "a turn cannot end while other branches go on: let the branch give a value, and call `again` behind the branches";
pub(crate) const KEEPS_WITHOUT_AGAIN: &str =
    "`keeps` names the effects that stay when the next turn begins, and this saga never calls `again`: remove it";

pub(crate) const DETACHED_WITHOUT_SAGA: &str =
    "say which saga, and with what: write `start_detached(cx, your_saga(..))`";
pub(crate) const AFTER_UNDO_ITSELF: &str =
    "a saga cannot follow its own undo, or it could begin anew without an end: name another saga";
pub(crate) const PART_FORM: &str = "a part is an `async fn` without type parameters that returns a `Result`: write `async fn name(cx: &mut Saga, ..) -> Result<Output, Error>`";

pub(crate) fn part_not_called(part: &syn::Path) -> String {
    format!(
        "this body never awaits `{}(..)`: write the path here as the call has it, or remove it",
        part.to_token_stream().to_string().replace(' ', "")
    )
}

pub(crate) fn evidence_in_a_race(name: &Ident) -> String {
    format!(
        "this branch may lose, and then nobody would have `{name}` any more: lend it, `&{name}`, and take it over behind the branches"
    )
}

pub(crate) fn written_in_a_race(name: &Ident) -> String {
    format!(
        "if this branch loses, its steps are undone, and what it wrote to `{name}` would stay: let the branch give the value, `Ok(..)`"
    )
}

pub(crate) const STATE_WITHOUT_TYPE: &str = "say which type the saga shows: write `show_state::<YourState>(cx, ..)`";
pub(crate) const STATE_IN_A_PART: &str =
    "each saga shows a type of its own, so a part cannot: show the state in the saga, before or behind the part";
pub(crate) const REPLY_DROPPED: &str = "somebody waits for the answer to this request: bind it as `(request, reply)`, and call `answer_request(cx, reply, ..).await`";
pub(crate) const REQUEST_AS_A_SIGNAL: &str = "this body answers that type elsewhere, and this wait would take a request and leave it unanswered: use `request` here too";

pub(crate) fn second_state(first: &impl ToTokens) -> String {
    format!(
        "this saga shows `{}` already, and a saga shows one type: make both variants of an enum",
        first.to_token_stream()
    )
}

pub(crate) fn left_unanswered(reply: &Ident) -> String {
    format!(
        "this leaves before the request is answered: call `answer_request(cx, {reply}, ..).await` first; an answer may be a `Result`"
    )
}

pub(crate) fn reply_in_a_race(reply: &Ident) -> String {
    format!(
        "the branch that has `{reply}` may lose, and the request would get no answer: let the branches give the answer, and call `answer_request` behind them"
    )
}

pub(crate) const RETURN_IN_A_RACE: &str = "this `return` ends the branch and not the saga: let the branch give a value that says what happened, without `return`, and `match` on it behind `first!`";

pub(crate) fn not_answered(reply: &Ident) -> String {
    format!(
        "on some path the request is not answered, and somebody waits for that: call `answer_request(cx, {reply}, ..).await` on each"
    )
}
