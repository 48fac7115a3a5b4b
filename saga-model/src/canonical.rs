//! Canonical JSON, for comparing journaled values regardless of key order and whitespace.
//!
//! Numbers are compared by their digits and never converted to a float.

/// Values that are nested deeper than this are compared as plain bytes.
const MAX_DEPTH: usize = 128;

/// Returns the JSON with sorted keys and no whitespace, or `None` if the text is not JSON.
pub(crate) fn canonical(text: &[u8]) -> Option<Vec<u8>> {
    let mut reader = Reader { text, position: 0 };
    let mut out = Vec::with_capacity(text.len());
    reader.value(&mut out, 0)?;
    reader.skip_whitespace();
    (reader.position == text.len()).then_some(out)
}

struct Reader<'a> {
    text: &'a [u8],
    position: usize,
}

impl<'a> Reader<'a> {
    fn skip_whitespace(&mut self) {
        while self.text.get(self.position).is_some_and(|byte| byte.is_ascii_whitespace()) {
            self.position += 1;
        }
    }

    fn expect_byte(&mut self, expected: u8) -> Option<()> {
        self.skip_whitespace();
        (self.text.get(self.position) == Some(&expected)).then(|| self.position += 1)
    }

    fn value(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        if depth > MAX_DEPTH {
            return None;
        }
        self.skip_whitespace();
        match self.text.get(self.position)? {
            b'{' => self.object(out, depth),
            b'[' => self.array(out, depth),
            b'"' => {
                out.extend_from_slice(self.string()?);
                Some(())
            }
            _ => {
                let start = self.position;
                while self
                    .text
                    .get(self.position)
                    .is_some_and(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(byte))
                {
                    self.position += 1;
                }
                out.extend_from_slice(&self.text[start..self.position]);
                (self.position > start).then_some(())
            }
        }
    }

    fn string(&mut self) -> Option<&'a [u8]> {
        let start = self.position;
        self.position += 1;
        loop {
            match self.text.get(self.position)? {
                b'\\' => self.position += 2,
                b'"' => {
                    self.position += 1;
                    return self.text.get(start..self.position);
                }
                _ => self.position += 1,
            }
        }
    }

    fn array(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        self.expect_byte(b'[')?;
        out.push(b'[');
        if self.expect_byte(b']').is_none() {
            loop {
                self.value(out, depth + 1)?;
                if self.expect_byte(b',').is_some() {
                    out.push(b',');
                } else {
                    self.expect_byte(b']')?;
                    break;
                }
            }
        }
        out.push(b']');
        Some(())
    }

    fn object(&mut self, out: &mut Vec<u8>, depth: usize) -> Option<()> {
        self.expect_byte(b'{')?;
        let mut members: Vec<(&'a [u8], Vec<u8>)> = Vec::new();
        if self.expect_byte(b'}').is_none() {
            loop {
                self.skip_whitespace();
                if self.text.get(self.position) != Some(&b'"') {
                    return None;
                }
                let key = self.string()?;
                self.expect_byte(b':')?;
                let mut value = Vec::new();
                self.value(&mut value, depth + 1)?;
                members.push((key, value));
                if self.expect_byte(b',').is_none() {
                    self.expect_byte(b'}')?;
                    break;
                }
            }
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
