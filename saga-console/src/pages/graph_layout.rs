//! Layered top-down layout of a directed graph, in the style of Sugiyama. Pure geometry, in pixels.
//!
//! A *layer* is a horizontal row of the drawing. A *back edge* closes a cycle, and is laid out as if it were reversed.
//! A *slot* is the space that a node, a label or a passing edge takes up in a layer. The *route* of an edge lists its
//! slots from top to bottom.

use std::collections::{BTreeMap, BTreeSet};

/// The position of a node: the centre of its top edge, and its width.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodeBox {
    pub(crate) x: i32,
    pub(crate) y: i32,
    pub(crate) width: i32,
}

/// The result of a layout, with nodes and paths in input order. Each path runs from its edge's source to its target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Layout {
    pub(crate) width: i32,
    pub(crate) height: i32,
    pub(crate) nodes: Vec<NodeBox>,
    pub(crate) paths: Vec<Vec<(i32, i32)>>,
    /// The centre of each edge's label. It lies on a vertical part of the edge, and no other edge comes near it.
    pub(crate) labels: Vec<Option<(i32, i32)>>,
}

/// The height of a node.
pub(crate) const HEIGHT: i32 = 40;
const VERTICAL_GAP: i32 = 36;
/// The gap above and below a layer of labels.
const LABEL_GAP: i32 = 24;
const HORIZONTAL_GAP: i32 = 22;
const MARGIN: i32 = 12;

/// An edge between two nodes, given by their indices.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Edge {
    pub(crate) from: usize,
    pub(crate) to: usize,
    /// The width and the height of the label, if there is one.
    pub(crate) label: Option<(i32, i32)>,
    /// Whether the edge leaves the main path. The other edges are kept as straight as possible.
    pub(crate) is_secondary: bool,
}

/// The weight of a main edge, relative to a secondary one.
const MAIN_EDGE_WEIGHT: i64 = 100;

/// The number of sweeps that move nodes towards their neighbours. This is enough for realistic graphs to converge.
const ROUNDS: usize = 12;
/// The number of final sweeps that keep the order within each layer, so that the positions can settle.
const SETTLING_ROUNDS: usize = 4;

/// The width of the slot in which an edge crosses a layer without a label.
const CROSSING_WIDTH: i32 = 8;

/// An edge that points down. If it is a back edge, `upper` is its target and `lower` is its source.
struct DownwardEdge {
    /// The position of the edge in the input.
    index: usize,
    upper: usize,
    lower: usize,
    is_back: bool,
    label: Option<(i32, i32)>,
    weight: i64,
}

/// The slots that an edge passes through.
#[derive(Clone, Default)]
struct Route {
    /// The indices of the slots, from top to bottom.
    slots: Vec<usize>,
    /// The index of the slot that holds the edge's label.
    label_slot: Option<usize>,
    is_back: bool,
}

/// The vertical extent of a layer.
struct Band {
    top: i32,
    height: i32,
}

/// A slot in a layer: a node, a label, or a point where a longer edge crosses the layer.
struct Slot {
    layer: usize,
    width: i32,
    x: i32,
    /// The connected slots in the layer above, each with the weight of its edge.
    up: Vec<(usize, i64)>,
    /// The connected slots in the layer below, each with the weight of its edge.
    down: Vec<(usize, i64)>,
}

impl Slot {
    fn new(layer: usize, width: i32) -> Slot {
        Slot { layer, width, x: 0, up: Vec::new(), down: Vec::new() }
    }
}

/// Lays out nodes of the given widths. The first node is the start. Self-loops and edges to missing nodes get an empty
/// path.
pub(crate) fn lay_out(widths: &[i32], edges: &[Edge]) -> Layout {
    let downward_edges = point_edges_down(widths.len(), edges);
    let mut node_layers = assign_layers(widths.len(), &downward_edges);

    let label_heights = reserve_label_layers(&downward_edges, &node_layers);
    let last_node_layer = node_layers.iter().copied().max().unwrap_or_default();
    let bands = bands(last_node_layer, &label_heights);
    // Each node moves down by the number of label layers above it.
    for layer in &mut node_layers {
        *layer += label_heights.range(..*layer).count();
    }

    // The nodes get the first slots, so a node and its slot have the same index.
    let mut slots: Vec<Slot> =
        widths.iter().zip(&node_layers).map(|(width, layer)| Slot::new(*layer, *width)).collect();
    let mut routes = vec![Route::default(); edges.len()];
    for edge in &downward_edges {
        routes[edge.index] = add_route(&mut slots, edge);
    }

    position_layers(&mut slots);
    to_coordinates(&slots, &bands, &routes, widths.len())
}

/// Reverses the back edges, which makes the graph acyclic. Drops self-loops and edges to missing nodes.
fn point_edges_down(node_count: usize, edges: &[Edge]) -> Vec<DownwardEdge> {
    let back_edges = find_back_edges(node_count, edges);
    let mut downward_edges = Vec::new();
    for (index, edge) in edges.iter().enumerate() {
        let has_missing_node = edge.from >= node_count || edge.to >= node_count;
        if has_missing_node || edge.from == edge.to {
            continue;
        }
        let is_back = back_edges.contains(&index);
        let (upper, lower) = if is_back { (edge.to, edge.from) } else { (edge.from, edge.to) };
        let weight = if edge.is_secondary { 1 } else { MAIN_EDGE_WEIGHT };
        downward_edges.push(DownwardEdge { index, upper, lower, is_back, label: edge.label, weight });
    }
    downward_edges
}

/// Returns the layer of each node, which is the length of the longest path to it.
fn assign_layers(node_count: usize, edges: &[DownwardEdge]) -> Vec<usize> {
    let mut layers = vec![0_usize; node_count];
    // The graph is acyclic, so every path has fewer than `node_count` edges.
    for _ in 0..node_count {
        for edge in edges {
            layers[edge.lower] = layers[edge.lower].max(layers[edge.upper] + 1);
        }
    }
    layers
}

/// Reserves a layer for labels next to the source of each labelled edge.
///
/// Each key of the result is a layer of nodes that has a label layer below it. Its value is the height of the tallest
/// label there.
fn reserve_label_layers(edges: &[DownwardEdge], node_layers: &[usize]) -> BTreeMap<usize, i32> {
    let mut label_heights = BTreeMap::<usize, i32>::new();
    for edge in edges {
        // If A leads to B in the next layer and B back to A, the two edges would overlap. Such a back edge therefore
        // gets the extra layer even without a label.
        let is_short_back_edge = edge.is_back && node_layers[edge.upper] + 1 == node_layers[edge.lower];
        if edge.label.is_some() || is_short_back_edge {
            let layer_above = if edge.is_back { node_layers[edge.lower] - 1 } else { node_layers[edge.upper] };
            let (_, label_height) = edge.label.unwrap_or_default();
            let tallest = label_heights.entry(layer_above).or_default();
            *tallest = label_height.max(*tallest);
        }
    }
    label_heights
}

/// Returns the extent of each layer, including the label layers that [`reserve_label_layers`] has reserved.
fn bands(last_node_layer: usize, label_heights: &BTreeMap<usize, i32>) -> Vec<Band> {
    let mut bands = Vec::new();
    let mut top = MARGIN;
    for layer in 0..=last_node_layer {
        bands.push(Band { top, height: HEIGHT });
        top += HEIGHT;
        if let Some(&height) = label_heights.get(&layer) {
            bands.push(Band { top: top + LABEL_GAP, height });
            top += height + 2 * LABEL_GAP;
        } else {
            top += VERTICAL_GAP;
        }
    }
    bands
}

/// Gives an edge a slot in every layer that it crosses, and connects each slot of its route to the next.
fn add_route(slots: &mut Vec<Slot>, edge: &DownwardEdge) -> Route {
    let upper_layer = slots[edge.upper].layer;
    let lower_layer = slots[edge.lower].layer;
    let layer_next_to_source = if edge.is_back { lower_layer - 1 } else { upper_layer + 1 };

    let mut route = Route { slots: vec![edge.upper], label_slot: None, is_back: edge.is_back };
    for layer in upper_layer + 1..lower_layer {
        let slot_index = slots.len();
        route.slots.push(slot_index);
        if let Some((label_width, _)) = edge.label
            && layer == layer_next_to_source
        {
            route.label_slot = Some(slot_index);
            slots.push(Slot::new(layer, label_width));
        } else {
            slots.push(Slot::new(layer, CROSSING_WIDTH));
        }
    }
    route.slots.push(edge.lower);

    for pair in route.slots.windows(2) {
        slots[pair[0]].down.push((pair[1], edge.weight));
        slots[pair[1]].up.push((pair[0], edge.weight));
    }
    route
}

/// Converts the positioned slots to coordinates that start at the left margin.
fn to_coordinates(slots: &[Slot], bands: &[Band], routes: &[Route], node_count: usize) -> Layout {
    let left = slots.iter().map(|slot| slot.x - slot.width / 2).min().unwrap_or_default() - MARGIN;
    let right = slots.iter().map(|slot| slot.x + slot.width / 2).max().unwrap_or_default() + MARGIN;
    let boxes: Vec<NodeBox> =
        slots.iter().map(|slot| NodeBox { x: slot.x - left, y: bands[slot.layer].top, width: slot.width }).collect();
    let heights: Vec<i32> = slots.iter().map(|slot| bands[slot.layer].height).collect();
    let centre = |slot: usize| (boxes[slot].x, boxes[slot].y + heights[slot] / 2);
    let top_of_last_layer = boxes.iter().map(|slot_box| slot_box.y).max().unwrap_or_default();
    Layout {
        width: right - left,
        height: top_of_last_layer + HEIGHT + MARGIN,
        nodes: boxes[..node_count].to_vec(),
        paths: routes.iter().map(|route| path_points(&route.slots, &boxes, &heights, route.is_back)).collect(),
        labels: routes.iter().map(|route| route.label_slot.map(centre)).collect(),
    }
}

/// Returns the indices of the edges that close a cycle, found by depth-first search.
fn find_back_edges(node_count: usize, edges: &[Edge]) -> BTreeSet<usize> {
    let mut back_edges = BTreeSet::new();
    let mut seen = vec![false; node_count];
    let mut on_stack = vec![false; node_count];
    for start in 0..node_count {
        // Each entry is a node, with the index at which to resume the scan of `edges`.
        let mut stack = vec![(start, 0)];
        while let Some((node, resume_at)) = stack.pop() {
            if resume_at == 0 {
                if seen[node] {
                    continue;
                }
                seen[node] = true;
                on_stack[node] = true;
            }
            let mut unscanned = edges.iter().enumerate().skip(resume_at);
            let Some((index, edge)) = unscanned.find(|(_, edge)| edge.from == node && edge.to < node_count) else {
                on_stack[node] = false;
                continue;
            };
            stack.push((node, index + 1));
            if on_stack[edge.to] {
                back_edges.insert(index);
            } else if !seen[edge.to] {
                stack.push((edge.to, 0));
            }
        }
    }
    back_edges
}

/// Orders each layer to reduce crossings, and moves its slots towards their neighbours.
fn position_layers(slots: &mut [Slot]) {
    let last = slots.iter().map(|slot| slot.layer).max().unwrap_or_default();
    let mut layers: Vec<Vec<usize>> = vec![Vec::new(); last + 1];
    for (index, slot) in slots.iter().enumerate() {
        layers[slot.layer].push(index);
    }
    for layer in &layers {
        spread(slots, layer, |_| 0);
    }
    for round in 0..ROUNDS {
        let is_down = round % 2 == 0;
        for step in 0..layers.len() {
            let layer = &mut layers[if is_down { step } else { last - step }];
            let target: Vec<(i32, usize)> =
                layer.iter().map(|index| (barycentre(slots, *index, is_down), *index)).collect();
            if round < ROUNDS - SETTLING_ROUNDS {
                let mut order = target.clone();
                order.sort_by_key(|(x, _)| *x);
                *layer = order.into_iter().map(|(_, index)| index).collect();
            }
            let target_x = |index: usize| target.iter().find(|(_, other)| *other == index).map_or(0, |(x, _)| *x);
            spread(slots, layer, target_x);
        }
    }
}

/// Returns the weighted mean `x` of a slot's neighbours above or below, or its own `x` if it has none.
fn barycentre(slots: &[Slot], index: usize, above: bool) -> i32 {
    let slot = &slots[index];
    let neighbours = if above { &slot.up } else { &slot.down };
    let weighted_sum: i64 = neighbours.iter().map(|(other, weight)| i64::from(slots[*other].x) * weight).sum();
    let total_weight: i64 = neighbours.iter().map(|(_, weight)| weight).sum();
    if total_weight == 0 { slot.x } else { i32::try_from(weighted_sum / total_weight).unwrap_or(slot.x) }
}

/// Moves the slots of a layer as close to their targets as their order allows. It packs the slots once from the left
/// and once from the right, and averages the positions. Neither packing has overlaps, so the average has none.
fn spread(slots: &mut [Slot], layer: &[usize], target: impl Fn(usize) -> i32) {
    let min_distance =
        |slots: &[Slot], left: usize, right: usize| (slots[left].width + slots[right].width) / 2 + HORIZONTAL_GAP;
    let mut from_left: Vec<i32> = layer.iter().map(|index| target(*index)).collect();
    let mut from_right = from_left.clone();
    for at in 1..layer.len() {
        from_left[at] = from_left[at].max(from_left[at - 1] + min_distance(slots, layer[at - 1], layer[at]));
        let mirrored = layer.len() - 1 - at;
        from_right[mirrored] = from_right[mirrored]
            .min(from_right[mirrored + 1] - min_distance(slots, layer[mirrored], layer[mirrored + 1]));
    }
    // Then shift the whole layer, so that main edges stay straight and secondary ones bend.
    let mut offset = 0_i64;
    // Starting at 1 avoids a division by zero if the layer has no edges.
    let mut total_weight = 1_i64;
    for (at, index) in layer.iter().enumerate() {
        slots[*index].x = (from_left[at] + from_right[at]) / 2;
        let weight: i64 = slots[*index].up.iter().chain(&slots[*index].down).map(|(_, weight)| weight).sum();
        offset += weight * i64::from(target(*index) - slots[*index].x);
        total_weight += weight;
    }
    for index in layer {
        slots[*index].x += i32::try_from(offset / total_weight).unwrap_or_default();
    }
}

/// Returns the points at which an edge enters and leaves each slot of its route, from its source to its target.
fn path_points(route: &[usize], nodes: &[NodeBox], heights: &[i32], is_back_edge: bool) -> Vec<(i32, i32)> {
    let mut points = Vec::new();
    for (at, index) in route.iter().enumerate() {
        let mut node = nodes[*index];
        // Edges attach at the centre of a node, where a back edge would seem to point down like the others. Move its
        // ends a quarter of the width to the side.
        let is_end = at == 0 || at + 1 == route.len();
        if is_back_edge && is_end {
            let neighbour = nodes[route[at.abs_diff(1)]];
            node.x += if neighbour.x < node.x { -node.width / 4 } else { node.width / 4 };
        }
        if at > 0 {
            points.push((node.x, node.y));
        }
        if at + 1 < route.len() {
            points.push((node.x, node.y + heights[*index]));
        }
    }
    if is_back_edge {
        points.reverse();
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_do_not_overlap_and_paths_end_at_their_nodes() {
        let edge =
            |(from, to, width)| Edge { from, to, label: (width > 0).then_some((width, 16)), is_secondary: width > 0 };
        let edges =
            [(0, 1, 0), (1, 2, 40), (1, 3, 0), (3, 4, 0), (4, 1, 0), (4, 5, 0), (1, 5, 90), (9, 1, 0), (2, 2, 0)];
        let edges = edges.map(edge);
        let widths = [100, 80, 200, 120, 60, 90];
        let Layout { width, height, nodes, paths, .. } = lay_out(&widths, &edges);
        for (one, node) in nodes.iter().enumerate() {
            assert!(node.x - node.width / 2 >= 0 && node.x + node.width / 2 <= width && node.y + HEIGHT <= height);
            for other in &nodes[one + 1..] {
                let min_distance = (node.width + other.width) / 2;
                assert!(node.y != other.y || (node.x - other.x).abs() >= min_distance, "{node:?} {other:?}");
            }
        }
        for (Edge { from, to, .. }, path) in edges[..7].iter().zip(&paths) {
            let (first, last) = (path.first().unwrap(), path.last().unwrap());
            for (end, node) in [(first, nodes[*from]), (last, nodes[*to])] {
                assert_eq!((end.0 - node.x).abs(), if from > to { node.width / 4 } else { 0 });
            }
        }
        assert!(nodes[4].y > nodes[3].y && nodes[5].y > nodes[4].y, "a back edge must not reverse the layer order");
        assert!(paths[7].is_empty() && paths[8].is_empty(), "a dangling edge and a self-loop have no path");
        assert_eq!(lay_out(&[], &[]).nodes, []);
    }
}
