use typed_sagas::{cron, schedule::Cron};

pub const TIMES: Cron = cron!("0 9 31 FEB *", "UTC");

fn main() {}
