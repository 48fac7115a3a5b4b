//! Guesses the purpose of a value from its name.

use crate::syntax::last_name;
use syn::{Expr, ExprLit, Lit, Member};

/// The purpose of a sent value. The greater the role, the more likely the value identifies the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::check) enum Role {
    /// Metadata or a log, regardless of the names nested in it.
    Metadata,
    /// Human-readable text.
    Description,
    Unknown,
    /// A key of unknown purpose, a token or a request ID.
    Key,
    /// An idempotency key or a reference.
    Identity,
}

const METADATA: &[&str] = &["audit", "log", "logger", "meta", "metadata", "metrics", "span", "trace", "tracing"];

const DESCRIPTIONS: &[&str] = &[
    "comment",
    "desc",
    "description",
    "descriptor",
    "label",
    "memo",
    "message",
    "msg",
    "narrative",
    "note",
    "notes",
    "reason",
    "remittance",
    "run",
    "subject",
    "summary",
    "tag",
    "tags",
    "text",
    "title",
];

impl Role {
    /// Returns the role of a name in any case convention. If the name has several known words, the last one counts,
    /// because it is usually the noun.
    pub(super) fn of(name: &str) -> Role {
        let mut spaced = String::new();
        let mut is_in_word = false;
        for character in name.chars() {
            spaced.extend((is_in_word && character.is_uppercase()).then_some(' '));
            spaced.push(character.to_ascii_lowercase());
            is_in_word = character.is_lowercase();
        }
        let words: Vec<&str> = spaced.split(|character: char| !character.is_alphanumeric()).collect();
        let joined = words.concat();
        let has = |parts: &[&str]| parts.iter().any(|part| joined.contains(part));
        let of_word = |word: &&str| match *word {
            "ref" | "reference" => Some(Role::Identity),
            "k" | "key" | "nonce" | "token" => Some(Role::Key),
            word => DESCRIPTIONS.contains(&word).then_some(Role::Description),
        };
        match () {
            () if words.iter().any(|word| METADATA.contains(word)) => Role::Metadata,
            () if has(&["idempot", "dedup", "endtoend"]) => Role::Identity,
            () if has(&["requestid", "messageid", "msgid"]) => Role::Key,
            () => words.iter().rev().find_map(of_word).unwrap_or(Role::Unknown),
        }
    }

    /// Returns the role of an expression that serves as a name: `"Idempotency-Key"`, `REFERENCE` or `request.note`.
    pub(super) fn named_by(expr: &Expr) -> Role {
        match expr {
            Expr::Lit(ExprLit { lit: Lit::Str(name), .. }) if !name.value().contains(' ') => Role::of(&name.value()),
            Expr::Path(path) => Role::of(&last_name(&path.path)),
            Expr::Field(field) => Role::named_by(&field.base).around(Role::of_member(&field.member)),
            Expr::Index(entry) => Role::named_by(&entry.expr).around(Role::named_by(&entry.index)),
            Expr::MethodCall(call) if call.args.is_empty() => Role::named_by(&call.receiver),
            Expr::Reference(inner) => Role::named_by(&inner.expr),
            _ => Role::Unknown,
        }
    }

    pub(super) fn of_member(member: &Member) -> Role {
        match member {
            Member::Named(name) => Role::of(&name.to_string()),
            Member::Unnamed(_) => Role::Unknown,
        }
    }

    /// Returns the role of a value that has the role `inner` and is nested in a value of this role.
    pub(super) fn around(self, inner: Role) -> Role {
        if self == Role::Metadata { self } else { inner }
    }
}
