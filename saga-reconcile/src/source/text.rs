//! Detects the encoding of a text file, and decodes it to a UTF-8 stream with LF line endings.

use crate::error::Error;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use encoding_rs_io::DecodeReaderBytesBuilder;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The number of bytes from which the format and the separator are detected.
const SAMPLE: u64 = 32 * 1_024;

#[derive(Debug)]
pub(super) struct Text {
    path: PathBuf,
    pub(super) encoding: &'static Encoding,
}

impl Text {
    /// Detects the encoding. `start` holds the first bytes of the file.
    pub(super) fn open(path: &Path, start: &[u8]) -> Result<Text, Error> {
        Ok(Text { path: path.to_owned(), encoding: encoding(path, start).map_err(Error::file)? })
    }

    pub(super) fn read(&self) -> Result<impl Read + use<>, Error> {
        let file = File::open(&self.path).map_err(Error::file)?;
        let text = DecodeReaderBytesBuilder::new().encoding(Some(self.encoding)).strip_bom(true).build(file);
        Ok(LineFeeds { text, after_return: false })
    }

    /// Returns the start of the decoded text.
    pub(super) fn start(&self) -> Result<String, Error> {
        let mut bytes = Vec::new();
        self.read()?.take(SAMPLE).read_to_end(&mut bytes).map_err(Error::file)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// Returns the legacy encoding that an XML declaration or an OFX header names.
///
/// Use it only for a file that is not valid UTF-8: editors convert files without updating the declaration.
fn declared(start: &[u8]) -> Option<&'static Encoding> {
    let start = String::from_utf8_lossy(start);
    let (_, rest) = start.split_once("encoding=").or_else(|| start.split_once("CHARSET:"))?;
    let label = rest.split(['"', '\'', '\r', '\n', ' ']).find(|word| !word.is_empty())?;
    let encoding =
        Encoding::for_label(label.as_bytes()).or_else(|| Encoding::for_label(format!("cp{label}").as_bytes()));
    encoding.filter(|encoding| encoding.is_ascii_compatible() && *encoding != UTF_8)
}

fn encoding(path: &Path, start: &[u8]) -> io::Result<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(start) {
        return Ok(encoding);
    }
    // Keys and numbers are ASCII: in UTF-16, every other byte of them is zero.
    let zeros = |first| start.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count();
    let even_zeros = zeros(0);
    let odd_zeros = zeros(1);
    if odd_zeros > start.len() / 8 && odd_zeros > 4 * even_zeros {
        return Ok(UTF_16LE);
    }
    if even_zeros > start.len() / 8 && even_zeros > 4 * odd_zeros {
        return Ok(UTF_16BE);
    }
    // Scan the whole file: the only non-ASCII character may be in the last line.
    let mut file = File::open(path)?;
    let mut bytes = Vec::new();
    while file.by_ref().take(SAMPLE).read_to_end(&mut bytes)? > 0 {
        match std::str::from_utf8(&bytes) {
            Ok(_) => bytes.clear(),
            // The chunk ends within a character. Keep its first bytes for the next chunk.
            Err(error) if error.error_len().is_none() => drop(bytes.drain(..error.valid_up_to())),
            Err(_) => return Ok(declared(start).unwrap_or(WINDOWS_1252)),
        }
    }
    Ok(if bytes.is_empty() { UTF_8 } else { WINDOWS_1252 })
}

/// Converts CR and CRLF to LF, so that line numbers match those in an editor.
struct LineFeeds<R> {
    text: R,
    after_return: bool,
}

impl<R: Read> Read for LineFeeds<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.text.read(buffer)?;
            let mut kept = 0;
            for at in 0..read {
                let byte = buffer[at];
                if byte != b'\n' || !self.after_return {
                    buffer[kept] = if byte == b'\r' { b'\n' } else { byte };
                    kept += 1;
                }
                self.after_return = byte == b'\r';
            }
            if kept > 0 || read == 0 {
                return Ok(kept);
            }
        }
    }
}
