use typed_sagas::{cron, schedule::Cron};

pub const TIMES: Cron = cron!("30 2 * * *", "Europe/Munich", skipped = Skip, repeated = First);

fn main() {}
