//! Expands `#[saga(state = TripState)]`: the enums `TripState` and `TripStateKind`, and the module `trip_state`.
//!
//! The module has one marker type for each variant that carries a handle. The marker's impls say which signals the
//! handle accepts, and whether it can cancel.

mod docs;

pub(super) use docs::transitions;

use super::text;
use crate::model::{Callee, FIXED, STARTING, SagaModel, Variant, Variants, snake_case};
use proc_macro2::{Ident, Span, TokenStream};
use quote::{format_ident, quote};
use syn::ext::IdentExt;
use syn::{Path, Type, Visibility};

/// The lints that generated variants can trigger, whatever the user writes.
const ALLOWED: &str = "#[allow(dead_code, unreachable_pub, non_camel_case_types, clippy::all, clippy::pedantic)]
    #[allow(rustdoc::private_intra_doc_links, rustdoc::broken_intra_doc_links)]";

/// The state type of one saga.
pub(super) struct StateType<'a> {
    saga: &'a SagaModel,
    variants: Variants<'a>,
    /// The name of the enum, such as `TripState`.
    name: &'a Ident,
    /// The name of the enum without data, such as `TripStateKind`.
    kind: Ident,
    /// The name of the module with the markers, such as `trip_state`.
    module: Ident,
    /// The variants that stand for calls, each with its index in `variants`. One whose name is taken is left out.
    calls: Vec<(usize, Ident)>,
    /// The path of the library's support code.
    support: Path,
}

impl<'a> StateType<'a> {
    /// Returns `None` if the saga declares no `state`.
    pub(super) fn of(saga: &'a SagaModel) -> Option<StateType<'a>> {
        let name = saga.state_type()?;
        let variants = Variants::of(&saga.graph);
        let named = |index: usize| (index, Ident::new(&variants.all[index].name, Span::call_site()));
        let calls = (0..variants.all.len()).filter(|index| !variants.is_name_taken(*index)).map(named).collect();
        let derived = Span::call_site().located_at(name.span());
        let module = snake_case(&name.unraw().to_string());
        // The module of a type such as `Loop` is named by a keyword.
        let module = syn::parse_str::<Ident>(&module).map_or_else(|_| format!("{module}_"), |_| module.clone());
        let krate = &saga.krate;
        Some(StateType {
            saga,
            variants,
            name,
            kind: format_ident!("{name}Kind", span = derived),
            module: Ident::new(&module, derived),
            calls,
            support: syn::parse_quote!(#krate::__private::state),
        })
    }

    /// Returns the variants that carry a handle, each with its documentation.
    fn with_handles(&self) -> (Vec<Ident>, Vec<String>) {
        let starting = "The run has not reached its first step or wait yet.".to_owned();
        let calls = self.calls.iter().map(|(index, name)| (name.clone(), docs::of_call(&self.variants.all[*index])));
        [(format_ident!("{STARTING}"), starting)].into_iter().chain(calls).unzip()
    }

    /// Generates the items that share a module with the saga's function.
    pub(super) fn items(&self, output: &Type, error: &Type) -> TokenStream {
        let StateType { saga, name, kind, module, .. } = self;
        let SagaModel { krate, item, .. } = saga;
        let visibility = &item.visibility;
        let marker_visibility = inside_a_module(visibility);
        let everywhere = &item.attributes.everywhere;
        let allowed = text::code(&saga.settings, ALLOWED);
        let (handles, handle_docs) = self.with_handles();
        // The compiler and editors point at the call as the definition of its variant. No other item is placed there,
        // because an editor shows all of them when the user hovers over the call.
        let mut declared = handles.clone();
        for (name, (index, _)) in declared[1..].iter_mut().zip(&self.calls) {
            name.set_span(Span::call_site().located_at(self.variants.all[*index].span));
        }
        let (fixed, fixed_docs): (Vec<Ident>, Vec<&str>) =
            FIXED.iter().map(|(name, doc)| (format_ident!("{name}"), *doc)).unzip();
        let fixed_data = FIXED.iter().map(|(name, _)| match *name {
            "Completed" => quote!((#output)),
            "Refused" => quote!((#error)),
            "Cancelled" => quote!((::std::string::String)),
            "Abandoned" => quote!({
                /// The name of that person.
                by: ::std::string::String,
                /// The calls whose effects remain or may remain.
                left: ::std::vec::Vec<#krate::CallNumber>,
            }),
            _ => quote!(),
        });
        let enum_doc = docs::of_enum(self);
        let kind_doc = format!("The variants of [`{name}`] without their data, for filters, logs and URLs.");
        let module_doc = format!("The types that tell the handles of [`{name}`]'s variants apart.");
        let marker_docs = handles.iter().map(|handle| format!("The state [`{handle}`](super::{name}::{handle})."));
        let effects = docs::effects(self);
        quote! {
            #effects
            #(#everywhere)* #allowed
            #[doc = #enum_doc]
            #visibility enum #name {
                #(#[doc = #handle_docs] #declared(#krate::state::At<#module::#handles>),)*
                #(#[doc = #fixed_docs] #fixed #fixed_data,)*
            }
            #(#everywhere)* #allowed
            #[doc = #kind_doc]
            #[derive(::core::fmt::Debug, ::core::clone::Clone, ::core::marker::Copy)]
            #[derive(::core::cmp::PartialEq, ::core::cmp::Eq, ::core::hash::Hash)]
            #visibility enum #kind {
                #(#[doc = #handle_docs] #handles,)*
                #(#[doc = #fixed_docs] #fixed,)*
            }
            #(#everywhere)* #allowed
            #[doc = #module_doc]
            #[allow(missing_debug_implementations, missing_copy_implementations)]
            #visibility mod #module {
                #(#[doc = #marker_docs] #marker_visibility enum #handles {})*
            }
        }
    }

    /// Generates `SagaType::STATES`.
    pub(super) fn constant(&self) -> TokenStream {
        let StateType { saga: SagaModel { krate, .. }, support, .. } = self;
        quote! {
            const STATES: ::core::option::Option<&'static #support::States> =
                ::core::option::Option::Some(<Self as #krate::state::HasState>::STATE_MAP);
        }
    }

    /// Generates the impls. `written` is the saga's `Machine` without its parts. If the saga has errors, every handle
    /// allows everything, to avoid follow-up errors.
    pub(super) fn implementations(&self, written: &TokenStream, is_sound: bool) -> TokenStream {
        let allowed = text::code(&self.saga.settings, ALLOWED);
        let has_state = self.has_state(written);
        let markers = self.markers(is_sound);
        let kind = self.kind_impls();
        let state = self.state_impls();
        quote!(#allowed const _: () = { #has_state #markers #kind #state };)
    }

    fn has_state(&self, written: &TokenStream) -> TokenStream {
        let StateType { saga: SagaModel { krate, item, .. }, name, support, .. } = self;
        let saga = &item.signature.ident;
        let call_variants = self.variants.all.iter().enumerate().map(|(index, Variant { name, nodes, .. })| {
            let open = self.variants.open_variants(index);
            quote!(#support::CallVariant { name: #name, nodes: &[#(#nodes),*], open: &[#(#open),*] })
        });
        let (indices, calls): (Vec<usize>, Vec<&Ident>) = self.calls.iter().map(|(index, name)| (*index, name)).unzip();
        quote! {
            impl #krate::state::HasState for #saga {
                type State = #name;
                const STATE_MAP: &'static #support::States = &#support::States {
                    definition: &<#saga as #krate::SagaType>::DEFINITION,
                    written: &<#written as #support::MachineOf<#saga>>::DEFINITION,
                    calls: &[#(#call_variants),*],
                };
                fn state(__read: #support::Read<Self>) -> #name {
                    use #krate::{RunOutcome as __End, state::At as __At};
                    use #support::{Position as __Position, Read::{Ended as __Ended, Open as __Open}};
                    match __read {
                        __Open(__Position::Starting, __at) => #name::Starting(__At::new(__at)),
                        #(__Open(__Position::Call(#indices), __at) => #name::#calls(__At::new(__at)),)*
                        __Open(__Position::Unwinding, _) => #name::Unwinding,
                        __Open(__Position::InReview, _) => #name::InReview,
                        __Open(..) => #name::OtherVersion,
                        __Ended(__End::Completed(__output)) => #name::Completed(__output),
                        __Ended(__End::Refused(__error)) => #name::Refused(__error),
                        __Ended(__End::Cancelled(__reason)) => #name::Cancelled(__reason),
                        __Ended(__End::Abandoned { by: __by, left: __left }) => #name::Abandoned { by: __by, left: __left },
                    }
                }
            }
        }
    }

    /// Generates the impls of the marker types.
    fn markers(&self, is_sound: bool) -> TokenStream {
        let StateType { saga: SagaModel { krate, item, .. }, module, support, .. } = self;
        let saga = &item.signature.ident;
        let count = self.variants.all.len();
        let before_pivot = match is_sound {
            true => quote!(<#saga as #krate::state::HasState>::STATE_MAP.before_pivot()),
            false => quote!([true; #count]),
        };
        let calls = self.calls.iter().map(|(index, name)| {
            let marker = quote!(#module::#name);
            let open = self.variants.open_variants(*index);
            let has_part = open.iter().any(|variant| matches!(self.variants.all[*variant].callee, Callee::Part(_)));
            // The signals of a part are checked when the call is built.
            let messages = if is_sound && !has_part {
                self.messages(*index, &marker)
            } else {
                quote!(impl<__M> #krate::state::Accepts<__M> for #marker {} impl<__M> #krate::state::AnswersAt<__M> for #marker {})
            };
            quote! {
                impl #krate::state::CallState for #marker {
                    type Saga = #saga;
                    type Phase = #support::BeforePivot<{ __BEFORE_PIVOT[#index] }>;
                    const OPEN: &'static [usize] = <#saga as #krate::state::HasState>::STATE_MAP.calls[#index].open;
                }
                #messages
            }
        });
        quote! {
            const __BEFORE_PIVOT: [bool; #count] = #before_pivot;
            impl #krate::state::CallState for #module::Starting {
                type Saga = #saga;
                type Phase = #support::BeforePivot<true>;
                const OPEN: &'static [usize] = &[];
            }
            #(#calls)*
        }
    }

    /// Generates an impl for each signal and request for which a run in this variant can be waiting.
    fn messages(&self, variant: usize, marker: &TokenStream) -> TokenStream {
        let SagaModel { krate, graph, .. } = self.saga;
        let mut accepted = Vec::new();
        let mut answered = Vec::new();
        for site in self.variants.open_nodes(variant).into_iter().filter_map(|node| graph.site(node)) {
            let Some(signal) = site.generics.as_ref().map(|generics| &generics.args) else { continue };
            if !accepted.contains(&signal) {
                accepted.push(signal);
                if graph.is_request(site) {
                    answered.push(signal);
                }
            }
        }
        quote! {
            #(impl #krate::state::Accepts<#accepted> for #marker {})*
            #(impl #krate::state::AnswersAt<#answered> for #marker {})*
        }
    }

    /// Returns all variants, each with its `Position`.
    fn positions(&self) -> (Vec<Ident>, Vec<TokenStream>) {
        let support = &self.support;
        let fixed = |name: &str| {
            let name = format_ident!("{name}");
            (name.clone(), quote!(#support::Position::#name))
        };
        let calls = self.calls.iter().map(|(index, name)| (name.clone(), quote!(#support::Position::Call(#index))));
        [fixed(STARTING)].into_iter().chain(calls).chain(FIXED.iter().map(|(name, _)| fixed(name))).unzip()
    }

    fn kind_impls(&self) -> TokenStream {
        let StateType { saga: SagaModel { krate, item, .. }, kind, support, .. } = self;
        let saga = &item.signature.ident;
        let (variants, positions) = self.positions();
        let names = variants.iter().map(Ident::to_string);
        quote! {
            impl #krate::state::StateKind for #kind {
                type Saga = #saga;
                const TABLE: &'static [(Self, &'static str, #support::Position)] = &[#((Self::#variants, #names, #positions)),*];
                fn position(self) -> #support::Position {
                    <Self as #krate::state::StateKind>::TABLE[self as usize].2
                }
            }
            impl #kind {
                /// All variants, in order.
                pub const ALL: &'static [Self] = &[#(Self::#variants),*];
                /// Returns the name of the variant. `Display`, `FromStr` and serde use the same name.
                pub const fn name(self) -> &'static str {
                    <Self as #krate::state::StateKind>::TABLE[self as usize].1
                }
            }
            impl ::core::fmt::Display for #kind {
                fn fmt(&self, __f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                    __f.pad(self.name())
                }
            }
            impl ::core::str::FromStr for #kind {
                type Err = #krate::state::UnknownState;
                fn from_str(__name: &str) -> ::core::result::Result<Self, #krate::state::UnknownState> {
                    #support::parse_kind(__name)
                }
            }
            impl #support::serde::Serialize for #kind {
                fn serialize<__S: #support::serde::Serializer>(&self, __to: __S) -> ::core::result::Result<__S::Ok, __S::Error> {
                    __to.serialize_str(self.name())
                }
            }
            impl<'de> #support::serde::Deserialize<'de> for #kind {
                fn deserialize<__D: #support::serde::Deserializer<'de>>(__from: __D) -> ::core::result::Result<Self, __D::Error> {
                    #support::deserialize_kind(__from)
                }
            }
        }
    }

    fn state_impls(&self) -> TokenStream {
        let StateType { name, kind, support, .. } = self;
        let (variants, _) = self.positions();
        quote! {
            impl #name {
                /// Returns the variant without its data.
                pub const fn kind(&self) -> #kind {
                    match self { #(Self::#variants { .. } => #kind::#variants,)* }
                }
            }
            /// Prints only the name of the variant, because an output may be secret.
            impl ::core::fmt::Debug for #name {
                fn fmt(&self, __f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                    __f.pad(self.kind().name())
                }
            }
            /// Writes `{"state": "Completed", "output": ..}`. The other ends have `error`, `reason`, or `by` and `left`.
            impl #support::serde::Serialize for #name {
                fn serialize<__S: #support::serde::Serializer>(&self, __to: __S) -> ::core::result::Result<__S::Ok, __S::Error> {
                    use #support::serde::ser::SerializeMap as _;
                    let mut __map = __to.serialize_map(::core::option::Option::None)?;
                    __map.serialize_entry("state", self.kind().name())?;
                    match self {
                        Self::Completed(__output) => __map.serialize_entry("output", __output)?,
                        Self::Refused(__error) => __map.serialize_entry("error", __error)?,
                        Self::Cancelled(__reason) => __map.serialize_entry("reason", __reason)?,
                        Self::Abandoned { by: __by, left: __left } => {
                            __map.serialize_entry("by", __by)?;
                            __map.serialize_entry("left", __left)?;
                        }
                        _ => {}
                    }
                    __map.end()
                }
            }
        }
    }
}

/// Returns the same visibility for an item of a nested module. A marker names its saga in an associated type, so it
/// must not be more visible than the saga.
fn inside_a_module(visibility: &Visibility) -> TokenStream {
    let scope = match visibility {
        Visibility::Public(_) => return quote!(pub),
        Visibility::Inherited => return quote!(pub(super)),
        Visibility::Restricted(restricted) => &restricted.path,
    };
    let mut segments = scope.segments.iter().peekable();
    if segments.peek().is_some_and(|first| first.ident == "crate") {
        return quote!(#visibility);
    }
    segments.next_if(|first| first.ident == "self");
    quote!(pub(in super #(::#segments)*))
}
