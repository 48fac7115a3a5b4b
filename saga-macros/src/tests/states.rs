//! The variants of a state type, and the transitions that its documentation shows.

use crate::model::snake_case;

/// Returns the rows of the table in the saga's documentation, without their links.
fn transitions(body: &str) -> Vec<String> {
    let saga = "#[saga(version = 1, owner = \"o\", state = S)] async fn s(cx: &mut Saga) -> Result<(), E>";
    let expanded = super::expand(&format!("{saga} {{ {body} }}")).to_string();
    let (_, section) = expanded.split_once("# States").unwrap();
    let rows = section.split("\\n").map(str::trim).filter(|line| line.starts_with("| [`"));
    let without_links = |row: &str| {
        let cell = |cell: &str| Vec::from_iter(cell.split('`').skip(1).step_by(2)).join(", ");
        Vec::from_iter(row.split('|').skip(1).take(3).map(cell)).join(" | ")
    };
    rows.map(without_links).take_while(|row| !row.starts_with("Unwinding")).collect()
}

#[test]
fn the_documentation_has_the_transitions_of_each_call() {
    let body = "
        let seat = travel::reserve_seat(cx).await?;
        while now(cx).await < END {
            if charge(cx).await.is_ok() {
                child(cx, send_ticket(seat)).await?;
                return Ok(());
            }
            signal::<cards::New<Card>>(cx).forever().await;
        }
        sleep_until(cx, END).await;
        start_detached(cx, apologise()).await;
        continue_as_new(cx, s()).await";
    let expected = [
        "Starting | ReserveSeat | ",
        "ReserveSeat | Charge, Sleep | Unwinding",
        "Charge | SendTicket | WaitForNewCard",
        "SendTicket | Completed | Unwinding",
        "WaitForNewCard | Charge, Sleep | ",
        "Sleep | Starting | ",
    ];
    assert_eq!(transitions(body), expected);
}

#[test]
fn every_step_has_a_valid_variant() {
    let rows = transitions("r#try(cx).await?; _3ds(cx).await?; self_(cx).await?; Ok(())");
    let names = Vec::from_iter(rows.iter().map(|row| row.split(' ').next().unwrap()));
    assert_eq!(names, ["Starting", "Try", "Step3ds", "StepSelf"]);
}

#[test]
fn a_module_is_named_in_snake_case() {
    assert_eq!(["TripState", "HTTPState", "Stage2"].map(snake_case), ["trip_state", "http_state", "stage2"]);
}
