//! The libFuzzer entry point of `decide`. An ordinary build replays the files named on the command line.
#![cfg_attr(fuzzing, no_main)]

#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|data: &[u8]| saga_fuzz::decide(data));

#[cfg(not(fuzzing))]
fn main() -> std::process::ExitCode {
    saga_fuzz::replay(saga_fuzz::decide)
}
