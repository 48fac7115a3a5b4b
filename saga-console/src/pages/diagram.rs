//! The SVG diagram of a saga's definition, coloured by a run's progress. `graph_layout` computes the positions.

use super::graph_layout::{Edge, HEIGHT, lay_out};
use super::steps::colour;
use maud::{Markup, html};
use saga_core::contract::Reversibility;
use saga_core::decide::State;
use saga_core::definition::{Shape, StoredDefinition, StoredEdge, StoredNode};
use saga_core::operator::RunPage;

/// The number of characters after which an edge label is truncated.
const MAX_LABEL_CHARS: usize = 24;

/// Draws a definition. If a run is given, each step is coloured by the state of its effect.
pub(crate) fn draw(definition: &StoredDefinition, run: Option<&RunPage>) -> Markup {
    let widths: Vec<i32> = definition.nodes.iter().map(|node| width(&node.text, caption(definition, node))).collect();
    let edge = |edge: &StoredEdge| Edge {
        from: edge.from.into(),
        to: edge.to.into(),
        label_width: if edge.label.is_empty() { 0 } else { text_width(&truncate(&edge.label), 6) },
        is_secondary: edge.refused || ends_undone(definition, edge),
    };
    let edges: Vec<Edge> = definition.edges.iter().map(edge).collect();
    let layout = lay_out(&widths, &edges);
    let size = (layout.width, layout.height);
    let mut taken: Vec<(i32, i32, i32)> = Vec::new();
    html! {
        div.drawing tabindex="0" role="group" aria-label="The definition" {
            svg.diagram width=(size.0) height=(size.1) viewBox={ "0 0 " (size.0) " " (size.1) }
                role="img" aria-label={ "The graph of " (definition.saga) } {
                defs {
                    marker #arrow viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse" {
                        path d="M0 0 8 4 0 8z" {}
                    }
                }
                @for (edge, line) in definition.edges.iter().zip(&layout.paths) {
                    @if let Some(path) = path(line) {
                        path.edge.refused[edge.refused] d=(path) marker-end="url(#arrow)" {}
                    }
                }
                @for (edge, line) in definition.edges.iter().zip(&layout.paths) {
                    @if let (false, Some((x, y))) = (edge.label.is_empty(), line.get(1)) {
                        @let at = place_label(&mut taken, *x, *y - 10, text_width(&truncate(&edge.label), 6));
                        text.label x=(x) y=(at) { title { (edge.label) } (truncate(&edge.label)) }
                    }
                }
                @for (node, position) in definition.nodes.iter().zip(&layout.nodes) {
                    @let caption = caption(definition, node);
                    g class={ "node " (shape(node.shape)) " " (state_class(node, run)) } {
                        rect x=(position.x - position.width / 2) y=(position.y) width=(position.width) height=(HEIGHT) rx=(radius(node.shape)) {}
                        @if caption.is_empty() { text x=(position.x) y=(position.y + 25) { (node.text) } }
                        @else { text x=(position.x) y=(position.y + 17) { (node.text) } text.under x=(position.x) y=(position.y + 32) { (caption) } }
                    }
                }
            }
        }
    }
}

/// Returns whether an edge leads to the `Refused` end node, where all effects are undone.
fn ends_undone(definition: &StoredDefinition, edge: &StoredEdge) -> bool {
    definition.nodes.get(usize::from(edge.to)).is_some_and(|node| node.shape == Shape::Refused)
}

/// Moves a label up until it overlaps no other, reserves that position, and returns its `y`.
fn place_label(taken: &mut Vec<(i32, i32, i32)>, x: i32, mut y: i32, width: i32) -> i32 {
    let overlaps =
        |y: i32, (at, line, other): &(i32, i32, i32)| (at - x).abs() < (other + width) / 2 && (line - y).abs() < 12;
    while taken.iter().any(|other| overlaps(y, other)) {
        y -= 12;
    }
    taken.push((x, y, width));
    y
}

fn text_width(text: &str, char_width: i32) -> i32 {
    i32::try_from(text.chars().count()).unwrap_or(i32::from(u16::MAX)).min(400) * char_width
}

fn width(text: &str, caption: &str) -> i32 {
    (text_width(text, 7).max(text_width(caption, 6)) + 26).max(56)
}

fn truncate(text: &str) -> String {
    let short: String = text.chars().take(MAX_LABEL_CHARS).collect();
    if short.len() < text.len() { format!("{short}\u{2026}") } else { short }
}

/// Returns the caption below a step's name: its declared reversibility.
fn caption(definition: &StoredDefinition, node: &StoredNode) -> &'static str {
    if !matches!(node.shape, Shape::Step | Shape::Child) {
        return "";
    }
    match definition.step(&node.text).map(|contract| contract.reversibility) {
        Some(Reversibility::Compensable { .. }) => "can be undone",
        Some(Reversibility::Kept) => "may remain",
        Some(Reversibility::Irreversible) => "irreversible",
        Some(Reversibility::ReadOnly) => "read-only",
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

/// Returns the CSS class for a node's state in the run, or an empty string if the run has not reached it.
fn state_class(node: &StoredNode, run: Option<&RunPage>) -> &'static str {
    let Some(run) = run else { return "" };
    match (node.shape, run.status.state) {
        (Shape::Start, _) | (Shape::Completed, State::Completed) => "completed",
        // End nodes other than `Completed` stay uncoloured, because the journal does not record which one was reached.
        (Shape::Step | Shape::Child, _) => {
            run.steps.iter().rev().find(|step| step.view.step == node.text).map_or("", |step| colour(step.view.state))
        }
        _ => "",
    }
}

/// Returns SVG path data that runs straight through each layer and curves between layers.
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
