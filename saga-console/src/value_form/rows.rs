//! Adds and removes the rows of a list or map. The server does it, so that it works without JavaScript.

use super::name;
use crate::error::{PageError, PageResult};
use crate::fields::Fields;
use saga_operator::form::{MAX_ROWS, Setting};

/// Returns the submitted fields after the change that an `add` or `remove` button asks for, if one was pressed.
pub(super) fn edit(submitted: &Fields) -> PageResult<Option<Fields>> {
    // Each row of a list can contain another list, so the limit must apply to the rows of all lists together.
    let counts = submitted.filled().filter(|(name, _)| name.ends_with(Setting::Rows.name()));
    let total = counts.filter_map(|(_, count)| count.parse().ok()).fold(0, usize::saturating_add);
    if total > MAX_ROWS - usize::from(submitted.has("add")) {
        return Err(PageError::invalid(format!("Nothing was done: a form can have at most {MAX_ROWS} rows.")));
    }
    let resized = |fields: &Fields, list: &str, change| {
        let setting = format!("{}.{}", name(list), Setting::Rows.name());
        let count = fields.number(&setting).unwrap_or(0).saturating_add_signed(change);
        fields.with(&setting, Some(&count.to_string()))
    };
    if let Some(list) = submitted.untrimmed("add") {
        return Ok(Some(resized(submitted, list, 1)));
    }
    // The button names a row as `list.index`. Drop the fields of that row, and move the later rows up by one.
    let Some(row) = submitted.untrimmed("remove") else { return Ok(None) };
    let (list, removed) = row.rsplit_once('.').unwrap_or(("", row));
    let removed: usize = removed.parse().map_err(|_| PageError::invalid("Nothing was done: there is no such row."))?;
    let prefix = format!("{}.", name(list));
    let remaining = submitted.renamed(|name| {
        let rest = name.strip_prefix(&prefix).unwrap_or_default();
        let (index, inner) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
        match index.parse::<usize>() {
            Ok(index) if index == removed => None,
            Ok(index) if index > removed => Some(format!("{prefix}{}{inner}", index - 1)),
            _ => Some(name.to_owned()),
        }
    });
    Ok(Some(resized(&remaining, list, -1)))
}
