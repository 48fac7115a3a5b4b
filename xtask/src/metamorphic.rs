//! Runs the metamorphic test in `tests/metamorphic`, which is a separate crate because it needs `syn`.

use crate::Result;
use crate::bodies;
use crate::command::run_command;
use crate::files::{create, remove_folder};
use crate::workspace::Workspace;

/// The seed of `cargo xtask test --full`.
pub(crate) const DEFAULT_SEED: u64 = 1;

const BODIES: usize = 200;

/// Checks that equivalent rewrites do not change the compiler's verdict on generated bodies and compile-fail cases.
pub(crate) fn check(workspace: &Workspace, seed: u64) -> Result<()> {
    let folder = workspace.target.join("metamorphic");
    remove_folder(&folder)?;
    let inputs = folder.join("bodies");
    for (number, body) in bodies::generate(seed).take(BODIES).enumerate() {
        create(&inputs.join(format!("b{number:05}.rs")), &body)?;
    }
    let mut run = workspace.cargo(&["run", "--quiet", "--locked", "--package", "saga-metamorphic", "--"]);
    run.args([&workspace.root, &folder, &workspace.optimised_target()]).arg(seed.to_string());
    run_command(run)
}
