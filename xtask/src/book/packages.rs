//! The READMEs that packages carry to crates.io, where a relative link does not work.

use super::SOURCE;
use super::links::{self, Link};
use crate::addresses::Addresses;
use std::path::Path;

/// The README of `typed-sagas`, which is generated from the repository's.
pub(super) const MAIN_README: &str = "typed-sagas/README.md";

const NOTICE: &str = "<!-- `cargo xtask book` generates this file from the README of the repository. -->\n\n";

/// Returns whether a page is the README of a package that goes to crates.io.
pub(super) fn is_published_readme(page: &Path) -> bool {
    if !page.ends_with("README.md") {
        return false;
    }
    let manifest = std::fs::read_to_string(page.with_file_name("Cargo.toml")).unwrap_or_default();
    let has_line = |wanted: &str| manifest.lines().any(|line| line == wanted);
    has_line("[package]") && !has_line("publish = false")
}

/// Returns the repository's README with absolute links. While the addresses are not set, links become plain text.
pub(super) fn main_readme(readme: &str, addresses: Option<&Addresses>) -> String {
    let text = links::rewrite(readme, |link| match addresses {
        Some(addresses) => link.with_target(&absolute(link, addresses)),
        None if link.is_image => String::new(),
        None => link.text.to_owned(),
    });
    format!("{NOTICE}{text}")
}

fn absolute(link: &Link<'_>, addresses: &Addresses) -> String {
    let (file, fragment) = link.destination(Path::new("README.md"));
    match file.strip_prefix(SOURCE) {
        Ok(page) => format!("{}/{}{fragment}", addresses.site, links::rendered(page).display()),
        Err(_) => format!("{}/blob/HEAD/{}{fragment}", addresses.repository, file.display()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const README: &str = "[Steps](book/src/write/steps.md#undos), [MIT](LICENSE-MIT).![A run](book/src/run.png)";

    #[test]
    fn pages_of_the_book_lead_to_the_site_and_other_files_to_the_repository() {
        let addresses = Addresses { repository: "https://git.example/a".into(), site: "https://site.example".into() };
        let expected = "[Steps](https://site.example/write/steps.html#undos), \
                        [MIT](https://git.example/a/blob/HEAD/LICENSE-MIT).![A run](https://site.example/run.png)";
        assert_eq!(main_readme(README, Some(&addresses)), format!("{NOTICE}{expected}"));
    }

    #[test]
    fn without_addresses_there_are_no_links() {
        assert_eq!(main_readme(README, None), format!("{NOTICE}Steps, MIT."));
    }
}
