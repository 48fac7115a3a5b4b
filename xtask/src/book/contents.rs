//! Checks that a page's title, its file name and its entry in `SUMMARY.md` agree.

use super::links::slug;

/// Returns what is wrong with the name of a page. `path` is relative to the book's source folder.
pub(super) fn check_name(path: &str, page: &str, summary: &str) -> Option<String> {
    let Some(title) = page.lines().next().and_then(|line| line.strip_prefix("# ")) else {
        return Some(format!("{path} must start with its title"));
    };
    let name = format!("{}.md", slug(title));
    if path.rsplit('/').next() != Some(name.as_str()) {
        return Some(format!("{path} must be named after its title: rename it to {name}, and add a redirect"));
    }
    let entry = format!("[{title}]({path})");
    if summary.contains(&entry) { None } else { Some(format!("SUMMARY.md lacks the entry {entry}")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_title_determines_the_file_name_and_the_entry() {
        let summary = "- [The `saga` command](tools/the-saga-command.md)\n- [Steps](contract.md)\n- [Run](runs.md)\n";
        let problem = |path, page| check_name(path, page, summary).unwrap_or_default();
        assert_eq!(problem("tools/the-saga-command.md", "# The `saga` command\n"), "");
        assert!(problem("contract.md", "# Steps\n").contains("rename it to steps.md"));
        assert!(problem("runs.md", "# Runs\n").contains("lacks the entry [Runs](runs.md)"));
        assert!(problem("runs.md", "## Runs\n").contains("must start with its title"));
    }
}
