//! Access to the source file of an item. A macro receives only the item, so its imports and sibling functions are read
//! from disk.

mod imports;
mod macros;
mod shadowing;
mod substitutes;

pub(crate) use imports::{Imports, imported_from};
pub(crate) use macros::checked_flow_effect;
pub(crate) use shadowing::{import_path, import_paths, plain_functions};
pub(crate) use substitutes::{called, segments, substitute};

use crate::syntax::{ends_in, mentions, modules_in};
use imports::may_have_relevant_imports;
use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use syn::{Ident, ImplItem, Item, ItemFn};

pub(crate) struct File {
    pub(crate) text: String,
    /// Whether a text search suggests that the file imports something that a body may not use.
    pub(crate) imports: bool,
    /// Whether a text search suggests that the file converts the errors of steps.
    pub(crate) has_error_conversion: bool,
    /// The result of [`shadowing::helpers`].
    helpers: Vec<String>,
    /// The result of [`macros::definitions`].
    macros: Vec<(String, String)>,
    /// The result of [`functions_after_impl`].
    functions_after_impl: Vec<String>,
}

#[cfg(test)]
thread_local!(pub(crate) static TEST_FILE: RefCell<Option<Rc<File>>> = const { RefCell::new(None) });

/// Returns the file that contains `item`. Outside the compiler there is none, unless a test sets `TEST_FILE`.
pub(crate) fn around(item: &Ident) -> Option<Rc<File>> {
    #[cfg(test)]
    if let Some(file) = TEST_FILE.with_borrow(Clone::clone) {
        return Some(file);
    }
    let path = if proc_macro::is_available() { item.span().unwrap().local_file() } else { None };
    path.and_then(read)
}

/// Returns whether the file that contains `name` declares a struct or an enum of that name, and neither an alias nor an
/// import of it.
pub(crate) fn declares_type(name: &Ident) -> bool {
    let is_likely =
        |file: &Rc<File>| ["struct", "enum"].iter().any(|kind| file.text.contains(&format!("{kind} {name}")));
    let Some(file) = around(name).filter(is_likely).and_then(|file| syn::parse_file(&file.text).ok()) else {
        return false;
    };

    let mut is_declared = false;
    for item in modules_in(&file).flatten() {
        match item {
            Item::Enum(syn::ItemEnum { ident, .. }) | Item::Struct(syn::ItemStruct { ident, .. }) => {
                is_declared |= ident == name
            }
            Item::Type(alias) if alias.ident == *name => return false,
            Item::Use(import) if mentions(import, &name.to_string()) => return false,
            _ => {}
        }
    }
    is_declared
}

/// Returns whether the function is declared in an `impl` block.
pub(crate) fn is_in_an_impl(function: &Ident) -> bool {
    let is_likely = |file: &Rc<File>| file.functions_after_impl.iter().any(|name| function == name);
    let Some(file) = around(function).filter(is_likely).and_then(|file| syn::parse_file(&file.text).ok()) else {
        return false;
    };
    let is_ours = |attribute: &syn::Attribute| ends_in(attribute.path(), &["step", "saga", "part"]);
    let is_the_function = |item: &ImplItem| match item {
        ImplItem::Fn(item) => item.sig.ident == *function && item.attrs.iter().any(is_ours),
        _ => false,
    };
    modules_in(&file).flatten().any(|item| matches!(item, Item::Impl(block) if block.items.iter().any(is_the_function)))
}

/// Guesses by indentation which functions of `impl` blocks have one of our attributes.
fn functions_after_impl(text: &str) -> Vec<String> {
    // A block runs from an `impl` at the start of a line to the first `}` with the same indentation.
    let block = |(start, _): (usize, &str)| {
        let indentation = text[..start].rsplit('\n').next().filter(|before| before.trim().is_empty())?;
        Some(text[start..].split_once(&format!("\n{indentation}}}"))?.0)
    };
    let blocks = text
        .match_indices("impl")
        .filter_map(block)
        .filter(|block| ["step(", "saga(", "#[part"].iter().any(|name| block.contains(name)));
    blocks
        .flat_map(|block| block.split("async fn ").skip(1))
        .filter_map(|rest| Some(rest.split_once('(')?.0.to_owned()))
        .collect()
}

/// Reads a file. The last one is cached, because the items of a file are expanded one after another.
fn read(path: PathBuf) -> Option<Rc<File>> {
    thread_local!(static LAST: RefCell<Option<(PathBuf, Rc<File>)>> = const { RefCell::new(None) });
    LAST.with_borrow_mut(|last| {
        if let Some((known, file)) = last
            && *known == path
        {
            return Some(file.clone());
        }
        let text = std::fs::read_to_string(&path).ok()?;
        let file = Rc::new(File::new(text));
        *last = Some((path, file.clone()));
        Some(file)
    })
}

impl File {
    pub(crate) fn new(text: String) -> File {
        File {
            imports: may_have_relevant_imports(&text),
            has_error_conversion: ["StepError<", "unanswered)]"].iter().any(|code| text.contains(code)),
            helpers: shadowing::helpers(&text),
            macros: macros::definitions(&text),
            functions_after_impl: functions_after_impl(&text),
            text,
        }
    }

    /// Finds an `async fn` by text search, and parses only that function. Returns `None` if several functions have this
    /// name, or if the source of its first parameter does not contain `context`.
    pub(crate) fn function(&self, name: &Ident, context: &str) -> Option<ItemFn> {
        let prefix = format!("async fn {name}(");
        let start = self.text.find(&prefix)?;
        let rest = &self.text[start..];
        let first = rest[prefix.len()..].split([',', ')']).next()?;
        if !first.contains(context) || rest[prefix.len()..].contains(&prefix) {
            return None;
        }
        syn::parse_str(through_group(rest, ('{', '}'))?).ok()
    }
}

/// Returns the text up to and including the delimiter that closes its first group.
fn through_group(text: &str, (open, close): (char, char)) -> Option<&str> {
    let mut depth = 0;
    let (end, _) = text.char_indices().find(|(_, character)| {
        depth += i32::from(*character == open) - i32::from(*character == close);
        *character == close && depth == 0
    })?;
    Some(&text[..=end])
}
