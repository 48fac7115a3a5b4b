//! The text encodings of input files.

/// Decodes the contents of a file as UTF-8 or UTF-16 (which PowerShell writes), and strips any byte-order mark.
pub fn decode_file(bytes: &[u8]) -> Result<String, String> {
    match bytes {
        [0xff, 0xfe, text @ ..] => decode_utf16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => decode_utf16(text, u16::from_be_bytes),
        // JSON starts with an ASCII character, so a zero in the first two bytes means UTF-16 without a BOM.
        [first, 0, ..] if *first != 0 => decode_utf16(bytes, u16::from_le_bytes),
        [0, second, ..] if *second != 0 => decode_utf16(bytes, u16::from_be_bytes),
        _ => {
            let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            let text = std::str::from_utf8(text).map_err(|error| {
                let line = 1 + text[..error.valid_up_to()].iter().filter(|byte| **byte == b'\n').count();
                format!(
                    "line {line} is not UTF-8; the file may be in Windows-1252 or another encoding: save it as UTF-8"
                )
            })?;
            Ok(text.to_owned())
        }
    }
}

/// Decodes UTF-16. `unit` determines the byte order.
pub fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    match String::from_utf16(&units) {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err("the file looks like UTF-16, but is truncated or damaged: save it as UTF-8".to_owned()),
    }
}
