//! Looks up claims by name or by path, and determines whether the provider has verified them.

use crate::serve::mapping::{Attributes, Trust};
use serde_json::{Map, Value};

/// The claims that users enter themselves, each with a claim that says whether it is verified. `xms_edov` is Entra ID's.
const VERIFIED_BY: [(&str, &str); 3] =
    [("email", "email_verified"), ("email", "xms_edov"), ("phone_number", "phone_number_verified")];

/// How the names of addresses and phone numbers end, in lower case and with letters only.
const CONTACTS: [&str; 6] = ["mail", "mailaddress", "phone", "phonenumber", "mobile", "mobilenumber"];

/// Whether a claim's name suggests addresses or phone numbers of the user, as opposed to those of the user's groups.
fn is_contact(name: &str) -> bool {
    let mut name = name.rsplit(['.', '/', ':']).next().unwrap_or(name).to_lowercase();
    name.retain(char::is_alphabetic);
    let endings: &[&str] = if name.contains("group") { &[""] } else { &["", "s", "es"] };
    let mut singulars = endings.iter().filter_map(|ending| name.strip_suffix(*ending));
    singulars.any(|singular| CONTACTS.iter().any(|contact| singular.ends_with(*contact)))
}

pub(super) struct Claims<'a> {
    /// The claims of the ID token, optionally followed by those of the userinfo endpoint. The first match counts.
    pub(super) sources: Vec<Map<String, Value>>,
    /// The claims that users cannot set, according to the configuration.
    pub(super) trusted: &'a [String],
}

/// Finds a claim such as `realm_access.roles`. A name can itself contain dots, as a URL does, so an exact match comes
/// first.
fn find<'a>(object: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let nested = |(at, _)| find(object.get(&path[..at])?.as_object()?, &path[at + 1..]);
    object.get(path).filter(|value| !value.is_null()).or_else(|| path.rmatch_indices('.').find_map(nested))
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        // An integer beyond 64 bits is parsed as a float and loses digits, so two such IDs could become equal.
        Value::Number(number) if !number.is_f64() => Some(number.to_string()),
        _ => None,
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Some providers send a boolean as a string or a number.
fn is_true(flag: &Value) -> bool {
    *flag == true || text(flag).is_some_and(|text| text == "1" || text.eq_ignore_ascii_case("true"))
}

/// Returns the boolean claim `flag` of one source, provided that the claim `claim` of that source contains `value`.
fn flag_for_value(source: &Map<String, Value>, claim: &str, flag: &str, value: &str) -> Option<bool> {
    let claimed_values = items(find(source, claim)?);
    let flag = find(source, flag)?;
    let has_value = claimed_values.iter().filter_map(text).any(|claimed| claimed.eq_ignore_ascii_case(value));
    if has_value { Some(is_true(flag)) } else { None }
}

impl Claims<'_> {
    fn get(&self, path: &str) -> Option<&Value> {
        self.sources.iter().find_map(|claims| find(claims, path))
    }

    /// Returns whether a value of the claim `name` is verified, or `None` if the provider does not say.
    ///
    /// A flag such as `email_verified` applies to the value of `email` in the same source, and to each copy of that
    /// value. For example, `preferred_username` is often a copy of the address. The ID token and the userinfo endpoint
    /// can have different addresses, so the flag of one source says nothing about the other's address.
    fn is_verified(&self, name: &str, value: &str) -> Option<bool> {
        let flag_of_name = format!("{name}_verified");
        let mut flags = Vec::new();
        for (claim, flag) in VERIFIED_BY.into_iter().chain([(name, flag_of_name.as_str())]) {
            flags.extend(self.sources.iter().filter_map(|source| flag_for_value(source, claim, flag, value)));
        }
        // If the flags disagree, `false` wins.
        flags.into_iter().min()
    }
}

impl Attributes for Claims<'_> {
    const NOUN: &'static str = "claim";

    fn one(&self, name: &str) -> Result<Option<String>, String> {
        self.get(name)
            .map(|value| text(value).ok_or_else(|| format!("The claim \u{201c}{name}\u{201d} must be a string.")))
            .transpose()
    }

    fn all(&self, name: &str) -> Result<Vec<String>, String> {
        let values = match self.get(name) {
            Some(Value::Array(values)) => values.iter().map(text).collect(),
            // Zitadel maps each role to the organizations that grant it.
            Some(Value::Object(roles)) if name.starts_with("urn:zitadel:") && name.ends_with(":roles") => {
                let granted = roles.iter().filter(|(_, by)| by.as_object().is_some_and(|by| !by.is_empty()));
                Some(granted.map(|(role, _)| role.clone()).collect())
            }
            value => value.into_iter().map(text).collect::<Option<_>>(),
        };
        values.ok_or_else(|| format!("The claim \u{201c}{name}\u{201d} must be a string or a list of strings."))
    }

    fn trust(&self, name: &str) -> Trust {
        let needs_proof = is_contact(name) && !self.trusted.iter().any(|claim| claim == name);
        let values = self.get(name).into_iter().flat_map(items).filter_map(text);
        let trust = values.map(|value| match self.is_verified(name, &value) {
            Some(false) => Trust::Unverified,
            None if needs_proof => Trust::Unknown,
            _ => Trust::Trusted,
        });
        // The least trusted value counts.
        trust.max().unwrap_or(Trust::Trusted)
    }

    fn advice(&self, name: &str) -> &'static str {
        let is_elsewhere = self.get("_claim_names").is_some_and(|names| names.get(name).is_some());
        let are_groups_omitted = name == "groups" && self.get("hasgroups").is_some_and(is_true);
        if self.get(name).is_some() {
            ""
        } else if is_elsewhere || are_groups_omitted {
            " The provider left it out, as Entra ID does for an account with too many groups. Your administrator can \
             assign app roles, and map the claim \u{201c}roles\u{201d} instead."
        } else if name.starts_with("realm_access.") || name.starts_with("resource_access.") {
            " By default, Keycloak puts roles only into access tokens. Your administrator can turn on \u{201c}Add to ID \
             token\u{201d} in the mapper of the client scope \u{201c}roles\u{201d}."
        } else {
            " If your account has it, your administrator can add it to the ID token, or request it with \
             \u{201c}scopes\u{201d} and \u{201c}userinfo\u{201d}."
        }
    }
}
