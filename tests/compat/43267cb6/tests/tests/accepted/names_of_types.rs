//! The name of a user's type or alias does not decide whether a body compiles.

use saga_tests::prelude::*;

type Booked = Result<u64, Refusal>;

struct Command(u64);

impl Command {
    fn new() -> Command {
        Command(1)
    }
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Booked {
    Ok(*reserve(cx, Command::new().0).await?)
}
