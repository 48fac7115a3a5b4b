//! The reference documentation of the macros, which `saga-macros` implements.

#[doc = include_str!("docs/step/overview.md")]
///
#[doc = include_str!("docs/step/reversibility.md")]
///
#[doc = include_str!("docs/step/undos.md")]
///
#[doc = include_str!("docs/step/idempotency.md")]
///
/// ## `transactional`
/// The step writes to tables in the engine's own database. Its effect and its outcome commit together, so the outcome
/// is never unknown. The second parameter is the transaction: `SqliteTransaction`, `PgTransaction` or
/// `MySqlTransaction`. The undo also takes the transaction after its context, and may take the output as `&Output`.
#[cfg_attr(feature = "sqlite", doc = "```")]
#[cfg_attr(not(feature = "sqlite"), doc = "```ignore")]
/// # use typed_sagas::{PlainFailure, SqliteStore, SqliteTransaction, StepCx, UndoCx, step};
/// #[step(compensable(undo = give_back), transactional)]
/// async fn take_stock(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<(), PlainFailure> {
///     tx.execute("UPDATE stock SET left = left - 1 WHERE item = ?1", [item])
///         .map_err(|error| PlainFailure::transient(error.to_string()))?;
///     Ok(())
/// }
///
/// async fn give_back(_cx: &UndoCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<(), PlainFailure> {
///     tx.execute("UPDATE stock SET left = left + 1 WHERE item = ?1", [item])
///         .map_err(|error| PlainFailure::transient(error.to_string()))?;
///     Ok(())
/// }
/// ```
///
/// `transactional(own_connection)` writes through the application's own PostgreSQL pool instead, with any driver and any
/// store. The environment and the transaction are the `Database` and the `Transaction` of an adapter: see the crate
/// `saga-connection`. The undo takes the output as `&Output`.
///
#[doc = include_str!("docs/step/transactional.md")]
///
#[doc = include_str!("docs/step/key_expiry.md")]
///
#[doc = include_str!("docs/step/retries.md")]
///
#[doc = include_str!("docs/step/doubt.md")]
///
#[doc = include_str!("docs/step/failure_examples.md")]
///
#[doc = include_str!("docs/step/order_and_people.md")]
///
#[doc = include_str!("docs/step/business_rules.md")]
///
#[doc = include_str!("docs/step/amounts_and_limits.md")]
///
#[doc = include_str!("docs/step/approval.md")]
///
#[doc = include_str!("docs/step/long_steps.md")]
///
#[doc = include_str!("docs/step/wrapping.md")]
///
#[doc = include_str!("docs/step/mistakes.md")]
#[doc(alias("activity", "action", "compensation", "may_stay", "worth", "remembered"))]
pub use saga_macros::typed_step as step;

#[doc = include_str!("docs/saga/overview.md")]
///
#[doc = include_str!("docs/saga/properties.md")]
///
#[doc = include_str!("docs/saga/deadline.md")]
///
#[doc = include_str!("docs/saga/unwinding.md")]
///
#[doc = include_str!("docs/saga/after_undo.md")]
///
#[doc = include_str!("docs/saga/exclusive.md")]
///
#[doc = include_str!("docs/saga/reveal.md")]
///
#[doc = include_str!("docs/saga/names.md")]
///
#[doc = include_str!("docs/saga/versions.md")]
///
#[doc = include_str!("docs/saga/changing_types.md")]
///
#[doc = include_str!("docs/saga/checks.md")]
#[doc(alias("workflow", "orchestration", "alone"))]
pub use saga_macros::typed_saga as saga;

#[doc = include_str!("docs/part/overview.md")]
///
#[doc = include_str!("docs/part/steps.md")]
///
#[doc = include_str!("docs/part/checks.md")]
///
#[doc = include_str!("docs/part/releasing.md")]
#[doc(alias = "subsaga")]
pub use saga_macros::typed_part as part;

/// Classifies each variant of a step's error by what it proves about the effect. A variant without a class does not
/// compile. A class on the type itself is the default for its variants.
///
/// | attribute | means |
/// | --- | --- |
/// | `transient` | nothing was applied, and a later attempt may succeed |
/// | `refused` | nothing was applied, and another attempt would not help |
/// | `unknown` | the effect may exist |
/// | `inner` | uses the class, code, reference and retry delay of the wrapped error: `#[failure(inner)] Bank(#[from] BankError)` |
/// | `unanswered` | implements `From<StepError<Self>>`, so that sagas can return this type too. The variant holds the text of a timeout or panic, and its class defaults to `unknown` |
/// | `code = ".."` | a short code for operators and metrics |
/// | `reference = field` | the remote service's ID for the request |
/// | `retry_after = field` | the minimum delay before the next attempt: a `Duration` or an `Option<Duration>` |
/// | `allow(overridden_class)` | turns off the named warning, for a variant or for the whole type |
/// | `crate = path` | on the type: the path of the library |
///
/// In a step with an effect, a `transient` or `refused` variant that wraps another error counts as unknown, because
/// that error may have followed the effect. A variant wraps an error if it is `#[error(transparent)]`, or has a
/// `#[from]` or `#[source]` field or one named `source`. The exception is a wrapped `Failure` that itself rules out the
/// effect.
///
/// The error is stored, so a variant can hold another crate's error only if that implements `Serialize` and
/// `Deserialize`. Otherwise keep its text in an `unknown` variant. Do not make that variant `transient`: this would say
/// that the attempt had no effect at all, even if the error came from saving a receipt after a charge.
///
/// To report a decline, match on the SDK's error and return a `refused` variant without those attributes. It can still
/// hold that error: `Declined(CardError)`.
/// ```
/// use serde::{Deserialize, Serialize};
/// use typed_sagas::Failure;
///
/// #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
/// enum BankError {
///     #[failure(transient)]
///     #[error("the bank is busy")]
///     Busy,
///     #[failure(refused, code = "declined", reference = payment)]
///     #[error("payment {payment} was declined")]
///     Declined { payment: String },
///     #[failure(unknown)]
///     #[error("the bank did not answer")]
///     NoReply,
/// }
///
/// assert_eq!(BankError::Declined { payment: "p-1".to_owned() }.code(), Some("declined"));
/// ```
pub use saga_macros::TypedFailure as Failure;

/// Makes a type a message that a saga can wait for.
///
/// | in `#[signal(..)]` | means |
/// | --- | --- |
/// | `name = ".."` | overrides the signal's name, which defaults to the name of the type |
/// | `answer = Type` | makes it a request: the saga receives it with [`request`](crate::request()), and the sender waits for the answer |
/// | `matching = field` | lets a wait select signals by this field; see [`SignalWait::matching`](crate::SignalWait::matching) |
/// | `ask = "editors"` | while a run waits for the signal, a review is open for this owner. The answer form is generated from the type and its doc comments |
/// | `remind = "1d"` | reminds the owner at this interval |
/// | `approval = "two"` | a second person must approve an operator's answer |
/// | `allow(skipped_field)` | turns off the named warning |
/// | `crate = path` | the path of the library |
/// ```
/// use serde::{Deserialize, Serialize};
/// use typed_sagas::{Saga, Signal, saga, signal, time::days};
///
/// /// May this text be published?
/// #[derive(Serialize, Deserialize, Signal)]
/// #[signal(name = "decision", ask = "editors", remind = "1d")]
/// enum Decision {
///     Approve,
///     Reject,
/// }
///
/// #[saga(version = 1, owner = "editors")]
/// async fn review(cx: &mut Saga) -> Result<(), String> {
///     match signal::<Decision>(cx).within(days(3)).await {
///         Some(Decision::Approve) => Ok(()),
///         Some(Decision::Reject) => Err("rejected".to_owned()),
///         None => Err("nobody decided in time".to_owned()),
///     }
/// }
/// ```
pub use saga_macros::TypedSignal as Signal;

/// Lets each step use one field of the engine's environment: a step with `StepCx<Bank>` gets the field of type `Bank`.
///
/// If a field is an environment itself, `#[environment(provides(Bank, Mailer))]` on it passes those types on.
/// Use that for the environment of a library.
///
/// A step that takes a plain `&StepCx` needs no field. `#[environment(crate = path)]` gives the path of the library.
/// ```
/// use typed_sagas::{Environment, Provides};
///
/// struct Bank;
/// struct Mailer;
///
/// #[derive(Environment)]
/// struct Everything {
///     bank: Bank,
///     mailer: Mailer,
/// }
///
/// let everything = Everything { bank: Bank, mailer: Mailer };
/// let _mailer: &Mailer = everything.provide();
/// ```
pub use saga_macros::TypedEnvironment as Environment;

/// Runs an `async fn main` on a new tokio runtime. A program that depends on tokio can use `#[tokio::main]` instead.
/// ```
/// #[typed_sagas::main]
/// async fn main() -> Result<(), Box<dyn std::error::Error>> {
///     Ok(())
/// }
/// ```
pub use saga_macros::typed_main as main;
