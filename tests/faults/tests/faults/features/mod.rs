//! Features that each store implements for itself, played on all of them. These tests are not in the list of faults.

mod labels;
mod races;
mod requests;
mod schedules;
mod turns;
