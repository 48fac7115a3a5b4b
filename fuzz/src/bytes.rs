//! Reads the fuzzer's input as a sequence of choices.
//!
//! Changing one byte changes one choice, which suits coverage-guided mutation. After the input ends, every choice is
//! the first option, so generation terminates.

/// The unread input.
#[derive(Debug, Clone)]
pub(crate) struct Bytes<'a>(&'a [u8]);

impl<'a> Bytes<'a> {
    pub(crate) fn new(data: &'a [u8]) -> Bytes<'a> {
        Bytes(data)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the next byte, or 0 at the end.
    pub(crate) fn byte(&mut self) -> u8 {
        let Some((first, rest)) = self.0.split_first() else { return 0 };
        self.0 = rest;
        *first
    }

    /// Returns a number below `bound`, which must be in `1..=256`.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        usize::from(self.byte()) % bound.max(1)
    }

    pub(crate) fn flag(&mut self) -> bool {
        self.byte() & 1 == 1
    }

    /// Returns true about once in `times` calls, and false at the end of the input.
    pub(crate) fn rarely(&mut self, times: usize) -> bool {
        self.below(times) == times - 1
    }

    pub(crate) fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.below(from.len())].clone()
    }

    /// Returns a number: usually a small one, sometimes a boundary value, sometimes any.
    pub(crate) fn number(&mut self) -> u64 {
        match self.byte() {
            small @ 0..200 => u64::from(small % 10),
            200..240 => self.pick(&[1_000, 65_536, 1 << 31, 1 << 32, i64::MAX as u64, u64::MAX, u64::MAX - 1]),
            _ => (0..8).fold(0, |number, _| number << 8 | u64::from(self.byte())),
        }
    }

    /// Returns a string: usually a short word, sometimes one that needs escaping, sometimes any.
    pub(crate) fn text(&mut self) -> String {
        const WORDS: [&str; 16] =
            ["", "a", "go", "kept", "look", "null", "0", "\"", "\\", "\n", "}}", "é🦀", "\0", "<b>", "\u{2028}", "a b"];
        match self.byte() {
            word @ 0..224 => WORDS[usize::from(word) % WORDS.len()].to_owned(),
            _ => {
                let length = self.below(24);
                String::from_utf8_lossy(self.take(length)).into_owned()
            }
        }
    }

    /// Returns the next `length` bytes, or fewer at the end of the input.
    pub(crate) fn take(&mut self, length: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(length.min(self.0.len()));
        self.0 = rest;
        taken
    }

    /// Returns all remaining bytes.
    pub(crate) fn rest(&mut self) -> &'a [u8] {
        self.take(usize::MAX)
    }
}
