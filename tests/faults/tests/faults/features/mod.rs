//! Features that are tested on every store. These tests are not in the list of faults.

mod children;
mod find_or_create;
mod labels;
mod late_requests;
mod listed_writes;
mod payrolls;
mod races;
mod requests;
mod review_actions;
mod round_trips;
mod schedules;
mod turns;
