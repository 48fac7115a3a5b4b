//! Recognizes the cron expressions of other schedulers, and suggests what to write instead.
//!
//! `saga-model` and `saga-macros` each have this file, because a macro crate cannot export functions. A test keeps the
//! two copies identical.

const WEEKDAYS: [&str; 7] = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

/// Returns a hint if an expression that the parser rejects seems to be in another dialect.
pub(super) fn foreign_syntax(text: &str) -> Option<&'static str> {
    let text = text.trim().to_uppercase();
    let fields: Vec<&str> = text.split_whitespace().collect();
    let mut entries = fields.iter().flat_map(|field| field.split(','));
    if text.starts_with("TZ=") || text.starts_with("CRON_TZ=") {
        Some("the time zone is a separate argument: remove it from the expression")
    } else if text.starts_with("CRON(") || matches!(fields[..], [_, _, "?", _, _, _] | [_, _, _, _, "?", _]) {
        Some(
            "AWS ends an expression with the year, and counts weekdays from Sunday as 1: write only the first five \
             fields, with weekdays as names, such as `0 18 * * MON-FRI`",
        )
    } else if fields.len() == 7 {
        Some(
            "Quartz ends an expression with the year, and counts weekdays from Sunday as 1: write only the first six \
             fields, with weekdays as names, and limit the years with `not_before` and `not_after`",
        )
    } else if entries.any(|entry| entry == "H" || entry.starts_with("H/") || entry.starts_with("H(")) {
        Some("Jenkins replaces `H` with a hash of the job's name: write a number for `H`, and `*/15` for `H/15`")
    } else {
        None
    }
}

/// Returns the reason and a remedy if another scheduler would run an accepted expression on different days.
pub(super) fn ambiguity(text: &str) -> Option<(&'static str, String)> {
    let text = text.to_uppercase();
    let fields: Vec<&str> = text.split_whitespace().collect();
    let [time @ .., day, month, weekday] = &fields[..] else { return None };
    // No other dialect has `+`.
    if weekday.starts_with('+') {
        return None;
    }
    let has_seconds = time.len() == 3;
    let with = |day: &str, weekday: &str| format!("`{} {day} {month} {weekday}`", time.join(" "));
    let has_a_step = day.starts_with(['*', '?']) || weekday.starts_with(['*', '?']);
    if is_restricted(day) && is_restricted(weekday) && has_a_step {
        let both = with(day, &format!("+{weekday}"));
        let either = with(&day.replace(['*', '?'], "1-31"), &weekday.replace(['*', '?'], "0-7"));
        return Some((
            "Debian's cron runs this expression on days that match both the day and the weekday, but here either \
             would be enough",
            format!("write {both} for both, or {either} for either"),
        ));
    }
    // Quartz and AWS require the `?`, and have no weekday 0. `1-7` is every day in all dialects.
    if *day == "?"
        && *weekday != "1-7"
        && let Some(quartz) = with_names(weekday, 1).filter(|quartz| quartz != weekday)
    {
        return Some((
            "Quartz and AWS count weekdays from Sunday as 1, but here Monday is 1",
            format!("write {} for their meaning, or {}", with(day, &quartz), with(day, &with_names(weekday, 0)?)),
        ));
    }
    if has_seconds && weekday.split(',').any(|entry| entry.strip_prefix("*/").is_some_and(|step| step != "1")) {
        return Some((
            "Spring counts a step of weekdays from Monday, but here it would start on Sunday",
            format!(
                "write {} or {}",
                with(day, &weekday.replace("*/", "MON-SUN/")),
                with(day, &weekday.replace("*/", "SUN-SAT/"))
            ),
        ));
    }
    None
}

/// Mirrors the parser: a field is a wildcard only if its first entry is one, without a step.
fn is_restricted(field: &str) -> bool {
    !matches!(field.split(',').next(), Some("*" | "?"))
}

/// Replaces weekday numbers with names, given the number of Sunday. Returns `None` if a number is below that.
fn with_names(field: &str, sunday: usize) -> Option<String> {
    let name = |weekday: &str| match weekday.parse::<usize>() {
        Ok(number) => Some(WEEKDAYS[number.checked_sub(sunday)? % 7].to_owned()),
        Err(_) => Some(weekday.to_owned()),
    };
    let entry = |entry: &str| {
        // The numbers after `/` and `#` are not weekdays.
        let (range, suffix) = entry.split_at(entry.find(['/', '#', 'L']).unwrap_or(entry.len()));
        Some(range.split('-').map(name).collect::<Option<Vec<_>>>()?.join("-") + suffix)
    };
    Some(field.split(',').map(entry).collect::<Option<Vec<_>>>()?.join(","))
}
