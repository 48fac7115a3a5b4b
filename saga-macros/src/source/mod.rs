//! The source file around an item. A macro sees only the item itself; what stands beside it is read from the file, once for all items in it.

mod imports;
mod substitutes;

pub(crate) use imports::{Imports, imported_from};
pub(crate) use substitutes::{called, segments, substitute};

use imports::may_matter;
use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use syn::{Ident, ItemFn};

/// A source file.
pub(crate) struct File {
    pub(crate) text: String,
    /// Whether it imports anything that matters to a body, as far as a search for words can tell.
    pub(crate) imports: bool,
}

#[cfg(test)]
thread_local!(pub(crate) static TEST_FILE: RefCell<Option<Rc<File>>> = const { RefCell::new(None) });

/// The file with this name in it. Outside of a compiler there is none, unless a test sets `TEST_FILE`.
pub(crate) fn around(item: &Ident) -> Option<Rc<File>> {
    #[cfg(test)]
    if let Some(file) = TEST_FILE.with_borrow(Clone::clone) {
        return Some(file);
    }
    let path = if proc_macro::is_available() { item.span().unwrap().local_file() } else { None };
    path.and_then(read)
}

/// The file, from memory if an item of it was read before.
fn read(path: PathBuf) -> Option<Rc<File>> {
    thread_local!(static LAST: RefCell<Option<(PathBuf, Rc<File>)>> = const { RefCell::new(None) });
    LAST.with_borrow_mut(|last| {
        if let Some((known, file)) = last
            && *known == path
        {
            return Some(file.clone());
        }
        let text = std::fs::read_to_string(&path).ok()?;
        let file = Rc::new(File { imports: may_matter(&text), text });
        *last = Some((path, file.clone()));
        Some(file)
    })
}

impl File {
    /// The only function with this name, if it can be found by a search for words and takes such a context. Others are not parsed.
    pub(crate) fn function(&self, name: &Ident, context: &str) -> Option<ItemFn> {
        let head = format!("async fn {name}(");
        let start = self.text.find(&head)?;
        let rest = &self.text[start..];
        let first = rest[head.len()..].split([',', ')']).next()?;
        if !first.contains(context) || rest[head.len()..].contains(&head) {
            return None;
        }
        let mut depth = 0;
        let end = rest.char_indices().find(|(_, letter)| {
            depth += i32::from(*letter == '{') - i32::from(*letter == '}');
            *letter == '}' && depth == 0
        });
        syn::parse_str(&rest[..=end?.0]).ok()
    }
}
