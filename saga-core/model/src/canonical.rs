//! Canonical JSON, for comparing journaled values regardless of key order and whitespace.
//!
//! Numbers are compared by their digits and never converted to a float.

/// Values that are nested deeper than this are compared as plain bytes.
const MAX_DEPTH: usize = 128;

/// Returns the JSON with sorted keys and no whitespace, or `None` if the text is not JSON.
pub(crate) fn canonical(text: &[u8]) -> Option<Vec<u8>> {
    let mut reader = Reader { rest: text };
    let mut out = Vec::with_capacity(text.len());
    reader.value(&mut out, 0)?;
    let has_trailing_text = reader.peek().is_some();
    if has_trailing_text { None } else { Some(out) }
}

struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    /// Skips whitespace, and returns the next byte without consuming it.
    fn peek(&mut self) -> Option<u8> {
        self.rest = self.rest.trim_ascii_start();
        self.rest.first().copied()
    }

    fn expect_byte(&mut self, expected: u8) -> Option<()> {
        if self.peek()? != expected {
            return None;
        }
        self.rest = &self.rest[1..];
        Some(())
    }

    fn value(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        match self.peek()? {
            _ if depth > MAX_DEPTH => None,
            b'{' => self.object(out, depth),
            b'[' => self.array(out, depth),
            b'"' => self.string().map(|string| out.extend_from_slice(string)),
            _ => self.literal().map(|literal| out.extend_from_slice(literal)),
        }
    }

    /// Consumes a number, `true`, `false` or `null`, without validating it.
    fn literal(&mut self) -> Option<&'a [u8]> {
        let length = self.rest.iter().take_while(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(byte)).count();
        self.rest.split_off(..length).filter(|literal| !literal.is_empty())
    }

    /// Consumes a string, and returns it with its quotes and escapes.
    fn string(&mut self) -> Option<&'a [u8]> {
        if self.peek()? != b'"' {
            return None;
        }
        let mut end = 1;
        loop {
            match self.rest.get(end)? {
                b'"' => return self.rest.split_off(..=end),
                b'\\' => end += 2,
                _ => end += 1,
            }
        }
    }

    fn array(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        self.expect_byte(b'[')?;
        out.push(b'[');
        if self.peek()? != b']' {
            self.value(out, depth + 1)?;
            while self.expect_byte(b',').is_some() {
                out.push(b',');
                self.value(out, depth + 1)?;
            }
        }
        out.push(b']');
        self.expect_byte(b']')
    }

    fn object(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        self.expect_byte(b'{')?;
        let mut members: Vec<(&'a [u8], Vec<u8>)> = Vec::new();
        while self.expect_byte(b'}').is_none() {
            if !members.is_empty() {
                self.expect_byte(b',')?;
            }
            let key = self.string()?;
            let mut value = Vec::new();
            self.expect_byte(b':')?;
            self.value(&mut value, depth + 1)?;
            members.push((key, value));
        }
        members.sort();
        out.push(b'{');
        for (index, (key, value)) in members.into_iter().enumerate() {
            if index > 0 {
                out.push(b',');
            }
            out.extend_from_slice(key);
            out.push(b':');
            out.extend(value);
        }
        out.push(b'}');
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::canonical;

    fn same(left: &str, right: &str) -> bool {
        canonical(left.as_bytes()).is_some() && canonical(left.as_bytes()) == canonical(right.as_bytes())
    }

    #[test]
    fn ignores_key_order_and_whitespace_but_not_digits() {
        assert!(same(r#"{"a":1,"b":[true,{"d":"x","c":null}]}"#, r#" { "b" : [true, {"c":null,"d":"x"}], "a":1 }"#));
        assert!(!same("10", "10.0"));
        assert!(!same("18446744073709551615", "18446744073709551614"));
        assert!(!same(r#"["a","b"]"#, r#"["b","a"]"#));
    }

    #[test]
    fn invalid_json_has_no_canonical_form() {
        for text in ["", "{", "[1,", "\"open", "\"\\", "{1:2}", "[1] 2", "{\"a\"}", "]"] {
            assert_eq!(canonical(text.as_bytes()), None, "{text}");
        }
        assert_eq!(canonical("[".repeat(100_000).as_bytes()), None);
    }
}
