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
pub(crate) const BAD_LINK: &str = "a link begins with `https://` and a host, and may have `{key}` and `{reference}` behind that: write `link = \"https://bank.example/payments?key={key}\"`";
pub(crate) const SINCE_ALWAYS_TRUE: &str = "this saga continues no earlier version, so `since` is always true: add `continues = v1::name`, or remove the condition";
pub(crate) const SINCE_OUT_OF_RANGE: &str =
    "`since` takes a number from 2 to the `version` of this saga: the version that added the calls behind it";

pub(crate) fn worth_is_redacted(name: &str) -> String {
    format!(
        "this step redacts `{name}`, and an amount is stored and shown in clear text: compute it from another input"
    )
}
