//! Optional step declarations: amount, approval threshold, limit and link. Used by generated code.

use super::inputs::InputReader;
use saga_model::contract::Limit;
use saga_model::exchange::DecodeError;
use saga_model::journal::Amount;

/// Computes the amount of a call from its inputs.
pub type Worth = fn(&InputReader<'_>) -> Result<Amount, DecodeError>;

/// The name of a saga's `alone` key, and the function that computes its value from the inputs.
pub type Alone = (&'static str, fn(&InputReader<'_>) -> Result<String, DecodeError>);

/// The declarations of a step that are not part of its contract.
#[derive(Debug, Clone, Copy)]
pub struct Extras {
    /// `worth(..)`.
    pub worth: Option<Worth>,
    /// `approval(above = ..)`.
    pub two_people_above: Option<u64>,
    /// `limit = ..`.
    pub limit: Option<Limit>,
    /// `link = ".."`.
    pub link: Option<&'static str>,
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
