//! Optional step declarations: amount, approval threshold, limit, breaker, link, business key, heartbeat and checkpoint.
//! Used by generated code.

use super::inputs::InputReader;
use saga_model::contract::{Breaker, Limit};
use saga_model::exchange::{DecodeError, FullReader, catch_panic};
use saga_model::journal::Amount;
use saga_model::journaled::Journaled;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{CallNumber, RunId};
use saga_model::shape::ShapeOf;
use std::any::{TypeId, type_name};
use std::time::Duration;

/// Computes the amount of a call from its inputs.
pub type AmountOf = fn(&InputReader<'_>) -> Result<Amount, DecodeError>;

/// The name of a saga's `exclusive` key, and the function that computes its value from the inputs.
pub type Exclusive = (&'static str, fn(&InputReader<'_>) -> Result<String, DecodeError>);

/// Serializes a key from the inputs of a call.
pub type KeyOf = fn(&InputReader<'_>) -> Result<Result<Payload, PayloadError>, DecodeError>;

/// Returns the text of a call's `limit_key`, as operators type it. If the expression panics or cannot read the inputs,
/// the text is empty, so that all such calls share one key.
pub fn limit_key(key: KeyOf, run: RunId, inputs: &Payload, evidence: &[(CallNumber, Payload)]) -> String {
    let Some(Ok(Ok(value))) = catch_panic(|| key(&InputReader::new(run, inputs, evidence)?)) else {
        warn!(%run, "cannot compute a `limit_key`: the call shares one key with all other such calls");
        return String::new();
    };
    // One step may take an ID as a number, and another as text, so the JSON values `7` and `"7"` both become `7`.
    serde_json::from_slice(value.bytes()).unwrap_or_else(|_| value.text())
}

/// The declarations of a step that are not part of its contract.
#[derive(Debug, Clone, Copy, Default)]
pub struct Extras {
    /// `amount(..)`.
    pub amount: Option<AmountOf>,
    /// `approval(above = ..)`.
    pub two_people_above: Option<u64>,
    /// `limit = ..`.
    pub limit: Option<Limit>,
    /// `limit_key = ..`.
    pub limit_key: Option<KeyOf>,
    /// `breaker = ..`.
    pub breaker: Option<Breaker>,
    /// `link = ".."`.
    pub link: Option<&'static str>,
    /// `once(..)`.
    pub once: Option<Once>,
    /// `heartbeat = ".."`.
    pub heartbeat: Option<Duration>,
    /// `checkpoint = Type`.
    pub checkpoint: Option<CheckpointType>,
}

/// The type in a step's `checkpoint = Type`.
#[derive(Debug, Clone, Copy)]
pub struct CheckpointType {
    pub(super) id: fn() -> TypeId,
    pub(super) name: fn() -> &'static str,
    pub(super) reader: FullReader,
    /// Describes the type for a lock file.
    pub shape: ShapeOf,
}

impl CheckpointType {
    /// Describes the type `T`.
    pub const fn of<T: Journaled + 'static>() -> CheckpointType {
        CheckpointType { id: TypeId::of::<T>, name: type_name::<T>, reader: FullReader::of::<T>(), shape: T::shape }
    }
}

/// A step's `once(name = value, ttl = "..")`.
#[derive(Debug, Clone, Copy)]
pub struct Once {
    /// The name of the business key. Steps with the same name share their claims.
    pub name: &'static str,
    /// Computes the value from the inputs.
    pub value: KeyOf,
    /// The expression of the value, as it is written.
    pub source: &'static str,
    /// The time for which a claim outlives a purge.
    pub remembered: Option<Duration>,
    /// The step that has declared the key as `once(input)`, without a name. Its wrappers have the same value here.
    pub short_form_of: Option<&'static str>,
}

impl Once {
    /// Returns the digest that identifies the claim of a call, or the reason why it has none. The digest is stored.
    pub fn key(&self, tenant: &str, inputs: &InputReader<'_>) -> Result<String, String> {
        let value = catch_panic(|| (self.value)(inputs)).ok_or("the expression panicked")?;
        let value = value.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        // One step may take an ID as a number, and another as text. Quote an integer, so that `7` claims the key `"7"`.
        let is_integer = value.bytes().iter().all(|byte| byte.is_ascii_digit() || *byte == b'-');
        let value = if is_integer { Payload::from_bytes([b"\"", value.bytes(), b"\""].concat()) } else { value };
        let claim = Payload::written(&(tenant, self.name, value.digest())).map_err(|error| error.to_string())?;
        Ok(claim.digest())
    }
}

/// An integer type that can express an amount.
#[diagnostic::on_unimplemented(
    message = "an amount cannot be a `{Self}`",
    label = "give a whole number of the currency's smallest unit, such as cents, of up to 64 bits"
)]
pub trait WholeNumber {
    /// Returns the absolute value.
    fn units(&self) -> u64;
}

#[diagnostic::do_not_recommend]
impl<T: WholeNumber> WholeNumber for &T {
    fn units(&self) -> u64 {
        T::units(self)
    }
}

macro_rules! whole_numbers {
    ($($type:ty),*) => {$(
        #[diagnostic::do_not_recommend]
        impl WholeNumber for $type {
            fn units(&self) -> u64 {
                u64::try_from(self.abs_diff(0)).unwrap_or(u64::MAX)
            }
        }
    )*};
}

whole_numbers!(u8, u16, u32, u64, usize, i8, i16, i32, i64, isize);
