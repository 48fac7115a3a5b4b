//! An SVG bar chart of ratios, with their ranges.

use crate::harness::report::Spread;
use std::fmt::Write as _;

/// One bar of the chart.
#[derive(Debug)]
pub(crate) struct Bar {
    pub(crate) name: String,
    pub(crate) ratio: Spread,
}

const WIDTH: f64 = 720.0;
const LEFT: f64 = 190.0;
const ROW: f64 = 34.0;
const TOP: f64 = 46.0;

/// Renders the chart. A ratio of 1 equals the baseline.
pub(crate) fn svg(title: &str, bars: &[Bar]) -> String {
    let height = TOP + ROW * bars.len() as f64 + 30.0;
    let x_of = |ratio: f64| LEFT + (WIDTH - LEFT - 60.0) * ratio.clamp(0.0, 1.2) / 1.2;
    let mut svg = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="13" role="img" aria-label="{title}">
<style>text {{ fill: #444 }} .bar {{ fill: #3b5bdb }} .line {{ stroke: #888 }}
@media (prefers-color-scheme: dark) {{ text {{ fill: #ccc }} .bar {{ fill: #748ffc }} }}</style>
<text x="8" y="20" font-weight="bold">{title}</text>
"#
    );
    for tick in [0.0, 0.5, 1.0] {
        let (x, end) = (x_of(tick), height - 24.0);
        let _ = writeln!(
            svg,
            r#"<line class="line" x1="{x}" y1="{}" x2="{x}" y2="{end}" stroke-dasharray="2 3"/>"#,
            TOP - 8.0
        );
        let _ = writeln!(svg, r#"<text x="{x}" y="{}" text-anchor="middle">{tick}</text>"#, height - 8.0);
    }
    for (row, Bar { name, ratio }) in bars.iter().enumerate() {
        let (top, middle) = (TOP + ROW * row as f64, TOP + ROW * row as f64 + 9.0);
        let _ = writeln!(svg, r#"<text x="{}" y="{}" text-anchor="end">{name}</text>"#, LEFT - 10.0, middle + 5.0);
        let _ = writeln!(
            svg,
            r#"<rect class="bar" x="{LEFT}" y="{top}" width="{}" height="18" rx="2"/>"#,
            x_of(ratio.median) - LEFT
        );
        let _ = writeln!(
            svg,
            r#"<line class="line" x1="{}" y1="{middle}" x2="{}" y2="{middle}"/>"#,
            x_of(ratio.least),
            x_of(ratio.most)
        );
        let _ = writeln!(
            svg,
            r#"<text x="{}" y="{}">{:.2}</text>"#,
            x_of(ratio.most.max(ratio.median)) + 8.0,
            middle + 5.0,
            ratio.median
        );
    }
    svg.push_str("</svg>\n");
    svg
}
