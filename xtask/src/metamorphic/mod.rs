//! Runs the metamorphic test of `tests/metamorphic`, which is a crate of its own because it needs `syn`.

use crate::Outcome;
use crate::bodies;
use crate::files::write;
use crate::stage::succeed;
use crate::workspace::Workspace;
use std::fs;

/// The seed of `cargo xtask test --full`.
pub(crate) const DEFAULT_SEED: u64 = 1;

const BODIES: usize = 200;

/// Writes the generated bodies, and compares the verdicts on them and on the compile-fail cases with those on their rewrites.
pub(crate) fn check(workspace: &Workspace, seed: u64) -> Outcome<()> {
    let folder = workspace.target.join("metamorphic");
    if folder.exists() {
        fs::remove_dir_all(&folder).map_err(|error| format!("cannot remove {}: {error}", folder.display()))?;
    }
    let inputs = folder.join("bodies");
    fs::create_dir_all(&inputs).map_err(|error| format!("cannot create {}: {error}", inputs.display()))?;
    for (number, body) in bodies::generate(seed).take(BODIES).enumerate() {
        write(&inputs.join(format!("b{number:05}.rs")), &body)?;
    }
    let mut run = workspace.cargo(&["run", "--quiet", "--locked", "--package", "saga-metamorphic", "--"]);
    run.args([&workspace.root, &folder, &workspace.built_apart()]).arg(seed.to_string());
    succeed(run)
}
