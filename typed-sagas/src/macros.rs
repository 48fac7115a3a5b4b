//! The reference documentation of the macros, which `saga-macros` implements.

/// Declares a step: an `async fn` with an external effect, and a contract that says how to undo and retry it.
///
/// The function takes a [`StepCx`](crate::StepCx) and up to 12 inputs, and returns `Result<T, E>`, where `E` is a
/// [`Failure`](crate::Failure). In a saga it is called with the [`Saga`](crate::Saga) in place of the context:
/// `reserve(cx, &city).await?`.
///
/// Each step declares **exactly one** kind of reversibility: `compensable`, `verifiable` (on its own), `no_undo`,
/// `irreversible` or `read_only`. It also declares **exactly one** of `idempotent`, `not_idempotent` and
/// `transactional`. The other properties are optional. Durations are strings such as `"200ms"`, `"5s"`, `"2m"`, `"4h"`
/// and `"7d"`. Durations, owners and numbers can also be constants. A renamed input keeps its name in the journal with
/// `#[name = "cents"] amount: u64`.
///
/// # Reversibility
///
/// ## `compensable(undo = f)`
/// `f` undoes the effect. It takes an [`UndoCx`](crate::UndoCx), and then the values that the attribute names, in that
/// order: `undo = f(city, output)`. Each name is an input of the step, or `output`. The output is a
/// [`StepOutput`](crate::StepOutput), which is `Unknown` if the reply was lost. The effect then may or may not exist.
///
/// Without names, `f` takes `(cx)`, `(cx, output)` or `(cx, all inputs, output)`. If the step returns `()` and does not
/// declare `needs = output`, `f` may also take `(cx, all inputs)`. A nested `retry(..)` sets the undo's retry policy.
/// ```
/// # use typed_sagas::{UndoCx, PlainFailure, StepCx, step};
/// # struct Airline;
/// # impl Airline {
/// #     async fn hold(&self, _city: &str, _key: &str) -> Result<u32, PlainFailure> { Ok(17) }
/// #     async fn release(&self, _city: &str, _key: &str) -> Result<(), PlainFailure> { Ok(()) }
/// # }
/// #[step(compensable(undo = release(city), retry(max_attempts = 12)), idempotent(key))]
/// async fn reserve(cx: &StepCx<Airline>, city: &str) -> Result<u32, PlainFailure> {
///     cx.env().hold(city, cx.key()).await
/// }
///
/// async fn release(cx: &UndoCx<Airline>, city: &str) -> Result<(), PlainFailure> {
///     cx.env().release(city, cx.effect_key()).await
/// }
/// ```
///
/// ## `compensable(undo = f, needs = output)`
/// `f` requires the step's output, and takes it as `&Output`. An unknown outcome must be resolved first, so the step
/// must also be `verifiable` or declare `unknown = review`. A `transactional` step does not need this declaration.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, UndoCx, step};
/// # struct Bank;
/// # impl Bank {
/// #     async fn charge(&self, _cents: u64, _key: &str) -> Result<String, PlainFailure> { Ok("payment-1".to_owned()) }
/// #     async fn refund(&self, _payment: &str) -> Result<(), PlainFailure> { Ok(()) }
/// # }
/// #[step(compensable(undo = refund, needs = output), idempotent(key), unknown = review)]
/// async fn charge(cx: &StepCx<Bank>, cents: u64) -> Result<String, PlainFailure> {
///     cx.env().charge(cents, cx.key()).await
/// }
///
/// async fn refund(cx: &UndoCx<Bank>, payment: &str) -> Result<(), PlainFailure> {
///     cx.env().refund(payment).await
/// }
/// ```
///
/// ## `verifiable(check = g)`
/// `g` looks up the effect and returns [`CheckResult`](crate::CheckResult). On its own, `verifiable` means that the
/// effect may stay when the run is undone. It can also be combined with `compensable` or `irreversible`.
/// `g` takes a `StepCx`, and then the inputs that the attribute names: `check = g(text)`. Without names, it takes all
/// inputs or none.
///
/// After a lost reply, "not found" is inconclusive until the step's timeout has passed. If lookups can lag,
/// `settle = "10s"` adds 10 seconds to that. A nested `retry(..)` sets the retry policy of the lookups.
/// ```
/// # use typed_sagas::{CheckResult, PlainFailure, StepCx, step};
/// #[step(verifiable(check = find, settle = "10s", retry(max_attempts = 5)), idempotent)]
/// async fn save_draft(_cx: &StepCx, text: &str) -> Result<usize, PlainFailure> {
///     Ok(text.len())
/// }
///
/// async fn find(_cx: &StepCx) -> Result<CheckResult<usize>, PlainFailure> {
///     Ok(CheckResult::NotApplied)
/// }
/// ```
///
/// ## `irreversible`
/// The pivot. The effect cannot be undone, so from here the saga can only go forward. Each later step must be
/// `retriable`, unless the saga handles that step's error and continues.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// #[step(irreversible, idempotent)]
/// async fn publish(_cx: &StepCx) -> Result<(), PlainFailure> {
///     Ok(())
/// }
/// ```
///
/// ## `no_undo`
/// The effect, such as an email, may stay when the run is undone, and cannot be looked up. After a lost reply, the
/// effect may or may not exist, and no review is opened. Combining `no_undo` with `amount` causes the warning
/// `money_may_stay`.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// #[step(no_undo, not_idempotent)]
/// async fn mail(_cx: &StepCx, to: &str) -> Result<(), PlainFailure> {
///     println!("to {to}");
///     Ok(())
/// }
/// ```
///
/// ## `read_only`
/// The step has no external effect.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// #[step(read_only, idempotent)]
/// async fn price(_cx: &StepCx, city: &str) -> Result<u64, PlainFailure> {
///     Ok(100 * city.len() as u64)
/// }
/// ```
///
/// # Idempotency
///
/// ## `idempotent`, `idempotent(key)`
/// The engine may retry the step after an unknown outcome. With `key`, the remote service deduplicates by
/// [`StepCx::key`](crate::StepCx::key), which the step must send.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// # struct Post;
/// # impl Post { async fn send(&self, _header: &str) -> Result<String, PlainFailure> { Ok("parcel-1".to_owned()) } }
/// #[step(irreversible, idempotent(key))]
/// async fn ship(cx: &StepCx<Post>) -> Result<String, PlainFailure> {
///     cx.env().send(&format!("Idempotency-Key: {}", cx.key())).await
/// }
/// ```
///
/// ## `not_idempotent`
/// The engine never retries the step while its effect may exist. After an unknown outcome, the engine looks up the
/// effect or opens a review, so the step must be `verifiable` or declare `unknown = review`. A `no_undo` or
/// `read_only` step needs neither.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// #[step(irreversible, not_idempotent, unknown = review)]
/// async fn print_invoice(_cx: &StepCx) -> Result<(), PlainFailure> {
///     Ok(())
/// }
/// ```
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
/// # Retries and timeouts
///
/// `retry(max_attempts, initial_interval, factor, max_interval, jitter)` retries transient failures with exponential
/// backoff. Most steps declare none, and use the engine's [`Defaults`](crate::Defaults). The fields that a declaration
/// omits are 5 attempts, 200 ms doubling up to 30 s, and jitter, which last 3 seconds at most.
/// `retry = CONSTANT` names a [`Retry`](crate::Retry). `timeout` limits one attempt
/// (default: 30 s), and `total_timeout` is the time from the first attempt until retries stop. A `retriable` step never
/// returns `Err` to a saga: the engine retries it until it succeeds or a person decides.
/// ```
/// # use typed_sagas::{PlainFailure, StepCx, step};
/// #[step(
///     irreversible,
///     idempotent,
///     retriable,
///     retry(max_attempts = 20, initial_interval = "1s", factor = 1.5, max_interval = "5m", jitter = false),
///     timeout = "10s",
///     total_timeout = "2h"
/// )]
/// async fn tell_customer(_cx: &StepCx) -> Result<(), PlainFailure> {
///     Ok(())
/// }
/// ```
///
/// # Long steps
///
/// | property | means |
/// | --- | --- |
/// | `heartbeat = "30s"` | an attempt that neither [reports progress](crate::StepCx::report_progress) nor saves a checkpoint for this long ends with an unknown outcome. It does not apply to the check and the undo |
/// | `checkpoint = Type` | the step [saves checkpoints](crate::StepCx::save_checkpoint) of this type. Use an alias for a generic type |
///
/// # Wrapping another step
///
/// `wraps = other` runs the code, check and undo of `other`, and inherits its contract. The function has the same inputs
/// and result, no body, and an environment that provides the one of `other`. It can declare only `name`, `retriable`,
/// `retry`, `timeout`, `total_timeout`, `owner`, `limit`, `link` and `requires`.
/// ```
/// # use typed_sagas::{Environment, PlainFailure, StepCx, step};
/// # struct Bank;
/// # #[step(irreversible, idempotent)]
/// # async fn refund(_cx: &StepCx<Bank>, cents: u64) -> Result<u64, PlainFailure> { Ok(cents) }
/// #[derive(Environment)]
/// struct SecondAccount(Bank);
///
/// #[step(wraps = refund, retriable, timeout = "2m")]
/// async fn patient_refund(cx: &StepCx<SecondAccount>, cents: u64) -> Result<u64, PlainFailure>;
/// ```
///
/// # Order, people and payloads
///
/// | property | means |
/// | --- | --- |
/// | `provisional` | before the saga succeeds, each effect must be consumed, undone, or named in the saga's `keeps(..)`. For holds and locks |
/// | `once(payment = invoice)` | at most one effect exists for each tenant, name and value, across all runs. Name the key after the effect, and build its value from text, integers and UUIDs. A second call is not sent. It opens a review, unless the body asks for a [`Duplicate`](crate::Duplicate) with `.or_duplicate()`. `ttl = "30d"` sets the time for which that outlives a purge |
/// | `requires(a, b \| c)` | `a`, and either `b` or `c`, must have completed on every path to this step. A parameter `&Done<step>` requires the same. A parameter `Done<step>` also [consumes](crate::Done) the evidence |
/// | `unknown = review` | an unknown outcome opens a review immediately |
/// | `owner = ".."` | the owner of this step's reviews; defaults to the saga's owner |
/// | `approval = "two"` | an operator's irreversible decision about this step needs a second person's approval |
/// | `redact(card, output)` | hides the named inputs, and the output, from people who inspect the run |
/// | `allow(misused_key, ..)` | turns off the named warnings for this step. Each warning shows its name |
/// | `crate = path` | the path of the library, if this crate does not depend on it directly |
/// ```
/// # use typed_sagas::{Done, PlainFailure, StepCx, step};
/// # mod inner { pub extern crate typed_sagas as library; }
/// #[step(read_only, idempotent)]
/// async fn screen(_cx: &StepCx, card: &str) -> Result<bool, PlainFailure> {
///     Ok(!card.is_empty())
/// }
///
/// #[step(
///     irreversible,
///     not_idempotent,
///     unknown = review,
///     requires(screen),
///     owner = "payments",
///     approval = "two",
///     redact(card, output),
///     crate = inner::library
/// )]
/// async fn pay_out(_cx: &StepCx, card: &str, cents: u64) -> Result<String, PlainFailure> {
///     Ok(format!("{cents} to {card}"))
/// }
/// ```
///
/// # Amounts, links and limits
///
/// | property | means |
/// | --- | --- |
/// | `amount(value = cents, currency = "EUR")` | the [`Amount`](crate::Amount) of the effect, in the currency's smallest unit. Both values are expressions over the inputs, and are stored in clear text |
/// | `approval(above = 100_000)` | like `approval = "two"`, but only for amounts above this one |
/// | `link = "https://.."` | a URL at which operators can find the effect. After the host, it may contain the placeholders `{key}`, `{short_key}` and `{uuid_key}` (the forms of the idempotency key), and `{reference}` (the latest reference that a failure reported) |
/// | `limit = CONSTANT` | a [`Limit`](crate::Limit) on the attempts of all steps that name it, including their checks and undos, across all workers |
/// | `limit_key = order.customer` | applies the limit to each value of this expression separately. All steps with that limit need a key |
/// | `breaker = CONSTANT` | a circuit [`Breaker`](crate::Breaker) that holds back all steps that name it, including their checks and undos, while their service is down |
/// ```
/// # use typed_sagas::{Limit, PlainFailure, StepCx, step, time::seconds};
/// const BANK: Limit = Limit::named("bank").max_concurrent(10).rate(100, seconds(1));
///
/// #[step(
///     irreversible,
///     idempotent(key),
///     amount(value = cents, currency = "EUR"),
///     approval(above = 100_000),
///     link = "https://bank.example/payments?key={key}",
///     limit = BANK
/// )]
/// async fn pay_out(cx: &StepCx, cents: u64) -> Result<String, PlainFailure> {
///     Ok(format!("{cents} under {}", cx.key()))
/// }
/// ```
#[doc(alias("activity", "action", "compensation", "may_stay", "worth", "remembered"))]
pub use saga_macros::typed_step as step;

/// Declares a saga: an `async fn` whose control flow is checked at compile time, and that resumes after a crash.
///
/// The function takes [`&mut Saga`](crate::Saga) and up to 12 inputs, and returns `Result<T, E>`. It may await steps,
/// [`signal`](crate::signal()), [`sleep`](crate::sleep()), [`now`](crate::now()), [`new_uuid`](crate::new_uuid()),
/// [`child`](crate::child()), [`undo`](crate::undo()), [`sleep_until`](crate::sleep_until()),
/// [`start_detached`](crate::start_detached()), [`continue_as_new`](crate::continue_as_new()),
/// [`request`](crate::request()), [`answer_request`](crate::answer_request()),
/// [`join!`](crate::join), [`all!`](crate::all), [`first!`](crate::first),
/// [`publish_state`](crate::publish_state()), [`since`](crate::since()), [`undo_on_error!`](crate::undo_on_error) and
/// [parts](macro@part), and nothing else. If the body returns `Err`, the engine undoes the completed steps in reverse
/// order. Calling the function from ordinary code returns a [`Start`](crate::Start) for
/// [`Client::start`](crate::Client::start). An `.await` may be an argument of `vec!`, `format!` and `matches!`. For
/// other macros, await into a variable first.
///
/// | property | means |
/// | --- | --- |
/// | `version = 1` | required. Runs keep the version with which they started, so a changed body needs a new version |
/// | `owner = ".."` | required. The person or team that decides this saga's reviews |
/// | `deadline = "7d"` | if this time passes before the pivot, forward work stops and the run is undone. By default there is no deadline |
/// | `keeps(charge)`, `keeps(charge if ship)` | the `provisional` steps whose effects may remain, always or only together with that of another step, of which one is enough for all items. In an endless saga, also the other steps and children whose effects become permanent when the next turn starts |
/// | `after_undo = \|reason, error\| other(input, reason, error)` | a saga to start when a run has been undone. Its arguments may use this saga's inputs, the [`UndoReason`](crate::UndoReason), and the body's error as an `Option`. The closure may omit `error` |
/// | `parts(pay)` | the [parts](macro@part) that the body calls |
/// | `labels(customer: String = order.customer)` | values from the inputs by which runs can be filtered; see [`Label`](crate::Label) |
/// | `exclusive(account)`, `exclusive(account = order.account)` | only one run at a time executes for each value of this input or expression. All sagas that use the same name (`account`) exclude each other |
/// | `reveal(result, answers, published_state, parameter, ..)` | shows these values although a step of the saga declares `redact` |
/// | `state = TripState` | generates an enum of the saga's states, which [`Handle::state`](crate::Handle::state) returns; see [`state`](crate::state) |
/// | `priority = high`, `normal` or `low` | the [`Priority`](crate::Priority) of new runs, unless their start or their parent sets one |
/// | `continues = v1::trip` | this version takes over the open runs of the named version. It compiles only if those runs can continue under the new body; guard new calls with [`since`](crate::since()) |
/// | `allow(half_done, ..)` | turns off the named warnings for this saga. Each warning shows its name |
/// | `crate = path` | the path of the library, if this crate does not depend on it directly |
/// ```
/// # use typed_sagas::{Done, StepOutput, PlainFailure, Saga, StepCx, StepError, UndoCx, saga, step};
/// # mod inner { pub extern crate typed_sagas as library; }
/// # #[step(compensable(undo = release), idempotent)]
/// # async fn reserve(_cx: &StepCx, _city: &str) -> Result<u32, PlainFailure> { Ok(17) }
/// # async fn release(_cx: &UndoCx, _city: &str, _seat: StepOutput<'_, u32>) -> Result<(), PlainFailure> { Ok(()) }
/// # #[step(irreversible, idempotent)]
/// # async fn confirm(_cx: &StepCx, seat: Done<reserve>) -> Result<u32, PlainFailure> { Ok(*seat) }
/// #[saga(version = 1, owner = "travel", deadline = "7d", crate = inner::library)]
/// async fn trip(cx: &mut Saga, city: String) -> Result<u32, StepError<PlainFailure>> {
///     let seat = reserve(cx, &city).await?;
///     Ok(confirm(cx, seat).await?.into_inner())
/// }
/// ```
#[doc(alias("workflow", "orchestration", "alone"))]
pub use saga_macros::typed_saga as saga;

/// Declares a part: an `async fn` of steps and waits that several sagas share. The compiler checks it as if it were
/// inlined into each saga.
///
/// A part takes [`&mut Saga`](crate::Saga) and any other parameters, and returns a `Result`. It may borrow, and it may
/// take and return evidence. A saga or part that calls it must list it in `parts(..)`. `#[part(allow(half_done, ..))]`
/// turns off the named warnings. A part can be generic, as long as its steps and signals are concrete.
///
/// If a part returns `Err`, its completed steps keep their effects. Wrap the call in
/// [`undo_on_error!`](crate::undo_on_error) before you retry it or try an alternative.
///
/// ```
/// # use typed_sagas::{Done, StepOutput, PlainFailure, Saga, StepCx, StepError, UndoCx, part, saga, step};
/// # #[step(compensable(undo = release), idempotent)]
/// # async fn reserve(_cx: &StepCx, _city: &str) -> Result<u32, PlainFailure> { Ok(17) }
/// # async fn release(_cx: &UndoCx, _city: &str, _seat: StepOutput<'_, u32>) -> Result<(), PlainFailure> { Ok(()) }
/// #[part]
/// async fn there_and_back(cx: &mut Saga, city: &str) -> Result<[Done<reserve>; 2], StepError<PlainFailure>> {
///     Ok([reserve(cx, city).await?, reserve(cx, "home").await?])
/// }
///
/// #[saga(version = 1, owner = "travel", parts(there_and_back))]
/// async fn trip(cx: &mut Saga, city: String) -> Result<u32, StepError<PlainFailure>> {
///     let [there, _back] = there_and_back(cx, &city).await?;
///     Ok(*there)
/// }
/// ```
///
/// To add or remove calls while its callers have open runs, give the part its own version, `#[part(version = 2)]`, and
/// guard the change with [`since`](crate::since()). `name = ".."` sets the name under which that version is stored.
///
/// Sending a signal that neither the saga nor its parts wait for fails `cargo build`, but passes `cargo check`:
///
/// ```compile_fail,E0080
/// # use typed_sagas::{Handle, PlainFailure, Saga, Signal, now, part, saga};
/// # #[derive(serde::Serialize, serde::Deserialize, Signal)]
/// # struct Paid;
/// # #[part]
/// # async fn look(cx: &mut Saga) -> Result<(), PlainFailure> { now(cx).await; Ok(()) }
/// # #[saga(version = 1, owner = "travel", parts(look))]
/// # async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> { look(cx).await }
/// # let run: Option<Handle<trip>> = None;
/// # typed_sagas::__private::block_on(async { if let Some(run) = run {
/// run.send(Paid).await;
/// # } });
/// ```
#[doc(alias = "subsaga")]
pub use saga_macros::typed_part as part;

/// Classifies each variant of a step's error by what it proves about the effect. A variant without a class does not
/// compile.
///
/// | attribute | means |
/// | --- | --- |
/// | `transient` | nothing was applied, and a later attempt may succeed |
/// | `refused` | nothing was applied, and another attempt would not help |
/// | `unknown` | the effect may exist |
/// | `inner` | uses the class, code and reference of the wrapped error: `#[failure(inner)] Bank(#[from] BankError)` |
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
