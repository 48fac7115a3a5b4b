//! Trace headers are parsed as the W3C specification says.

use saga_core::trace::TraceContext;

const IDS: &str = "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a-7b7b7b7b7b7b7b7b";

fn parent(header: &str) -> Option<String> {
    TraceContext::new(header, "").map(|context| context.traceparent().to_owned())
}

fn state(header: &str) -> String {
    TraceContext::new(&format!("00-{IDS}-01"), header).unwrap().tracestate().to_owned()
}

#[test]
fn a_higher_version_becomes_version_00_with_only_the_sampled_flag() {
    for (header, flags) in [
        (format!(" \t00-{IDS}-03\t "), "03"),
        (format!("01-{IDS}-01"), "01"),
        (format!("cc-{IDS}-09-what-the-future-brings"), "01"),
        (format!("fe-{IDS}-fe-"), "00"),
    ] {
        assert_eq!(parent(&header), Some(format!("00-{IDS}-{flags}")), "{header}");
    }
    for (version, flags) in [("ff", "01"), ("CC", "01"), ("1", "01"), ("cc", "01.x"), ("cc", "1"), ("00", "01-")] {
        assert_eq!(parent(&format!("{version}-{IDS}-{flags}")), None, "{version} {flags}");
    }
}

#[test]
fn invalid_and_repeated_tracestate_entries_are_dropped() {
    let (long_key, long_value) = (format!("{}=1,a=1", "k".repeat(257)), format!("k={},a=1", "v".repeat(257)));
    for (header, kept) in [
        ("a=1 ,\tb= 2\t,, ,1t@sys-_*/=x y", "a=1,b= 2,1t@sys-_*/=x y"),
        ("FOO=1,==,", ""),
        ("a=,b=1=2,c=\u{e9},d =1,@e=1,f=1\t2,g,h=1", "h=1"),
        ("a=1,b=2,a=3", "a=1,b=2"),
        (&long_key, "a=1"),
        (&long_value, "a=1"),
    ] {
        assert_eq!(state(header), kept, "{header}");
    }
}

#[test]
fn a_long_tracestate_drops_large_entries_first_then_trailing_ones() {
    let entries = |lengths: &[usize]| -> Vec<String> {
        lengths.iter().enumerate().map(|(key, length)| format!("k{key:02}={}", "v".repeat(length - 4))).collect()
    };
    for (lengths, kept) in [
        (&[255, 256][..], vec![0, 1]),
        (&[200, 100, 200, 100], vec![0, 1, 3]),
        (&[129, 128, 128, 128, 128, 5], vec![1, 2, 3]),
        (&[5; 33], (0..32).collect()),
    ] {
        let entries = entries(lengths);
        let kept: Vec<&str> = kept.into_iter().map(|index: usize| entries[index].as_str()).collect();
        assert_eq!(state(&entries.join(",")), kept.join(","), "{lengths:?}");
    }
}
