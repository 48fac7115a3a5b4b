//! A streaming XML and SGML tokenizer with line numbers and bounded memory. It does not resolve declared entities.

use super::booking::{Stop, invalid};
use super::row::MAX_ROW_BYTES;
use crate::error::excerpt;
use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;
use std::io::{self, BufRead, BufReader, Read};

pub(super) const MAX_DEPTH: usize = 64;

/// A reader that counts lines, and fails if more than [`MAX_ROW_BYTES`] bytes are read between two calls of `reset`.
pub(super) struct Metered<R> {
    text: BufReader<R>,
    line: u64,
    used: usize,
}

impl<R: Read> Metered<R> {
    pub(super) fn new(text: R) -> Metered<R> {
        Metered { text: BufReader::new(text), line: 1, used: 0 }
    }

    pub(super) fn reset(&mut self) {
        self.used = 0;
    }

    pub(super) fn is_exceeded(&self) -> bool {
        self.used > MAX_ROW_BYTES
    }
}

impl<R: Read> Read for Metered<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

impl<R: Read> BufRead for Metered<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.is_exceeded() { Err(io::ErrorKind::InvalidData.into()) } else { self.text.fill_buf() }
    }

    fn consume(&mut self, amount: usize) {
        self.line += self.text.buffer().iter().take(amount).filter(|byte| **byte == b'\n').count() as u64;
        self.used += amount;
        self.text.consume(amount);
    }
}

pub(super) enum Tag {
    /// A start tag, with its local name and its `Ccy` attribute.
    Open(String, Option<String>),
    Close(String),
    End,
}

/// A tag, with the text between it and the previous tag.
pub(super) struct Token {
    pub(super) text: String,
    pub(super) tag: Tag,
    pub(super) line: u64,
}

pub(super) struct Markup<R> {
    reader: Reader<Metered<R>>,
    buffer: Vec<u8>,
    is_sgml: bool,
}

impl<R: Read> Markup<R> {
    /// With `is_sgml`, end tags are optional and a bare `&` is allowed.
    pub(super) fn new(text: R, is_sgml: bool) -> Markup<R> {
        let mut reader = Reader::from_reader(Metered::new(text));
        let config = reader.config_mut();
        config.expand_empty_elements = true;
        config.check_end_names = !is_sgml;
        config.allow_unmatched_ends = is_sgml;
        config.allow_dangling_amp = is_sgml;
        Markup { reader, buffer: Vec::new(), is_sgml }
    }

    /// Clears the parser's stack of open tags, which would grow without bound if tags are never closed.
    pub(super) fn forget_open_tags(self) -> Markup<R> {
        let config = self.reader.config().clone();
        let mut reader = Reader::from_reader(self.reader.into_inner());
        *reader.config_mut() = config;
        Markup { reader, buffer: self.buffer, is_sgml: self.is_sgml }
    }

    pub(super) fn next(&mut self) -> Result<Token, Stop> {
        let mut text = String::new();
        self.reader.get_mut().reset();
        loop {
            self.buffer.clear();
            let line = self.reader.get_ref().line;
            let event = match self.reader.read_event_into(&mut self.buffer) {
                Ok(event) => event,
                Err(_) if self.reader.get_ref().is_exceeded() => {
                    return Err(invalid(line, "the element exceeds the limit of 1 MiB"));
                }
                Err(error) => {
                    let error = excerpt(&error.to_string());
                    let reason = format!("the file is truncated or damaged ({error}): download it again");
                    return Err(invalid(line, reason));
                }
            };
            match event {
                Event::Start(tag) => {
                    let currency = tag.try_get_attribute("Ccy").ok().flatten().map(|code| code.value.trim().to_owned());
                    // A bare `<` in an SGML text would swallow the next tag.
                    if self.is_sgml && tag.contains('<') {
                        return Err(invalid(line, "a `<` in text must be escaped as `&lt;`"));
                    }
                    let tag = Tag::Open(tag.local_name().into_inner().to_owned(), currency);
                    return Ok(Token { text, tag, line });
                }
                Event::End(tag) => {
                    return Ok(Token { text, tag: Tag::Close(tag.local_name().into_inner().to_owned()), line });
                }
                Event::Eof => return Ok(Token { text, tag: Tag::End, line }),
                Event::DocType(declaration) if declaration.contains('[') => {
                    return Err(invalid(line, "the file declares entities in a DOCTYPE, which are not supported"));
                }
                Event::Text(piece) => text.push_str(&piece),
                Event::CData(piece) => text.push_str(&piece),
                Event::GeneralRef(name) => match (name.resolve_char_ref(), resolve_xml_entity(&name)) {
                    (Ok(Some(character)), _) => text.push(character),
                    (_, Some(piece)) => text.push_str(piece),
                    _ if &*name == "nbsp" => text.push(' '),
                    _ if self.is_sgml => text.extend(["&", &*name, ";"]),
                    _ => return Err(invalid(line, format!("the entity `&{};` is unknown", excerpt(&name)))),
                },
                _ => {}
            }
        }
    }
}

pub(super) fn too_deep(line: u64) -> Stop {
    invalid(line, format!("elements are nested more than {MAX_DEPTH} deep"))
}
