//! The tenants and owners that a principal is limited to.

use std::collections::BTreeSet;
use std::fmt;

/// The part of a store that a principal may see and act on. The default is the whole store.
///
/// ```
/// # use saga_store::Access;
/// let support = Access::all().with_tenants(["acme"]);
/// assert!(support.allows_tenant("acme") && !support.allows_tenant("globex"));
/// ```
///
#[doc = include_str!("docs/access.md")]
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Access {
    tenants: Option<BTreeSet<String>>,
    owners: Option<BTreeSet<String>>,
}

impl Access {
    /// Returns access to the whole store.
    pub fn all() -> Access {
        Access::default()
    }

    /// Limits the access to the runs of these tenants. The empty string stands for runs without a tenant. An empty
    /// list allows no run.
    #[must_use]
    pub fn with_tenants(self, tenants: impl IntoIterator<Item = impl Into<String>>) -> Access {
        Access { tenants: Some(tenants.into_iter().map(Into::into).collect()), ..self }
    }

    /// Limits the access to the runs and reviews of these owners. An empty list allows no run.
    ///
    /// A run of another owner is visible if it has a review of one of these owners. The principal can then decide that
    /// review and add notes, but cannot act on the run as a whole.
    #[must_use]
    pub fn with_owners(self, owners: impl IntoIterator<Item = impl Into<String>>) -> Access {
        Access { owners: Some(owners.into_iter().map(Into::into).collect()), ..self }
    }

    /// Returns what both `self` and `other` allow.
    #[must_use]
    pub fn within(&self, other: &Access) -> Access {
        // `None` allows every name, so the other side decides.
        let both = |left: Option<&BTreeSet<String>>, right: Option<&BTreeSet<String>>| match (left, right) {
            (Some(left), Some(right)) => Some(left & right),
            _ => left.or(right).cloned(),
        };
        Access { tenants: both(self.tenants(), other.tenants()), owners: both(self.owners(), other.owners()) }
    }

    /// Returns the allowed tenants, or `None` if all are allowed.
    pub fn tenants(&self) -> Option<&BTreeSet<String>> {
        self.tenants.as_ref()
    }

    /// Returns the allowed owners, or `None` if all are allowed.
    pub fn owners(&self) -> Option<&BTreeSet<String>> {
        self.owners.as_ref()
    }

    /// Returns whether the access is limited to tenants or to owners.
    pub fn is_limited(&self) -> bool {
        self.tenants.is_some() || self.owners.is_some()
    }

    /// Returns whether this tenant is allowed. Names are compared exactly.
    pub fn allows_tenant(&self, tenant: &str) -> bool {
        self.tenants.as_ref().is_none_or(|tenants| tenants.contains(tenant))
    }

    /// Returns whether this owner is allowed. Names are compared exactly.
    pub fn allows_owner(&self, owner: &str) -> bool {
        self.owners.as_ref().is_none_or(|owners| owners.contains(owner))
    }
}

/// Describes the access, such as `tenants acme, globex; all owners`.
impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |noun: &str, names: Option<&BTreeSet<String>>| {
            let Some(names) = names else { return format!("all {noun}s") };
            let names: Vec<&str> = names.iter().map(|name| if name.is_empty() { "(none)" } else { name }).collect();
            match names[..] {
                [] => format!("no {noun}"),
                [name] => format!("{noun} {name}"),
                _ => format!("{noun}s {}", names.join(", ")),
            }
        };
        write!(f, "{}; {}", describe("tenant", self.tenants()), describe("owner", self.owners()))
    }
}
