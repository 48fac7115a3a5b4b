use typed_sagas::{cron, schedule::Cron};

pub const TIMES: Cron = cron!("30 25 * * *", "UTC");

fn main() {}
