//! The texts of all errors and warnings. An error has a short headline, and then `note:` and `help:` lines.

mod bodies;
mod intent;
mod people;
mod states;
mod warnings;

pub(crate) use bodies::*;
pub(crate) use intent::*;
pub(crate) use people::*;
pub(crate) use states::*;
pub(crate) use warnings::*;

use crate::lint::Lint;
use crate::table::{self, Place, Property, Takes};
use proc_macro2::Ident;

/// Prints a path or a type without the spaces between its tokens.
pub(crate) fn written(tokens: &impl quote::ToTokens) -> String {
    tokens.to_token_stream().to_string().replace(' ', "")
}

// ---- main

pub(crate) const MAIN_FORM: &str = "`main` takes an `async fn` without parameters\nhelp: write `async fn main()`";

pub(crate) const MAIN_ARGUMENTS: &str =
    "`main` takes no arguments\nhelp: to configure the runtime, use `#[tokio::main(..)]`";

// ---- properties

pub(crate) fn not_a_property(place: Place) -> String {
    format!("`{}` takes properties by name\nhelp: expected {}", place.words(), list(place))
}

pub(crate) fn unknown_property(place: Place, name: &str) -> String {
    if place == Place::Saga && name == "timeout" {
        return "a saga has no `timeout`\nhelp: write `deadline = \"7d\"` for the whole run, or `timeout` on a step for each attempt".to_owned();
    }
    let elsewhere = table::PROPERTIES
        .iter()
        .find(|property| property.spellings().any(|known| known == name) && property.place != place);
    let hint = match (table::meant(place, name), elsewhere) {
        (Some(known), _) => format!("did you mean `{known}`?"),
        (_, Some(property)) => format!("it belongs in `{}`", property.place.words()),
        _ => format!("expected {}", list(place)),
    };
    format!("`{}` has no property `{name}`\nhelp: {hint}", place.words())
}

fn list(place: Place) -> String {
    let names: Vec<String> = table::names(place).map(|name| format!("`{name}`")).collect();
    if names.len() > 1 { format!("one of {}", names.join(", ")) } else { names.concat() }
}

pub(crate) fn wrong_form(property: &Property) -> String {
    match property.takes {
        Takes::Nothing => format!("`{0}` takes no value\nhelp: write just `{0}`", property.name),
        Takes::Names if property.name == "allow" => {
            format!("`allow` takes the names of warnings\nhelp: write `{}`", property.example)
        }
        Takes::Names => {
            format!("`{}` takes the names of whole inputs\nhelp: write `{}`", property.name, property.example)
        }
        Takes::Path | Takes::Function if property.name != "crate" => {
            let what = match property.name {
                "limit" => "a constant of type `Limit`",
                "breaker" => "a constant of type `Breaker`",
                "wraps" => "a step",
                "continues" => "the earlier version's function",
                _ => "a function",
            };
            format!("`{}` is the path of {what}\nhelp: write `{}`", property.name, property.example)
        }
        Takes::Named(_) => format!(
            "`{0}` names one value\nhelp: write `{1}`, or `{0}(account = (bank, number))` for several",
            property.name, property.example
        ),
        Takes::Amount => format!(
            "`{}` is a whole number of the currency's smallest unit, such as cents\nhelp: write `{}`",
            property.name, property.example
        ),
        _ => format!("`{}` is written `{}`", property.name, property.example),
    }
}

pub(crate) fn unknown_lint(name: &Ident) -> String {
    let nearest =
        Lint::ALL.iter().map(|lint| lint.name()).min_by_key(|known| table::distance(&name.to_string(), known));
    format!(
        "there is no warning `{name}`\nhelp: each warning shows its name in its first line; did you mean `{}`?",
        nearest.unwrap_or_default()
    )
}

pub(crate) fn one_attribute(name: &str) -> String {
    format!("a function takes only one `#[{name}(..)]`\nhelp: merge the properties into one attribute")
}

pub(crate) fn duplicate(name: &Ident, earlier: &Ident, property: &str) -> String {
    if name != earlier {
        return format!("`{earlier}` and `{name}` are the same property\nhelp: keep only `{property}`");
    }
    format!("`{name}` is given twice\nhelp: remove one")
}

pub(crate) fn empty_text(name: &str) -> String {
    format!("`{name}` is empty\nhelp: name the responsible person or team")
}

pub(crate) fn no_name(name: &str, longest: usize) -> String {
    let help = if name == "name" { "write a name such as `payments.reserve`" } else { "name a person or a team" };
    format!("`{name}` has at most {longest} bytes and no control characters\nhelp: {help}")
}

pub(crate) fn not_positive(name: &str) -> String {
    format!("`{name}` is a whole number from 1 to {}", u32::MAX)
}

pub(crate) fn bad_factor() -> String {
    "`factor` is a number from 1 to 1000\nnote: delays must not shrink".to_owned()
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum WrongDuration {
    Malformed,
    TooLong,
    Zero,
}

pub(crate) fn duration(text: &str, wrong: &WrongDuration) -> String {
    match wrong {
        WrongDuration::Malformed => format!(
            "\"{text}\" is not a duration\nhelp: write a whole number and a unit, like \"200ms\", \"5s\", \"2m\", \"12h\" or \"7d\""
        ),
        WrongDuration::TooLong => format!("\"{text}\" is too long\nhelp: the longest duration is \"36500d\""),
        WrongDuration::Zero => format!("\"{text}\" is zero\nhelp: the shortest duration is \"1us\""),
    }
}

pub(crate) fn duration_range(name: &str, shortest: &str) -> String {
    format!("`{name}` is a duration from {shortest} to 36500d")
}

pub(crate) const CAP_BELOW_BASE: &str =
    "`max_interval` is shorter than `initial_interval`\nnote: the maximum delay must be at least the initial delay";
pub(crate) const HEARTBEAT_NOT_BELOW_TIMEOUT: &str = "`heartbeat` is not shorter than `timeout` (30s by default), so it has no effect\nhelp: set `timeout` to the longest time that a healthy attempt takes";
pub(crate) const WITHIN_SHORTER_THAN_TIMEOUT: &str = "`total_timeout` (for all attempts together) is shorter than `timeout` (for one attempt)\nhelp: raise `total_timeout` or lower `timeout`";
pub(crate) const WITHIN_SHORTER_THAN_DEFAULT_TIMEOUT: &str = "`total_timeout` (for all attempts together) is shorter than the default timeout of one attempt (30s)\nhelp: also write a shorter `timeout = \"..\"`";

pub(crate) fn name_too_long(longest: usize) -> String {
    format!("this name is stored in the journal, where names have at most {longest} bytes\nhelp: choose a shorter one")
}

pub(crate) const INPUT_NAME_FORM: &str = "an input has one name in the journal, which is an identifier in quotes\nhelp: write `#[name = \"cents\"] amount: u64`";

pub(crate) fn inputs_of_one_name(name: &str) -> String {
    format!("another input is also called `{name}` in the journal\nhelp: give one of them another `#[name = \"..\"]`")
}

pub(crate) fn too_many_inputs(most: usize) -> String {
    format!("at most {most} inputs are allowed\nhelp: group related inputs in a struct")
}

// ---- steps

pub(crate) const NOT_A_FUNCTION: &str = "this attribute belongs on an `async fn`";
pub(crate) const IN_AN_IMPL: &str =
    "this attribute declares a type, which an `impl` block cannot contain\nhelp: write a free function";
pub(crate) const STEP_NOT_ASYNC: &str = "a step is an `async fn`\nhelp: write `async fn`";
pub(crate) const STEP_GENERIC: &str = "a step has one name, one environment and one serialized format, so it cannot be generic\nhelp: for any provider, take `cx: &StepCx<Arc<dyn Provider>>`, and return boxed futures from its methods\nhelp: for any payload, take a `serde_json::Value`, or declare one step per type with `macro_rules!`";
pub(crate) const STEP_LIFETIMES: &str = "a step cannot have lifetime parameters\nnote: its inputs are read back from the journal\nhelp: write `&str` or `&T` without a lifetime";
pub(crate) const RECEIVER: &str =
    "a method cannot be a step\nhelp: write a free function, and get the fields of `self` from `cx.env()`";
pub(crate) const SAGA_RECEIVER: &str = "a method cannot be a saga\nhelp: write a free function, and pass the fields of `self` as parameters, or access them in the steps";
pub(crate) const STEP_ERROR_NOT_THREAD_SAFE: &str =
    "a step's error must be thread-safe\nhelp: write `Box<dyn std::error::Error + Send + Sync>`";
pub(crate) const SAGA_ERROR_WITHOUT_A_TYPE: &str = "a saga's error is stored in the journal, but this type cannot be \
     stored\nhelp: return `PlainFailure`, or define your own error with `#[derive(Debug, thiserror::Error, Serialize, \
     Deserialize)]` and a variant `#[from] StepError<..>` for each error type of its steps";

pub(crate) fn step_error_of_a_step(inner: &syn::Type) -> String {
    format!("only the saga sees a `StepError`, and a step returns its own error\nhelp: write `{}`", written(inner))
}

pub(crate) fn borrowed_output(inner: &syn::Type) -> String {
    let inner = written(inner);
    let owned = if inner == "str" { "String" } else { &inner };
    format!("an output is read back from the journal, so it must be owned\nhelp: write `{owned}`")
}

pub(crate) const ENVIRONMENT_WITHOUT_A_SIZE: &str =
    "an environment must be `Sized`, and `dyn` is not\nhelp: write `StepCx<Box<dyn ..>>`, and give the engine the box";
pub(crate) const EVIDENCE_IN_AN_OUTPUT: &str = "evidence is valid only while the body runs, so it cannot be stored in an output\nhelp: return the data from `.into_inner()`";
pub(crate) const EVIDENCE_PERHAPS: &str = "evidence cannot be part of another type\nhelp: take the output's data, as in `Option<u64>`, which the saga gets from `.into_inner()`; or write \
     two steps, one with `Done<..>` and one without";
pub(crate) const NOT_TRANSACTIONAL: &str = "a step that writes in the engine's transaction is `transactional`\nhelp: declare \
     `transactional` instead of `idempotent` or `not_idempotent`, and take the transaction as the second parameter";

pub(crate) fn evidence_of_a_child(output: &syn::Type) -> String {
    let output = written(output);
    format!(
        "a child leaves no evidence\nnote: it is undone together with its parent\nhelp: take its output, `{output}`"
    )
}

pub(crate) fn evidence_of_a_type(output: &syn::Type) -> String {
    let output = written(output);
    let mut function = String::new();
    for (index, character) in output.chars().enumerate() {
        if index > 0 && character.is_uppercase() {
            function.push('_');
        }
        function.extend(character.to_lowercase());
    }
    format!(
        "`Done<..>` is the evidence of a step\nhelp: name its function, as in `Done<{function}>`\nhelp: if `{output}` is a type of yours and its data is enough, \
         write `{output}`"
    )
}

pub(crate) fn input_in_place_of_output(undo: &Ident, input: &Ident) -> String {
    format!(
        "this undo would receive the step's output as `{input}`, which is the name of an input\nhelp: write `undo = {undo}({input})` for the input, or `undo = {undo}(output)` for the output"
    )
}

pub(crate) fn argument_not_a_name(property: &str) -> String {
    format!("`{property}` takes the names of whole inputs\nhelp: pass the input, and compute the value in the function")
}

pub(crate) fn unknown_argument(name: &Ident, known: &[String]) -> String {
    let help = match known {
        [] => "this step has no inputs, so remove the parentheses".to_owned(),
        _ => format!("choose from `{}`", known.join("`, `")),
    };
    format!(
        "`{name}` is not an input of this step\nnote: the context and any transaction are passed first, and are not named\nhelp: {help}"
    )
}

pub(crate) const AMBIGUOUS_OUTPUT: &str = "`output` is both the step's output and the name of an input\nhelp: rename the input, and keep its name in the journal with `#[name = \"output\"]`";

pub(crate) const WRAPPER_WITH_A_BODY: &str = "a step with `wraps` runs only the code of the wrapped step\nhelp: write `;` instead of the body, and do other work in another step or in a part";
pub(crate) const WRAPPER_WITH_A_TRANSACTION: &str =
    "only the wrapped step takes the transaction\nhelp: remove this parameter";
pub(crate) const WRAPS_ITSELF: &str =
    "this step wraps itself\nhelp: name the other step with its module, as in `wraps = payments::refund`";

pub(crate) fn inherited(property: &Ident) -> String {
    format!(
        "a step with `wraps` cannot declare `{property}`\nnote: it has the guarantees of the wrapped step\nhelp: remove it; a wrapper can change `{}`",
        table::OF_A_WRAPPER.join("`, `")
    )
}

pub(crate) fn requires_itself(step: &Ident) -> String {
    format!("`{step}` requires itself, so it could never run\nhelp: name the step that must complete before it")
}

pub(crate) const EVIDENCE_INSIDE: &str = "evidence cannot be part of another type\nhelp: take it by itself, `&Done<step>`, or write `requires(step)` in the \
     declaration, and take the output's data";
pub(crate) const STEP_WITHOUT_CONTEXT: &str = "the first parameter of a step is its context\nhelp: write `cx: &StepCx<YourEnvironment>`; only the environment can be a type alias";
pub(crate) const STEP_WITHOUT_TRANSACTION: &str = "the second parameter of a `transactional` step is the engine's transaction\nhelp: write `tx: &mut PgTransaction`, `tx: &mut MySqlTransaction` or `tx: &mut SqliteTransaction`";
pub(crate) const TRANSACTIONAL_LONG: &str = "a `transactional` step has neither a heartbeat nor checkpoints\nnote: it holds its locks until it ends, and a failure rolls all of its work back\nhelp: call the step once for each batch, or remove `transactional`";
pub(crate) const TRANSACTIONAL_VERIFIABLE: &str = "a `transactional` step has nothing to look up\nnote: the journal records whether it has completed\nhelp: remove `verifiable`";
pub(crate) const TRANSACTIONAL_UNKNOWN: &str =
    "whether a `transactional` step has completed is never unknown\nhelp: remove `unknown`";
pub(crate) const TRANSACTIONAL_READ_ONLY: &str =
    "a `read_only` step writes nothing that could be committed\nhelp: remove `transactional`, or `read_only`";
pub(crate) const INVALID_NAME: &str = "a name starts with a letter or `_`, and has only letters, digits, `_`, `.` and `-`\nhelp: write a name such as `payments.reserve`";
pub(crate) const STEP_RESULT: &str =
    "a step returns a `Result`\nhelp: write `-> Result<Output, Error>` with both types";
pub(crate) const PATTERN_PARAMETER: &str =
    "an input has a name in the journal\nhelp: write a plain name here, and destructure it in the body";
pub(crate) const CONDITIONAL_INPUT: &str = "`#[cfg]` on a parameter would let two builds store different inputs in one journal\nhelp: take an `Option` in every build";
pub(crate) const MUTABLE_INPUT: &str = "an input is read back from the journal, so changes to it are lost\nhelp: take it by value or by `&`, and return the new value";
pub(crate) const BORROWING_INPUT: &str = "an input is read back from the journal, so it must be owned or a plain reference\nhelp: write `T`, `&T`, `&str` or `&[T]`";

pub(crate) const SECOND_CONTEXT: &str = "a step has one context\nhelp: write `cx: &StepCx<Services>` with the engine's whole environment, and get each service from `cx.env()`";

pub(crate) fn borrowed_without_an_owner(ty: &syn::Type, owner: &str) -> String {
    let ty = written(ty);
    format!(
        "`{ty}` cannot be deserialized as an owned value\nnote: an input is read back from the journal\nhelp: write `&{owner}`"
    )
}

pub(crate) fn no_reversibility(name: &Ident) -> String {
    format!(
        "`{name}` does not declare whether its effect can be undone\nhelp: add `compensable(undo = ..)`, `irreversible` or `read_only`; or, if the \
         effect may stay when the saga is refused, `verifiable(check = ..)` or `no_undo`"
    )
}

pub(crate) fn no_idempotency(name: &Ident) -> String {
    format!(
        "`{name}` does not declare whether it may be sent twice\nhelp: add `idempotent`, `idempotent(key)`, `not_idempotent` or `transactional`"
    )
}

pub(crate) fn contradiction(first: &Ident, other: &Ident) -> String {
    format!("`{other}` contradicts `{first}`\nhelp: keep only one of them")
}

pub(crate) fn consumes_evidence(class: &Ident, evidence: &syn::Type) -> String {
    let evidence = written(evidence);
    format!(
        "this `{class}` step would consume `{evidence}`\nnote: the earlier step could no longer be undone\nhelp: take `&{evidence}`"
    )
}

pub(crate) const READ_ONLY_VERIFIABLE: &str =
    "a `read_only` step has no effect that could be looked up\nhelp: remove `verifiable` or `read_only`";
pub(crate) const READ_ONLY_APPROVAL: &str =
    "a `read_only` step has no effect that needs a second person's approval\nhelp: remove `approval`";
pub(crate) const READ_ONLY_UNKNOWN: &str =
    "a `read_only` step has no effect to review, so it is simply retried\nhelp: remove `unknown`";
pub(crate) const NO_UNDO: &str =
    "`compensable` does not name its undo\nhelp: write `compensable(undo = path_of_a_function)`";
pub(crate) const NO_CHECK: &str =
    "`verifiable` does not name its check\nhelp: write `verifiable(check = path_of_a_function)`";
pub(crate) const NEEDS_OUTPUT: &str = "this undo needs the step's output, which is missing if the reply is lost\nhelp: add \
                                       `verifiable(check = ..)`, or `unknown = review` so that a person decides";
pub(crate) const NOT_IDEMPOTENT_UNVERIFIED: &str = "after a lost reply nobody can tell whether this step happened\nhelp: add `verifiable(check = ..)`, or `unknown = review` so \
     that a person decides";

pub(crate) const NO_UNDO_RETRIABLE: &str = "this `no_undo` step cannot be `retriable`\nnote: after a lost reply nobody can tell whether it was sent, which would open a \
     review each time\nhelp: remove `retriable`, and ignore a failure with `let _ = step(cx, ..).await;`";

pub(crate) const TTL_WITHOUT_KEY: &str =
    "`ttl` applies only to a key\nhelp: write `idempotent(key, ttl = \"..\")`, and send `cx.key()`";

pub(crate) fn key_unused(context: Option<&Ident>) -> String {
    let context = context.map_or_else(|| "cx".to_owned(), ToString::to_string);
    format!(
        "the body never sends `{context}.key()`\nnote: `idempotent(key)` promises that the remote service drops \
         duplicates by the key\nhelp: put the key into the request, or declare `idempotent` or `not_idempotent`"
    )
}

pub(crate) fn redacts_nothing(name: &Ident) -> String {
    format!("`{name}` is not an input of this step\nhelp: `redact` takes names of its parameters, or `output`")
}

// ---- sagas

pub(crate) fn reveals_nothing(name: &Ident) -> String {
    format!(
        "`{name}` is not a parameter of this saga\nhelp: `reveal` takes names of its parameters, `result`, `answers` or `published_state`"
    )
}

pub(crate) fn reveals_two_things(name: &Ident) -> String {
    format!(
        "`{name}` is ambiguous, because a parameter has this name\nhelp: rename the parameter, and keep its stored name with `#[name = \"{name}\"]`"
    )
}

pub(crate) const SAGA_NOT_ASYNC: &str = "a saga is an `async fn`\nhelp: write `async fn`";
pub(crate) const SAGA_GENERIC: &str = "a saga has one journal name and one definition, so it cannot be generic\nhelp: take a `serde_json::Value`, or declare one saga per type with `macro_rules!`; a `#[part]` can be generic";
pub(crate) const SAGA_WITHOUT_HANDLE: &str = "the first parameter of a saga is its handle\nhelp: write `cx: &mut Saga`";
pub(crate) const SAGA_RESULT: &str =
    "a saga returns a `Result`\nhelp: write `-> Result<Output, Error>` with both types";
pub(crate) const SAGA_BORROWS: &str =
    "the parameters of a saga outlive the call that starts it\nhelp: take this by value";
pub(crate) const EVIDENCE_PARAMETER: &str = "evidence is valid only in the run that made it, so a saga cannot be started with it\nhelp: take the output's data instead";

pub(crate) fn no_version(name: &Ident) -> String {
    format!(
        "`{name}` has no version\nhelp: add `version = 1`, and raise it whenever the body changes while runs are open"
    )
}

pub(crate) fn no_owner(name: &Ident) -> String {
    format!(
        "`{name}` has no owner for its reviews\nhelp: add `owner = \"..\"` to name the people who decide when the engine cannot"
    )
}

pub(crate) fn too_long(name: &Ident, states: usize) -> String {
    format!("`{name}` has {states} states, and the limit is 256\nhelp: split it into several sagas")
}

// ---- derives

pub(crate) const FAILURE_FORM: &str = "this attribute has the wrong form\nhelp: write `#[failure(transient)]`, `#[failure(refused)]`, `#[failure(unknown)]` or `#[failure(inner)]`, optionally with `code = \"..\"`, `reference = field`, `retry_after = field` and `unanswered`";
pub(crate) const UNANSWERED_FORM: &str = "only one variant is `unanswered`, and it has at most one field\nhelp: write `#[failure(unanswered)] NoReply(String)`";
pub(crate) const WAIT_NO_DURATION: &str = "the field that `retry_after` names must be a `Duration` or an `Option<Duration>`\nhelp: write `Duration::from_secs(..)` where the error is created";
pub(crate) const WAIT_OF_REFUSED: &str = "a refusal is not retried, so `retry_after` has no effect here\nhelp: declare the failure `transient`, or remove `retry_after`";
pub(crate) const FAILURE_UNION: &str = "a union cannot be a failure\nhelp: use an enum or a struct";
pub(crate) const TWO_CLASSES: &str =
    "a failure has exactly one class\nhelp: keep one of `transient`, `refused`, `unknown` and `inner`";
pub(crate) const NO_INNER_FAILURE: &str =
    "`inner` uses the class of a wrapped error\nhelp: mark that field with `#[from]` or `#[source]`";
pub(crate) const SIGNAL_FORM: &str = "this attribute has the wrong form\nhelp: write `#[signal(name = \"..\")]`, `#[signal(answer = Type)]`, `#[signal(ask = \"editors\", remind = \"4h\")]`, `#[signal(matching = field)]`, or `#[signal(allow(skipped_field))]`";
pub(crate) const MATCHING_NO_STRUCT: &str =
    "`matching` needs a field of a struct\nhelp: wrap the enum in a struct that has that field";
pub(crate) const SIGNAL_GENERIC: &str = "a signal has one name and one serialized format, so it cannot be generic";
pub(crate) const ENVIRONMENT_STRUCT: &str =
    "an environment is a struct\nhelp: each field is the environment of some steps";
pub(crate) const ENVIRONMENT_BORROWS: &str = "an environment lives as long as its engine, so it cannot borrow\nhelp: use owned fields, or share them in an `Arc`";
pub(crate) const ENVIRONMENT_GENERIC: &str =
    "an environment cannot be generic here\nhelp: implement `Provides<..>` for it by hand";

pub(crate) fn unclassified(name: &proc_macro2::TokenStream) -> String {
    format!(
        "`{name}` does not declare what it proves about the effect\nhelp: add `#[failure(transient)]` (not applied, try again), \
         `#[failure(refused)]` (not applied, do not retry), `#[failure(unknown)]` (may have been applied) or `#[failure(inner)]` (the class of the wrapped error)"
    )
}

pub(crate) fn no_such_field(property: &syn::Path, member: &syn::Member) -> String {
    let name = quote::ToTokens::to_token_stream(member);
    let property = quote::ToTokens::to_token_stream(property);
    let holds = match property.to_string().as_str() {
        "reference" => "the remote service's identifier",
        "retry_after" => "the delay before the next attempt",
        _ => "the value that a wait can match",
    };
    format!("there is no field `{name}` here\nhelp: `{property}` names the field that holds {holds}")
}

pub(crate) fn empty_attribute(name: &str) -> String {
    format!("`{name}` is empty")
}

pub(crate) const PROVIDES_FORM: &str = "`provides` lists the environments inside a field\nhelp: write `#[environment(provides(Bank, Mailer))]` on that field";

pub(crate) fn two_fields(ty: &syn::Type) -> String {
    let ty = written(ty).replace("<dyn", "<dyn ");
    format!(
        "two fields have the type `{ty}`, so a step that needs this type could get either field\nhelp: wrap one of them in a newtype, as in `#[derive(Environment)] struct Second({ty});`\nhelp: to run an existing step on it, declare `#[step(wraps = that_step)] async fn second(cx: &StepCx<Second>, ..) -> ..;`"
    )
}
