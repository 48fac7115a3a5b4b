//! The control-flow graph that the model builds from a body.

use crate::errors::Errors;
use crate::model::{Kind, On, Returned, SagaModel};
use crate::parse::FunctionItem;

fn label(path: &syn::Path) -> String {
    path.segments.iter().map(|part| part.ident.to_string()).collect::<Vec<_>>().join("::")
}

/// Returns a line `name: successors` for each node. `+` marks an edge for a completed call, `-` one for a refused call,
/// and `?` a return whose result is unknown.
fn transitions(body: &str) -> Vec<String> {
    let source = format!("async fn order(cx: &mut Saga, id: u64) -> Result<(), E> {{ {body} }}");
    let mut errors = Errors::default();
    let saga = SagaModel::new(FunctionItem::read(source.parse().unwrap()).unwrap(), Default::default(), &mut errors);
    assert_eq!(errors.messages(), Vec::<String>::new());
    let name = |index: usize| match &saga.graph.nodes[index].kind {
        Kind::Start => "start".to_owned(),
        Kind::Site(crate::model::Site { child: Some(child), .. }) => format!("<{}>", label(&saga.graph.paths[*child])),
        Kind::Site(site) => saga.graph.paths[site.path].segments.last().unwrap().ident.to_string(),
        Kind::Branch(label) => format!("[{label}]"),
        Kind::Return(Returned::Ok) => "Ok".to_owned(),
        Kind::Return(Returned::Err) => "Err".to_owned(),
        Kind::Return(Returned::Either) => "?".to_owned(),
        Kind::Fork => "fork".to_owned(),
        Kind::BranchEnd => format!("end{index}"),
        Kind::Joined => "joined".to_owned(),
        Kind::Again { .. } => "again".to_owned(),
        Kind::Block => "block".to_owned(),
        Kind::BlockFailed => "undone".to_owned(),
        Kind::Race => "race".to_owned(),
    };
    let edge = |on: On, to: usize| match on {
        On::Any => name(to),
        On::Done => format!("+{}", name(to)),
        On::Refused => format!("-{}", name(to)),
    };
    let nodes = saga.graph.nodes.iter().enumerate().filter(|(_, node)| !node.next.is_empty());
    nodes
        .map(|(index, node)| {
            format!(
                "{}: {}",
                name(index),
                node.next.iter().map(|next| edge(next.on, next.to)).collect::<Vec<_>>().join(" ")
            )
        })
        .collect()
}

fn assert_graph(body: &str, expected: &[&str]) {
    assert_eq!(transitions(body), expected, "{body}");
}

#[test]
fn a_duplicate_takes_a_path_that_skips_the_step() {
    assert_graph(
        "let Ok(_) = a(cx).or_duplicate().await? else { b(cx).await?; return Ok(()) }; c(cx).await?; Ok(())",
        &["start: [already done?]", "[already done?]: a b", "a: -Err -b +c", "b: -Err +Ok", "c: -Err +Ok"],
    );
}

#[test]
fn a_question_mark_returns_the_refusal() {
    assert_graph("a(cx).await?; Ok(())", &["start: a", "a: -Err +Ok"]);
    assert_graph("a(cx).await.map(drop).map_err(E::from)", &["start: a", "a: +Ok -Err"]);
    assert_graph("Ok(a(cx).await?.into_inner())", &["start: a", "a: -Err +Ok"]);
}

#[test]
fn a_match_separates_completion_from_refusal() {
    assert_graph(
        "match a(cx).await { Ok(_) => { b(cx).await?; } Err(_) => { c(cx).await?; } } Ok(())",
        &["start: a", "a: +b -c", "b: -Err +Ok", "c: -Err +Ok"],
    );
    assert_graph("let r = a(cx).await; match r { Err(e) => Err(e), other => Ok(()) }", &["start: a", "a: +Ok -Err"]);
    assert_graph("if a(cx).await.is_err() { return Err(E); } Ok(())", &["start: a", "a: -Err +Ok"]);
    assert_graph(
        "let Ok(x) = a(cx).await else { return Ok(()); }; b(cx).await?; Ok(())",
        &["start: a", "a: -Ok +b", "b: -Err +Ok"],
    );
}

#[test]
fn an_untracked_result_may_be_ok_or_err() {
    assert_graph("let r = a(cx).await; look(r)", &["start: a", "a: ?"]);
    assert_graph("let mut r = a(cx).await; match r { Ok(_) => Ok(()), Err(e) => Err(e) }", &["start: a", "a: Ok Err"]);
    assert_graph("ensure!(id > 0); Ok(())", &["start: ? Ok"]);
}

#[test]
fn conditions_merge_and_loops_have_back_edges() {
    assert_graph(
        "if id > 0 { a(cx).await?; } b(cx).await?; Ok(())",
        &["start: [id > 0]", "[id > 0]: a b", "a: -Err +b", "b: -Err +Ok"],
    );
    assert_graph(
        "loop { if a(cx).await.is_ok() { break; } } Ok(())",
        &["start: [loop]", "[loop]: a", "a: -[loop] +Ok"],
    );
    assert_graph(
        "'o: for x in y { while a(cx).await.is_ok() { continue 'o; } } Ok(())",
        &[
            "start: [for x in y]",
            "[for x in y]: [while a(cx).await.is_ok()] Ok",
            "[while a(cx).await.is_ok()]: a",
            "a: [for x in y]",
        ],
    );
}

#[test]
fn a_compound_condition_is_one_node() {
    assert_graph(
        "if id > 0 && id < 9 { return Err(E); } a(cx).await?; Ok(())",
        &["start: [id > 0 && id < 9]", "[id > 0 && id < 9]: Err a", "a: -Err +Ok"],
    );
    assert_graph(
        "if let Ok(_) = a(cx).await && id > 0 { b(cx).await?; } Ok(())",
        &["start: a", "a: +b Ok", "b: -Err +Ok"],
    );
}

#[test]
fn unreachable_code_is_not_connected() {
    assert_graph("return Ok(()); a(cx).await?; Ok(())", &["start: Ok", "a: -Err +Ok"]);
    assert_graph(
        "let x: u64 = 'b: { if id > 0 { break 'b 1; } 2 }; a(cx).await?; Ok(())",
        &["start: [id > 0]", "[id > 0]: a", "a: -Err +Ok"],
    );
    assert_graph("if id > 0 { panic!(\"no\") } Ok(())", &["start: [id > 0]", "[id > 0]: Ok"]);
}

#[test]
fn edges_of_a_wait_have_no_outcome() {
    assert_graph(
        "match signal::<D>(cx).within(x).await { Some(D::A) => a(cx).await?, _ => return Err(E) }; Ok(())",
        &["start: signal", "signal: a Err", "a: -Err +Ok"],
    );
}

#[test]
fn concurrent_branches_fork_and_join() {
    assert_graph(
        "join!(cx, { a(cx).await }, { b(cx).await?; Ok(1) }).await?; Ok(())",
        &["start: fork", "fork: a b", "a: +end3 -Err", "end3: joined", "b: +end5 -Err", "end5: joined", "joined: Ok"],
    );
    assert_graph(
        "all!(cx, x in y, at most 2 => { a(cx).await }).await?; Ok(())",
        &["start: fork", "fork: a end3", "a: +end3 -Err", "end3: joined", "joined: Ok"],
    );
    // `return` leaves the branch.
    assert_graph(
        "match join!(cx, { Ok(*a(cx).await?) }, { return b(cx).await; }).await { Ok(_) => c(cx).await?, Err(e) => return Err(e) } Ok(())",
        &[
            "start: fork",
            "fork: a b",
            "a: +end3 -Err",
            "end3: joined",
            "b: +end5 -Err",
            "end5: joined",
            "joined: c",
            "c: -Err +Ok",
        ],
    );
}

#[test]
fn a_child_is_a_step_with_the_name_of_its_saga() {
    assert_graph(
        "let paid = child(cx, sagas::payment(&id, 1)).await?; child(cx, (note)(id)).await.map(drop)",
        &["start: <sagas::payment>", "<sagas::payment>: -Err +<note>", "<note>: +Ok -Err"],
    );
    for body in ["child(cx, start).await?; Ok(())", "child(cx).await?; Ok(())", "child(cx, a(id), 1).await?; Ok(())"] {
        assert_eq!(errors_in(body), [crate::messages::CHILD_WITHOUT_SAGA], "{body}");
    }
    assert_eq!(errors_in("child(cx, order(1)).await"), [crate::messages::CHILD_OF_ITSELF]);
}

#[test]
fn malformed_branches_cause_one_error() {
    for body in [
        "join!(cx).await?; Ok(())",
        "join!(cx, { a(cx).await }).await?; Ok(())",
        "join!(cx, { a(cx).await }, b(cx)).await?; Ok(())",
        "join!(cx, { a(cx).await }, { b(cx).await }, ).await?; join!(cx, ).await?; Ok(())",
        "all!(cx, x in y).await?; Ok(())",
        "all!(cx, x in y, at least 2 => { a(cx).await }).await?; Ok(())",
        "all!(cx, x in => { a(cx).await }).await?; Ok(())",
    ] {
        assert_eq!(
            errors_in(body),
            [crate::messages::branches(&syn::parse_str(body.split_once("!").unwrap().0).unwrap(), "cx")],
            "{body}"
        );
    }
}

fn errors_in(body: &str) -> Vec<String> {
    let source = format!("async fn order(cx: &mut Saga, id: u64) -> Result<(), E> {{ {body} }}");
    let mut errors = Errors::default();
    SagaModel::new(FunctionItem::read(source.parse().unwrap()).unwrap(), Default::default(), &mut errors);
    errors.messages()
}

#[test]
fn a_missing_await_is_reported_once_in_a_loop() {
    for body in [
        "a(cx); Ok(())",
        "for _ in 0..id { let _ = a(cx); } Ok(())",
        "while id > 0 { a(cx); } Ok(())",
        "loop { if id > 0 { break; } a(cx); } Ok(())",
        "'out: loop { loop { a(cx); continue 'out; } } Ok(())",
    ] {
        assert_eq!(errors_in(body).len(), 1, "{body}: {:?}", errors_in(body));
    }
    assert!(errors_in("for _ in 0..id { if id > 1 { break; } else { continue; } } Ok(())").is_empty());
}

#[test]
fn a_call_in_a_guard_precedes_the_later_arms() {
    let transitions = transitions("match id { k if a(cx).await.is_ok() => Ok(()), k => Err(E) }");
    let after = transitions.iter().find(|line| line.starts_with("a: ")).unwrap();
    assert!(after.contains("Ok") && after.contains("Err"), "{transitions:?}");
}

#[test]
fn a_local_name_is_not_accepted_as_a_step() {
    for body in [
        "use other::a; a(cx).await?; Ok(())",
        "use other::b as a; a(cx).await?; Ok(())",
        "async fn a(cx: &mut Saga) -> Result<(), E> { Ok(()) } a(cx).await?; Ok(())",
        "let a = fake::plain; a(cx).await?; Ok(())",
        "macro_rules! go { () => { a(cx).await? } } Ok(())",
        "let (a, b) = (b, a); a(cx).await?; Ok(())",
        "let a = { b }; a(cx).await?; Ok(())",
        "let f = &helper; let _ = f(cx).await; Ok(())",
        "for f in [a, b] { f(cx).await?; } Ok(())",
        "match helper { f => { f(cx).await?; } } Ok(())",
        "if let Some(f) = helper { f(cx).await?; } Ok(())",
        "const a: Step = b; a(cx).await?; Ok(())",
        "use other::*; a(cx).await?; Ok(())",
        "use other::steps as s; s::a(cx).await?; Ok(())",
        "let f = b; join!(cx, { f(cx).await }, { a(cx).await }).await?; Ok(())",
        "all!(cx, f in [a, b] => { f(cx).await }).await?; Ok(())",
    ] {
        assert_eq!(errors_in(body).len(), 1, "{body}: {:?}", errors_in(body));
    }
    for body in [
        "let a = a(cx).await?; Ok(())",
        "{ let a = a(cx).await?; } a(cx).await?; Ok(())",
        "if let Some(a) = id { look(a); } else { a(cx).await?; } a(cx).await?; Ok(())",
        "for a in id { look(a); } a(cx).await?; Ok(())",
        "use Decision::*; a(cx).await?; Ok(())",
    ] {
        assert_eq!(errors_in(body), [""; 0], "{body}");
    }
    assert!(errors_in("let a = a(cx).await?; let b = b(cx, a).await?; fn c() {} c(); Ok(())").is_empty());
}

#[test]
fn an_unknown_macro_may_take_any_exit() {
    assert_graph("loop { leave!(); } a(cx).await?; Ok(())", &["start: [loop]", "[loop]: ? [loop] a", "a: -Err +Ok"]);
    assert_graph(
        "'b: { leave!(); a(cx).await?; } b(cx).await?; Ok(())",
        &["start: ? a b", "a: -Err +b", "b: -Err +Ok"],
    );
    assert_graph(
        "while id > 0 { a(cx).await?; leave!(); return Ok(()); } Ok(())",
        &["start: [while id > 0]", "[while id > 0]: a Ok", "a: -Err +? +[while id > 0] +Ok"],
    );
    assert_graph(
        "loop { info!(id = ?id, ?id, \"{}\", id); a(cx).await?; break; } Ok(())",
        &["start: [loop]", "[loop]: a", "a: -Err +Ok"],
    );
    assert_graph(
        "loop { info!(\"{}\", id?); a(cx).await?; break; } Ok(())",
        &["start: [loop]", "[loop]: ? a", "a: -Err +Ok"],
    );
    assert_graph(
        "loop { print!(\"{}\", break); } a(cx).await?; Ok(())",
        &["start: [loop]", "[loop]: ? [loop] a", "a: -Err +Ok"],
    );
}

#[test]
fn a_variable_that_a_macro_may_rebind_is_not_tracked() {
    assert_graph(
        "let r = a(cx).await; forget!(r); match r { Err(e) => Err(e), _ => Ok(()) }",
        &["start: a", "a: ? Ok Err"],
    );
}

#[test]
fn cfg_on_any_awaiting_expression_is_rejected() {
    for body in [
        "#[cfg(x)] unsafe { a(cx).await?; } Ok(())",
        "#[cfg(x)] { a(cx).await?; } Ok(())",
        "#[cfg(x)] id = a(cx).await?; Ok(())",
        "#[cfg(x)] id += a(cx).await?; Ok(())",
        "#[cfg(x)] a(cx).await? as u8; Ok(())",
        "#[cfg(x)] (a(cx).await?, 1); Ok(())",
        "#[cfg(x)] [a(cx).await?]; Ok(())",
        "#[cfg(x)] Pair { left: a(cx).await? }; Ok(())",
        "#[cfg(x)] &a(cx).await?; Ok(())",
        "#[cfg(x)] !a(cx).await?; Ok(())",
        "#[cfg(x)] a(cx).await?.left; Ok(())",
        "#[cfg(x)] a(cx).await?[0]; Ok(())",
        "#[cfg(x)] return a(cx).await.map(drop); Ok(())",
        "#[cfg(x)] let b = a(cx).await?; Ok(())",
        "#[cfg(x)] if id > 0 { a(cx).await?; } Ok(())",
        "#[cfg_attr(y, cfg(x))] a(cx).await?; Ok(())",
        "match id { #[cfg(x)] 0 => a(cx).await?, _ => {} } Ok(())",
        "match id { #[cfg(x)] 0 if a(cx).await? => {} _ => {} } Ok(())",
        "let p = Pair { #[cfg(x)] left: a(cx).await?, right: 1 }; Ok(())",
        "let p = [#[cfg(x)] a(cx).await?]; Ok(())",
        "look(#[cfg(x)] a(cx).await?); Ok(())",
        "#[cfg(x)] a(cx).await.map(drop).map_err(E::from)",
    ] {
        assert_eq!(errors_in(body).len(), 1, "{body}: {:?}", errors_in(body));
    }
    assert!(errors_in("if id > 0 { #[cfg(x)] look(); a(cx).await?; } Ok(())").is_empty());
    assert!(errors_in("#[allow(unused)] a(cx).await?; Ok(())").is_empty());
}

#[test]
fn a_return_under_cfg_may_be_absent() {
    assert_graph("#[cfg(x)] return Ok(()); a(cx).await?; Ok(())", &["start: Ok a", "a: -Err +Ok"]);
    assert_graph("#[cfg(x)] unsafe { return Ok(()) } a(cx).await?; Ok(())", &["start: Ok a", "a: -Err +Ok"]);
    assert_graph("look(#[cfg(x)] return Ok(())); a(cx).await?; Ok(())", &["start: Ok a", "a: -Err +Ok"]);
    assert_graph(
        "let p = Pair { #[cfg(x)] left: return Ok(()), right: 1 }; a(cx).await?; Ok(())",
        &["start: Ok a", "a: -Err +Ok"],
    );
}

#[test]
fn branches_that_change_one_variable_get_a_hint() {
    let hints = |branches: &str| {
        let source = format!("async fn order(cx: &mut Saga) -> Result<(), E> {{ {branches}.await?; Ok(()) }}");
        let mut errors = Errors::default();
        SagaModel::new(FunctionItem::read(source.parse().unwrap()).unwrap(), Default::default(), &mut errors);
        errors.messages().iter().filter(|message| message.contains("cannot all change `booked`")).count()
    };
    assert_eq!(hints("all!(cx, id in ids => { book(cx, id).await?; booked += 1; Ok(()) })"), 1);
    assert_eq!(hints("all!(cx, id in ids => { booked.rooms[id] = true; Ok(()) })"), 1);
    assert_eq!(hints("join!(cx, { booked += 1; Ok(()) }, { booked += 1; Ok(()) })"), 1);
    assert_eq!(hints("join!(cx, { booked.car = true; Ok(()) }, { booked.room = true; Ok(()) })"), 0);
    assert_eq!(hints("join!(cx, { let mut booked = 0; booked += 1; Ok(()) }, { booked += 1; Ok(()) })"), 0);
    assert_eq!(hints("all!(cx, mut booked in ids => { booked += 1; Ok(()) })"), 0);
    assert_eq!(hints("all!(cx, id in ids => { let mut next = move || booked += 1; Ok(()) })"), 0);
}
