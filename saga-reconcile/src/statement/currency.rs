//! Recognizes the codes and symbols of currencies.

use iso_currency::Currency;

/// Symbols that only one currency uses, in upper case.
const SYMBOLS: [(&str, &str); 27] = [
    ("€", "EUR"),
    ("EURO", "EUR"),
    ("EUROS", "EUR"),
    ("£", "GBP"),
    ("₹", "INR"),
    ("ZŁ", "PLN"),
    ("US$", "USD"),
    ("R$", "BRL"),
    ("A$", "AUD"),
    ("AU$", "AUD"),
    ("CA$", "CAD"),
    ("NZ$", "NZD"),
    ("HK$", "HKD"),
    ("S$", "SGD"),
    ("MX$", "MXN"),
    ("NT$", "TWD"),
    ("CN¥", "CNY"),
    ("JP¥", "JPY"),
    ("₩", "KRW"),
    ("₺", "TRY"),
    ("₪", "ILS"),
    ("₱", "PHP"),
    ("฿", "THB"),
    ("₫", "VND"),
    ("₴", "UAH"),
    ("KČ", "CZK"),
    ("FT", "HUF"),
];

fn is_shared_symbol(word: &str) -> bool {
    let is_dollar = word.ends_with('$') && word.len() <= 4;
    is_dollar || ["¥", "KR", "FR", "R"].contains(&word)
}

fn normalize_symbol(text: &str) -> String {
    text.trim_end_matches('.').to_uppercase()
}

fn code_for_symbol(word: &str) -> Option<&'static str> {
    SYMBOLS.iter().find(|(symbol, _)| *symbol == word).map(|(_, code)| *code)
}

/// Returns the upper-case code for a word or a symbol, or `None` for a symbol that several currencies share.
pub(super) fn code(text: &str) -> Option<String> {
    let word = normalize_symbol(text);
    match code_for_symbol(&word) {
        Some(code) => Some(code.to_owned()),
        None => Some(word).filter(|word| !word.is_empty() && !is_shared_symbol(word)),
    }
}

/// Whether this is a symbol of a currency, or has the shape of a code.
pub(super) fn is_code_or_symbol(text: &str) -> bool {
    let has_shape_of_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_uppercase());
    if has_shape_of_code {
        return true;
    }
    if text.len() > 6 {
        return false;
    }
    let symbol = normalize_symbol(text);
    code_for_symbol(&symbol).is_some() || is_shared_symbol(&symbol)
}

/// Whether this is an ISO 4217 code, all in upper or all in lower case.
pub(super) fn is_iso_code(text: &str) -> bool {
    let is_name = text.chars().any(char::is_uppercase) && text.chars().any(char::is_lowercase);
    text.len() == 3 && !is_name && Currency::from_code(&text.to_ascii_uppercase()).is_some()
}

/// Whether an amount in this currency may be written with a symbol that several currencies use.
pub(super) fn may_have_symbol(code: &str, symbol: &str) -> bool {
    Currency::from_code(code).is_none_or(|currency| {
        let usual_symbol = currency.symbol().to_string().to_uppercase();
        let symbol = normalize_symbol(symbol);
        let is_dollar = usual_symbol.contains('$') && symbol.contains('$');
        let is_franc = symbol == "FR" && code.ends_with('F');
        is_dollar || is_franc || usual_symbol.contains(&symbol)
    })
}

/// Returns the currency in a column name such as `Amount (THB)` or `amount_eur`.
pub(super) fn in_name(name: &str) -> Option<String> {
    // These codes are also words.
    const WORDS: [&str; 8] = ["all", "top", "try", "pen", "cup", "mad", "gel", "sos"];
    let mut words = name.split(|character: char| " _-()[]/,".contains(character));
    words.find_map(|word| match code_for_symbol(&normalize_symbol(word)) {
        Some(code) => Some(code.to_owned()),
        None if is_iso_code(word) && !WORDS.contains(&word) => Some(word.to_ascii_uppercase()),
        None => None,
    })
}
