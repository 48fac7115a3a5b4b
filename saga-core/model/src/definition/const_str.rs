//! Strings in constant evaluation, where `==` and `format!` are not available.

pub(crate) const fn same_text(left: &str, right: &str) -> bool {
    left.len() == right.len() && starts_with(left, right)
}

pub(super) const fn starts_with(text: &str, prefix: &str) -> bool {
    let mut text = text.as_bytes();
    let mut prefix = prefix.as_bytes();
    // Slice patterns avoid function calls, which dominate the cost of constant evaluation.
    loop {
        match (text, prefix) {
            (_, []) => return true,
            ([one, rest @ ..], [other, others @ ..]) if *one == *other => (text, prefix) = (rest, others),
            _ => return false,
        }
    }
}

pub(super) const fn is_among(name: &str, mut names: &[&str]) -> bool {
    while let [first, others @ ..] = names {
        if same_text(name, first) {
            return true;
        }
        names = others;
    }
    false
}

/// The maximum length of a message, in bytes. A longer one is truncated, but realistic names stay well below it.
const CAPACITY: usize = 1024;

/// A fixed-capacity string for building messages in constant evaluation.
pub(super) struct Text {
    bytes: [u8; CAPACITY],
    length: usize,
}

impl Text {
    pub(super) const fn of(pieces: &[&str]) -> Text {
        Text { bytes: [0; CAPACITY], length: 0 }.and(pieces)
    }

    pub(super) const fn and(mut self, mut pieces: &[&str]) -> Text {
        while let [piece, others @ ..] = pieces {
            let mut bytes = piece.as_bytes();
            while let [byte, rest @ ..] = bytes
                && self.length < CAPACITY
            {
                self.bytes[self.length] = *byte;
                self.length += 1;
                bytes = rest;
            }
            pieces = others;
        }
        self
    }

    pub(super) const fn and_number(self, number: u32) -> Text {
        let text = if number < 10 { self } else { self.and_number(number / 10) };
        text.and(&["0123456789".split_at(number as usize % 10).1.split_at(1).0])
    }

    pub(super) const fn as_str(&self) -> &str {
        match core::str::from_utf8(self.bytes.split_at(self.length).0) {
            Ok(text) => text,
            Err(_) => "the order rules of this saga are not met",
        }
    }

    /// Fails compilation with this message.
    #[track_caller]
    #[allow(clippy::panic, reason = "a panic in constant evaluation is the compile error")]
    pub(super) const fn report(&self) -> ! {
        panic!("{}", self.as_str())
    }
}
