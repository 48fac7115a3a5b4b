//! Errors in the body of a saga.

use super::written;
use proc_macro2::Ident;
use quote::ToTokens;

fn last_name(path: &syn::Path) -> String {
    path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default()
}

// ---- calls

pub(crate) const AWAIT_AFTER_IF_OR_MATCH: &str =
    "a call must be awaited where it is made\nhelp: move `.await` into each arm";
pub(crate) const EVIDENCE_RETURNED: &str = "a step returns evidence, and a saga returns data\nhelp: write `Ok(step(cx, ..).await?.into_inner())`; if this is a part, name it in `parts(..)`";
pub(crate) const INSTRUMENTED: &str =
    "another attribute has rewritten this body, and `#[saga]` needs it as you wrote it\nhelp: put `#[saga(..)]` first";
pub(crate) const ASYNC_BLOCK: &str =
    "an `async` block is not journaled\nhelp: await steps directly in the body, and put other work into a `#[step]`";
pub(crate) const DUPLICATE_AS_SUCCESS: &str = "this test takes a duplicate for a success\n\
     note: with `.or_duplicate()`, the outer `Result` is also `Ok` if another run has made the effect\n\
     help: test the inner one: write `.await?.is_ok()`, or match on `Ok(Ok(_))` and `Ok(Err(_))`";
pub(crate) const CALLED_BY_VALUE: &str =
    "the awaited function must be named by a plain path\nnote: the compiler reads its contract from that path";
pub(crate) const SIGNAL_WITHOUT_TYPE: &str =
    "the type of the signal is required\nhelp: write `signal::<YourSignal>(cx)`";
pub(crate) const CHILD_WITHOUT_SAGA: &str = "the saga must be called in place\nhelp: write `child(cx, your_saga(..))`";
pub(crate) const DETACHED_WITHOUT_SAGA: &str =
    "the saga must be called in place\nhelp: write `start_detached(cx, your_saga(..))`";
pub(crate) const CHILD_OF_ITSELF: &str = "a saga cannot be its own child\nnote: its definition would be infinite\nhelp: loop over a list of the remaining work instead";
pub(crate) const UNDO_OF_A_CHILD: &str = "a child has no evidence to undo\nhelp: to undo it when later calls fail, put the child and those calls into `undo_on_error!`";
pub(crate) const CONDITIONAL_STEP: &str =
    "with `#[cfg]` on a step, two builds would have different definitions for one journal\nhelp: use a plain `if`";
pub(crate) const UNREADABLE: &str =
    "the control flow of this expression cannot be checked\nhelp: write it with `if`, `match`, `loop` and `?`";

pub(crate) fn handle_used(handle: &str) -> String {
    format!(
        "`{handle}` can only be the first argument of a call that is awaited in place\nhelp: `step({handle}, ..).await`"
    )
}

pub(crate) fn handle_in_closure(handle: &str) -> String {
    format!(
        "a closure cannot use `{handle}`\nnote: the order of its calls cannot be checked\nhelp: use a loop, or \
         `all!({handle}, item in items => {{ .. }})`"
    )
}

pub(crate) fn not_awaited(handle: &str) -> String {
    format!("a call that takes `{handle}` must be awaited in place\nhelp: add `.await` directly after it")
}

pub(crate) fn borrowed_again(handle: &str) -> String {
    format!("`{handle}` is already a `&mut Saga`\nhelp: write `{handle}` without `&mut`")
}

pub(crate) fn try_before_await(handle: &str) -> String {
    format!("`.await` comes before `?`\nhelp: write `step({handle}, ..).await?`")
}

pub(crate) fn awaited_inside(handle: &str) -> String {
    format!("a step cannot be wrapped in another future\nhelp: write `step({handle}, ..).await`")
}

pub(crate) fn not_journaled(handle: &str) -> String {
    format!(
        "a saga can only await calls that take `{handle}` first\nhelp: move this into a `#[step]`, and await `step({handle}, ..)`"
    )
}

pub(crate) fn chained_before_await(method: &Ident) -> String {
    format!("`.{method}(..)` cannot come between a call and its `.await`\nhelp: await the call first")
}

pub(crate) fn bound_inside(name: &Ident) -> String {
    format!(
        "`{name}` is declared or imported inside the body, where its contract cannot be read\nhelp: move the declaration or import out of the saga"
    )
}

pub(crate) fn calls_a_parameter(name: &Ident) -> String {
    format!(
        "`{name}` is a parameter, so the steps that it calls are unknown\nnote: a saga's definition lists all of its \
         calls\nhelp: split the part in two, return the evidence from the first, and let the caller do its work between \
         them\nhelp: if you meant the step `{name}`, rename the parameter"
    )
}

pub(crate) fn hidden_by_a_variable(name: &Ident) -> String {
    format!(
        "`{name}` is a variable here, and a step must be called by its own name\nhelp: rename the variable, or choose between \
         steps with `if` or `match`"
    )
}

pub(crate) fn imports_all(module: &Ident) -> String {
    format!(
        "`{module}::*` could shadow a step, and steps are resolved outside the body\nhelp: move this import out of the saga"
    )
}

pub(crate) fn await_in_macro(path: &syn::Path, handle: &str) -> String {
    let name = last_name(path);
    let instead = match name.as_str() {
        "join" | "try_join" => {
            format!("use `typed_sagas::join!({handle}, {{ .. }}, {{ .. }}).await`, with a `Result` in each block")
        }
        "select" => {
            format!("use `typed_sagas::first!({handle}, {{ .. }}, {{ .. }}).await`, with a `Result` in each block")
        }
        _ => "await it into a variable before the macro".to_owned(),
    };
    format!("an `.await` inside `{name}!` cannot be checked\nhelp: {instead}")
}

// ---- replay

pub(crate) fn forbidden(path: &impl ToTokens, problem: &Replayed) -> String {
    let name = written(path);
    format!("`{name}` {}\nhelp: {}", problem.harm, problem.instead)
}

/// The problem that an API causes on replay, and its replacement.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Replayed {
    harm: &'static str,
    instead: &'static str,
}

const fn varies(instead: &'static str) -> Replayed {
    Replayed { harm: "returns a different value when the body is replayed", instead }
}

const fn repeats(instead: &'static str) -> Replayed {
    Replayed { harm: "runs again whenever the body is replayed", instead }
}

pub(crate) static TIME: Replayed = varies("use the journaled `now(cx).await`");
pub(crate) static RANDOM: Replayed = varies("use the journaled `new_uuid(cx).await`");
pub(crate) static ENVIRONMENT: Replayed = varies("pass the value as an input of the saga, or read it in a step");
pub(crate) static ORDER: Replayed = Replayed {
    harm: "iterates in a different order when the body is replayed",
    instead: "use a `BTreeMap`, a `BTreeSet` or a `Vec`",
};
pub(crate) static PAUSE: Replayed = repeats("use the journaled `sleep(cx, ..).await`");
pub(crate) static EXIT: Replayed = Replayed {
    harm: "ends the worker with all its runs, and does so again after a restart",
    instead: "return an error",
};
pub(crate) static WORK: Replayed = repeats("move it into a step");
pub(crate) static LIMIT: Replayed = repeats(
    "declare `timeout = \"..\"` on a step, add `.within(..)` to a wait, or put a child and a `sleep` into `first!`",
);

// ---- branches

pub(crate) const TURN_ENDS_IN_A_BRANCH: &str = "a turn cannot end inside a branch or block\nhelp: return a value from the branch or block, and call `continue_as_new` afterwards";
pub(crate) const RETURN_IN_A_RACE: &str = "this `return` ends the branch, not the saga\nhelp: end the branch with a value that says what happened, and `match` on it after `first!`";

/// Returns the message that shows the correct syntax of a branching macro.
pub(crate) fn branches(path: &syn::Path, handle: &str) -> String {
    let form = match last_name(path).as_str() {
        "all" => format!(
            "`all!({handle}, item in items => {{ .. }})`; `, at most 4` (1 or more) and `, fail fast` may follow the items"
        ),
        "first" => format!(
            "`first!({handle}, {{ .. }}, {{ .. }})` with two to eight blocks, or `first!({handle}, item in items => {{ .. }})`"
        ),
        "join" => format!("`join!({handle}, {{ .. }}, {{ .. }})` with two to eight blocks"),
        _ => format!("`undo_on_error!({handle}, {{ .. }})` with one block"),
    };
    format!("the arguments of this macro have the wrong form\nnote: each block ends in a `Result`\nhelp: write {form}")
}

pub(crate) fn branches_not_awaited(path: &syn::Path) -> String {
    format!("`{}!` does nothing unless it is awaited\nhelp: add `.await` directly after it", last_name(path))
}

pub(crate) fn evidence_moved_into_a_race(name: &Ident) -> String {
    format!("if this branch loses, `{name}` is lost with it\nhelp: pass `&{name}`, and consume it after the race")
}

pub(crate) fn written_in_a_branch(name: &Ident, is_race: bool) -> String {
    let (what, when) = if is_race { ("branch", "loses") } else { ("block", "fails") };
    format!(
        "if this {what} {when}, its steps are undone, but its change of `{name}` stays\nhelp: return the value from the {what}, in `Ok(..)`"
    )
}

pub(crate) fn shared_by_branches(name: &Ident) -> String {
    format!(
        "concurrent branches cannot all change `{name}`\nhelp: return a value from each branch, in `Ok(..)`, and combine the \
         values afterwards; to show progress meanwhile, make each branch a child that calls `publish_state`"
    )
}

// ---- turns and parts

pub(crate) const AFTER_UNDO_ITSELF: &str =
    "a saga cannot be its own `after_undo`\nnote: it could restart forever\nhelp: name another saga";
pub(crate) const GENERIC_CALL: &str = "the steps and signals of a part cannot depend on a type parameter\nnote: they are checked once, for all types\nhelp: name the step or the signal, or declare one part for each with `macro_rules!`";
pub(crate) const GENERIC_BRANCH_ERROR: &str = "the error of a part with branches or `undo_on_error!` cannot depend on a type parameter\nhelp: write `Result<T, YourError>` with a concrete error, which the caller's `?` converts";
pub(crate) const PART_FORM: &str = "a part is an `async fn` that returns a `Result`\nhelp: write `async fn name(cx: &mut Saga, ..) -> Result<Output, Error>`";

pub(crate) fn part_not_called(part: &syn::Path) -> String {
    let part = written(part);
    format!(
        "this body never awaits `{part}(..)`\nhelp: write the same path here as in the call, or remove it from `parts(..)`"
    )
}

// ---- states and requests

pub(crate) const STATE_WITHOUT_TYPE: &str =
    "the type of the state is required\nhelp: write `publish_state::<YourState>(cx, ..)`";
pub(crate) const STATE_IN_A_PART: &str = "each saga has its own type of state, so a part cannot show one\nhelp: call `publish_state` in the saga, before or after the part";
pub(crate) const REPLY_DROPPED: &str = "a caller waits for the answer to this request\nhelp: bind it as `(request, reply)`, and call `answer_request(cx, reply, ..).await`";
pub(crate) const REQUEST_AS_A_SIGNAL: &str = "this wait would consume a request without answering it\nnote: this body receives the same type as a request elsewhere\nhelp: use `request` here too";

pub(crate) fn second_state(first: &impl ToTokens) -> String {
    let first = first.to_token_stream();
    format!(
        "this saga already shows `{first}`, and a saga has one type of state\nhelp: use an enum with a variant for each state"
    )
}

pub(crate) fn left_unanswered(reply: &Ident) -> String {
    format!(
        "this exits before the request is answered\nhelp: call `answer_request(cx, {reply}, ..).await` first; an answer can be a `Result`"
    )
}

pub(crate) fn reply_in_a_race(reply: &Ident) -> String {
    format!(
        "the branch that has `{reply}` may lose, and the request would get no answer\nhelp: call `answer_request` after the race"
    )
}

pub(crate) fn not_answered(reply: &Ident) -> String {
    format!(
        "the request is not answered on every path\nhelp: call `answer_request(cx, {reply}, ..).await` on each path"
    )
}
