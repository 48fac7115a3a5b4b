use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", state = OrderState)]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    publish(cx, 1).await?;
    Ok(())
}

pub fn is_open(state: OrderState) -> bool {
    use OrderState::*;
    match state {
        Starting(_) | Reserve(_) | OtherVersion | Unwinding | InReview => true,
        Completed(_) | Refused(_) | Cancelled(_) | Abandoned { .. } => false,
    }
}

fn main() {}
