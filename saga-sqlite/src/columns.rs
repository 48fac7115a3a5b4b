//! Validated decoding of a row's columns. Each error names its column.
//!
//! The view `saga_unreadable` repeats these checks in SQL, so change both together.

use rusqlite::Row;
use rusqlite::types::ValueRef;
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::journal::Reason;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::DefinitionRow;

/// The largest valid number in a row. It leaves room for increments without overflow.
const LARGEST: u64 = (1 << 62) - 1;

/// The reason why a row cannot be decoded.
pub(crate) type Unreadable = String;

/// A cursor over the columns of a row. Each read consumes its column, even if it fails.
pub(crate) struct Columns<'r> {
    row: &'r Row<'r>,
    next: usize,
}

impl<'r> Columns<'r> {
    pub(crate) fn new(row: &'r Row<'r>) -> Columns<'r> {
        Columns { row, next: 0 }
    }

    pub(crate) fn at(&self, index: usize) -> Columns<'r> {
        Columns { row: self.row, next: index }
    }

    fn value(&mut self) -> Result<ValueRef<'r>, Unreadable> {
        self.next += 1;
        self.row.get_ref(self.next - 1).map_err(|error| error.to_string())
    }

    pub(crate) fn text(&mut self) -> Result<String, Unreadable> {
        match self.value()? {
            ValueRef::Text(bytes) => String::from_utf8(bytes.to_vec()).map_err(|_| self.invalid("is not UTF-8 text")),
            _ => Err(self.invalid("is not text")),
        }
    }

    /// Reads text that is only displayed, so damage to it never makes the row unreadable.
    pub(crate) fn lossy_text(&mut self) -> Option<String> {
        match self.value() {
            Ok(ValueRef::Text(bytes) | ValueRef::Blob(bytes)) => Some(String::from_utf8_lossy(bytes).into_owned()),
            _ => None,
        }
    }

    pub(crate) fn text_or_empty(&mut self) -> String {
        self.lossy_text().unwrap_or_default()
    }

    pub(crate) fn bytes(&mut self) -> Vec<u8> {
        match self.value() {
            Ok(ValueRef::Text(bytes) | ValueRef::Blob(bytes)) => bytes.to_vec(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn optional_number(&mut self) -> Result<Option<u64>, Unreadable> {
        match self.value()? {
            ValueRef::Null => Ok(None),
            ValueRef::Integer(number) => match u64::try_from(number) {
                Ok(number) if number <= LARGEST => Ok(Some(number)),
                _ => Err(self.invalid("is out of range")),
            },
            _ => Err(self.invalid("is not a number")),
        }
    }

    pub(crate) fn number(&mut self) -> Result<u64, Unreadable> {
        self.optional_number()?.ok_or_else(|| self.invalid("is missing"))
    }

    pub(crate) fn number_u32(&mut self) -> Result<u32, Unreadable> {
        u32::try_from(self.number()?).map_err(|_| self.invalid("is out of range"))
    }

    pub(crate) fn flag(&mut self) -> Result<bool, Unreadable> {
        Ok(self.number()? != 0)
    }

    pub(crate) fn optional_timestamp(&mut self) -> Result<Option<Timestamp>, Unreadable> {
        let at = self.optional_number()?.map(|at| Timestamp(i64::try_from(at).unwrap_or(i64::MAX)));
        match at {
            Some(at) if at > Timestamp::LATEST => Err(self.invalid("is not a timestamp before the year 10000")),
            at => Ok(at),
        }
    }

    pub(crate) fn timestamp(&mut self) -> Result<Timestamp, Unreadable> {
        self.optional_timestamp()?.ok_or_else(|| self.invalid("is missing"))
    }

    pub(crate) fn run(&mut self) -> Result<RunId, Unreadable> {
        let text = self.text()?;
        match text.parse::<RunId>() {
            Ok(run) if run.to_string() == text => Ok(run),
            _ => Err(self.invalid("is not a UUID")),
        }
    }

    pub(crate) fn state(&mut self) -> Result<State, Unreadable> {
        let name = self.text()?;
        State::named(&name).ok_or_else(|| self.invalid(&format!("is not known: `{name}`")))
    }

    /// Reads three columns: the saga, version and fingerprint.
    pub(crate) fn definition(&mut self) -> Result<DefinitionRow, Unreadable> {
        let (saga, version, text) = (self.text()?, self.number_u32()?, self.text()?);
        match u64::from_str_radix(&text, 16).map(Fingerprint) {
            Ok(fingerprint) if fingerprint.to_string() == text => Ok(DefinitionRow { saga, version, fingerprint }),
            _ => Err(self.invalid("is not 16 hexadecimal digits")),
        }
    }

    pub(crate) fn message_id(&mut self) -> Result<uuid::Uuid, Unreadable> {
        let id = self.text()?;
        id.parse().map_err(|_| format!("`{id}` is not a UUID"))
    }

    pub(crate) fn call(&mut self) -> Option<CallNumber> {
        self.optional_number().ok().flatten().and_then(|call| u32::try_from(call).ok()).map(CallNumber)
    }

    pub(crate) fn reason(&mut self) -> Result<Reason, Unreadable> {
        let name = self.text()?;
        Reason::named(&name).ok_or_else(|| self.invalid(&format!("is not known: `{name}`")))
    }

    fn invalid(&self, problem: &str) -> Unreadable {
        let name = self.row.as_ref().column_name(self.next - 1).unwrap_or("a column");
        format!("the column {name} {problem}")
    }
}

/// Converts to SQLite's integer type. Saturating is safe, because no stored number is that large.
pub(crate) fn to_i64(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
