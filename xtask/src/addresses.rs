//! The public addresses of the project: `repository` and `documentation` in the root `Cargo.toml`.

use crate::Result;
use crate::files::read;
use std::path::Path;

/// The addresses, without a slash at their ends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Addresses {
    pub(crate) repository: String,
    pub(crate) site: String,
}

impl Addresses {
    /// Returns the addresses of the workspace at `root`, or `None` while both are empty.
    pub(crate) fn read(root: &Path) -> Result<Option<Addresses>> {
        parse(&read(&root.join("Cargo.toml"))?)
    }

    /// Returns a workspace's manifest with these addresses.
    pub(crate) fn applied_to(&self, manifest: &str) -> String {
        let mut updated = String::new();
        for line in manifest.lines() {
            if value(line, "repository").is_some() {
                updated += &format!("repository = \"{}\"\n", self.repository);
            } else if value(line, "documentation").is_some() {
                updated += &format!("documentation = \"{}\"\n", self.site);
            } else {
                updated += &format!("{line}\n");
            }
        }
        updated
    }
}

fn parse(manifest: &str) -> Result<Option<Addresses>> {
    let find = |key| manifest.lines().find_map(|line| value(line, key)).unwrap_or_default();
    let (repository, site) = (find("repository"), find("documentation"));
    if repository.is_empty() && site.is_empty() {
        return Ok(None);
    }
    Ok(Some(Addresses { repository: checked("repository", repository)?, site: checked("documentation", site)? }))
}

fn value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let (value, _) = line.strip_prefix(key)?.strip_prefix(" = \"")?.split_once('"')?;
    Some(value)
}

fn checked(key: &str, address: &str) -> Result<String> {
    let trimmed = address.trim_end_matches('/');
    if trimmed.starts_with("https://") && !trimmed.contains(char::is_whitespace) {
        Ok(trimmed.to_owned())
    } else {
        Err(format!("Cargo.toml: expected an address that starts with https:// as `{key}`, but found \"{address}\""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNSET: &str = "[workspace.package]\nrepository = \"\"\ndocumentation = \"\"\n";

    #[test]
    fn addresses_that_are_applied_to_a_manifest_can_be_read_from_it() {
        assert_eq!(parse(UNSET), Ok(None));
        let addresses = Addresses { repository: "https://git.example/a".into(), site: "https://site.example".into() };
        assert_eq!(parse(&addresses.applied_to(UNSET)), Ok(Some(addresses)));
    }

    #[test]
    fn one_address_is_not_enough() {
        let error = parse("repository = \"https://git.example/a/\"\ndocumentation = \"\"\n").unwrap_err();
        assert!(error.contains("starts with https:// as `documentation`"), "{error}");
    }
}
