//! Items that the macros' generated code uses. They can change in any release.

pub use saga_core::__private::*;

/// Runs the body of `#[typed_sagas::main]` on a new runtime.
///
/// # Panics
/// Panics if the runtime cannot be started.
#[allow(clippy::expect_used, reason = "the program cannot run without a runtime")]
pub fn block_on<T>(program: impl Future<Output = T>) -> T {
    speak_up();
    tokio::runtime::Runtime::new().expect("cannot start the tokio runtime").block_on(program)
}
