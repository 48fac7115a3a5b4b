//! Which uses of a call let an operator skip its step, and which take a duplicate for a success.

use crate::errors::Errors;
use crate::model::SagaModel;
use crate::parse::FunctionItem;

/// Returns whether the body ignores the output of its only step, and the number of its errors.
fn read(statements: &str) -> (bool, usize) {
    let source = format!("async fn order(cx: &mut Saga) -> Result<(), E> {{ {statements} Ok(()) }}");
    let mut errors = Errors::default();
    let saga = SagaModel::new(FunctionItem::read(source.parse().unwrap()).unwrap(), Default::default(), &mut errors);
    (!saga.steps_with_ignored_output().is_empty(), errors.messages().len())
}

#[test]
fn an_output_is_ignored_if_no_code_can_see_the_evidence() {
    for body in [
        "pay(cx).await?;",
        "let _ = pay(cx).await.map_err(f);",
        "let is_paid = pay(cx).await.is_ok();",
        "if let Err(error) = pay(cx).await { log(error); }",
        "if pay(cx).or_duplicate().await?.is_err() { count(); }",
        "if let Err(Duplicate { run, .. }) = pay(cx).or_duplicate().await? { log(run); }",
        "let Ok(_) = pay(cx).or_duplicate().await? else { return Ok(()) };",
        "match pay(cx).or_duplicate().await { Ok(Ok(_) | Err(_)) => {} Err(error) if is_bad(&error) => {} _ => {} }",
    ] {
        assert_eq!(read(body), (true, 0), "{body}");
    }
}

#[test]
fn an_output_is_used_if_any_call_may_read_it() {
    for body in [
        "let paid = pay(cx).await?;",
        "let is_paid = pay(cx).await?.is_ok();",
        "pay(cx).await?.map_err(f);",
        "if let Ok(paid) = pay(cx).or_duplicate().await? { log(*paid); }",
        "match pay(cx).await { Err(_) => {} other => log(other) }",
        "pay(cx).await?; let paid = pay(cx).await?;",
    ] {
        assert_eq!(read(body), (false, 0), "{body}");
    }
}

#[test]
fn a_test_of_only_the_outer_result_of_or_duplicate_is_an_error() {
    for body in [
        "if pay(cx).or_duplicate().await.is_ok() { win(); }",
        "if pay(cx).or_duplicate().await.map_err(f).is_err() { return Ok(()); }",
        "if let Ok(_) = pay(cx).or_duplicate().await { win(); }",
        "match pay(cx).or_duplicate().await { Ok(_) => win(), Err(_) => lose() }",
        "match pay(cx).or_duplicate().await { Ok(_) if is_open() => win(), other => log(other) }",
        "let Ok(..) = pay(cx).or_duplicate().await else { return Ok(()) };",
    ] {
        assert_eq!(read(body).1, 1, "{body}");
    }
}

#[test]
fn an_arm_for_the_inner_result_makes_a_later_catch_all_correct() {
    for body in [
        "match pay(cx).or_duplicate().await { Ok(Err(_)) => lose(), Ok(_) => win(), Err(_) => lose() }",
        "match pay(cx).or_duplicate().await { Ok(Ok(paid)) => win(*paid), Ok(_) | Err(_) => lose() }",
    ] {
        assert_eq!(read(body).1, 0, "{body}");
    }
}
