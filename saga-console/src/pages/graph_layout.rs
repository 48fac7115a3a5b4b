//! Where the states and transitions of a machine lie in a picture: in layers, from the top down. Pure numbers: knows no saga and no colour.

use std::collections::BTreeSet;

/// A box: the middle of its upper edge, and its width.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Spot {
    pub(crate) x: i32,
    pub(crate) y: i32,
    pub(crate) width: i32,
}

/// A picture. Lines lead through their points, from where they begin to where their arrow is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Layout {
    pub(crate) width: i32,
    pub(crate) height: i32,
    pub(crate) spots: Vec<Spot>,
    pub(crate) lines: Vec<Vec<(i32, i32)>>,
}

/// The height of a box.
pub(crate) const HEIGHT: i32 = 40;
const GAP_DOWN: i32 = 44;
const GAP_ACROSS: i32 = 22;
const MARGIN: i32 = 12;

/// A line of a picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Edge {
    pub(crate) from: usize,
    pub(crate) to: usize,
    /// The width of its words.
    pub(crate) words: i32,
    /// Whether it leads aside: the others are kept as straight as possible.
    pub(crate) aside: bool,
}

/// How much more a line that leads on pulls than one that leads aside.
const PULL: i64 = 100;

/// How often boxes are moved towards those that they are joined to. Beyond this nothing moves in machines that people write.
const ROUNDS: usize = 12;

/// One place in a layer: a box, or where a line passes that leads further.
struct Place {
    layer: usize,
    width: i32,
    x: i32,
    /// Those that it is joined to above, and how much each of them pulls.
    up: Vec<(usize, i64)>,
    /// The same below.
    down: Vec<(usize, i64)>,
}

/// Lays boxes of these widths out, joined by these lines. The first box is the beginning. Lines that name no box, or lead from one to itself,
/// are left out: they have no points.
pub(crate) fn lay_out(widths: &[i32], edges: &[Edge]) -> Layout {
    let is_there = |edge: &Edge| edge.from < widths.len() && edge.to < widths.len() && edge.from != edge.to;
    let backwards = backwards(widths.len(), edges);
    let turned = |index: usize, edge: &Edge| {
        if backwards.contains(&index) { (edge.to, edge.from) } else { (edge.from, edge.to) }
    };
    let forward: Vec<(usize, (usize, usize))> = edges
        .iter()
        .enumerate()
        .filter(|(_, edge)| is_there(edge))
        .map(|(index, edge)| (index, turned(index, edge)))
        .collect();
    let mut layers = vec![0_usize; widths.len()];
    // The longest way from the beginning; there is no circle any more, so that it ends.
    for _ in 0..widths.len() {
        for (_, (from, to)) in &forward {
            layers[*to] = layers[*to].max(layers[*from] + 1);
        }
    }
    let place = |layer, width| Place { layer, width, x: 0, up: Vec::new(), down: Vec::new() };
    let mut places: Vec<Place> = widths.iter().zip(&layers).map(|(width, layer)| place(*layer, *width)).collect();
    let mut ways = vec![Vec::new(); edges.len()];
    for (index, (from, to)) in &forward {
        let mut way = vec![*from];
        for layer in layers[*from] + 1..layers[*to] {
            // The words of a line stand where it leaves the layer of its box.
            let width = if way.len() == 1 { edges[*index].words.max(8) } else { 8 };
            places.push(place(layer, width));
            way.push(places.len() - 1);
        }
        way.push(*to);
        for pair in way.windows(2) {
            let pull = if edges[*index].aside { 1 } else { PULL };
            places[pair[0]].down.push((pair[1], pull));
            places[pair[1]].up.push((pair[0], pull));
        }
        ways[*index] = way;
    }
    arrange(&mut places);
    let left = places.iter().map(|place| place.x - place.width / 2).min().unwrap_or_default() - MARGIN;
    let right = places.iter().map(|place| place.x + place.width / 2).max().unwrap_or_default() + MARGIN;
    let top = |place: &Place| MARGIN + i32::try_from(place.layer).unwrap_or_default() * (HEIGHT + GAP_DOWN);
    let spots = places.iter().map(|place| Spot { x: place.x - left, y: top(place), width: place.width });
    let spots: Vec<Spot> = spots.collect();
    let lines = ways.iter().enumerate().map(|(index, way)| line(way, &spots, backwards.contains(&index))).collect();
    let height = spots.iter().map(|spot| spot.y).max().unwrap_or_default() + HEIGHT + MARGIN;
    Layout { width: right - left, height, spots: spots[..widths.len()].to_vec(), lines }
}

/// The lines that close a circle: those that lead to a box on the way to which they were met.
fn backwards(boxes: usize, edges: &[Edge]) -> BTreeSet<usize> {
    let (mut closing, mut seen, mut on_way) = (BTreeSet::new(), vec![false; boxes], vec![false; boxes]);
    for start in 0..boxes {
        let mut way = vec![(start, 0)];
        while let Some((at, next)) = way.pop() {
            if next == 0 {
                if seen[at] {
                    continue;
                }
                (seen[at], on_way[at]) = (true, true);
            }
            let leaving = edges.iter().enumerate().skip(next).find(|(_, edge)| edge.from == at && edge.to < boxes);
            let Some((index, edge)) = leaving else {
                on_way[at] = false;
                continue;
            };
            way.push((at, index + 1));
            if on_way[edge.to] {
                closing.insert(index);
            } else if !seen[edge.to] {
                way.push((edge.to, 0));
            }
        }
    }
    closing
}

/// Orders each layer so that few lines cross, and moves its places to where their neighbours are.
fn arrange(places: &mut [Place]) {
    let last = places.iter().map(|place| place.layer).max().unwrap_or_default();
    let mut layers: Vec<Vec<usize>> = vec![Vec::new(); last + 1];
    for (index, place) in places.iter().enumerate() {
        layers[place.layer].push(index);
    }
    for layer in &layers {
        spread(places, layer, |_| 0);
    }
    for round in 0..ROUNDS {
        let is_down = round % 2 == 0;
        for step in 0..layers.len() {
            let layer = &mut layers[if is_down { step } else { last - step }];
            let wanted: Vec<(i32, usize)> =
                layer.iter().map(|index| (middle(places, *index, is_down), *index)).collect();
            if round < ROUNDS - 4 {
                let mut order = wanted.clone();
                order.sort_by_key(|(x, _)| *x);
                *layer = order.into_iter().map(|(_, index)| index).collect();
            }
            let at = |index: usize| wanted.iter().find(|(_, of)| *of == index).map_or(0, |(x, _)| *x);
            spread(places, layer, at);
        }
    }
}

/// The middle of those that a place is joined to, above or below it; its own where there are none.
fn middle(places: &[Place], index: usize, above: bool) -> i32 {
    let place = &places[index];
    let joined = if above { &place.up } else { &place.down };
    let (sum, pull) =
        joined.iter().fold((0, 0), |(sum, all), (other, pull)| (sum + i64::from(places[*other].x) * pull, all + pull));
    if pull == 0 { place.x } else { i32::try_from(sum / pull).unwrap_or(place.x) }
}

/// Puts the places of a layer, in their order, as near as possible to where they want to be. The middle of two orders without overlap
/// has none either.
fn spread(places: &mut [Place], layer: &[usize], wanted: impl Fn(usize) -> i32) {
    let apart = |places: &[Place], one: usize, other: usize| (places[one].width + places[other].width) / 2 + GAP_ACROSS;
    let mut from_left: Vec<i32> = layer.iter().map(|index| wanted(*index)).collect();
    let mut from_right = from_left.clone();
    for at in 1..layer.len() {
        from_left[at] = from_left[at].max(from_left[at - 1] + apart(places, layer[at - 1], layer[at]));
        let mirrored = layer.len() - 1 - at;
        from_right[mirrored] =
            from_right[mirrored].min(from_right[mirrored + 1] - apart(places, layer[mirrored], layer[mirrored + 1]));
    }
    // Then all of them together, so that the ways that lead on stay straight and the others give way.
    let (mut off, mut weight) = (0_i64, 1_i64);
    for (at, index) in layer.iter().enumerate() {
        places[*index].x = (from_left[at] + from_right[at]) / 2;
        let pull: i64 = places[*index].up.iter().chain(&places[*index].down).map(|(_, pull)| pull).sum();
        off += pull * i64::from(wanted(*index) - places[*index].x);
        weight += pull;
    }
    for index in layer {
        places[*index].x += i32::try_from(off / weight).unwrap_or_default();
    }
}

fn line(way: &[usize], spots: &[Spot], is_backwards: bool) -> Vec<(i32, i32)> {
    let mut points = Vec::new();
    for (at, index) in way.iter().enumerate() {
        let spot = spots[*index];
        if at > 0 {
            points.push((spot.x, spot.y));
        }
        if at + 1 < way.len() {
            points.push((spot.x, spot.y + HEIGHT));
        }
    }
    if is_backwards {
        points.reverse();
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_boxes_overlap_and_every_line_ends_at_its_boxes() {
        let edge = |(from, to, words)| Edge { from, to, words, aside: words > 0 };
        let edges =
            [(0, 1, 0), (1, 2, 40), (1, 3, 0), (3, 4, 0), (4, 1, 0), (4, 5, 0), (1, 5, 90), (9, 1, 0), (2, 2, 0)];
        let edges = edges.map(edge);
        let widths = [100, 80, 200, 120, 60, 90];
        let Layout { width, height, spots, lines } = lay_out(&widths, &edges);
        for (one, spot) in spots.iter().enumerate() {
            assert!(spot.x - spot.width / 2 >= 0 && spot.x + spot.width / 2 <= width && spot.y + HEIGHT <= height);
            for other in &spots[one + 1..] {
                let apart = (spot.width + other.width) / 2;
                assert!(spot.y != other.y || (spot.x - other.x).abs() >= apart, "{spot:?} {other:?}");
            }
        }
        for (Edge { from, to, .. }, line) in edges[..7].iter().zip(&lines) {
            let (first, last) = (line.first().unwrap(), line.last().unwrap());
            assert_eq!((first.0, last.0), (spots[*from].x, spots[*to].x));
        }
        assert!(spots[4].y > spots[3].y && spots[5].y > spots[4].y, "the way back does not turn the picture over");
        assert!(lines[7].is_empty() && lines[8].is_empty(), "a line to nowhere, and one to itself");
        assert_eq!(lay_out(&[], &[]).spots, []);
    }
}
