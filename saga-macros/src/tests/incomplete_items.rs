//! An incomplete or invalid item still expands to its type, its caller and its body, so that dependent code and editors
//! keep working.

use crate::library::Library;
use quote::quote;

fn assert_contains(expanded: &proc_macro2::TokenStream, parts: &[&str]) {
    let text = expanded.to_string();
    for part in parts {
        assert!(text.contains(part), "`{part}` is lost in:\n{text}");
    }
}

#[test]
fn an_incomplete_step_keeps_its_type_caller_and_body() {
    let expanded = crate::expand_step(
        Library::Core,
        quote!(irreversible, idempotent),
        quote!(pub async fn pay(cx: &StepCx<Bank>, amount: u64) -> Result<(), E> { cx.env(). }),
    );
    assert_contains(
        &expanded,
        &["enum pay { }", "impl :: saga_core :: Step for pay", "pub fn pay < 'saga >", "cx . env () ."],
    );
    assert!(!expanded.to_string().contains("compile_error"));
}

#[test]
fn an_incomplete_saga_keeps_its_type_caller_and_body() {
    let expanded = crate::expand_saga(
        Library::Core,
        quote!(version = 1, owner = "me"),
        quote!(pub async fn order(cx: &mut Saga, id: u64) -> Result<(), E> { let slot = reserve(cx, id). }),
    );
    assert_contains(
        &expanded,
        &["enum order { }", "SagaType for order", "pub fn order (id : u64)", "reserve (cx , id) ."],
    );
    assert!(!expanded.to_string().contains("compile_error"));
}

#[test]
fn a_step_with_wrong_properties_is_still_a_step() {
    let expanded = crate::expand_step(
        Library::Core,
        quote!(irreversible, read_only, timeout = 5, nonsense),
        quote!(
            pub async fn pay(cx: &StepCx<Bank>, amount: u64) -> Result<(), E> {
                Ok(())
            }
        ),
    );
    assert_contains(&expanded, &["impl :: saga_core :: Step for pay", "pub fn pay < 'saga >"]);
    let errors = expanded.to_string().matches("compile_error").count();
    assert_eq!(errors, 4, "expected a contradiction, a malformed value, an unknown name and a missing idempotency");
}

#[test]
fn a_saga_with_a_mistake_in_its_body_is_still_a_saga() {
    let expanded = crate::expand_saga(
        Library::Core,
        quote!(version = 1, owner = "me"),
        quote!(
            pub async fn order(cx: &mut Saga) -> Result<(), E> {
                std::thread::sleep(x);
                pay(cx);
                Ok(())
            }
        ),
    );
    assert_contains(&expanded, &["SagaType for order", "RunsOn < P > for order", "std :: thread :: sleep (x)"]);
    assert_eq!(expanded.to_string().matches("compile_error").count(), 2, "both mistakes are reported");
}

#[test]
fn an_item_that_is_not_a_function_is_emitted_unchanged() {
    let expanded = crate::expand_step(
        Library::Core,
        quote!(irreversible, idempotent),
        quote!(
            pub struct Pay;
        ),
    );
    assert_contains(&expanded, &["pub struct Pay ;", "compile_error"]);
}
