//! Extracts the text by which a person finds a line's order, for findings that have no run to name.

use super::columns::Columns;
use super::names;
use crate::booking::Booking;
use crate::error::excerpt;
use crate::role::Role;
use crate::source::Row;

pub(super) struct OrderReferences<'a> {
    columns: &'a Columns,
    /// The columns with a name such as `Order ID` or `Description`.
    named: Vec<usize>,
    /// The remaining columns that the comparison does not use.
    others: Vec<usize>,
}

impl<'a> OrderReferences<'a> {
    pub(super) fn new(columns: &'a Columns) -> OrderReferences<'a> {
        let may_hold_reference = |column: &usize| matches!(columns.roles[*column], None | Some(Role::Key));
        let candidates = (0..columns.roles.len()).filter(may_hold_reference);
        let (named, others) = candidates.partition(|column| names::mentions_order(columns.header.cell(*column)));
        OrderReferences { columns, named, others }
    }

    /// Returns text such as `order_id: A-17`. If no named column has more than the line's key, uses the other columns.
    pub(super) fn read(&self, row: &Row, booking: &Booking) -> Option<String> {
        self.join(&self.named, row, booking).or_else(|| self.join(&self.others, row, booking))
    }

    fn join(&self, columns: &[usize], row: &Row, booking: &Booking) -> Option<String> {
        let mut parts = Vec::new();
        for &column in columns {
            let cell = row.cell(column);
            let is_key = booking.key.as_ref().is_some_and(|key| key.text() == cell);
            let is_shown_as_key = is_key || booking.references.iter().any(|text| text == cell);
            if cell.is_empty() || is_shown_as_key {
                continue;
            }
            match self.columns.header.cell(column) {
                "" => parts.push(cell.to_owned()),
                name => parts.push(format!("{name}: {cell}")),
            }
        }
        if parts.is_empty() { None } else { Some(excerpt(&parts.join(", "))) }
    }
}
