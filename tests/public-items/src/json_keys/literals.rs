//! Finds the keys of JSON that is built without a type: in `json!({ "key": .. })` and `value["key"] = ..`.

use proc_macro2::{TokenStream, TokenTree};

/// Returns the keys in a call of `json!`, or in such calls among the arguments of another macro.
pub(super) fn of_macro(call: &syn::Macro) -> Vec<String> {
    let is_json = call.path.segments.last().is_some_and(|segment| segment.ident == "json");
    keys(call.tokens.clone(), is_json.then_some(""))
}

/// Returns the key of `value["key"]`.
pub(super) fn of_index(index: &syn::ExprIndex) -> Option<String> {
    match &*index.index {
        syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(key), .. }) => Some(key.value()),
        _ => None,
    }
}

/// `prefix` is the path of the enclosing object, such as `payload.`, or `None` outside of `json!`.
fn keys(tokens: TokenStream, prefix: Option<&str>) -> Vec<String> {
    let tokens = Vec::from_iter(tokens);
    let mut found = Vec::new();
    let mut inner_prefix = prefix.map(str::to_owned);
    for at in 0..tokens.len() {
        match (&tokens[..=at], prefix) {
            ([.., TokenTree::Literal(key), TokenTree::Punct(colon)], Some(prefix)) if colon.as_char() == ':' => {
                let key = format!("{prefix}{}", key.to_string().trim_matches('"'));
                inner_prefix = Some(format!("{key}."));
                found.push(key);
            }
            ([.., TokenTree::Ident(name), TokenTree::Punct(_), TokenTree::Group(group)], None) if name == "json" => {
                found.extend(keys(group.stream(), Some("")));
            }
            ([.., TokenTree::Group(group)], _) => found.extend(keys(group.stream(), inner_prefix.as_deref())),
            _ => {}
        }
    }
    found
}
