//! Compile-time classification of the expressions that a saga body awaits.
//!
//! Every step and every wait is also a *type* of the same name. `#[saga]` imports each awaited path under a fixed name
//! such as `__s0`, which shadows a glob import of [`fallback`]. A plain function has no such type, so the name resolves
//! to the fallback type. The definition then gets a `NotJournaled` node, which our own diagnostic reports. If the path
//! does not exist, the name also resolves to the fallback *value*, and rustc reports the error.

use super::environment::FindsEnvironment;
use super::identity::Identity;
use super::saga_type::{SagaType, SignalShape, identity_of};
use super::signals::{Signal, SignalForm};
use super::step::Step;
use super::step_table::StepTable;
use saga_model::contract::StepContract;
use saga_model::definition::NodeKind;
use saga_model::exchange::SignalReader;
use saga_model::shape::JsonShape;
use std::marker::PhantomData;

/// Something that a saga body may await.
pub trait Site {
    /// The node in the definition. The default is an error node, for a saga that is called like a step.
    const NODE: NodeKind = NodeKind::NotJournaled("saga");
    /// The compact encoding of a step's contract. A wait is encoded like a harmless step. Empty for an error node.
    const OUTLINE: &'static str = "";
}

/// A [`Site`] that an engine with environment `P` can run.
#[diagnostic::on_unimplemented(
    message = "an engine with environment `{P}` cannot run `{Self}`",
    label = "a step of this saga needs an environment that `{P}` does not provide"
)]
pub trait SiteOn<P>: Site {
    /// Adds the site to `table` if it is a step.
    fn register(table: &mut StepTable<P>) {
        let _ = table;
    }
}

impl<S: Step> Site for S {
    const NODE: NodeKind = NodeKind::Step(&S::CONTRACT);
    const OUTLINE: &'static str = S::OUTLINE;
}

impl<S: Step<Lookup: FindsEnvironment<S::Env, P>>, P: Send + Sync + 'static> SiteOn<P> for S {
    fn register(table: &mut StepTable<P>) {
        table.add::<S>();
    }
}

macro_rules! waits {
    ($($(#[$doc:meta])* $name:ident $outline:literal => $node:expr;)*) => {$(
        $(#[$doc])*
        #[allow(non_camel_case_types)]
        #[derive(Debug)]
        pub enum $name {}
        impl Site for $name {
            const NODE: NodeKind = $node;
            const OUTLINE: &'static str = $outline;
        }
        impl<P> SiteOn<P> for $name {}
    )*};
}

waits! {
    /// The type behind [`crate::authoring::sleep()`].
    sleep "w--SL" => NodeKind::Sleep;
    /// The type behind [`crate::authoring::sleep_until()`].
    sleep_until "w--SU" => NodeKind::Sleep;
    /// The type behind [`crate::authoring::now()`].
    now "w--NO" => NodeKind::NOW;
    /// The type behind [`crate::authoring::new_uuid()`].
    new_uuid "w--UU" => NodeKind::NEW_UUID;
    /// The type behind [`crate::authoring::undo()`]. The order rules treat it like a step that declares `requires`.
    undo "w-!UD" => NodeKind::UNDO;
    /// The type behind [`crate::authoring::since()`].
    since "w--SV" => NodeKind::Value(saga_model::definition::SINCE);
    /// The type behind [`crate::authoring::publish_state()`].
    publish_state "w--SS" => NodeKind::Value(saga_model::definition::SHOWS);
    /// The type behind [`crate::authoring::answer_request()`].
    answer_request "w--AR" => NodeKind::Value(saga_model::definition::ANSWERS);
    /// The type behind [`crate::authoring::continue_as_new()`]. `#[saga]` refers to it only when `continue_as_new` is
    /// misused.
    continue_as_new "" => NodeKind::NotJournaled("again");
    /// The type of an awaited expression that is neither a step nor a wait.
    NotAStep "" => NodeKind::NotJournaled("");
}

/// The type behind [`crate::authoring::signal()`].
#[allow(non_camel_case_types)]
#[derive(Debug)]
pub struct signal<M>(PhantomData<fn() -> M>);

impl<M: Signal> signal<M> {
    /// The node in the definition. Takes precedence over [`NotASignal::NODE`].
    pub const NODE: NodeKind = NodeKind::Signal { name: M::NAME, bounded: true };
    /// The signal's name and shape. Takes precedence over [`NotASignal::SHAPE`].
    pub const SHAPE: SignalShape = SignalShape {
        name: M::NAME,
        identity: Identity::of::<M>(M::NAME),
        shape: M::shape,
        answer_shape: M::ANSWER_SHAPE,
        reads: super::waits::signal_reader::<M>(),
        form: M::FORM,
    };
}

/// The type behind [`crate::authoring::request()`].
#[allow(non_camel_case_types)]
pub type request<M> = signal<M>;

/// Fallback for an awaited type that is not a signal. It avoids repeating the error that rustc reports in the body.
pub trait NotASignal {
    /// A wait without a name.
    const NODE: NodeKind = NodeKind::Signal { name: "", bounded: true };
    /// A placeholder shape.
    const SHAPE: SignalShape = SignalShape {
        name: "",
        identity: Identity::of::<()>(""),
        shape: |_| JsonShape::Any,
        answer_shape: None,
        reads: SignalReader::ANY,
        form: SignalForm::NONE,
    };
}

impl<M> NotASignal for signal<M> {}

/// The type behind [`crate::authoring::child()`].
#[allow(non_camel_case_types)]
#[derive(Debug)]
pub struct child<S>(PhantomData<fn() -> S>);

impl<S: SagaType> child<S> {
    const CONTRACT: StepContract = StepContract::child(S::DEFINITION.name, S::DEFINITION.has_pivot())
        .with_function(S::FUNCTION)
        .with_provisional(S::DEFINITION.keeps_a_provisional_effect(S::KEEPS));
    /// The node in the definition. Takes precedence over [`NotAChild::NODE`].
    pub const NODE: NodeKind = NodeKind::Child { contract: &Self::CONTRACT, definition: &S::DEFINITION };

    /// Adds the saga to those that its caller starts.
    pub fn register<P>(table: &mut StepTable<P>) {
        table.types.children.push((const { &S::DEFINITION }, identity_of::<S>()));
    }
}

/// Fallback for a child that is not a saga. It avoids repeating the error that rustc reports in the body.
pub trait NotAChild {
    /// A node that breaks no rule.
    const NODE: NodeKind = NodeKind::Sleep;

    /// Adds nothing.
    fn register<P>(_: &mut StepTable<P>) {}
}

impl<S> NotAChild for child<S> {}

/// The type behind [`crate::authoring::start_detached()`].
#[allow(non_camel_case_types)]
#[derive(Debug)]
pub struct start_detached<S>(PhantomData<fn() -> S>);

impl<S: SagaType> start_detached<S> {
    const CONTRACT: StepContract = StepContract::detached(S::DEFINITION.name);
    /// The node in the definition. Takes precedence over [`NotAChild::NODE`].
    pub const NODE: NodeKind = NodeKind::Child { contract: &Self::CONTRACT, definition: &S::DEFINITION };

    /// Adds the saga to those that its caller starts.
    pub fn register<P>(table: &mut StepTable<P>) {
        child::<S>::register(table);
    }
}

impl<S> NotAChild for start_detached<S> {}

macro_rules! fallbacks {
    ($($name:ident)*) => {$(
        pub type $name = crate::authoring::NotAStep;
        pub const $name: u8 = 0;
    )*};
}

/// Fallback names for awaited paths that are not types. Used by generated code.
#[allow(non_camel_case_types, non_upper_case_globals, missing_docs)]
pub mod fallback {
    pub use super::{NotAChild, NotASignal};

    fallbacks! { __s0 __s1 __s2 __s3 __s4 __s5 __s6 __s7 }

    /// Further names, for a body with more than eight awaited paths. They are in a separate module because each name
    /// adds to the compile time of every glob import.
    pub mod more {
        fallbacks! {
            __s8 __s9 __s10 __s11 __s12 __s13 __s14 __s15 __s16 __s17 __s18 __s19 __s20 __s21 __s22 __s23 __s24 __s25
            __s26 __s27 __s28 __s29 __s30 __s31 __s32 __s33 __s34 __s35 __s36 __s37 __s38 __s39 __s40 __s41 __s42 __s43
            __s44 __s45 __s46 __s47 __s48 __s49 __s50 __s51 __s52 __s53 __s54 __s55 __s56 __s57 __s58 __s59 __s60 __s61
            __s62 __s63 __s64 __s65 __s66 __s67 __s68 __s69 __s70 __s71 __s72 __s73 __s74 __s75 __s76 __s77 __s78 __s79
            __s80 __s81 __s82 __s83 __s84 __s85 __s86 __s87 __s88 __s89 __s90 __s91 __s92 __s93 __s94 __s95 __s96 __s97
            __s98 __s99 __s100 __s101 __s102 __s103 __s104 __s105 __s106 __s107 __s108 __s109 __s110 __s111 __s112
            __s113 __s114 __s115 __s116 __s117 __s118 __s119 __s120 __s121 __s122 __s123 __s124 __s125 __s126 __s127
            __s128 __s129 __s130 __s131 __s132 __s133 __s134 __s135 __s136 __s137 __s138 __s139 __s140 __s141 __s142
            __s143 __s144 __s145 __s146 __s147 __s148 __s149 __s150 __s151 __s152 __s153 __s154 __s155 __s156 __s157
            __s158 __s159 __s160 __s161 __s162 __s163 __s164 __s165 __s166 __s167 __s168 __s169 __s170 __s171 __s172
            __s173 __s174 __s175 __s176 __s177 __s178 __s179 __s180 __s181 __s182 __s183 __s184 __s185 __s186 __s187
            __s188 __s189 __s190 __s191 __s192 __s193 __s194 __s195 __s196 __s197 __s198 __s199 __s200 __s201 __s202
            __s203 __s204 __s205 __s206 __s207 __s208 __s209 __s210 __s211 __s212 __s213 __s214 __s215 __s216 __s217
            __s218 __s219 __s220 __s221 __s222 __s223 __s224 __s225 __s226 __s227 __s228 __s229 __s230 __s231 __s232
            __s233 __s234 __s235 __s236 __s237 __s238 __s239 __s240 __s241 __s242 __s243 __s244 __s245 __s246 __s247
            __s248 __s249 __s250 __s251 __s252 __s253 __s254 __s255
        }
    }
}
