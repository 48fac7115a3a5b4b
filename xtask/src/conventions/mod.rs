//! Tests for the conventions of this repository that no compiler checks.

mod compiled;
mod cycles;
mod files;
mod former_names;
mod paths;
mod portable;

use std::path::{Path, PathBuf};

fn files_below(folder: &Path) -> Vec<PathBuf> {
    crate::files::files_below(folder).unwrap()
}
