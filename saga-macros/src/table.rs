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
    Amount,
    Approval,
    Once,
    Transactional,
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
            Place::Amount => "amount(..)",
            Place::Approval => "approval(..)",
            Place::Once => "once(..)",
            Place::Transactional => "transactional(..)",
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
    /// `= Name`, for a type that the macro generates.
    TypeName,
    /// `= path`, or `= path(a, b)` with the names of the values that the function takes.
    Function,
    /// `= other_saga(..)`, or a closure with one parameter that makes such a call.
    Start,
    /// `(name: Type = expression, ..)`.
    Labels,
    /// `= word`, with one of these words.
    Word(&'static [&'static str]),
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
    row(Place::Step, "no_undo", Takes::Nothing, "no_undo"),
    row(Place::Step, "read_only", Takes::Nothing, "read_only"),
    row(Place::Step, "idempotent", Takes::MaybeInside(Place::Idempotent), "idempotent` or `idempotent(key)"),
    row(Place::Step, "not_idempotent", Takes::Nothing, "not_idempotent"),
    row(Place::Step, "retry", Takes::Inside(Place::Retry), "retry(max_attempts = 5, initial_interval = \"200ms\")"),
    row(Place::Step, "timeout", Takes::Duration, "timeout = \"5s\""),
    row(Place::Step, "total_timeout", Takes::Duration, "total_timeout = \"2m\""),
    row(Place::Step, "heartbeat", Takes::Duration, "heartbeat = \"30s\""),
    row(Place::Step, "checkpoint", Takes::Path, "checkpoint = Cursor"),
    row(Place::Step, "retriable", Takes::Nothing, "retriable"),
    row(Place::Step, "unknown", Takes::Word(&["review"]), "unknown = review"),
    row(Place::Step, "requires", Takes::Requirements, "requires(reserve_slot)` or `requires(charge | debit)"),
    row(Place::Step, "provisional", Takes::Nothing, "provisional"),
    row(Place::Step, "once", Takes::Named(Some(Place::Once)), "once(payment = order.invoice)"),
    row(Place::Step, "wraps", Takes::Path, "wraps = payments::refund"),
    row(Place::Step, "name", Takes::Text, "name = \"payments.reserve\""),
    row(Place::Step, "owner", Takes::Text, "owner = \"payments\""),
    row(
        Place::Step,
        "approval",
        Takes::QuotedOrInside("two", Place::Approval),
        "approval = \"two\"` or `approval(above = 100_000)",
    ),
    row(Place::Step, "amount", Takes::Inside(Place::Amount), "amount(value = cents, currency = \"EUR\")"),
    row(Place::Step, "limit", Takes::Path, "limit = BANK"),
    row(Place::Step, "limit_key", Takes::Expression, "limit_key = order.customer"),
    row(Place::Step, "breaker", Takes::Path, "breaker = BANK"),
    row(Place::Step, "link", Takes::Template, "link = \"https://bank.example/payments?key={key}\""),
    row(Place::Step, "redact", Takes::Names, "redact(card, output)"),
    row(
        Place::Step,
        "transactional",
        Takes::MaybeInside(Place::Transactional),
        "transactional` or `transactional(own_connection)",
    ),
    row(Place::Step, "allow", Takes::Names, "allow(misused_key)"),
    row(Place::Step, "crate", Takes::Path, "crate = path::to::typed_sagas"),
    row(Place::Compensable, "undo", Takes::Function, "undo = release"),
    row(Place::Compensable, "needs", Takes::Word(&["output"]), "needs = output"),
    row(Place::Compensable, "expires_after", Takes::Duration, "expires_after = \"7d\""),
    row(Place::Compensable, "retry", Takes::Inside(Place::Retry), "retry(max_attempts = 8)"),
    row(Place::Verifiable, "check", Takes::Function, "check = find"),
    row(Place::Verifiable, "settle", Takes::MaybeNoTime, "settle = \"10s\""),
    row(Place::Verifiable, "retry", Takes::Inside(Place::Retry), "retry(max_attempts = 20)"),
    row(Place::Verifiable, "detects_undo", Takes::Nothing, "detects_undo"),
    row(Place::Idempotent, "key", Takes::Nothing, "key"),
    row(Place::Idempotent, "ttl", Takes::Duration, "ttl = \"24h\""),
    row(Place::Transactional, "own_connection", Takes::Nothing, "own_connection"),
    row(Place::Retry, "max_attempts", Takes::Number, "max_attempts = 5"),
    row(Place::Retry, "initial_interval", Takes::Duration, "initial_interval = \"200ms\""),
    row(Place::Retry, "factor", Takes::Factor, "factor = 2.0"),
    row(Place::Retry, "max_interval", Takes::Duration, "max_interval = \"30s\""),
    row(Place::Retry, "jitter", Takes::Switch, "jitter` or `jitter = false"),
    row(Place::Amount, "value", Takes::Expression, "value = order.cents"),
    row(Place::Amount, "currency", Takes::Expression, "currency = \"EUR\""),
    row(Place::Approval, "above", Takes::Amount, "above = 100_000"),
    row(Place::Once, "ttl", Takes::Duration, "ttl = \"400d\""),
    row(Place::Saga, "version", Takes::Number, "version = 1"),
    row(Place::Saga, "owner", Takes::Text, "owner = \"editors\""),
    row(Place::Saga, "name", Takes::Text, "name = \"payments.checkout\""),
    row(Place::Saga, "deadline", Takes::Duration, "deadline = \"7d\""),
    row(
        Place::Saga,
        "priority",
        Takes::Word(&["high", "normal", "low"]),
        "priority = high`, `priority = normal` or `priority = low",
    ),
    row(Place::Saga, "state", Takes::TypeName, "state = TripState"),
    row(Place::Saga, "keeps", Takes::Keeps, "keeps(charge)` or `keeps(charge if ship)"),
    row(Place::Saga, "after_undo", Takes::Start, "after_undo = |reason| apologise(customer, reason)"),
    row(Place::Saga, "labels", Takes::Labels, "labels(customer: String = order.customer)"),
    row(Place::Saga, "exclusive", Takes::Named(None), "exclusive(account)`, `exclusive(account = order.account)"),
    row(Place::Saga, "reveal", Takes::Names, "reveal(result, customer)"),
    row(Place::Saga, "continues", Takes::Path, "continues = v1::order"),
    row(Place::Saga, "parts", Takes::Paths, "parts(pay)"),
    row(Place::Saga, "allow", Takes::Names, "allow(half_done)"),
    row(Place::Saga, "crate", Takes::Path, "crate = path::to::typed_sagas"),
    row(Place::Part, "version", Takes::Number, "version = 2"),
    row(Place::Part, "name", Takes::Text, "name = \"payments.secure\""),
    row(Place::Part, "parts", Takes::Paths, "parts(pay)"),
    row(Place::Part, "allow", Takes::Names, "allow(half_done)"),
    row(Place::Part, "crate", Takes::Path, "crate = path::to::typed_sagas"),
];

/// The properties that a step with `wraps` may declare. It inherits all others, which describe the wrapped code.
pub(crate) const OF_A_WRAPPER: &[&str] = &[
    "name",
    "retriable",
    "retry",
    "timeout",
    "total_timeout",
    "owner",
    "limit",
    "limit_key",
    "breaker",
    "link",
    "requires",
];

/// The names that `reveal` takes besides those of parameters.
pub(crate) const REVEALABLE: [&str; 3] = ["result", "answers", "published_state"];

/// The names of earlier releases, each with its current name. They stay valid, but no message offers them.
const FORMER_NAMES: &[(Place, &str, &str)] = &[
    (Place::Saga, "alone", "exclusive"),
    (Place::Step, "worth", "amount"),
    (Place::Amount, "amount", "value"),
    (Place::Step, "may_stay", "no_undo"),
    (Place::Step, "within", "total_timeout"),
    (Place::Compensable, "until", "expires_after"),
    (Place::Idempotent, "remembered", "ttl"),
    (Place::Once, "remembered", "ttl"),
    (Place::Retry, "times", "max_attempts"),
    (Place::Retry, "base", "initial_interval"),
    (Place::Retry, "cap", "max_interval"),
];

impl Property {
    /// Returns the current name, and then the former one if there is one.
    pub(crate) fn spellings(&self) -> impl Iterator<Item = &'static str> {
        let former = FORMER_NAMES.iter().filter(|(place, _, name)| *place == self.place && *name == self.name);
        [self.name].into_iter().chain(former.map(|(_, former, _)| *former))
    }
}

pub(crate) fn find(place: Place, name: &str) -> Option<&'static Property> {
    let former = FORMER_NAMES.iter().find(|(of, former, _)| *of == place && *former == name);
    let name = former.map_or(name, |(.., current)| current);
    PROPERTIES.iter().find(|property| property.place == place && property.name == name)
}

pub(crate) fn names(place: Place) -> impl Iterator<Item = &'static str> {
    let offered = move |property: &&Property| property.place == place;
    PROPERTIES.iter().filter(offered).map(|property| property.name)
}

/// Returns the property that a misspelled name probably refers to.
pub(crate) fn meant(place: Place, name: &str) -> Option<&'static str> {
    let properties = PROPERTIES.iter().filter(|property| property.place == place);
    let (distance, known) = properties
        .flat_map(|property| property.spellings().map(|known| (distance(name, known), property.name)))
        .min()?;
    if distance <= 2 { Some(known) } else { None }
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
