//! Parsing of the query string of a list: filters and pagination.
//!
//! An invalid or unknown filter is an error. Ignoring it would widen the list, and a batch would then act on unintended
//! runs.

use crate::components::{self, PAGE_SIZE};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use saga_core::ClientError;
use saga_core::store::Page;
use std::fmt::Write;

/// A query string parser that collects the known parameter names and all errors.
pub(crate) struct Query<'a> {
    fields: &'a Fields,
    known: Vec<&'static str>,
    errors: String,
}

/// The requested page of a list. Keyset pagination is preferred, because rows appear and disappear between requests.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pagination<K> {
    after: Option<K>,
    page: Page,
}

impl<K> Pagination<K> {
    /// Fetches the page, plus one row that shows whether a next page exists.
    pub(crate) async fn fetch<T, ByCursor, ByOffset>(
        self,
        by_cursor: impl FnOnce(K, u32) -> ByCursor,
        by_offset: impl FnOnce(Page) -> ByOffset,
    ) -> Result<Vec<T>, ClientError>
    where
        ByCursor: Future<Output = Result<Vec<T>, ClientError>>,
        ByOffset: Future<Output = Result<Vec<T>, ClientError>>,
    {
        if let Some(cursor) = self.after {
            match by_cursor(cursor, self.page.limit).await {
                // The cursor's row was deleted, so fall back to the offset.
                Err(ClientError::Refused(_)) => {}
                result => return result,
            }
        }
        by_offset(self.page).await
    }
}

/// The message that explains why a filter is invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InvalidFilter(pub(crate) String);

impl<'a> Query<'a> {
    pub(crate) fn new(fields: &'a Fields) -> Query<'a> {
        Query { fields, known: Vec::new(), errors: String::new() }
    }

    /// Accepts parameters that the caller reads itself.
    pub(crate) fn allow(mut self, names: &[&'static str]) -> Query<'a> {
        self.known.extend(names);
        self
    }

    fn single(&mut self, name: &'static str) -> Option<&'a str> {
        self.known.push(name);
        let mut all = self.fields.all(name);
        let first = all.next();
        if all.next().is_some() {
            let _ = write!(self.errors, " The filter \u{201c}{name}\u{201d} is given more than once.");
        }
        first
    }

    pub(crate) fn text(&mut self, name: &'static str) -> Option<String> {
        self.single(name).map(str::to_owned)
    }

    /// Parses a parameter that may occur once. `expected` describes a valid value for the error message.
    pub(crate) fn value<T>(
        &mut self,
        name: &'static str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Option<T> {
        let text = self.single(name)?;
        self.parse(name, text, expected, parse)
    }

    /// Parses a parameter that may occur several times.
    pub(crate) fn values<T>(
        &mut self,
        name: &'static str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Vec<T> {
        self.known.push(name);
        let fields = self.fields;
        fields.all(name).filter_map(|text| self.parse(name, text, expected, &parse)).collect()
    }

    fn parse<T>(&mut self, name: &str, text: &str, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let value = parse(text);
        if value.is_none() {
            let _ = write!(
                self.errors,
                " The filter \u{201c}{name}\u{201d} is \u{201c}{text}\u{201d}; it must be {expected}."
            );
        }
        value
    }

    /// Parses the pagination parameters. `parse_cursor` decodes the cursor that [`components::paginate`] wrote.
    pub(crate) fn pagination<K>(&mut self, parse_cursor: impl Fn(&str) -> Option<K>) -> Pagination<K> {
        let page = self.value("page", "a positive number", |page| page.parse().ok().filter(|page| *page > 0));
        let page: u64 = page.unwrap_or(1).min(1_000_000);
        let after = self.value("after", "the cursor from a \u{201c}Next\u{201d} link", parse_cursor);
        Pagination { after, page: Page { skip: (page - 1) * u64::from(PAGE_SIZE), limit: PAGE_SIZE + 1 } }
    }

    /// Returns `parsed`, or an error if any parameter was invalid or unknown.
    pub(crate) fn finish<T>(mut self, parsed: T) -> Result<T, InvalidFilter> {
        for (name, _) in self.fields.filled().filter(|(name, _)| !self.known.contains(name)) {
            let known = self.known.join(", ");
            let _ = write!(self.errors, " There is no filter \u{201c}{name}\u{201d}. Valid filters: {known}.");
        }
        if self.errors.is_empty() { Ok(parsed) } else { Err(InvalidFilter(self.errors.trim_start().to_owned())) }
    }
}

impl InvalidFilter {
    /// Renders the error with the filter form, so that the user can correct it, and without any rows.
    pub(crate) fn page(&self, context: &RequestContext, title: &str, filter: &Html) -> Response {
        let content = html! {
            div.title { h1 { (title) } }
            p.notice.bad role="alert" { (self.0) " No results are shown." }
            (components::collapsible_filter(&context.query, filter))
        };
        (StatusCode::BAD_REQUEST, layout::page(context, title, &content)).into_response()
    }
}

/// Used by handlers that have no filter form to show with the error.
impl From<InvalidFilter> for PageError {
    fn from(InvalidFilter(message): InvalidFilter) -> PageError {
        PageError::new(StatusCode::BAD_REQUEST, message)
    }
}

/// Parses the query string of a list that has no filters.
pub(crate) fn pagination_only<K>(
    fields: &Fields,
    parse_cursor: impl Fn(&str) -> Option<K>,
) -> Result<Pagination<K>, InvalidFilter> {
    let mut query = Query::new(fields);
    let pagination = query.pagination(parse_cursor);
    query.finish(pagination)
}

#[cfg(test)]
mod tests {
    use super::*;
    use saga_operator::text::parse_version;

    #[test]
    fn filter_errors_say_what_was_expected() {
        let parse_query = |text: &str| {
            let fields = Fields::parse(text.as_bytes());
            let mut query = Query::new(&fields).allow(&["do"]);
            let parsed = (query.value("version", "a number such as 2", parse_version), query.text("saga"));
            query.finish(parsed).map_err(|invalid| invalid.0)
        };
        assert_eq!(parse_query("version=v2&saga=&do=x").unwrap().0, Some(2));
        let error = parse_query("version=two").unwrap_err();
        assert_eq!(error, "The filter \u{201c}version\u{201d} is \u{201c}two\u{201d}; it must be a number such as 2.");
        assert!(
            parse_query("vresion=2")
                .unwrap_err()
                .contains("no filter \u{201c}vresion\u{201d}. Valid filters: do, version")
        );
        assert!(parse_query("saga=a&saga=b").unwrap_err().contains("is given more than once"));
        assert!(parse_query("page=0").is_err() && parse_query("page=x").is_err());
    }
}
