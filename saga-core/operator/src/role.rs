//! Principals, roles and permissions, shared by the `saga` command, the console and custom tools.

use saga_model::decide::State;
use saga_model::journal::Action;
use saga_model::run::RunId;
use saga_store::Access;
use saga_store::audit::{Actor, ActorKind, AuditRecord};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A person or a program that acts, with its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// The identity that the audit log records.
    pub actor: Actor,
    /// The role that determines the principal's permissions.
    pub role: Role,
    /// Whether the principal may read the inputs and results of runs. Values declared `redact` stay masked.
    pub payloads: bool,
    /// The source of the request: a network address, or the name of a program.
    pub origin: String,
}

impl Principal {
    /// Returns the audit record of an action by this principal, without details.
    #[doc(hidden)]
    pub fn audit_record(&self, action: &str, run: Option<RunId>, reason: &str) -> AuditRecord {
        AuditRecord {
            actor: self.actor.clone(),
            role: self.role.name().to_owned(),
            origin: self.origin.clone(),
            action: action.to_owned(),
            run,
            review: None,
            saga: None,
            seen: None,
            why: reason.to_owned(),
            detail: String::new(),
            batch: None,
        }
    }
}

/// A principal together with its access. A [`Principal`] converts to an identity with access to the whole store.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// The person or program, and its role.
    pub principal: Principal,
    /// The part of the store that it may see and act on.
    pub access: Access,
    pub(crate) is_client: bool,
}

impl Identity {
    /// Combines a principal with its access.
    pub fn new(principal: Principal, access: Access) -> Identity {
        Identity { principal, access, is_client: false }
    }

    /// Replaces the role with `client`, which is for services. A client reads what a viewer reads, starts and cancels
    /// runs, and sends signals and requests. It may do nothing else: in particular, it cannot decide a review, or send
    /// a signal that asks a person. Its access limits the runs that it acts on.
    ///
    /// A client cannot cancel a run while that run or one of its children is paused, because a cancel would end the
    /// operator's pause. Every store that is built on a `Backend` checks this in the transaction of the cancel. A pause
    /// does not hold back a cancel that came before it.
    ///
    /// If a run is in review because of a conflict over a `once` key, any cancel closes that review, even a client's.
    ///
    /// The principal becomes a program with [`Role::Viewer`].
    #[must_use]
    pub fn into_client(mut self) -> Identity {
        self.principal.role = Role::Viewer;
        self.principal.actor.kind = ActorKind::Key;
        self.is_client = true;
        self
    }

    /// Replaces the role.
    #[doc(hidden)]
    #[must_use]
    pub fn with_role(mut self, role: AnyRole) -> Identity {
        self.principal.role = role.base();
        self.is_client = false;
        if role == AnyRole::Client { self.into_client() } else { self }
    }
}

impl From<Principal> for Identity {
    fn from(principal: Principal) -> Identity {
        Identity::new(principal, Access::all())
    }
}

/// Joins the names of a proposer and an approver, because the journal has only one field for both.
pub(crate) fn joint_name(proposer: &str, approver: &str) -> String {
    format!("{proposer} and {approver}")
}

/// Returns whether a stored name appears to join a proposer and an approver. Use the result only for display.
pub fn is_joint_name(name: &str) -> bool {
    name.contains(" and ")
}

/// Returns whether two IDs name the same person.
///
/// People often type IDs by hand, so this ignores surrounding whitespace, invisible characters, case, and Unicode
/// normalization. Otherwise one person could approve their own proposal under a second spelling.
pub fn is_same_person(one: &str, other: &str) -> bool {
    caseless::compatibility_caseless_match_str(visible(one).trim(), visible(other).trim())
}

/// Removes invisible characters, such as a zero-width space or a byte order mark.
pub(crate) fn visible(text: &str) -> String {
    text.replace(is_invisible, "")
}

/// Returns whether a character has the Unicode property `Default_Ignorable_Code_Point`.
fn is_invisible(character: char) -> bool {
    matches!(
        u32::from(character),
        0xAD | 0x34F | 0x61C | 0x115F..=0x1160 | 0x17B4..=0x17B5 | 0x180B..=0x180F | 0x200B..=0x200F | 0x202A..=0x202E
            | 0x2060..=0x206F | 0x3164 | 0xFE00..=0xFE0F | 0xFEFF | 0xFFA0 | 0xFFF0..=0xFFF8 | 0x1BCA0..=0x1BCA3
            | 0x1D173..=0x1D17A | 0xE0000..=0xE0FFF
    )
}

/// A role. Each role includes the permissions of the roles listed before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Sees runs and reviews, and changes nothing.
    Viewer,
    /// Decides reviews.
    Operator,
    /// Approves the decisions that need a second person, and may abandon runs.
    Approver,
    /// Pauses sagas, and cleans up the store.
    Admin,
}

/// A role as flags and files name it. The released [`Role`] cannot take another variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum AnyRole {
    /// See [`Identity::into_client`].
    Client,
    /// One of the roles that include each other.
    Ranked(Role),
}

impl AnyRole {
    /// Returns all roles.
    pub fn all() -> impl Iterator<Item = AnyRole> {
        Role::ALL.into_iter().map(AnyRole::Ranked).chain([AnyRole::Client])
    }

    /// Returns the name of the role.
    pub fn name(self) -> &'static str {
        match self {
            AnyRole::Client => "client",
            AnyRole::Ranked(role) => role.name(),
        }
    }

    /// Returns the role whose permissions this one has. A client has a viewer's, so checking a [`Right`] refuses it
    /// any change. Its few actions are listed one by one.
    pub fn base(self) -> Role {
        match self {
            AnyRole::Client => Role::Viewer,
            AnyRole::Ranked(role) => role,
        }
    }
}

impl TryFrom<String> for AnyRole {
    type Error = String;

    fn try_from(name: String) -> Result<AnyRole, String> {
        let names = || Vec::from_iter(AnyRole::all().map(AnyRole::name)).join(", ");
        AnyRole::all()
            .find(|role| role.name() == name)
            .ok_or_else(|| format!("unknown role `{name}`, expected one of {}", names()))
    }
}

/// A permission, which covers a group of actions that need the same role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// See runs, reviews, definitions and breakers.
    Look,
    /// Add notes, assign and escalate reviews.
    Arrange,
    /// Retry or verify steps; retry messages; start, cancel, take over, pause or resume runs; trigger schedules;
    /// dispute effects.
    Act,
    /// Undo effects or mark their outcome; answer or send signals; rewind runs; report effects; skip messages.
    Decide,
    /// Read the whole audit log.
    Audit,
    /// Approve decisions that another person proposed.
    Approve,
    /// Abandon a run, and leave its effects.
    Abandon,
    /// Pause and resume sagas; change limits; open and close breakers; pause, resume, backfill and delete schedules.
    Pause,
    /// Export, import, archive and purge runs; back up, restore and migrate a store; manage recoveries; change the key
    /// policy.
    Purge,
    /// Adopt runs that started in another system.
    Adopt,
}

impl Role {
    /// All roles, from the least to the most privileged.
    pub const ALL: [Role; 4] = [Role::Viewer, Role::Operator, Role::Approver, Role::Admin];

    /// Returns the role with this name.
    pub fn named(name: &str) -> Option<Role> {
        Role::ALL.into_iter().find(|role| role.name() == name)
    }

    /// Returns the name of the role, such as `approver`.
    pub fn name(self) -> &'static str {
        match self {
            Role::Viewer => "viewer",
            Role::Operator => "operator",
            Role::Approver => "approver",
            Role::Admin => "admin",
        }
    }

    /// Returns whether the role includes a permission.
    pub fn has(self, right: Right) -> bool {
        self >= right.least()
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Right {
    /// All permissions.
    pub const ALL: [Right; 10] = [
        Right::Look,
        Right::Arrange,
        Right::Act,
        Right::Decide,
        Right::Audit,
        Right::Approve,
        Right::Abandon,
        Right::Pause,
        Right::Purge,
        Right::Adopt,
    ];

    /// Returns the least privileged role that has this permission.
    pub fn least(self) -> Role {
        match self {
            Right::Look => Role::Viewer,
            Right::Arrange | Right::Act | Right::Decide | Right::Audit => Role::Operator,
            Right::Approve | Right::Abandon => Role::Approver,
            Right::Pause | Right::Purge | Right::Adopt => Role::Admin,
        }
    }

    /// Describes the actions that the permission allows, as a list of verb phrases.
    pub fn description(self) -> &'static str {
        match self {
            Right::Look => "see runs, reviews, definitions and breakers",
            Right::Arrange => "add notes; assign or escalate reviews",
            Right::Act => {
                "retry or verify steps; retry messages; start, cancel, take over, pause or resume runs; trigger schedules; open discrepancy reviews"
            }
            Right::Decide => {
                "compensate; mark steps as applied, not applied or manually undone; answer or send signals; rewind runs; report effects; skip messages"
            }
            Right::Audit => "read the audit log",
            Right::Approve => "approve decisions that another person proposed",
            Right::Abandon => "abandon runs and leave their effects in place",
            Right::Pause => {
                "pause and resume sagas; change limits; open and close breakers; pause, resume, backfill and delete schedules"
            }
            Right::Purge => "export runs; archive or purge ended runs; back up, restore or migrate the store",
            Right::Adopt => "adopt runs from another system",
        }
    }

    /// Returns the permission that a decision needs.
    pub fn of(action: Action) -> Right {
        match action {
            Action::Retry | Action::Verify => Right::Act,
            Action::Compensate | Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone => Right::Decide,
            Action::Escalate => Right::Arrange,
            Action::Abandon => Right::Abandon,
        }
    }
}

/// Names a decision in the message of a refusal, as a verb phrase.
pub(crate) fn decision_operation(action: Action) -> &'static str {
    match action {
        Action::Retry | Action::Verify => "retry or verify steps",
        Action::Compensate => "undo effects",
        Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone => "decide reviews",
        Action::Escalate => "escalate reviews",
        Action::Abandon => Right::Abandon.description(),
    }
}

/// Returns whether a decision is irrevocable. Such a decision needs a reason, and a second person if its step declares
/// `approval`.
pub fn is_sensitive(action: Action) -> bool {
    !matches!(action, Action::Retry | Action::Verify | Action::Escalate)
}

/// Returns the states of runs that have not ended. Lists show only these by default.
pub fn open_states() -> Vec<State> {
    State::ALL.into_iter().filter(|state| !state.is_terminal()).collect()
}

#[cfg(test)]
mod tests {
    use super::{is_invisible, is_same_person};
    use icu_properties::CodePointSetData;
    use icu_properties::props::DefaultIgnorableCodePoint;

    #[test]
    fn the_invisible_characters_are_those_of_unicode() {
        let unicode = CodePointSetData::new::<DefaultIgnorableCodePoint>();
        assert_eq!(('\0'..=char::MAX).find(|&character| is_invisible(character) != unicode.contains(character)), None);
    }

    #[test]
    fn spellings_of_one_id_are_the_same_person() {
        for (one, other) in [
            ("anna", " Anna\t"),
            ("J\u{dc}RGEN", "ju\u{308}rgen"),
            ("Strau\u{df}", "STRAUSS"),
            ("anna", "anna\u{200b}"),
            ("\u{feff} anna", "an\u{ad}na\u{3164}\u{e0100}"),
            ("\u{ff21}nna", "anna\u{a0}"),
            ("\u{3a3}\u{3a9}\u{3a3}", "\u{3c3}\u{3c9}\u{3c2}"),
        ] {
            assert!(is_same_person(one, other), "{one} and {other}");
        }
    }

    #[test]
    fn different_ids_are_different_people() {
        for (one, other) in [("anna", "anne"), ("j\u{fc}rgen", "jurgen"), ("an na", "anna"), ("anna", "")] {
            assert!(!is_same_person(one, other), "{one} and {other}");
        }
    }
}
