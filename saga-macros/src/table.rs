//! The table of properties: where each is allowed, and which value it takes. All macros share it, so the same mistake
//! gets the same message everywhere.

/// An attribute or nested group that contains properties.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Step,
    Saga,
    Part,
    Compensable,
    Verifiable,
    Idempotent,
    Retry,
    Worth,
    Approval,
    Once,
}

impl Place {
    /// Returns the name used in messages.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Place::Step => "#[step(..)]",
            Place::Saga => "#[saga(..)]",
            Place::Part => "#[part(..)]",
            Place::Compensable => "compensable(..)",
            Place::Verifiable => "verifiable(..)",
            Place::Idempotent => "idempotent(..)",
            Place::Retry => "retry(..)",
            Place::Worth => "worth(..)",
            Place::Approval => "approval(..)",
            Place::Once => "once(..)",
        }
    }
}

/// The syntax that follows a property's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Takes {
    Nothing,
    Duration,
    /// A duration that may be zero.
    MaybeNoTime,
    Text,
    /// A whole number, at least 1.
    Number,
    /// A number, at least 1.
    Factor,
    /// Nothing, or `= true`, or `= false`.
    Switch,
    Path,
    /// `= other_saga(..)`, or a closure with one parameter that makes such a call.
    Start,
    /// `(name: Type = expression, ..)`.
    Labels,
    /// `= word`, with exactly this word.
    Word(&'static str),
    /// `= "text"` with exactly this text, or nested properties in parentheses.
    QuotedOrInside(&'static str, Place),
    /// Any string literal. A later check validates it.
    Template,
    /// A whole number of up to 64 bits.
    Amount,
    /// `= expression`.
    Expression,
    /// `(name)` or `(name = expression)`. Properties of the given place may follow.
    Named(Option<Place>),
    /// Nested properties in parentheses. A retry policy also accepts `= CONSTANT`.
    Inside(Place),
    /// Optional nested properties in parentheses.
    MaybeInside(Place),
    Paths,
    /// `(a, b | c)`.
    Requirements,
    /// `(a, b if c, d if e | f)`.
    Keeps,
    Names,
}

#[derive(Debug)]
pub(crate) struct Property {
    pub(crate) place: Place,
    pub(crate) name: &'static str,
    pub(crate) takes: Takes,
    /// An example for error messages.
    pub(crate) example: &'static str,
}

const fn row(place: Place, name: &'static str, takes: Takes, example: &'static str) -> Property {
    Property { place, name, takes, example }
}

pub(crate) static PROPERTIES: &[Property] = &[
    row(Place::Step, "compensable", Takes::MaybeInside(Place::Compensable), "compensable(undo = release)"),
    row(Place::Step, "verifiable", Takes::MaybeInside(Place::Verifiable), "verifiable(check = find)"),
    row(Place::Step, "irreversible", Takes::Nothing, "irreversible"),
    row(Place::Step, "may_stay", Takes::Nothing, "may_stay"),
    row(Place::Step, "read_only", Takes::Nothing, "read_only"),
    row(Place::Step, "idempotent", Takes::MaybeInside(Place::Idempotent), "idempotent` or `idempotent(key)"),
    row(Place::Step, "not_idempotent", Takes::Nothing, "not_idempotent"),
    row(Place::Step, "retry", Takes::Inside(Place::Retry), "retry(times = 5, base = \"200ms\")"),
    row(Place::Step, "timeout", Takes::Duration, "timeout = \"5s\""),
    row(Place::Step, "within", Takes::Duration, "within = \"2m\""),
    row(Place::Step, "retriable", Takes::Nothing, "retriable"),
    row(Place::Step, "unknown", Takes::Word("review"), "unknown = review"),
    row(Place::Step, "requires", Takes::Requirements, "requires(reserve_slot)` or `requires(charge | debit)"),
    row(Place::Step, "provisional", Takes::Nothing, "provisional"),
    row(Place::Step, "once", Takes::Named(Some(Place::Once)), "once(invoice)` or `once(payment = order.invoice)"),
    row(Place::Step, "name", Takes::Text, "name = \"payments.reserve\""),
    row(Place::Step, "owner", Takes::Text, "owner = \"payments\""),
    row(
        Place::Step,
        "approval",
        Takes::QuotedOrInside("two", Place::Approval),
        "approval = \"two\"` or `approval(above = 100_000)",
    ),
    row(Place::Step, "worth", Takes::Inside(Place::Worth), "worth(amount = cents, currency = \"EUR\")"),
    row(Place::Step, "limit", Takes::Path, "limit = BANK"),
    row(Place::Step, "link", Takes::Template, "link = \"https://bank.example/payments?key={key}\""),
    row(Place::Step, "redact", Takes::Names, "redact(card, output)"),
    row(Place::Step, "transactional", Takes::Nothing, "transactional"),
    row(Place::Step, "allow", Takes::Names, "allow(misused_key)"),
    row(Place::Step, "crate", Takes::Path, "crate = path::to::typed_sagas"),
    row(Place::Compensable, "undo", Takes::Path, "undo = release"),
    row(Place::Compensable, "needs", Takes::Word("output"), "needs = output"),
    row(Place::Compensable, "until", Takes::Duration, "until = \"7d\""),
    row(Place::Compensable, "retry", Takes::Inside(Place::Retry), "retry(times = 8)"),
    row(Place::Verifiable, "check", Takes::Path, "check = find"),
    row(Place::Verifiable, "settle", Takes::MaybeNoTime, "settle = \"10s\""),
    row(Place::Verifiable, "retry", Takes::Inside(Place::Retry), "retry(times = 20)"),
    row(Place::Idempotent, "key", Takes::Nothing, "key"),
    row(Place::Idempotent, "remembered", Takes::Duration, "remembered = \"24h\""),
    row(Place::Retry, "times", Takes::Number, "times = 5"),
    row(Place::Retry, "base", Takes::Duration, "base = \"200ms\""),
    row(Place::Retry, "factor", Takes::Factor, "factor = 2.0"),
    row(Place::Retry, "cap", Takes::Duration, "cap = \"30s\""),
    row(Place::Retry, "jitter", Takes::Switch, "jitter` or `jitter = false"),
    row(Place::Worth, "amount", Takes::Expression, "amount = order.cents"),
    row(Place::Worth, "currency", Takes::Expression, "currency = \"EUR\""),
    row(Place::Approval, "above", Takes::Amount, "above = 100_000"),
    row(Place::Once, "remembered", Takes::Duration, "remembered = \"400d\""),
    row(Place::Part, "version", Takes::Number, "version = 2"),
    row(Place::Part, "name", Takes::Text, "name = \"payments.secure\""),
    row(Place::Part, "parts", Takes::Paths, "parts(pay)"),
    row(Place::Part, "allow", Takes::Names, "allow(half_done)"),
    row(Place::Part, "crate", Takes::Path, "crate = path::to::typed_sagas"),
    row(Place::Saga, "version", Takes::Number, "version = 1"),
    row(Place::Saga, "owner", Takes::Text, "owner = \"editors\""),
    row(Place::Saga, "name", Takes::Text, "name = \"payments.checkout\""),
    row(Place::Saga, "deadline", Takes::Duration, "deadline = \"7d\""),
    row(Place::Saga, "keeps", Takes::Keeps, "keeps(charge)` or `keeps(charge if ship)"),
    row(Place::Saga, "after_undo", Takes::Start, "after_undo = |reason| apologise(customer, reason)"),
    row(Place::Saga, "labels", Takes::Labels, "labels(customer: String = order.customer)"),
    row(Place::Saga, "alone", Takes::Named(None), "alone(account)`, `alone(account = order.account)"),
    row(Place::Saga, "continues", Takes::Path, "continues = v1::order"),
    row(Place::Saga, "parts", Takes::Paths, "parts(pay)"),
    row(Place::Saga, "allow", Takes::Names, "allow(half_done)"),
    row(Place::Saga, "crate", Takes::Path, "crate = path::to::typed_sagas"),
];

pub(crate) fn find(place: Place, name: &str) -> Option<&'static Property> {
    PROPERTIES.iter().find(|property| property.place == place && property.name == name)
}

pub(crate) fn names(place: Place) -> impl Iterator<Item = &'static str> {
    let offered = move |property: &&Property| property.place == place;
    PROPERTIES.iter().filter(offered).map(|property| property.name)
}

/// Returns the property that a misspelled name probably refers to.
pub(crate) fn meant(place: Place, name: &str) -> Option<&'static str> {
    let (distance, known) = names(place).map(|known| (distance(name, known), known)).min()?;
    (distance <= 2).then_some(known)
}

/// Returns the Levenshtein distance between two strings.
pub(crate) fn distance(left: &str, right: &str) -> usize {
    let right: Vec<char> = right.chars().collect();
    let mut row: Vec<usize> = (0..=right.len()).collect();
    for (i, l) in left.chars().enumerate() {
        let mut diagonal = row[0];
        row[0] = i + 1;
        for (j, r) in right.iter().enumerate() {
            let replaced = diagonal + usize::from(l != *r);
            diagonal = row[j + 1];
            row[j + 1] = replaced.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[right.len()]
}
