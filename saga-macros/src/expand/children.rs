//! Generates the impl through which `saga_with_children` finds the sagas that a body starts.
//!
//! It is separate from `RunsOn`, because a later version of a child may run instead, with another environment.

use crate::model::Graph;
use proc_macro2::Ident;

/// Returns the source of `impl ChildrenRunOn` for a saga or part.
pub(super) fn implementation(name: &Ident, graph: &Graph) -> String {
    const TRAIT: &str = "::saga_core::ChildrenRunOn<P>";
    // Without `for<..>`, a child that is not a saga would get a second error here.
    let children = graph.sites().filter_map(|(_, site)| site.child).map(|saga| {
        (
            format!("for<'a> __s{saga}: ::saga_core::RunsOn<P> + {TRAIT},"),
            format!("__builder.add_descendant::<__s{saga}>();"),
        )
    });
    let parts = graph
        .parts()
        .into_iter()
        .map(|part| (format!("__s{part}: {TRAIT},"), format!("<__s{part} as {TRAIT}>::add_children(__builder);")));
    let (bounds, calls): (String, String) = children.chain(parts).unzip();
    if calls.is_empty() {
        return format!("#[doc(hidden)] impl<P> {TRAIT} for {name} {{}}");
    }
    format!(
        "#[doc(hidden)] impl<P> {TRAIT} for {name} where {bounds} {{
            fn add_children(__builder: &mut ::saga_core::EngineBuilder<P>) {{ {calls} }}
        }}"
    )
}
