//! Finds effect keys in a text. Banks put words around a key, write it in capitals, and break it with spaces or line breaks.

/// An effect key in a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Key {
    /// The key of the effect, as the journal has it.
    pub(super) effect: String,
    /// Whether the text has the key of its undo.
    pub(super) undo: bool,
}

const RUN: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx:";

fn is_in_a_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// What follows `word` at the beginning of `text`, if the word ends there.
fn behind<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let mut rest = text;
    for wanted in word.chars() {
        rest = rest.trim_start().strip_prefix(|letter: char| letter.to_lowercase().eq(wanted.to_lowercase()))?;
    }
    (!rest.starts_with(is_in_a_name)).then_some(rest)
}

/// The key at the beginning of a text, and what follows it.
fn leading<'a>(text: &'a str, step: &str) -> Option<(Key, &'a str)> {
    let (mut effect, mut letters) = (String::new(), text.char_indices().filter(|(_, letter)| !letter.is_whitespace()));
    for wanted in RUN {
        let (_, letter) = letters.next()?;
        if !(if *wanted == b'x' { letter.is_ascii_hexdigit() } else { letter == char::from(*wanted) }) {
            return None;
        }
        effect.push(letter.to_ascii_lowercase());
    }
    let rest = loop {
        match letters.next()? {
            (at, ':') if effect.len() > RUN.len() => break &text[at + 1..],
            (_, digit @ '0'..='9') => effect.push(digit),
            _ => return None,
        }
    };
    effect.push(':');
    let rest = if let Some(rest) = behind(rest, step) {
        effect.push_str(step);
        rest
    } else {
        let (name, rest) = rest.split_at(rest.find(|letter| !is_in_a_name(letter)).unwrap_or(rest.len()));
        effect.push_str(&name.to_lowercase());
        rest
    };
    let undo = behind(rest, ":undo");
    Some((Key { effect, undo: undo.is_some() }, undo.unwrap_or(rest)))
}

/// The different keys in a text, but no more than two. `step` is the name that they probably end with.
pub(super) fn keys(text: &str, step: &str) -> Vec<Key> {
    let (mut found, mut rest) = (Vec::<Key>::new(), text);
    while rest.len() > RUN.len() && found.len() < 2 {
        let Some(at) = rest.find(|letter: char| letter.is_ascii_hexdigit()) else { break };
        let Some((key, after)) = leading(&rest[at..], step) else {
            rest = &rest[at + 1..];
            continue;
        };
        match found.iter_mut().find(|known| known.effect == key.effect) {
            Some(known) => known.undo |= key.undo,
            None => found.push(key),
        }
        rest = after;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "0199aaaa-0000-7000-8000-00000000000f:12:charge";

    #[test]
    fn a_key_is_found_among_words_in_capitals_and_across_line_breaks() {
        let one = |undo| vec![Key { effect: KEY.to_owned(), undo }];
        assert_eq!(keys(KEY, "charge"), one(false));
        assert_eq!(keys(&format!("Zahlung f\u{fc}r 4711 EREF+{} danke", KEY.to_uppercase()), "charge"), one(false));
        assert_eq!(keys("abc0199aaaa-0000-7000-80 00-00000000000f:1\n2:cha rge:un do x", "charge"), one(true));
        assert_eq!(keys(&format!("{KEY}:undo refunds {KEY}"), "charge"), one(true));
        assert_eq!(keys(&format!("{KEY}:undone"), "charge"), one(false));
        assert_eq!(keys(&format!("{KEY}_fee"), "charge")[0].effect, format!("{KEY}_fee"));
        assert_eq!(keys(&format!("{KEY} {}", KEY.replace(":12", ":13")), "charge").len(), 2);
        assert_eq!(keys("0199aaaa-0000-7000-8000-00000000000f is the run", "charge"), []);
    }
}
