//! The files for coding assistants: an index in the format of <https://llmstxt.org>, and a guide in one file.

use crate::Result;
use crate::addresses::Addresses;
use crate::book::contents::Chapter;
use crate::book::links;

/// The file with everything that is needed to write and test a saga.
pub(super) const GUIDE: &str = "saga-guide.md";

/// The titles of the pages in [`GUIDE`].
const GUIDE_PAGES: &[&str] = &[
    "Installation",
    "How it works",
    "Cheat sheet",
    "Steps",
    "Which declarations?",
    "Sagas, undos and the pivot",
    "Errors and retries",
    "Business rules",
    "Signals and requests",
    "The simulator",
    "Attributes",
];

/// Last sections that [`GUIDE`] leaves out. One only links to the API documentation, and one would teach old names.
const OMITTED_SECTIONS: &[&str] = &["\n## Exact rules\n", "\n## Former names\n"];

const HEADER: &str = "\
# typed-sagas

> A Rust library for sagas: workflows whose steps change several systems. A saga is an ordinary `async fn`. Each step \
declares how its effect is undone and whether it may be sent twice, and the compiler checks those declarations. No \
effect is doubled or left behind unless a person is told.
";

/// A chapter with its text.
type Page<'a> = (&'a Chapter<'a>, String);

/// Returns `llms.txt`. Its links are relative while the site has no address.
pub(super) fn index(pages: &[Page<'_>], addresses: Option<&Addresses>) -> String {
    let site = addresses.map_or(String::new(), |addresses| format!("{}/", addresses.site));
    let mut index = format!(
        "{HEADER}\n## Overview\n\n\
         - [The guide in one file]({site}{GUIDE}): Everything that is needed to write and test a saga.\n\
         - [API documentation]({site}api/typed_sagas/index.html): The exact rules of each item.\n"
    );
    let mut section = "";
    for (chapter, text) in pages {
        if chapter.section != section {
            section = chapter.section;
            index += &format!("\n## {section}\n\n");
        }
        index += &format!("- [{}]({site}{}): {}\n", chapter.title, chapter.path, first_sentence(text));
    }
    index
}

/// Returns the text of [`GUIDE`]. It has no links, because its reader may have nothing else.
pub(super) fn guide(pages: &[Page<'_>]) -> Result<String> {
    let mut guide = format!("{HEADER}\nThis file has the pages of the book that you need to write and test a saga.\n");
    for title in GUIDE_PAGES {
        let Some((_, text)) = pages.iter().find(|(chapter, _)| chapter.title == *title) else {
            return Err(format!("{GUIDE} includes the page \"{title}\", which the book does not have"));
        };
        let end = OMITTED_SECTIONS.iter().filter_map(|heading| text.find(heading)).min();
        let text = &text[..end.unwrap_or(text.len())];
        guide += &format!("\n{}", without_links(text));
    }
    Ok(guide)
}

fn without_links(text: &str) -> String {
    links::rewrite(text, |link| link.text.to_owned())
}

fn first_sentence(page: &str) -> String {
    let paragraph = page.split("\n\n").find(|paragraph| !paragraph.starts_with('#')).unwrap_or_default();
    let paragraph = without_links(paragraph).replace('\n', " ");
    let sentence = paragraph.split(". ").next().unwrap_or_default();
    format!("{}.", sentence.trim_end().trim_end_matches(['.', ':']))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# Title\n\nA [step](a.md) makes\none change. More.\n\n## Exact rules\n\n- [Links](b.html)\n";

    #[test]
    fn the_index_describes_each_page_by_its_first_sentence() {
        let chapter = Chapter { section: "Write", title: "Steps", path: "write/steps.md" };
        let addresses = Addresses { repository: String::new(), site: "https://site.example".into() };
        let index = index(&[(&chapter, TEXT.to_owned())], Some(&addresses));
        let entry = "## Write\n\n- [Steps](https://site.example/write/steps.md): A step makes one change.\n";
        assert!(index.ends_with(entry), "{index}");
    }

    #[test]
    fn the_guide_has_no_links_and_needs_all_its_pages() {
        let chapters = Vec::from_iter(GUIDE_PAGES.iter().map(|title| Chapter { section: "", title, path: "" }));
        let pages = Vec::from_iter(chapters.iter().map(|chapter| (chapter, TEXT.to_owned())));
        let text = guide(&pages).unwrap();
        assert_eq!(text.matches("A step makes").count(), GUIDE_PAGES.len());
        assert!(!text.contains("](") && !text.contains("Exact rules"), "{text}");
        assert!(guide(&pages[1..]).unwrap_err().contains("\"Installation\""));
    }
}
