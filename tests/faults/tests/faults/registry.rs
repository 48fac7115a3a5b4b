//! The types of the fault list, which links each fault to its tests and is rendered as a page of the book.

/// A fault that was reported for this engine or a similar one.
pub(crate) struct Fault {
    /// A unique number. The numbers of all faults run from 1 without gaps.
    pub(crate) number: u32,
    /// The bug reports or other origin, separated by semicolons.
    pub(crate) source: &'static str,
    /// The failure as users saw it.
    pub(crate) symptom: &'static str,
    /// The behaviour of this engine in the same situation.
    pub(crate) behaviour: &'static str,
    /// The tests that verify the behaviour.
    pub(crate) tests: &'static [&'static [Test]],
    /// The prerequisite for testing a part that has no test yet.
    pub(crate) needs: Option<&'static str>,
}

/// A reference to a test.
pub(crate) struct Test {
    /// The path of the test's file, relative to the workspace root.
    pub(crate) file: &'static str,
    /// The name of the test function.
    pub(crate) name: &'static str,
    /// The test function, if it is in this binary.
    pub(crate) here: Option<fn()>,
}

/// Lists tests of the current module. The compiler checks that they exist.
macro_rules! here {
    ($($name:ident),* $(,)?) => {
        &[$($crate::registry::Test { file: file!(), name: stringify!($name), here: Some($name) }),*]
    };
}
pub(crate) use here;

/// Lists tests in other files of the workspace. [`super::catalog`] checks that they exist.
macro_rules! elsewhere {
    ($($file:literal: $name:ident),* $(,)?) => {
        &[$($crate::registry::Test { file: $file, name: stringify!($name), here: None }),*]
    };
}
pub(crate) use elsewhere;
