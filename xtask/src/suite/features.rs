//! Lints the crates with other sets of features than all of them, which the `build` stage uses.

use crate::Result;
use crate::command::run_command;
use crate::workspace::{Workspace, metadata, packages};
use std::path::Path;

pub(super) fn by_default(workspace: &Workspace) -> Result<()> {
    lint(workspace, &["-p", "saga-core", "-p", "typed-sagas"])
}

/// Lints each of the [`selections`], and returns their number. A failure does not stop it, so that one run reports all.
pub(super) fn each_alone(workspace: &Workspace) -> Result<u64> {
    let selections = selections(workspace)?;
    let alone = |(package, feature): &(String, String)| {
        lint(workspace, &["--quiet", "-p", package, "--no-default-features", &format!("--features={feature}")])
    };
    let errors = Vec::from_iter(selections.iter().map(alone).filter_map(Result::err));
    if errors.is_empty() { Ok(selections.len() as u64) } else { Err(errors.join("\n")) }
}

fn lint(workspace: &Workspace, selection: &[&str]) -> Result<()> {
    let mut clippy = workspace.cargo(&["clippy"]);
    clippy.args(selection).args(["--", "-D", "warnings"]);
    run_command(clippy)
}

/// Returns each published crate at the top of the workspace, once with each feature and once with none.
fn selections(workspace: &Workspace) -> Result<Vec<(String, String)>> {
    let metadata = metadata(&workspace.root, &["--no-deps"])?;
    let mut selections = Vec::new();
    for package in packages(&metadata).filter(|package| package["publish"].is_null()) {
        let (Some(name), Some(manifest)) = (package["name"].as_str(), package["manifest_path"].as_str()) else {
            continue;
        };
        if Path::new(manifest).ancestors().nth(2) == Some(&workspace.root) {
            let features = package["features"].as_object().into_iter().flat_map(|features| features.keys());
            let features = features.map(String::as_str).filter(|feature| *feature != "default");
            selections.extend([""].into_iter().chain(features).map(|feature| (name.to_owned(), feature.to_owned())));
        }
    }
    Ok(selections)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_crates_that_users_may_name_are_selected() {
        let all = selections(&Workspace::find().unwrap()).unwrap();
        let has = |package: &str, feature: &str| all.contains(&(package.to_owned(), feature.to_owned()));
        assert!(has("typed-sagas", "") && has("typed-sagas", "jiff") && has("saga-mysql", "tls"), "{all:?}");
        assert!(!has("saga-model", "") && !has("xtask", ""), "{all:?}");
    }
}
