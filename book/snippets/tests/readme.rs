//! Checks the README's commands and compiler errors, and the diagram of the approval example.

use approval_example::workflow::approval;
use typed_sagas::SagaType;

#[test]
fn the_diagram_matches_the_definition() {
    let page = include_str!("../../../examples/approval/README.md");
    let (_, diagram) = page.split_once("```mermaid\n").unwrap();
    let (diagram, rest) = diagram.split_once("```\n").unwrap();
    assert_eq!(diagram, approval::DEFINITION.to_string());
    assert!(!rest.contains("```mermaid"), "one diagram");
}

/// The README promises that these two commands work, and `cargo xtask test` runs them.
#[test]
fn the_readme_has_exactly_two_commands() {
    let readme = include_str!("../../../README.md");
    let (_, commands) = readme.split_once("```sh\n").unwrap();
    let (commands, rest) = commands.split_once("```\n").unwrap();
    let names: Vec<&str> = commands.lines().map(|line| line.split('#').next().unwrap().trim()).collect();
    assert_eq!(names, ["cargo run -p approval", "cargo xtask test"]);
    assert!(!rest.contains("```sh"), "two commands");
}

/// `cargo xtask tutorial` compares that page with the compiler's output.
#[test]
fn the_readme_shows_the_compiler_errors_of_the_tutorial() {
    let errors = |page: &'static str| -> Vec<&str> {
        let blocks = page.split("```text\nerror").skip(1).map(|rest| rest.split_once("\n```").unwrap().0);
        blocks.map(|block| block.split("\n\n").next().unwrap()).collect()
    };
    let shown = errors(include_str!("../../../README.md"));
    assert_eq!(shown.len(), 2);
    assert_eq!(shown, errors(include_str!("../../src/tutorial/let-the-compiler-check.md")));
}
