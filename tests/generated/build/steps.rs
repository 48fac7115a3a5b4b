//! Generates steps with random combinations of the properties that `#[step]` accepts together.

use crate::random::Random;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Class {
    Compensable,
    /// Verifiable, without an undo.
    Kept,
    NoUndo,
    Irreversible,
    ReadOnly,
}

#[derive(Clone, Copy, PartialEq)]
enum Idempotency {
    Natural,
    ByKey,
    None,
    Transactional,
}

/// The evidence that a step takes, with the index of the step that produces it.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Takes {
    Borrowed(usize),
    Consumed(usize),
}

pub(crate) struct Step {
    pub(crate) name: String,
    pub(crate) class: Class,
    pub(crate) takes: Option<Takes>,
    pub(crate) is_retriable: bool,
    pub(crate) needs_deadline: bool,
    pub(crate) is_transactional: bool,
    /// Whether a branch that loses a race would leave its effect behind.
    pub(crate) is_lasting: bool,
    pub(crate) source: String,
}

/// The number of steps at the start of a pool that produce evidence for the others. They can be called anywhere before
/// a pivot.
const SOURCES: usize = 2;

/// The class of each step in a pool, and whether it is retriable. The pattern repeats, so that every point in a body
/// has steps to choose from.
const PATTERN: [(Class, bool); 12] = [
    (Class::Compensable, false),
    (Class::Compensable, false),
    (Class::Irreversible, false),
    (Class::Compensable, true),
    (Class::Kept, false),
    (Class::Compensable, false),
    (Class::NoUndo, false),
    (Class::Irreversible, true),
    (Class::Compensable, false),
    (Class::ReadOnly, false),
    (Class::Irreversible, false),
    (Class::Kept, true),
];

/// The number of steps that any statement can call. The following ones relate to each other by their declarations.
pub(crate) const ORDINARY: usize = 3 * PATTERN.len();
/// A `provisional` step.
pub(crate) const HOLD: usize = ORDINARY;
/// Consumes [`HOLD`].
pub(crate) const CAPTURE: usize = ORDINARY + 1;
/// Sagas keep this step only together with [`DELIVER`].
pub(crate) const CHARGE: usize = ORDINARY + 2;
pub(crate) const DEBIT: usize = ORDINARY + 3;
/// Requires [`CHARGE`] or [`DEBIT`].
pub(crate) const DELIVER: usize = ORDINARY + 4;

/// Generates the steps that a group of families shares. A third of them take evidence.
pub(crate) fn pool(random: &mut Random) -> Vec<Step> {
    let mut pool = Vec::new();
    for index in 0..ORDINARY {
        let (class, source) = (PATTERN[index % PATTERN.len()].0, random.below(SOURCES));
        let can_consume = !matches!(class, Class::NoUndo | Class::ReadOnly);
        let takes = if can_consume && random.below(3) > 0 { Takes::Consumed(source) } else { Takes::Borrowed(source) };
        pool.push(step(random, &pool, (index >= 2 * PATTERN.len()).then_some(takes)));
    }
    for index in ORDINARY..=DELIVER {
        pool.push(step(random, &pool, (index == CAPTURE).then_some(Takes::Consumed(HOLD))));
    }
    pool
}

fn step(random: &mut Random, earlier: &[Step], takes: Option<Takes>) -> Step {
    let index = earlier.len();
    let (class, is_retriable) =
        if index < ORDINARY { PATTERN[index % PATTERN.len()] } else { (Class::Compensable, false) };
    let idempotency = match random.below(8) {
        0 if matches!(class, Class::Compensable | Class::Irreversible) => Idempotency::Transactional,
        0..3 => Idempotency::None,
        3 => Idempotency::Natural,
        _ if class == Class::ReadOnly => Idempotency::Natural,
        _ => Idempotency::ByKey,
    };
    let is_transactional = idempotency == Idempotency::Transactional;
    let can_be_in_doubt = !is_transactional && class != Class::ReadOnly;
    let is_verifiable = class == Class::Kept || can_be_in_doubt && class != Class::NoUndo && random.one_in(2);
    let needs_review = idempotency == Idempotency::None && !is_verifiable && class != Class::NoUndo;
    let is_reviewed = can_be_in_doubt && (needs_review || random.one_in(5));
    let needs_output = (is_verifiable || is_reviewed || is_transactional) && random.one_in(3);
    let needs_deadline =
        class == Class::Compensable && (SOURCES..ORDINARY).contains(&index) && !is_retriable && random.one_in(4);

    let kind = match class {
        Class::Compensable => "reserve",
        Class::Kept => "record",
        Class::NoUndo => "mail",
        Class::Irreversible => "ship",
        Class::ReadOnly => "look",
    };
    let name = format!("{kind}_{index}");
    let when = |condition: bool, text: &'static str| if condition { text } else { "" };
    let mut properties = vec![match class {
        Class::Compensable => format!(
            "compensable(undo = undo_{name}, retry(max_attempts = 2){}{})",
            when(needs_output, ", needs = output"),
            when(needs_deadline, ", expires_after = \"11d\"")
        ),
        Class::Kept => when(takes.is_some(), "no_undo").to_owned(),
        Class::NoUndo => "no_undo".to_owned(),
        Class::Irreversible => "irreversible".to_owned(),
        Class::ReadOnly => "read_only".to_owned(),
    }];
    if is_verifiable {
        // A step that is not idempotent needs a settle window. Otherwise a lagging lookup would double its effect, and
        // the simulator would correctly report that.
        let window = when(idempotency == Idempotency::None || random.one_in(2), ", settle = \"10s\"");
        // This draws no number, so that the families keep their shapes.
        let undo = if is_reviewed { "" } else { ", detects_undo" };
        properties.push(format!("verifiable(check = find_{name}, retry(max_attempts = 2){window}{undo})"));
    }
    let approval = random.pick(&[AMOUNT, AMOUNT_WITH_APPROVAL, "approval = \"two\"", "", "", ""]);
    let others = [
        match idempotency {
            Idempotency::Natural => "idempotent",
            Idempotency::ByKey if random.one_in(4) => "idempotent(key, ttl = \"30m\")",
            Idempotency::ByKey => "idempotent(key)",
            Idempotency::None => "not_idempotent",
            Idempotency::Transactional => "transactional",
        },
        when(is_reviewed, "unknown = review"),
        when(is_retriable, "retriable"),
        random.pick(&[
            "retry(max_attempts = 1)",
            "retry(max_attempts = 2)",
            "retry(max_attempts = 3, initial_interval = \"20s\")",
        ]),
        when(random.one_in(8), "total_timeout = \"30s\""),
        when(class != Class::ReadOnly, approval),
        random.pick(&[
            "limit = ONE_AT_ONCE",
            "limit = ONE_A_MINUTE",
            "breaker = FUSE",
            "breaker = FUSE, limit = ONE_AT_ONCE",
            "",
            "",
            "",
            "",
        ]),
    ];
    properties.extend(others.map(str::to_owned));
    properties.push(match random.fork().below(8) {
        _ if class == Class::ReadOnly => String::new(),
        0 => "once(payment = cents)".to_owned(),
        1 => format!("once(item = ({index}, cents))"),
        _ => String::new(),
    });
    properties.extend((index == HOLD).then(|| "provisional".to_owned()));
    properties
        .extend((index == DELIVER).then(|| format!("requires({} | {})", earlier[CHARGE].name, earlier[DEBIT].name)));
    properties.retain(|property| !property.is_empty());

    let inputs = match takes {
        None => "cents: u64".to_owned(),
        Some(Takes::Borrowed(source)) => format!("cents: u64, evidence: &Done<{}>", earlier[source].name),
        Some(Takes::Consumed(source)) => format!("cents: u64, evidence: Done<{}>", earlier[source].name),
    };
    let (context, effect, undo) = match idempotency {
        Idempotency::Transactional => ("<SqliteStore>, tx: &mut SqliteTransaction", "Ok(1)", "Ok(())"),
        _ if class == Class::ReadOnly => ("<World>", "Ok(1)", ""),
        Idempotency::None => ("<World>", "add(cx.env(), cx.key())", "revert(cx)"),
        _ => ("<World>", "apply(cx.env(), cx.key())", "revert(cx)"),
    };
    let mut source = format!(
        "#[step({})]\npub async fn {name}(cx: &StepCx{context}, {inputs}) -> Result<u64, Declined> {{ {effect} }}\n",
        properties.join(", ")
    );
    if class == Class::Compensable {
        let made = if needs_output { "&u64" } else { "StepOutput<'_, u64>" };
        source += &format!(
            "pub async fn undo_{name}(cx: &UndoCx{context}, {inputs}, made: {made}) -> Result<(), Declined> {{ {undo} }}\n"
        );
    }
    if is_verifiable {
        source += &format!(
            "pub async fn find_{name}(cx: &StepCx<World>, {inputs}) -> Result<CheckResult<u64>, Declined> {{ find(cx) }}\n"
        );
    }
    let is_lasting = matches!(class, Class::Kept | Class::Irreversible) || class == Class::NoUndo && is_reviewed;
    Step { name, class, takes, is_retriable, needs_deadline, is_transactional, is_lasting, source }
}

const AMOUNT: &str = "amount(value = cents, currency = \"EUR\")";
const AMOUNT_WITH_APPROVAL: &str = "amount(value = cents, currency = \"EUR\"), approval(above = 1_000)";
