//! Sibling modules must not depend on each other in a cycle. Cargo enforces this between crates, but not within one.
//!
//! Items in the parent module's own file (`mod.rs`, `lib.rs`) are shared by its children, and do not count.

use super::paths::{exported, references};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Maps each module to the siblings that it uses, with the location of one use.
type Graph = BTreeMap<String, BTreeMap<String, String>>;

/// Describes the cycles in a folder and its subfolders. `root` is the file of the parent module.
fn cycles(folder: &Path, root: &Path, module: &[String], crate_name: &str) -> Vec<String> {
    let text = |path: &Path| std::fs::read_to_string(path).unwrap();
    let exported = exported(&text(root));
    let mut graph = Graph::new();
    let mut found = Vec::new();
    let mut children: BTreeMap<String, Vec<std::path::PathBuf>> = BTreeMap::new();
    for path in super::files_below(folder).into_iter().filter(|path| path.extension().is_some_and(|end| end == "rs")) {
        let inner = path.strip_prefix(folder).unwrap().to_owned();
        let child = inner.iter().next().unwrap().to_string_lossy().trim_end_matches(".rs").to_owned();
        if path != root && !matches!(child.as_str(), "main" | "lib" | "bin") {
            children.entry(child).or_default().push(path);
        }
    }
    for (child, files) in &children {
        for path in files {
            let inner = path.strip_prefix(folder).unwrap().with_extension("");
            let scope: Vec<String> = module
                .iter()
                .cloned()
                .chain(inner.iter().map(|part| part.to_string_lossy().into_owned()))
                .filter(|part| part != "mod")
                .collect();
            let scope: Vec<&str> = scope.iter().map(String::as_str).collect();
            let source = text(path);
            let code = source.split("\n#[cfg(test)]\nmod ").next().unwrap_or_default();
            for reference in references(code, &scope, crate_name) {
                let Some(("crate", rest)) =
                    reference.segments.split_first().map(|(first, rest)| (first.as_str(), rest))
                else {
                    continue;
                };
                let Some(below) = rest.strip_prefix(module).and_then(|rest| rest.first()) else { continue };
                let target = if children.contains_key(below) { below } else { exported.get(below).unwrap_or(below) };
                if target != child && children.contains_key(target) {
                    let location = format!("{}:{}", inner.display(), reference.line);
                    graph.entry(child.clone()).or_default().entry(target.clone()).or_insert(location);
                }
            }
        }
        let below = folder.join(child);
        let inner_root =
            [below.join("mod.rs"), folder.join(format!("{child}.rs"))].into_iter().find(|path| path.exists());
        if below.is_dir()
            && let Some(inner_root) = inner_root
        {
            let module: Vec<String> = module.iter().cloned().chain([child.clone()]).collect();
            found.extend(cycles(&below, &inner_root, &module, crate_name));
        }
    }
    while let Some(cycle) = cycle(&graph) {
        let steps = cycle.iter().zip(cycle.iter().cycle().skip(1));
        let steps: Vec<String> = steps.map(|(from, to)| format!("{from} -> {to} ({})", graph[from][to])).collect();
        found.push(format!("{}: {}", folder.display(), steps.join(", ")));
        // Break this cycle to find the remaining ones.
        let last = cycle.last().unwrap();
        let first = cycle.first().unwrap();
        graph.get_mut(last).unwrap().remove(first);
    }
    found
}

/// Returns a cycle of the graph, if there is one.
fn cycle(graph: &Graph) -> Option<Vec<String>> {
    fn visit(node: &str, graph: &Graph, stack: &mut Vec<String>, done: &mut BTreeSet<String>) -> Option<Vec<String>> {
        if let Some(start) = stack.iter().position(|visited| visited == node) {
            return Some(stack[start..].to_vec());
        }
        if done.contains(node) {
            return None;
        }
        stack.push(node.to_owned());
        let found =
            graph.get(node).into_iter().flat_map(BTreeMap::keys).find_map(|next| visit(next, graph, stack, done));
        stack.pop();
        done.insert(node.to_owned());
        found
    }
    let mut done = BTreeSet::new();
    graph.keys().find_map(|from| visit(from, graph, &mut Vec::new(), &mut done))
}

#[test]
fn no_crate_has_a_module_cycle() {
    let workspace = crate::workspace::root().unwrap();
    let mut violations = Vec::new();
    let mut crate_count = 0;
    for path in super::files_below(&workspace) {
        let source = path.parent().unwrap();
        let is_root = source.ends_with("src") && path.ends_with("lib.rs") | path.ends_with("main.rs");
        if !is_root || source.starts_with(workspace.join("tests/compat")) {
            continue;
        }
        crate_count += 1;
        let folder = source.parent().unwrap();
        let manifest = std::fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"')).unwrap();
        violations.extend(cycles(source, &path, &[], &name.replace('-', "_")));
    }
    assert!(crate_count > 10, "only {crate_count} crates were read");
    assert!(violations.is_empty(), "{} module cycles:\n{}", violations.len(), violations.join("\n"));
}
