//! Layered top-down layout of a directed graph, in the style of Sugiyama. Pure geometry, in pixels.
//!
//! A *layer* is a horizontal row of the drawing. A *back edge* closes a cycle, and is laid out as if it were reversed.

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

/// Lays out nodes of the given widths. The first node is the start. Self-loops and edges to missing nodes get an empty
/// path.
pub(crate) fn lay_out(widths: &[i32], edges: &[Edge]) -> Layout {
    let is_valid = |edge: &Edge| edge.from < widths.len() && edge.to < widths.len() && edge.from != edge.to;
    let back_edges = find_back_edges(widths.len(), edges);
    let oriented = |index: usize, edge: &Edge| {
        if back_edges.contains(&index) { (edge.to, edge.from) } else { (edge.from, edge.to) }
    };
    // The index of each valid edge, with its upper and its lower node.
    let forward: Vec<(usize, (usize, usize))> = edges
        .iter()
        .enumerate()
        .filter(|(_, edge)| is_valid(edge))
        .map(|(index, edge)| (index, oriented(index, edge)))
        .collect();
    let mut layers = vec![0_usize; widths.len()];
    // Assign layers by longest path from the start. With back edges reversed the graph is acyclic, so this converges.
    for _ in 0..widths.len() {
        for (_, (from, to)) in &forward {
            layers[*to] = layers[*to].max(layers[*from] + 1);
        }
    }
    // Reserve a layer for labels next to the source of each labelled edge. If A leads to B in the next layer and B back
    // to A, the two edges would overlap, so such a back edge gets that extra layer even without a label. Each key is
    // the layer of nodes above the extra layer, and each value is the height of its tallest label.
    let mut label_heights = BTreeMap::<usize, i32>::new();
    for (index, (from, to)) in &forward {
        let (label, is_back) = (edges[*index].label, back_edges.contains(index));
        if label.is_some() || is_back && layers[*from] + 1 == layers[*to] {
            let height = label_heights.entry(if is_back { layers[*to] - 1 } else { layers[*from] }).or_default();
            *height = label.unwrap_or_default().1.max(*height);
        }
    }
    let bands = bands(layers.iter().copied().max().unwrap_or_default(), &label_heights);
    // Renumber the layers: each node moves down by the number of label layers above it.
    layers.iter_mut().for_each(|layer| *layer += label_heights.range(..*layer).count());
    // Give each node a slot with the same index, and each edge a slot in every layer that it crosses. A route lists the
    // slots of an edge from top to bottom, and `labels` has the slot that holds its label.
    let slot = |layer, width| Slot { layer, width, x: 0, up: Vec::new(), down: Vec::new() };
    let mut slots: Vec<Slot> = widths.iter().zip(&layers).map(|(width, layer)| slot(*layer, *width)).collect();
    let (mut routes, mut labels) = (vec![Vec::new(); edges.len()], vec![None; edges.len()]);
    for (index, (from, to)) in &forward {
        let mut route = vec![*from];
        let label_layer = if back_edges.contains(index) { layers[*to] - 1 } else { layers[*from] + 1 };
        for layer in layers[*from] + 1..layers[*to] {
            let label = edges[*index].label.filter(|_| layer == label_layer);
            labels[*index] = labels[*index].or(label.map(|_| slots.len()));
            slots.push(slot(layer, label.map_or(8, |(width, _)| width)));
            route.push(slots.len() - 1);
        }
        route.push(*to);
        for pair in route.windows(2) {
            let weight = if edges[*index].is_secondary { 1 } else { MAIN_EDGE_WEIGHT };
            slots[pair[0]].down.push((pair[1], weight));
            slots[pair[1]].up.push((pair[0], weight));
        }
        routes[*index] = route;
    }
    // Position the slots horizontally, and convert them to coordinates that start at the left margin.
    position_layers(&mut slots);
    let left = slots.iter().map(|slot| slot.x - slot.width / 2).min().unwrap_or_default() - MARGIN;
    let right = slots.iter().map(|slot| slot.x + slot.width / 2).max().unwrap_or_default() + MARGIN;
    let top = |slot: &Slot| bands[slot.layer].0;
    let nodes = slots.iter().map(|slot| NodeBox { x: slot.x - left, y: top(slot), width: slot.width });
    let nodes: Vec<NodeBox> = nodes.collect();
    let heights = Vec::from_iter(slots.iter().map(|slot| bands[slot.layer].1));
    let centre = |slot: usize| (nodes[slot].x, nodes[slot].y + heights[slot] / 2);
    let labels = labels.into_iter().map(|slot| slot.map(centre)).collect();
    let paths = routes
        .iter()
        .enumerate()
        .map(|(index, route)| path_points(route, &nodes, &heights, back_edges.contains(&index)))
        .collect();
    let height = nodes.iter().map(|node| node.y).max().unwrap_or_default() + HEIGHT + MARGIN;
    Layout { width: right - left, height, nodes: nodes[..widths.len()].to_vec(), paths, labels }
}

/// Returns the top and the height of each layer. `label_heights` has the layers of nodes that labels follow.
fn bands(last: usize, label_heights: &BTreeMap<usize, i32>) -> Vec<(i32, i32)> {
    let (mut bands, mut top) = (Vec::new(), MARGIN);
    for layer in 0..=last {
        let labels = label_heights.get(&layer);
        bands.push((top, HEIGHT));
        bands.extend(labels.map(|height| (top + HEIGHT + LABEL_GAP, *height)));
        top += HEIGHT + labels.map_or(VERTICAL_GAP, |height| height + 2 * LABEL_GAP);
    }
    bands
}

/// Returns the indices of the edges that close a cycle, found by depth-first search.
fn find_back_edges(node_count: usize, edges: &[Edge]) -> BTreeSet<usize> {
    let (mut closing, mut seen, mut on_stack) = (BTreeSet::new(), vec![false; node_count], vec![false; node_count]);
    for start in 0..node_count {
        // The stack of the search: each node, with the index at which to resume the scan of `edges`.
        let mut route = vec![(start, 0)];
        while let Some((at, next)) = route.pop() {
            if next == 0 {
                if seen[at] {
                    continue;
                }
                (seen[at], on_stack[at]) = (true, true);
            }
            let leaving = edges.iter().enumerate().skip(next).find(|(_, edge)| edge.from == at && edge.to < node_count);
            let Some((index, edge)) = leaving else {
                on_stack[at] = false;
                continue;
            };
            route.push((at, index + 1));
            if on_stack[edge.to] {
                closing.insert(index);
            } else if !seen[edge.to] {
                route.push((edge.to, 0));
            }
        }
    }
    closing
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
            // The last four sweeps keep the order, so that the positions can settle.
            if round < ROUNDS - 4 {
                let mut order = target.clone();
                order.sort_by_key(|(x, _)| *x);
                *layer = order.into_iter().map(|(_, index)| index).collect();
            }
            let at = |index: usize| target.iter().find(|(_, other)| *other == index).map_or(0, |(x, _)| *x);
            spread(slots, layer, at);
        }
    }
}

/// Returns the weighted mean `x` of a slot's neighbours above or below, or its own `x` if it has none.
fn barycentre(slots: &[Slot], index: usize, above: bool) -> i32 {
    let slot = &slots[index];
    let neighbours = if above { &slot.up } else { &slot.down };
    let (sum, weight) = neighbours
        .iter()
        .fold((0, 0), |(sum, all), (other, weight)| (sum + i64::from(slots[*other].x) * weight, all + weight));
    if weight == 0 { slot.x } else { i32::try_from(sum / weight).unwrap_or(slot.x) }
}

/// Moves the slots of a layer as close to their targets as their order allows. It packs the slots once from the left
/// and once from the right, and averages the positions. Neither packing has overlaps, so the average has none.
fn spread(slots: &mut [Slot], layer: &[usize], target: impl Fn(usize) -> i32) {
    let min_distance =
        |slots: &[Slot], one: usize, other: usize| (slots[one].width + slots[other].width) / 2 + HORIZONTAL_GAP;
    let mut from_left: Vec<i32> = layer.iter().map(|index| target(*index)).collect();
    let mut from_right = from_left.clone();
    for at in 1..layer.len() {
        from_left[at] = from_left[at].max(from_left[at - 1] + min_distance(slots, layer[at - 1], layer[at]));
        let mirrored = layer.len() - 1 - at;
        from_right[mirrored] = from_right[mirrored]
            .min(from_right[mirrored + 1] - min_distance(slots, layer[mirrored], layer[mirrored + 1]));
    }
    // Then shift the whole layer, so that main edges stay straight and secondary ones bend.
    let (mut offset, mut total_weight) = (0_i64, 1_i64);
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
        if is_back_edge && (at == 0 || at + 1 == route.len()) {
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
