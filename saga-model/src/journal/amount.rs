//! What an effect is worth. Decides that sums are whole numbers of a currency's smallest unit, and how people read them.

use serde::{Deserialize, Serialize};
use std::fmt;

/// An amount of money, or of anything else that is counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Amount {
    /// How many of the currency's smallest unit, such as cents.
    pub units: u64,
    /// A code of ISO 4217, such as `EUR`, or any other word.
    pub currency: String,
}

impl Amount {
    /// So many of the smallest unit of this currency.
    pub fn new(units: u64, currency: impl Into<String>) -> Amount {
        Amount { units, currency: currency.into() }
    }

    /// How many digits stand behind the decimal point: the minor unit of ISO 4217, and none for what is no code of three letters.
    pub fn decimals(currency: &str) -> u32 {
        match currency.to_ascii_uppercase().as_str() {
            "BIF" | "CLP" | "DJF" | "GNF" | "ISK" | "JPY" | "KMF" | "KRW" | "PYG" | "RWF" | "UGX" | "UYI" | "VND"
            | "VUV" | "XAF" | "XOF" | "XPF" => 0,
            "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
            "CLF" | "UYW" => 4,
            code if code.len() == 3 && code.bytes().all(|letter| letter.is_ascii_uppercase()) => 2,
            _ => 0,
        }
    }
}

/// `1250.00 EUR`.
impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Amount { units, currency } = self;
        match Amount::decimals(currency) {
            0 => write!(f, "{units} {currency}"),
            digits => {
                let (one, digits) = (10_u64.pow(digits), digits as usize);
                write!(f, "{}.{:0digits$} {currency}", units / one, units % one)
            }
        }
    }
}
