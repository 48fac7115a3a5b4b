//! Splits an archive into lines, one per run. Runs have no size limit, so only each entry within a line is limited.

use std::io::{self, BufRead, Read};

/// The read size in bytes. It exceeds the Base64 size of the largest entry that a store accepts.
const WINDOW: usize = 2 * saga_core::store::limits::LARGEST_ENTRY;

/// The JSON keys that start a journal entry, a review and an inbox item. A full [`WINDOW`] without one is invalid.
const KEYS: [&str; 3] = ["\"sequence\":", "\"review\":", "\"number\":"];

/// Reads the next line. Fails with `FileTooLarge`, and a message that names the limit, if the line exceeds a limit.
pub(crate) fn next(text: &mut impl BufRead) -> io::Result<Option<String>> {
    let too_large = |message: String| io::Error::new(io::ErrorKind::FileTooLarge, message);
    let mut line = Vec::new();
    loop {
        let start = line.len();
        let bytes_read = text.by_ref().take(WINDOW as u64).read_until(b'\n', &mut line)?;
        if bytes_read < WINDOW || line.ends_with(b"\n") {
            break;
        }
        let window = String::from_utf8_lossy(&line[start..]);
        if !KEYS.iter().any(|key| window.contains(key)) {
            return Err(too_large("not an exported run: the limit is 16 MiB between two entries".to_owned()));
        }
        // Parsing and storing copy the line, and would abort if memory ran out. Test the allocation here first.
        let mut probe = Vec::<u8>::new();
        if probe.try_reserve_exact(4 * (line.len() + WINDOW)).is_err() {
            let size = line.len() >> 20;
            return Err(too_large(format!(
                "the run is larger than {size} MiB, and the limit is a quarter of the free memory"
            )));
        }
        std::hint::black_box(probe);
    }
    let line = String::from_utf8(line).map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "expected UTF-8"))?;
    Ok(Some(line).filter(|line| !line.is_empty()))
}

/// A reader that converts UTF-16 to UTF-8, and fails on invalid input.
pub(crate) struct Utf16<R> {
    bytes: R,
    unit: fn([u8; 2]) -> u16,
    decoded: io::Cursor<String>,
}

impl<R: Read> Utf16<R> {
    pub(crate) fn new(bytes: R, unit: fn([u8; 2]) -> u16) -> Utf16<R> {
        Utf16 { bytes, unit, decoded: io::Cursor::default() }
    }
}

impl<R: Read> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.decoded.fill_buf()?.is_empty() {
            let mut bytes = Vec::new();
            self.bytes.by_ref().take(8_192).read_to_end(&mut bytes)?;
            // Do not split a surrogate pair.
            if bytes.last_chunk().is_some_and(|last| (0xd800..0xdc00).contains(&(self.unit)(*last))) {
                self.bytes.by_ref().take(2).read_to_end(&mut bytes)?;
            }
            let text = crate::files::utf16(&bytes, self.unit);
            self.decoded =
                io::Cursor::new(text.map_err(|message| io::Error::new(io::ErrorKind::InvalidData, message))?);
        }
        self.decoded.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_is_read_only_if_it_has_entries() {
        let entry = format!("{{\"sequence\":1,\"body\":\"{}\"}},", "x".repeat(11 << 20));
        let run = entry.repeat(2);
        assert_eq!(next(&mut run.as_bytes()).unwrap().map(|line| line.len()), Some(run.len()));
        let endless = next(&mut io::BufReader::new(io::repeat(b'x'))).unwrap_err();
        assert_eq!(endless.kind(), io::ErrorKind::FileTooLarge);
    }

    #[test]
    fn utf16_is_decoded_across_chunks() {
        let text = format!("a{}", "\u{1f980}".repeat(5_000));
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(io::read_to_string(Utf16::new(bytes.as_slice(), u16::from_le_bytes)).unwrap(), text);
    }
}
