//! A stacked bar chart.

use maud::{Html, html};

const TOP_MARGIN: u64 = 20;

/// One bar.
pub(crate) struct Column {
    /// The CSS class, the value and the tooltip of each part, from the bottom.
    pub(crate) parts: Vec<(&'static str, u64, String)>,
    /// The text below the bar.
    pub(crate) tick: Option<String>,
}

/// Draws the chart, with the tallest bar `max_height` pixels high. Widths are percentages, so that it fits any window
/// without scaling its text.
pub(crate) fn stacked_bars(columns: &[Column], max_height: u64, description: &str) -> Html {
    let sum = |column: &Column| column.parts.iter().map(|(_, count, _)| count).sum::<u64>();
    let max = columns.iter().map(sum).max().unwrap_or_default().max(1);
    let base = TOP_MARGIN + max_height;
    // Positions are in tenths of a column: a bar takes eight, with one free on each side.
    let percent = |tenths: usize| format!("{:.2}%", tenths as f64 * 10.0 / columns.len() as f64);
    // The minimum height keeps one failure visible next to a thousand.
    let height = |count: u64| (count * max_height / max).max(2);
    html! {
        svg.chart width="100%" height=(base + 24) role="img" aria-label=(description) {
            line x1="0" x2="100%" y1=(TOP_MARGIN) y2=(TOP_MARGIN) {}
            text x="0" y=(TOP_MARGIN - 5) { (max) }
            line x1="0" x2="100%" y1=(base) y2=(base) {}
            @for (position, column) in columns.iter().enumerate() {
                @let parts = || column.parts.iter().filter(|(_, count, _)| *count > 0);
                @for (index, (class, count, tooltip)) in parts().enumerate() {
                    @let top: u64 = parts().take(index + 1).map(|(_, count, _)| height(*count)).sum();
                    rect class=(class) x=(percent(position * 10 + 1)) width=(percent(8)) y=(base.saturating_sub(top)) height=(height(*count)) {
                        title { (tooltip) }
                    }
                }
                @if let Some(tick) = &column.tick { text x=(percent(position * 10 + 1)) y=(base + 17) { (tick) } }
            }
        }
    }
}
