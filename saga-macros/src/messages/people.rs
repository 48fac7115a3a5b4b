//! The messages about what involves people and money: forms, amounts, links, and versions that continue others.

pub(crate) const ONLY_WITH_ASK: &str =
    "nobody is asked for this signal: add `ask = \"editors\"`, with the team that answers";
pub(crate) const ASKED_REQUEST: &str =
    "a request is answered to the program that made it, and a person cannot get that answer: remove `ask` or `answer`";
pub(crate) const NO_FORM: &str = "no form can show a value with `untagged`, `tag` or `flatten`, so nothing would check the answer: remove that, or remove `ask`";
pub(crate) const WORTH_INCOMPLETE: &str = "an amount needs both: write `worth(amount = cents, currency = \"EUR\")`";
pub(crate) const READ_ONLY_WORTH: &str =
    "a `read_only` step has no effect that could be worth something: remove `worth(..)`";
pub(crate) const ABOVE_WITHOUT_WORTH: &str = "this step has no amount to compare: add `worth(amount = cents, currency = \"EUR\")`, or write `approval = \"two\"`";
pub(crate) const BAD_LINK: &str = "a link begins with `https://` and a host, and has no spaces: write `link = \"https://bank.example/payments?key={key}\"`";
pub(crate) const LINK_WITH_AN_OPEN_HOST: &str = "the host of a link is fixed, so that no answer of the other side can lead people elsewhere: put `{key}` and `{reference}` after the first `/`";
pub(crate) const LINK_PLACEHOLDER: &str = "a link knows only `{key}`, `{short_key}` and `{uuid_key}`, the forms of the effect's key, and `{reference}`, the `reference` of the last failure: use one of these";
pub(crate) const BAD_CURRENCY: &str =
    "a currency is a code of ISO 4217, or another word for what is counted: write `currency = \"EUR\"`";
pub(crate) const OUTPUT_CHANGED: &str = "the earlier version has another type of output, and parents and clients that wait for its open runs read that: write the same type in both versions, or remove `continues` and register both";
pub(crate) const SINCE_OUT_OF_RANGE: &str =
    "`since` takes a number from 2 to the `version` of this saga: the version that added the calls inside its `if`";

pub(crate) fn worth_is_redacted(name: &str) -> String {
    format!(
        "this step redacts `{name}`, and an amount is stored and shown in clear text: compute it from another input"
    )
}

pub(crate) fn input_is_new(name: &str) -> String {
    format!(
        "the earlier version has no input `{name}`, so its open runs have no value for it: make it a field with `#[serde(default)]` of an input that they have, or remove `continues` and register both versions"
    )
}

pub(crate) fn input_changed(name: &str) -> String {
    format!(
        "the earlier version has another type for `{name}`, and its open runs have stored that: write one type in both versions, which reads the old values too, or remove `continues` and register both"
    )
}

pub(crate) fn form_on_a_signal(name: &str, example: &str) -> String {
    format!("on a signal, `{name}` is written `{example}`")
}
