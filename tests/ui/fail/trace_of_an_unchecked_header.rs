use typed_sagas::trace::TraceContext;

pub fn of_header(traceparent: String) -> TraceContext {
    TraceContext { traceparent, tracestate: String::new() }
}

fn main() {}
