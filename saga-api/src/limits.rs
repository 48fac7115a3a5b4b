//! The limits on requests. The OpenAPI document and the book state them.

use std::num::NonZeroU32;
use std::time::Duration;

/// The size of a request body in bytes. It leaves room for the largest payload when that is indented.
pub(crate) const MAX_BODY: usize = 2 * saga_core::LARGEST_PAYLOAD;

/// The time in which a request body must arrive.
pub(crate) const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The size of a query string in bytes.
pub(crate) const MAX_QUERY: usize = 16 * 1_024;

/// The length of an idempotency key.
pub(crate) const MAX_KEY: usize = 255;

/// The length of a reason in characters. Even four-byte characters then fit into an audit record.
pub(crate) const MAX_REASON: usize = 2_000;

/// The number of items on a page.
pub(crate) const MAX_PAGE: u32 = 200;
pub(crate) const DEFAULT_PAGE: u32 = 50;

/// The number of conditions on labels in one list.
pub(crate) const MAX_LABELS: usize = 16;

/// The number of seconds for which a call may wait.
pub(crate) const MAX_WAIT: u32 = 60;

/// The default number of requests per second for each principal. Twice as many may arrive at once.
pub(crate) const DEFAULT_RATE: NonZeroU32 = NonZeroU32::new(100).unwrap();

/// The number of requests that each principal may have in progress.
pub(crate) const MAX_CONCURRENT: usize = 1_000;
