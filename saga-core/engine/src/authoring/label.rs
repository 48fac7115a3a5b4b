//! The types that `#[saga(labels(..))]` accepts, and the search filters for each.

use super::inputs::InputReader;
use saga_model::exchange::DecodeError;
use saga_model::journal::LabelValue;
use saga_model::run::Timestamp;
use saga_store::{LabelFilter, labels};
use std::marker::PhantomData;
use std::ops::RangeBounds;
use std::time::SystemTime;
use uuid::Uuid;

/// Computes the labels of a run from its inputs. Used by generated code.
pub type Labels = fn(&InputReader<'_>) -> Result<Vec<(&'static str, Option<LabelValue>)>, DecodeError>;

/// A label type: `String`, `bool`, `Uuid`, an integer of up to 64 bits, [`Timestamp`], or an `Option` of one of these.
///
/// `SystemTime`, and the types of jiff, chrono and time that convert to a [`Timestamp`], are stored as that timestamp.
/// In a search, all times before 1970 equal 1970.
#[diagnostic::on_unimplemented(
    message = "a label cannot be a `{Self}`",
    label = "give it a `String`, a `bool`, a `Uuid`, a whole number, a `Timestamp`, or an `Option` of one"
)]
pub trait Labelled {
    /// The type of the value in a search, such as `&str` for a `String` label.
    type Wanted<'a>;

    /// Returns the value to store, or `None` if the run does not get the label.
    fn value(&self) -> Option<LabelValue>;

    /// Converts a search value to its stored form.
    fn wanted(wanted: Self::Wanted<'_>) -> LabelValue;
}

/// A label type that supports range searches: an integer or a timestamp.
pub trait Ordered: Labelled {
    /// Converts a number to the stored form of this type.
    #[doc(hidden)]
    const OF: fn(i128) -> LabelValue;

    /// Converts a range bound to a number.
    #[doc(hidden)]
    fn number(end: &Self::Wanted<'_>) -> i128;
}

impl Labelled for String {
    type Wanted<'a> = &'a str;

    fn value(&self) -> Option<LabelValue> {
        Some(Self::wanted(self))
    }

    fn wanted(wanted: &str) -> LabelValue {
        LabelValue::Text(wanted.to_owned())
    }
}

impl<T: Labelled> Labelled for Option<T> {
    type Wanted<'a> = T::Wanted<'a>;

    fn value(&self) -> Option<LabelValue> {
        self.as_ref()?.value()
    }

    fn wanted(wanted: T::Wanted<'_>) -> LabelValue {
        T::wanted(wanted)
    }
}

impl<T: Ordered> Ordered for Option<T> {
    const OF: fn(i128) -> LabelValue = T::OF;

    fn number(end: &T::Wanted<'_>) -> i128 {
        T::number(end)
    }
}

macro_rules! copied {
    ($($type:ty),* => $value:expr) => {$(
        impl Labelled for $type {
            type Wanted<'a> = $type;

            fn value(&self) -> Option<LabelValue> {
                Some(Self::wanted(*self))
            }

            fn wanted(wanted: $type) -> LabelValue {
                let value: fn($type) -> LabelValue = $value;
                value(wanted)
            }
        }
    )*};
}

macro_rules! ordered {
    ($($type:ty),* => $of:expr, $number:expr) => {$(
        copied!($type => |value| Self::OF(Self::number(&value)));

        impl Ordered for $type {
            const OF: fn(i128) -> LabelValue = $of;

            fn number(end: &$type) -> i128 {
                let number: fn($type) -> i128 = $number;
                number(*end)
            }
        }
    )*};
}

copied!(bool, Uuid => |value| LabelValue::Text(value.to_string()));
ordered!(u8, u16, u32, u64, i8, i16, i32, i64 => LabelValue::Number, i128::from);
ordered!(Timestamp, SystemTime => labels::time, micros);
#[cfg(feature = "jiff")]
ordered!(jiff::Timestamp => labels::time, micros);
#[cfg(feature = "time")]
ordered!(time::OffsetDateTime, time::UtcDateTime => labels::time, micros);

fn micros(instant: impl Into<Timestamp>) -> i128 {
    instant.into().0.into()
}

/// Implements the label traits for a time with a time zone, which is not `Copy`.
#[cfg(any(feature = "chrono", feature = "jiff"))]
macro_rules! zoned {
    ([$($generics:tt)*] $type:ty) => {
        impl<$($generics)*> Labelled for $type {
            type Wanted<'a> = $type;

            fn value(&self) -> Option<LabelValue> {
                Some(Self::wanted(self.clone()))
            }

            fn wanted(wanted: $type) -> LabelValue {
                labels::time(micros(wanted))
            }
        }

        impl<$($generics)*> Ordered for $type {
            const OF: fn(i128) -> LabelValue = labels::time;

            fn number(end: &$type) -> i128 {
                micros(end.clone())
            }
        }
    };
}

#[cfg(feature = "chrono")]
zoned!([Zone: chrono::TimeZone] chrono::DateTime<Zone>);
#[cfg(feature = "jiff")]
zoned!([] jiff::ZonedDateTime);

/// A saga's label with values of type `T`.
///
/// `#[saga(labels(customer: String = ..))]` gives the saga a function `customer()` that returns one.
///
#[doc = include_str!("../docs/label.md")]
#[derive(Debug)]
#[doc(alias = "search_attribute")]
pub struct Label<T> {
    name: &'static str,
    of: PhantomData<fn() -> T>,
}

impl<T> Label<T> {
    /// Creates the label with this name.
    pub const fn named(name: &'static str) -> Label<T> {
        Label { name, of: PhantomData }
    }

    /// Returns a filter for runs whose label equals `value`.
    pub fn is(&self, value: T::Wanted<'_>) -> LabelFilter
    where
        T: Labelled,
    {
        LabelFilter::is(self.name, T::wanted(value))
    }

    /// Returns a filter for runs whose label lies in `range`.
    pub fn within<'a>(&self, range: impl RangeBounds<T::Wanted<'a>>) -> LabelFilter
    where
        T: Ordered,
    {
        LabelFilter::within(self.name, range.start_bound().map(T::number), range.end_bound().map(T::number), T::OF)
    }
}
