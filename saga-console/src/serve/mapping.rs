//! Maps the claims of an OpenID provider, or the headers of a proxy, to an identity. Anything doubtful is refused.
//!
//! An *attribute* is a claim or a header. The configuration names the attributes that hold a user's ID and groups, and
//! lists the groups of each role.

use super::people::{access, not_null};
use saga_core::operator::{Identity, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// The maximum length of an ID or a name, in bytes. OpenID Connect has the same limit for `sub`.
const MAX_LENGTH: usize = 255;

/// The error for an invalid configuration of single sign-on, or for a provider that does not match it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
#[non_exhaustive]
pub struct LoginConfigError(pub(super) String);

pub(super) fn parse_config<T: DeserializeOwned>(json: &str) -> Result<T, LoginConfigError> {
    serde_json::from_str(json.trim_start_matches('\u{feff}')).map_err(|error| LoginConfigError(error.to_string()))
}

/// Whether the value of an attribute is known to belong to the user.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(not(feature = "oidc-no-provider"), allow(dead_code, reason = "only claims have a verification"))]
pub(super) enum Trust {
    Trusted,
    /// The value is an address or a phone number, and the provider does not say whether it is verified.
    Unknown,
    Unverified,
}

/// The claims or the headers of one user.
pub(super) trait Attributes {
    /// The word for an attribute in messages.
    const NOUN: &str;

    /// Returns an attribute that has at most one value, or the reason why it is malformed.
    fn one(&self, name: &str) -> Result<Option<String>, String>;

    /// Returns the values of an attribute, or the reason why it is malformed. A missing attribute has no values.
    fn all(&self, name: &str) -> Result<Vec<String>, String>;

    fn trust(&self, _name: &str) -> Trust {
        Trust::Trusted
    }

    /// Returns sentences to append to a refusal, if they explain why the attribute is missing.
    fn advice(&self, _name: &str) -> &'static str {
        ""
    }
}

/// The `mapping` object of a configuration. `id`, `name` and `groups` are names of attributes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `id`, `groups` and `roles`")]
pub(super) struct Mapping {
    pub(super) id: String,
    pub(super) name: Option<String>,
    groups: String,
    roles: Roles,
    /// The groups that may read payloads.
    #[serde(default)]
    payloads: Vec<String>,
    #[serde(default, deserialize_with = "not_null")]
    tenants: Option<Limit>,
    #[serde(default, deserialize_with = "not_null")]
    owners: Option<Limit>,
}

/// The groups that have each role.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = r#"the groups of each role, such as {"operator": ["support"]}"#)]
struct Roles {
    viewer: Vec<String>,
    operator: Vec<String>,
    approver: Vec<String>,
    admin: Vec<String>,
}

/// The source of a user's tenants or owners.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = r#"an object such as {"from": "groups", "prefix": "tenant:"}"#)]
struct Limit {
    /// The name of the attribute.
    from: String,
    /// Only values with this prefix count, and the prefix is removed.
    #[serde(default)]
    prefix: String,
    /// The groups that are not limited.
    #[serde(default)]
    unlimited: Vec<String>,
}

impl Roles {
    fn highest_first(&self) -> [(Role, &[String]); 4] {
        let Roles { viewer, operator, approver, admin } = self;
        [(Role::Admin, admin), (Role::Approver, approver), (Role::Operator, operator), (Role::Viewer, viewer)]
    }
}

impl Mapping {
    fn limits(&self) -> impl Iterator<Item = &Limit> {
        self.tenants.iter().chain(&self.owners)
    }

    /// Returns the names of the attributes that grant a role or access.
    pub(super) fn granting(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.groups).chain(self.limits().map(|limit| &limit.from))
    }

    /// Returns the names of all attributes that the mapping reads.
    pub(super) fn attributes(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.id).chain(&self.name).chain(self.granting())
    }

    /// Returns all groups that the mapping names.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        let roles = self.roles.highest_first().into_iter().flat_map(|(_, groups)| groups);
        roles.chain(&self.payloads).chain(self.limits().flat_map(|limit| &limit.unlimited))
    }

    pub(super) fn validate(&self) -> Result<(), LoginConfigError> {
        let problem = if self.roles.highest_first().iter().all(|(_, groups)| groups.is_empty()) {
            r#"`mapping.roles` lets nobody in: expected the groups of at least one role, such as {"operator": ["support"]}"#
        } else if self.attributes().chain(self.groups()).any(|name| name.trim().is_empty()) {
            "`mapping` has an empty string: expected the name of a claim, a header or a group"
        } else {
            return Ok(());
        };
        Err(LoginConfigError(problem.to_owned()))
    }

    /// Returns the user's identity, or the reason for a refusal. The user may read the reason.
    pub(super) fn identity<A: Attributes>(&self, user: &A, origin: String) -> Result<Identity, String> {
        let noun = A::NOUN;
        let id = text(user, &self.id)?
            .ok_or_else(|| format!("The {noun} \u{201c}{}\u{201d}, which identifies you, is missing.", self.id))?;
        // The provider guarantees that `sub` is unique, even if it is an address.
        if self.id != "sub" {
            require_trust(user, &self.id)?;
        }
        let name = self.display_name(user)?.unwrap_or_else(|| id.clone());
        let groups = trusted_values(user, &self.groups)?;
        let is_member = |wanted: &[String]| wanted.iter().any(|group| groups.contains(group));
        let Some((role, _)) = self.roles.highest_first().into_iter().find(|(_, wanted)| is_member(wanted)) else {
            let cause = if groups.is_empty() { "is missing or empty" } else { "has no group with a role" };
            return Err(format!(
                "The account {name} has no role in this console: its {noun} \u{201c}{}\u{201d} {cause}.{}",
                self.groups,
                user.advice(&self.groups)
            ));
        };
        let allowed = |limit: &Option<Limit>, what: &str| match limit {
            Some(limit) if !is_member(&limit.unlimited) => limit.allowed_names(user, &name, what).map(Some),
            _ => Ok(None),
        };
        let access = access(allowed(&self.tenants, "tenant")?, allowed(&self.owners, "owner")?);
        let actor = Actor { id, name, kind: ActorKind::Person };
        Ok(Identity::new(Principal { actor, role, payloads: is_member(&self.payloads), origin }, access))
    }

    /// Returns the user's name, unless it is not mapped, missing, or marked as unverified.
    fn display_name<A: Attributes>(&self, user: &A) -> Result<Option<String>, String> {
        match &self.name {
            Some(attribute) if user.trust(attribute) != Trust::Unverified => text(user, attribute),
            _ => Ok(None),
        }
    }
}

impl Limit {
    /// Returns the tenants or owners that the user may access, or a refusal if there are none. `account` and `what`
    /// ("tenant" or "owner") appear in the refusal.
    fn allowed_names<A: Attributes>(&self, user: &A, account: &str, what: &str) -> Result<Vec<String>, String> {
        let mut names = Vec::new();
        for value in trusted_values(user, &self.from)? {
            // An empty name would grant access to the runs without a tenant.
            if let Some(name) = value.strip_prefix(&self.prefix)
                && !name.is_empty()
            {
                names.push(name.to_owned());
            }
        }
        if names.is_empty() {
            return Err(format!(
                "The account {account} has access to no {what}: its {} \u{201c}{}\u{201d} names none.{}",
                A::NOUN,
                self.from,
                user.advice(&self.from)
            ));
        }
        Ok(names)
    }
}

/// Returns the values of an attribute that grants a role or access. Refuses values that may not belong to the user.
fn trusted_values<A: Attributes>(user: &A, name: &str) -> Result<Vec<String>, String> {
    require_trust(user, name)?;
    user.all(name)
}

fn require_trust<A: Attributes>(user: &A, name: &str) -> Result<(), String> {
    let remedy = match user.trust(name) {
        Trust::Trusted => return Ok(()),
        Trust::Unverified => "Verify it at your identity provider, and log in again.",
        Trust::Unknown => {
            "Your identity provider does not say whether it has checked the value. If users cannot set it themselves, \
             your administrator can add the claim to \u{201c}trusted_claims\u{201d}."
        }
    };
    Err(format!("The {} \u{201c}{name}\u{201d} is not verified, so it grants no access. {remedy}", A::NOUN))
}

/// Returns an ID or a name, unless it is missing or blank.
fn text<A: Attributes>(user: &A, name: &str) -> Result<Option<String>, String> {
    match user.one(name)? {
        Some(text) if text.len() > MAX_LENGTH || text.contains(char::is_control) => Err(format!(
            "The {} \u{201c}{name}\u{201d} must have at most {MAX_LENGTH} bytes, and no control characters.",
            A::NOUN
        )),
        text => Ok(text.filter(|text| !text.trim().is_empty())),
    }
}
