//! The value of an effect, in whole minor units of a currency.

use serde::{Deserialize, Serialize};
use std::fmt;

/// An amount of money, or of anything else that is counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Amount {
    /// The number of minor units, such as cents.
    pub units: u64,
    /// An ISO 4217 code such as `EUR`, or any other unit name.
    pub currency: String,
}

impl Amount {
    /// Creates an amount from minor units.
    pub fn new(units: u64, currency: impl Into<String>) -> Amount {
        Amount { units, currency: currency.into() }
    }

    /// Returns the number of decimal places in ISO 4217, or 0 if `currency` is not a three-letter code.
    pub fn decimals(currency: &str) -> u32 {
        match currency.to_ascii_uppercase().as_str() {
            "BIF" | "CLP" | "DJF" | "GNF" | "ISK" | "JPY" | "KMF" | "KRW" | "PYG" | "RWF" | "UGX" | "UYI" | "VND"
            | "VUV" | "XAF" | "XOF" | "XPF" => 0,
            "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
            "CLF" | "UYW" => 4,
            code if code.len() == 3 && code.bytes().all(|byte| byte.is_ascii_uppercase()) => 2,
            _ => 0,
        }
    }
}

/// Formats the amount as in `1250.00 EUR`.
impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Amount { units, currency } = self;
        match Amount::decimals(currency) {
            0 => write!(f, "{units} {currency}"),
            digits => {
                let scale = 10_u64.pow(digits);
                let digits = digits as usize;
                write!(f, "{}.{:0digits$} {currency}", units / scale, units % scale)
            }
        }
    }
}
