//! The definition of a saga as a picture, coloured by what a run did. Decides shapes and colours; where things lie is `graph_layout`'s.

use super::graph_layout::{Edge, HEIGHT, lay_out};
use super::steps::colour;
use maud::{Markup, html};
use saga_core::contract::Reversibility;
use saga_core::decide::State;
use saga_core::definition::{Shape, StoredDefinition, StoredEdge, StoredNode};
use saga_core::operator::RunPage;

/// The most letters of a word on a line.
const LONGEST_LABEL: usize = 24;

/// Draws a definition; with a run, its steps have the colours of their effects.
pub(crate) fn draw(blueprint: &StoredDefinition, run: Option<&RunPage>) -> Markup {
    let widths: Vec<i32> = blueprint.nodes.iter().map(|node| width(&node.text, under(blueprint, node))).collect();
    let edge = |edge: &StoredEdge| Edge {
        from: edge.from.into(),
        to: edge.to.into(),
        words: if edge.label.is_empty() { 0 } else { letters(&cut(&edge.label), 6) },
        aside: edge.refused || ends_undone(blueprint, edge),
    };
    let edges: Vec<Edge> = blueprint.edges.iter().map(edge).collect();
    let layout = lay_out(&widths, &edges);
    let size = (layout.width, layout.height);
    let mut taken: Vec<(i32, i32, i32)> = Vec::new();
    html! {
        div.drawing tabindex="0" role="group" aria-label="The definition" {
            svg.machine width=(size.0) height=(size.1) viewBox={ "0 0 " (size.0) " " (size.1) }
                role="img" aria-label={ "The states of " (blueprint.saga) } {
                defs {
                    marker #arrow viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse" {
                        path d="M0 0 8 4 0 8z" {}
                    }
                }
                @for (edge, line) in blueprint.edges.iter().zip(&layout.lines) {
                    @if let Some(path) = path(line) {
                        path.edge.refused[edge.refused] d=(path) marker-end="url(#arrow)" {}
                    }
                }
                @for (edge, line) in blueprint.edges.iter().zip(&layout.lines) {
                    @if let (false, Some((x, y))) = (edge.label.is_empty(), line.get(1)) {
                        @let at = free(&mut taken, *x, *y - 10, letters(&cut(&edge.label), 6));
                        text.label x=(x) y=(at) { title { (edge.label) } (cut(&edge.label)) }
                    }
                }
                @for (node, spot) in blueprint.nodes.iter().zip(&layout.spots) {
                    @let under = under(blueprint, node);
                    g class={ "node " (shape(node.shape)) " " (of_run(node, run)) } {
                        rect x=(spot.x - spot.width / 2) y=(spot.y) width=(spot.width) height=(HEIGHT) rx=(radius(node.shape)) {}
                        @if under.is_empty() { text x=(spot.x) y=(spot.y + 25) { (node.text) } }
                        @else { text x=(spot.x) y=(spot.y + 17) { (node.text) } text.under x=(spot.x) y=(spot.y + 32) { (under) } }
                    }
                }
            }
        }
    }
}

/// Whether a line leads to where everything is undone.
fn ends_undone(blueprint: &StoredDefinition, edge: &StoredEdge) -> bool {
    blueprint.nodes.get(usize::from(edge.to)).is_some_and(|node| node.shape == Shape::Refused)
}

/// Moves words up until they cover no others.
fn free(taken: &mut Vec<(i32, i32, i32)>, x: i32, mut y: i32, width: i32) -> i32 {
    let covers =
        |y: i32, (at, line, other): &(i32, i32, i32)| (at - x).abs() < (other + width) / 2 && (line - y).abs() < 12;
    while taken.iter().any(|other| covers(y, other)) {
        y -= 12;
    }
    taken.push((x, y, width));
    y
}

fn letters(text: &str, each: i32) -> i32 {
    i32::try_from(text.chars().count()).unwrap_or(i32::from(u16::MAX)).min(400) * each
}

fn width(text: &str, under: &str) -> i32 {
    (letters(text, 7).max(letters(under, 6)) + 26).max(56)
}

fn cut(text: &str) -> String {
    let short: String = text.chars().take(LONGEST_LABEL).collect();
    if short.len() < text.len() { format!("{short}\u{2026}") } else { short }
}

/// What a step promises, in two words below its name.
fn under(blueprint: &StoredDefinition, node: &StoredNode) -> &'static str {
    if !matches!(node.shape, Shape::Step | Shape::Child) {
        return "";
    }
    match blueprint.step(&node.text).map(|promise| promise.reversibility) {
        Some(Reversibility::Compensable { .. }) => "can be undone",
        Some(Reversibility::Kept) => "may stay",
        Some(Reversibility::Irreversible) => "irreversible",
        Some(Reversibility::ReadOnly) => "changes nothing",
        None => "",
    }
}

fn shape(shape: Shape) -> &'static str {
    match shape {
        Shape::Start => "start",
        Shape::Step | Shape::Child => "step",
        Shape::Wait => "wait",
        Shape::Value | Shape::Branch => "branch",
        Shape::Completed | Shape::Refused | Shape::Ended => "end",
    }
}

fn radius(shape: Shape) -> i32 {
    if matches!(shape, Shape::Step | Shape::Child | Shape::Branch | Shape::Value) { 6 } else { HEIGHT / 2 }
}

/// What a run made of a state, as the name of a colour; nothing if it was not there.
fn of_run(node: &StoredNode, run: Option<&RunPage>) -> &'static str {
    let Some(run) = run else { return "" };
    match (node.shape, run.status.state) {
        (Shape::Start, _) | (Shape::Completed, State::Completed) => "completed",
        // Which of several ends it was, the journal does not say: no one is coloured.
        (Shape::Step | Shape::Child, _) => {
            run.steps.iter().rev().find(|step| step.view.step == node.text).map_or("", |step| colour(step.view.state))
        }
        _ => "",
    }
}

/// A line with soft bends, straight down through every layer that it passes.
fn path(points: &[(i32, i32)]) -> Option<String> {
    let (first, rest) = points.split_first()?;
    let mut path = format!("M{} {}", first.0, first.1);
    let mut last = *first;
    for (x, y) in rest {
        if *x == last.0 {
            path.push_str(&format!("V{y}"));
        } else {
            let half = i32::midpoint(last.1, *y);
            path.push_str(&format!("C{} {half} {x} {half} {x} {y}", last.0));
        }
        last = (*x, *y);
    }
    Some(path)
}
