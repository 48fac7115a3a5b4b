//! The list of people who can log in, reloaded whenever its file changes.

use super::people::Users;
use saga_core::operator::Identity;
use saga_operator::text::decode_file;
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The maximum file size in bytes.
const MAX_BYTES: u64 = 16 << 20;

/// A file of people, in the format of [`Users::read`]. Changes to the file take effect with the next request.
///
/// While the file is missing or invalid, **no token is valid**: the last good version might still list a person whom
/// the broken edit was meant to remove. Each change of the file is logged once, a broken one as an error.
///
/// Clones are cheap, and share their state.
///
#[doc = include_str!("../docs/people_file.md")]
#[derive(Clone)]
pub struct PeopleFile(Source);

#[derive(Clone)]
enum Source {
    Fixed(Arc<Users>),
    File(Arc<(PathBuf, Mutex<Version>)>),
}

/// The file as it was last read.
struct Version {
    /// The bytes, or the reason why they cannot be read.
    contents: Result<Vec<u8>, String>,
    people: Option<Arc<Users>>,
}

/// The error for a file of people that is unreadable or invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {reason}", path.display())]
#[non_exhaustive]
pub struct PeopleFileError {
    path: PathBuf,
    reason: String,
}

impl fmt::Debug for PeopleFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeopleFile").finish_non_exhaustive()
    }
}

impl PeopleFile {
    /// Reads a file in UTF-8 or UTF-16. A pipe is read only once.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read, or if [`Users::read`] rejects it.
    pub fn open(path: impl Into<PathBuf>) -> Result<PeopleFile, PeopleFileError> {
        let path = path.into();
        let contents = read(&path);
        let people = parse(&contents).map_err(|reason| PeopleFileError { path: path.clone(), reason })?;
        if path.metadata().is_ok_and(|metadata| !metadata.is_file()) {
            return Ok(PeopleFile::fixed(people));
        }
        let version = Version { contents, people: Some(Arc::new(people)) };
        Ok(PeopleFile(Source::File(Arc::new((path, Mutex::new(version))))))
    }

    /// Returns the identity of this token's owner, according to the file's current contents. `origin` is the source of
    /// the request, for audit records.
    pub fn identify(&self, token: &str, origin: &str) -> Option<Identity> {
        Some(self.current()?.with_token(token)?.identity(origin))
    }

    pub(super) fn fixed(people: Users) -> PeopleFile {
        PeopleFile(Source::Fixed(Arc::new(people)))
    }

    /// Returns whether the list is empty and cannot change.
    pub(super) fn is_unused(&self) -> bool {
        matches!(&self.0, Source::Fixed(people) if people.len() == 0)
    }

    /// Returns the people who are in the file now, or `None` if it is missing or invalid.
    pub(super) fn current(&self) -> Option<Arc<Users>> {
        let (path, version) = match &self.0 {
            Source::Fixed(people) => return Some(people.clone()),
            Source::File(file) => &**file,
        };
        // Reading under the lock keeps an older version from replacing a newer one.
        let mut version = version.lock().unwrap_or_else(PoisonError::into_inner);
        // Compare the bytes. A replaced token leaves the size unchanged, and the modification time may be too coarse.
        let contents = read(path);
        if contents != version.contents {
            let people = parse(&contents);
            match &people {
                Ok(people) => tracing::info!(entries = people.len(), "reloaded {}", path.display()),
                Err(reason) => {
                    tracing::error!(reason, "no token is valid until {} is repaired", path.display());
                }
            }
            *version = Version { contents, people: people.ok().map(Arc::new) };
        }
        version.people.clone()
    }
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes));
    if read.map_err(|error| error.to_string())? as u64 > MAX_BYTES {
        return Err("the file exceeds the limit of 16 MiB".to_owned());
    }
    Ok(bytes)
}

fn parse(contents: &Result<Vec<u8>, String>) -> Result<Users, String> {
    Users::read(&decode_file(contents.as_ref()?)?).map_err(|error| error.to_string())
}
