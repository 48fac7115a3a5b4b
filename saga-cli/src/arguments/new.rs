//! The arguments of `saga new`.

use clap::Args;

#[derive(Debug, Args)]
pub(crate) struct New {
    /// The name of the package, and of its new folder, such as my-shop
    pub(crate) name: String,
    /// The kind of store: sqlite (the default) or postgres. SAGA_STORE has no effect here
    // It replaces the global flag of this name, and so needs the same type.
    #[arg(long, value_name = "KIND")]
    pub(crate) store: Option<String>,
    /// The source of typed-sagas: the path of a clone, or a git URL and a commit, as in https://host/repository#1a2b3c4.
    /// Defaults to the source from which this command was installed
    #[arg(long, value_name = "SOURCE")]
    pub(crate) library: Option<String>,
}
