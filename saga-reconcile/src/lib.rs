//! Compares a bank or payment provider statement with saga journals.
//!
//! [`Statement::read`] parses a CSV, xlsx, camt, MT940 or OFX file as banks and spreadsheets export it. If the file is
//! ambiguous, it returns a [`Question`]. Pass the answer to [`Options::set`] and read the file again.
//! [`Reconciliation::of`] then compares the statement with the effects of one step.
//!
//! Both keep their data in a temporary file, and block the calling thread while they access it.
//!
//! ```no_run
//! use saga_reconcile::{Options, Reconciliation, Statement};
//!
//! # async fn example(operator: saga_core::operator::Operator) -> Result<(), saga_reconcile::Error> {
//! let statement = Statement::read("statement.csv".as_ref(), &Options::new("charge"), |_| ())?;
//! let reconciliation = Reconciliation::of(statement, &operator, None, |_| ()).await?;
//! for finding in reconciliation.findings() {
//!     println!("{}", finding?.words);
//! }
//! # Ok(())
//! # }
//! ```
//!
#![doc = include_str!("docs/rules.md")]

mod batches;
mod booking;
mod compare;
mod copies;
mod error;
mod finding;
mod matching;
mod meaning;
mod options;
mod profile;
mod progress;
mod role;
mod setting;
mod source;
mod spill;
mod statement;
mod summary;
mod tally;
mod verdict;

pub use compare::{Reconciliation, Reviews};
pub use error::{Error, Question};
pub use finding::{Finding, Kind, Matched, Money, PassedOver, PassedOverAs, Place};
pub use options::{DateOrder, Decimal, Options};
pub use progress::{Progress, Stage};
pub use role::Role;
pub use setting::Setting;
pub use statement::{Column, Layout, Statement};
pub use summary::{Summary, Total};
