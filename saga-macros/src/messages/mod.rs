//! All fixed texts of the macros: what is wrong, and what to write instead. No logic.

mod bodies;
mod people;

pub(crate) use bodies::*;
pub(crate) use people::*;

use crate::table::{self, Place, Property, Takes};
use proc_macro2::Ident;

// ---- main

pub(crate) const MAIN_FORM: &str = "`main` takes an `async fn` without parameters: write `async fn main()`";

pub(crate) const MAIN_ARGUMENTS: &str =
    "`main` takes nothing: a program that sets its runtime up by itself uses `#[tokio::main(..)]`";

// ---- properties

pub(crate) fn not_a_property(place: Place) -> String {
    format!("`{}` takes properties by name: {}", place.words(), list(place))
}

pub(crate) fn unknown_property(place: Place, name: &str) -> String {
    if place == Place::Saga && name == "timeout" {
        return "a saga has no `timeout`: write `deadline = \"7d\"` for the whole run, or `timeout` on a step for each attempt".to_owned();
    }
    let elsewhere = table::PROPERTIES.iter().find(|property| property.name == name && property.place != place);
    let hint = match (table::meant(place, name), elsewhere) {
        (Some(known), _) => format!("did you mean `{known}`?"),
        (_, Some(property)) => format!("it belongs in `{}`; here are", property.place.words()),
        _ => "it has only".to_owned(),
    };
    format!("`{}` has no property `{name}`: {hint} {}", place.words(), list(place))
}

fn list(place: Place) -> String {
    let names: Vec<String> = table::names(place).map(|name| format!("`{name}`")).collect();
    if names.len() > 1 { format!("({})", names.join(", ")) } else { names.concat() }
}

pub(crate) fn wrong_form(property: &Property) -> String {
    match property.takes {
        Takes::Nothing => format!("`{0}` takes nothing: write just `{0}`", property.name),
        Takes::Names => format!("`{}` takes the names of whole inputs: write `{}`", property.name, property.example),
        Takes::Path if property.name != "crate" => {
            let what = match property.name {
                "limit" => "a constant of type `Limit`",
                "continues" => "the earlier version's function",
                _ => "a function",
            };
            format!("`{}` is the path of {what}: write `{}`", property.name, property.example)
        }
        Takes::Named => format!(
            "`{0}` names one value: write `{1}`, or `{0}(account = (bank, number))` for several",
            property.name, property.example
        ),
        Takes::Amount => format!(
            "`{}` is a whole number of the currency's smallest unit, such as cents: write `{}`",
            property.name, property.example
        ),
        _ => format!("`{}` is written `{}`", property.name, property.example),
    }
}

pub(crate) fn one_attribute(name: &str) -> String {
    format!("there is one `#[{name}(..)]` for each function: write all properties in it, one behind the other")
}

pub(crate) fn duplicate(name: &Ident) -> String {
    format!("`{name}` is given twice: remove one")
}

pub(crate) fn empty_text(name: &str) -> String {
    format!("`{name}` is empty: name a person, a team or a rota that answers")
}

pub(crate) fn no_name(name: &str, longest: usize) -> String {
    format!("`{name}` has at most {longest} bytes and no control characters: name a person, a team or a rota")
}

pub(crate) fn not_positive(name: &str) -> String {
    format!("`{name}` is a whole number from 1 to {}", u32::MAX)
}

pub(crate) fn bad_factor() -> String {
    "`factor` is a number from 1 to 1000: delays must not shrink".to_owned()
}

/// Why a text is not a duration.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum WrongDuration {
    Malformed,
    TooLong,
    Zero,
}

pub(crate) fn duration(text: &str, wrong: &WrongDuration) -> String {
    match wrong {
        WrongDuration::Malformed => format!(
            "\"{text}\" is not a duration: write a whole number and a unit, like \"200ms\", \"5s\", \"2m\", \"12h\" or \"7d\""
        ),
        WrongDuration::TooLong => format!("\"{text}\" is too long: the longest duration is \"36500d\""),
        WrongDuration::Zero => format!("\"{text}\" is no time at all: the shortest duration is \"1us\""),
    }
}

pub(crate) const CAP_BELOW_BASE: &str = "`cap` is shorter than `base`: the longest delay must not be below the first";
pub(crate) const DELAY_OF_ONE_ATTEMPT: &str =
    "with `times = 1` there is no second attempt, so this delay never applies: remove it, or allow more attempts";
pub(crate) const WITHIN_SHORTER_THAN_TIMEOUT: &str = "`within` bounds all attempts together and is shorter than `timeout`, which bounds one: raise `within` or lower `timeout`";
pub(crate) const WITHIN_SHORTER_THAN_DEFAULT_TIMEOUT: &str = "`within` bounds all attempts together and is shorter than one attempt may take (30s): also write a shorter `timeout = \"..\"`";

pub(crate) fn name_too_long(longest: usize) -> String {
    format!("this name stands in the journal, where names have at most {longest} bytes: choose a shorter one")
}

pub(crate) const MAP_KEY: &str = "the journal is JSON, where the key of a map is a text or a number: take a `Vec` of pairs, or the run stops where the map has \
     something in it";

pub(crate) fn too_many_inputs(most: usize) -> String {
    format!("there are at most {most} inputs: put what belongs together into a struct")
}

// ---- steps

pub(crate) const NOT_A_FUNCTION: &str = "this goes on an `async fn`";
pub(crate) const STEP_NOT_ASYNC: &str = "a step is an `async fn`: write `async fn`";
pub(crate) const STEP_GENERIC: &str =
    "a step has one journal name and one journaled form, so it cannot be generic: write one step per type";
pub(crate) const STEP_LIFETIMES: &str = "the inputs of a step are read back from the journal, so it has no lifetimes of its own: write `&str` or `&T` without one";
pub(crate) const RECEIVER: &str =
    "a method cannot be a step: write a free function, and take what `self` holds from `cx.env()`";
pub(crate) const SAGA_RECEIVER: &str =
    "a method cannot be a saga: write a free function, and take what `self` holds as a parameter, or in the steps";
pub(crate) const STEP_ERROR_WITHOUT_A_TYPE: &str = "an error is kept in the journal and read back, which this type cannot be: write an enum of your own with \
     `#[derive(Debug, thiserror::Error, Failure, Serialize, Deserialize)]`, or take `PlainFailure` and write \
     `.map_err(|error| PlainFailure::unknown(error.to_string()))?`";
pub(crate) const SAGA_ERROR_WITHOUT_A_TYPE: &str = "an error is kept in the journal and read back, which this type cannot be: take `PlainFailure`, or write an \
     enum of your own with `#[derive(Debug, thiserror::Error, Serialize, Deserialize)]` and a variant `#[from] StepError<..>` for each kind of error \
     that its steps have; other errors go into it by `.map_err(..)?`";

pub(crate) fn step_error_of_a_step(inner: &syn::Type) -> String {
    let inner = quote::ToTokens::to_token_stream(inner).to_string().replace(' ', "");
    format!("`StepError` is what a saga gets when a step fails: a step returns its own error, so write `{inner}`")
}

pub(crate) fn borrowed_output(inner: &syn::Type) -> String {
    let inner = quote::ToTokens::to_token_stream(inner).to_string().replace(' ', "");
    let owned = if inner == "str" { "String" } else { &inner };
    format!("an output is read back from the journal, so it is owned: write `{owned}`")
}

pub(crate) const ENVIRONMENT_WITHOUT_A_SIZE: &str =
    "an environment has a size, which `dyn` has not: write `StepCx<Box<dyn ..>>`, and give the engine the box";
pub(crate) const EVIDENCE_IN_AN_OUTPUT: &str =
    "evidence holds only while the body runs, and an output is kept: return the data, which `.into_inner()` gives";
pub(crate) const EVIDENCE_PERHAPS: &str = "evidence cannot be part of another type: take the output's data, as in `Option<u64>`, which the saga has from `.into_inner()`; or write \
     two steps, one with `Done<..>` and one without";
pub(crate) const NOT_ROLLED_BACK: &str = "only what goes through the transaction is rolled back with it, so this may happen several times: make it a step of its own, or send \
     it with `tx.publish(..)`";
pub(crate) const BASE_ABOVE_DEFAULT_CAP: &str =
    "the delay is never longer than `cap`, which is 30s if nothing is said: write `cap = \"..\"` too";
pub(crate) const TRANSACTION_ENDED: &str = "the engine ends this transaction together with its journal entry; if the step does, its effect is there, and the journal does not say \
     so: remove this statement";
pub(crate) const NOT_TRANSACTIONAL: &str = "a step that writes in the engine's transaction is `transactional`: declare it in the place of `idempotent` or `not_idempotent`, and \
     take the transaction as the second parameter";
pub(crate) const TRANSACTION_UNUSED: &str = "this step never uses its transaction, so what it writes is not committed together with the step: write through it, or declare \
     `idempotent` in the place of `transactional`";

pub(crate) fn evidence_of_a_child(output: &syn::Type) -> String {
    let output = quote::ToTokens::to_token_stream(output).to_string().replace(' ', "");
    format!("a child leaves no evidence, because it is undone together with its parent: take what it gives, `{output}`")
}

pub(crate) fn evidence_of_a_type(output: &syn::Type) -> String {
    let output = quote::ToTokens::to_token_stream(output).to_string().replace(' ', "");
    let mut function = String::new();
    for (index, letter) in output.chars().enumerate() {
        if index > 0 && letter.is_uppercase() {
            function.push('_');
        }
        function.extend(letter.to_lowercase());
    }
    format!(
        "`Done<..>` is the evidence of a step and names its function, as in `Done<{function}>`; if `{output}` is a type of yours and its data is enough, \
         write `{output}`"
    )
}

pub(crate) fn requires_itself(step: &Ident) -> String {
    format!("`{step}` requires itself, so it could never begin: name the step that has to be done before it")
}

pub(crate) const EVIDENCE_INSIDE: &str = "evidence cannot be part of another type: take it by itself, `&Done<step>`, or write `requires(step)` in the \
     declaration, and take the output's data";
pub(crate) const STEP_WITHOUT_CONTEXT: &str =
    "the first parameter of a step is its context: write `cx: &StepCx<YourEnvironment>`";
pub(crate) const STEP_WITHOUT_TRANSACTION: &str = "the second parameter of a `transactional` step is the transaction that it writes in: write `tx: &mut PgTransaction` or `tx: &mut SqliteTransaction`";
pub(crate) const TRANSACTIONAL_VERIFIABLE: &str = "whether a `transactional` step took place stands in the journal, so there is nothing to look up: remove `verifiable`";
pub(crate) const TRANSACTIONAL_UNKNOWN: &str =
    "whether a `transactional` step took place is never unknown: remove `unknown`";
pub(crate) const TRANSACTIONAL_READ_ONLY: &str =
    "a `read_only` step writes nothing that could be committed: remove `transactional`, or `read_only`";
pub(crate) const STEP_RESULT: &str = "a step says how it ends: write `-> Result<Output, Error>` with both types";
pub(crate) const PATTERN_PARAMETER: &str =
    "an input has a name in the journal: write a plain name here and take it apart in the body";
pub(crate) const CONDITIONAL_INPUT: &str = "`#[cfg]` on a parameter would give builds with different inputs for the same journal: take an `Option` in all of them";
pub(crate) const MUTABLE_INPUT: &str = "an input is read back from the journal, so what is changed in it is lost: take it by value or by `&`, and return the change";
pub(crate) const BORROWING_INPUT: &str =
    "an input is read back from the journal, so it is owned or a plain reference: write `T`, `&T`, `&str` or `&[T]`";

pub(crate) const SECOND_CONTEXT: &str = "a step has one context: write `cx: &StepCx<Services>` with the engine's whole environment, and take from `cx.env()` what the step needs";

pub(crate) fn borrowed_without_an_owner(ty: &syn::Type, owner: &str) -> String {
    let ty = quote::ToTokens::to_token_stream(ty).to_string().replace(' ', "");
    format!("an input is read back from the journal, and `{ty}` owns nothing: write `&{owner}`")
}

pub(crate) fn no_reversibility(name: &Ident) -> String {
    format!(
        "`{name}` does not say what can be done about its effect: add `compensable(undo = ..)`, `irreversible` or `read_only`; or, if the \
         effect may stay when the saga is refused, `verifiable(check = ..)` or `may_stay`"
    )
}

pub(crate) fn no_idempotency(name: &Ident) -> String {
    format!(
        "`{name}` does not say whether it may be sent twice: add `idempotent`, `idempotent(key)`, `not_idempotent` or `transactional`"
    )
}

pub(crate) fn contradiction(first: &Ident, other: &Ident) -> String {
    format!("`{other}` contradicts `{first}`: a step has exactly one of them")
}

pub(crate) fn takes_over(class: &Ident, evidence: &syn::Type) -> String {
    let evidence = quote::ToTokens::to_token_stream(evidence).to_string().replace(' ', "");
    format!(
        "this `{class}` step would take over the undo of `{evidence}`, and nobody would undo it: write `&{evidence}`"
    )
}

pub(crate) const READ_ONLY_VERIFIABLE: &str =
    "a `read_only` step has no effect that could be looked up: remove one of them";
pub(crate) const READ_ONLY_APPROVAL: &str =
    "a `read_only` step has no effect that two people could have to agree about: remove `approval`";
pub(crate) const READ_ONLY_UNKNOWN: &str =
    "a `read_only` step has no effect that a person could decide about, so it is asked again: remove `unknown`";
pub(crate) const NO_UNDO: &str = "`compensable` does not name its undo: write `compensable(undo = path_of_a_function)`";
pub(crate) const NO_CHECK: &str =
    "`verifiable` does not name its check: write `verifiable(check = path_of_a_function)`";
pub(crate) const NEEDS_OUTPUT: &str = "this undo needs an output that is lost with the reply: add `verifiable(check = ..)`, or \
                                       `unknown = review` so that a person decides";
pub(crate) const SETTLE_UNSAID: &str = "say for how long \"not found\" proves nothing after a lost reply, as the request may still arrive or the lookup \
     lag: `verifiable(check = .., settle = \"30s\")`, or `settle = \"0s\"` if it is certain at once";
pub(crate) const NOT_IDEMPOTENT_UNVERIFIED: &str = "after a lost reply nobody can tell whether this step happened: add `verifiable(check = ..)`, or `unknown = review` so \
     that a person decides";

pub(crate) const MAY_STAY_RETRIABLE: &str = "a `retriable` step never fails for its saga, and after a lost reply nobody can tell whether this one was sent, so a person would be \
     asked: remove `retriable`, and go on where it fails, `let _ = step(cx, ..).await;`";
pub(crate) const NO_TIME_FOR_A_SECOND_ATTEMPT: &str = "`within` is over before the first delay of `retry`, so there is never a second attempt: raise `within`, or lower `base`";

pub(crate) fn takes_over_for_good(evidence: &syn::Type) -> String {
    let evidence = quote::ToTokens::to_token_stream(evidence).to_string().replace(' ', "");
    format!(
        "this step takes over the undo of `{evidence}` and has none itself, so that effect stays if the saga is refused later: write `&{evidence}`, or \
         `compensable(undo = ..)` if this step can be undone; if both may stay, add `may_stay`"
    )
}

pub(crate) const KEY_WITH_THE_ATTEMPT: &str = "with the attempt's number, the time, the machine or something random in it, the key is another one each time, and the other side cannot drop duplicates: \
     send `cx.key()` as it is";
pub(crate) const ANOTHER_WITH_EACH_ATTEMPT: &str = "`idempotent` promises the same effect however often it is sent, and with the attempt's number, the time or something random in it, each \
     attempt makes another one: leave that out, name it by `cx.key()`, or let the saga draw it, `new_uuid(cx).await`, and pass it on";
pub(crate) const UNDO_WITH_ITS_OWN_KEY: &str = "this undo names the effect by `cx.key()`, which in an undo is another key than the step's, so it undoes nothing: let it take \
     `cx: &UndoCx<..>`, and write `cx.effect_key()`";
pub(crate) const KEY_THAT_WAS_NOT_SENT: &str = "this looks for `cx.effect_key()`, and the step never sends its key, so nothing is found under it: let the step send \
     `cx.key()`, or look for what the step names";
pub(crate) const KEY_IN_ANOTHER_FORM: &str =
    "this looks for `cx.effect_key()` as it is, and the step sends its key in another form: give it the same form here";
pub(crate) const OLD_VALUE: &str = "after a lost reply this reads what the first attempt has set, and the undo no longer gets the old value: read it before, in a \
     `read_only` step, and pass it on";
pub(crate) const CHECK_THAT_SENDS: &str =
    "this check does what the step does, so each look makes the effect once more: let it only ask whether it is there";

pub(crate) fn undo_with_the_key_of_the_step(own: &str) -> String {
    format!(
        "this sends its request with the key of the step's request, and the other side may take it for that one and drop it: send `cx.{own}()`"
    )
}

pub(crate) fn undo_without_the_transaction(transaction: &syn::Type) -> String {
    let transaction = quote::ToTokens::to_token_stream(transaction).to_string().replace(' ', "");
    format!("this writes in a transaction too, which is its second parameter: write `tx: &mut {transaction}`")
}

pub(crate) fn never_runs(method: &Ident) -> String {
    format!("`.{method}(..)` never runs: write `.await` behind it")
}

pub(crate) const KEY_IN_PART: &str = "a part of the key is the same for several calls, and the other side takes them for one: send all of `cx.key()`, or a hash of all of it";
pub(crate) const KEY_ON_ONE_PATH: &str = "this path sends its request without the key that another path sends, so the other side cannot drop duplicates of it: send \
     `cx.key()` here too, or make it a step of its own";
pub(crate) const REMEMBERED_WITHOUT_KEY: &str = "this says how long the other side remembers a key: write `idempotent(key, remembered = \"..\")`, and send `cx.key()`";
pub(crate) const KEY_THROWN_AWAY: &str = "`idempotent(key)` promises that the other side drops duplicates by the key, and here the key goes nowhere: \
     put it into the request, or declare `idempotent` or `not_idempotent`";

pub(crate) fn key_unused(context: Option<&Ident>) -> String {
    let context = context.map_or_else(|| "cx".to_owned(), ToString::to_string);
    format!(
        "`idempotent(key)` promises that the other side drops duplicates by the key, but the body never sends `{context}.key()`: \
         put it into the request, or declare `idempotent` or `not_idempotent`"
    )
}

pub(crate) fn redacts_nothing(name: &Ident) -> String {
    format!("`{name}` is no input of this step: `redact` takes names of its parameters, or `output`")
}

// ---- sagas

pub(crate) const SAGA_NOT_ASYNC: &str = "a saga is an `async fn`: write `async fn`";
pub(crate) const SAGA_GENERIC: &str =
    "a saga has one journal name and one machine, so it cannot be generic: write one saga per type";
pub(crate) const SAGA_WITHOUT_HANDLE: &str = "the first parameter of a saga is its handle: write `cx: &mut Saga`";
pub(crate) const SAGA_RESULT: &str = "a saga says how it ends: write `-> Result<Output, Error>` with both types";
pub(crate) const SAGA_BORROWS: &str = "the parameters of a saga outlive the call that starts it: take this by value";
pub(crate) const EVIDENCE_PARAMETER: &str =
    "evidence holds only in the run that made it: a saga cannot be started with it; take the output's data instead";

pub(crate) fn no_version(name: &Ident) -> String {
    format!("`{name}` has no version: add `version = 1`, and raise it whenever the body changes while runs are open")
}

pub(crate) fn no_owner(name: &Ident) -> String {
    format!("`{name}` names nobody for its reviews: add `owner = \"..\"`, the people who decide when the engine cannot")
}

pub(crate) fn too_long(name: &Ident, states: usize) -> String {
    format!("`{name}` has {states} states, and the limit is 256: split it into several sagas")
}

// ---- derives

pub(crate) const FAILURE_FORM: &str = "write `#[failure(transient)]`, `#[failure(refused)]`, `#[failure(unknown)]` or `#[failure(inner)]`, and if you like `code = \"..\"`, `reference = field` and `retry_after = field`";
pub(crate) const WAIT_NO_DURATION: &str = "how long to wait is a `Duration`, or an `Option<Duration>`: write `Duration::from_secs(..)` where the error is made";
pub(crate) const WAIT_OF_REFUSED: &str = "what is refused is not tried again, so `retry_after` has no effect here: declare it `transient`, or leave `retry_after` out";
pub(crate) const FAILURE_UNION: &str = "a union cannot be a failure: use an enum or a struct";
pub(crate) const TWO_CLASSES: &str =
    "a failure proves exactly one thing: keep one of `transient`, `refused`, `unknown` and `inner`";
pub(crate) const NO_INNER_FAILURE: &str =
    "`inner` stands for the class of the error in here: mark that field with `#[from]` or `#[source]`";
pub(crate) const SIGNAL_FORM: &str = "write `#[signal(name = \"..\")]`, `#[signal(answer = Type)]`, `#[signal(ask = \"editors\", remind = \"4h\")]`, or `#[signal(matching = field)]` with a field by which waits choose";
pub(crate) const MATCHING_NO_STRUCT: &str =
    "a wait chooses by a field of a struct: put what differs between the variants into a struct with that field";
pub(crate) const SIGNAL_GENERIC: &str = "a signal has one name and one journaled form, so it cannot be generic";
pub(crate) const ENVIRONMENT_STRUCT: &str = "an environment is a struct: each field is what some steps work in";
pub(crate) const ENVIRONMENT_BORROWS: &str =
    "an environment lives as long as its engine, so it cannot borrow: own what it holds, or share it in an `Arc`";
pub(crate) const ENVIRONMENT_GENERIC: &str =
    "an environment cannot be generic here: implement `Provides<..>` for it by hand";

pub(crate) fn unclassified(name: &proc_macro2::TokenStream) -> String {
    format!(
        "`{name}` does not say what it proves about the effect: add `#[failure(transient)]` (not applied, try again), \
         `#[failure(refused)]` (not applied, for good), `#[failure(unknown)]` (it may be there) or `#[failure(inner)]` (as the error in it says)"
    )
}

pub(crate) fn no_such_field(property: &syn::Path, member: &syn::Member) -> String {
    let (name, property) = (quote::ToTokens::to_token_stream(member), quote::ToTokens::to_token_stream(property));
    let holds = match property.to_string().as_str() {
        "reference" => "the other side's identifier",
        "retry_after" => "how long to wait before the next attempt",
        _ => "what a wait can choose by",
    };
    format!("there is no field `{name}` here: `{property}` names the field that holds {holds}")
}

pub(crate) fn empty_attribute(name: &str) -> String {
    format!("`{name}` is empty")
}

pub(crate) fn two_fields(ty: &proc_macro2::TokenStream) -> String {
    format!(
        "two fields are a `{ty}`, and a step that needs one could get either: wrap one of them in a type of its own"
    )
}

pub(crate) fn branches(handle: &str) -> String {
    format!(
        "these are no branches: write two to eight blocks that end in `Ok`, `join!({handle}, {{ Ok(step({handle}).await?) }}, {{ .. }})`, or \
         `all!({handle}, item in items => {{ .. }})`; `first!` takes both forms, and `all!` takes `, at most 4`, which is 1 or more, and `, fail fast` behind the items"
    )
}
