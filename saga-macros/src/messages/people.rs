//! Errors about forms, amounts, links, and versions that continue an earlier one.

pub(crate) const ONLY_WITH_ASK: &str =
    "this setting requires `ask`\nhelp: name the team that answers the signal, as in `ask = \"editors\"`";
pub(crate) const ASKED_REQUEST: &str = "the answer to a request goes to the program that sent it, and cannot go to a person\nhelp: remove `ask` or `answer`";
pub(crate) const NO_FORM: &str = "a type that uses serde's `untagged`, `tag` or `flatten` cannot be shown as a form or validated\nhelp: remove this attribute, or remove `ask`";
pub(crate) const AMOUNT_INCOMPLETE: &str =
    "`amount(..)` needs both `value` and `currency`\nhelp: write `amount(value = cents, currency = \"EUR\")`";
pub(crate) const READ_ONLY_AMOUNT: &str =
    "a `read_only` step has no effect that could have an amount\nhelp: remove `amount(..)`";
pub(crate) const ABOVE_WITHOUT_AMOUNT: &str = "this step has no amount to compare\nhelp: add `amount(value = cents, currency = \"EUR\")`, or write `approval = \"two\"`";
pub(crate) const BAD_LINK: &str = "a link begins with `https://` and a host, and has no spaces\nhelp: write `link = \"https://bank.example/payments?key={key}\"`";
pub(crate) const LINK_WITH_VARIABLE_HOST: &str = "the host of a link is fixed\nnote: a response of the remote service must not send people to another site\nhelp: put `{key}` and `{reference}` after the first `/`";
pub(crate) const LINK_PLACEHOLDER: &str = "a link has no such placeholder\nhelp: use `{key}`, `{short_key}` or `{uuid_key}` for the effect's key, or `{reference}` for the `reference` of the last failure";
pub(crate) const BAD_CURRENCY: &str =
    "a currency is an ISO 4217 code, or the name of another unit\nhelp: write `currency = \"EUR\"`";
pub(crate) const OUTPUT_CHANGED: &str = "the earlier version has a different output type\nnote: the parents and clients of its open runs expect the old type\nhelp: write the same type in both versions, or remove `continues` and register both";
pub(crate) const SINCE_OUT_OF_RANGE: &str = "`since` takes a number from 2 to the `version` of this saga\nhelp: the version that added the calls inside its `if`";

pub(crate) const SINCE_OUT_OF_PART_RANGE: &str = "`since` takes a number from 2 to the `version` of this part\nhelp: declare the number of its latest change, as in `#[part(version = 2)]`";

pub(crate) fn amount_is_redacted(name: &str) -> String {
    format!(
        "this step redacts `{name}`, but an amount is stored and shown in clear text\nhelp: compute the amount from another input"
    )
}

pub(crate) fn input_is_new(name: &str) -> String {
    format!(
        "the earlier version has no input `{name}`, so its open runs have no value for it\nhelp: add `{name}` to an existing input as a `#[serde(default)]` field, or remove `continues` and register both versions\nhelp: if the input was only renamed, keep its earlier name with `#[name = \"..\"]`"
    )
}

pub(crate) fn input_changed(name: &str) -> String {
    format!(
        "the earlier version has a different type for `{name}`\nnote: its open runs have stored values of that type\nhelp: give both versions one type that can also read the old values, or remove `continues` and register both"
    )
}

pub(crate) fn form_on_a_signal(name: &str, example: &str) -> String {
    format!("on a signal, `{name}` is written `{example}`")
}
