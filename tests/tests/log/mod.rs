//! Captures everything that the process logs. A process has only one global subscriber, so each test that uses this
//! module is a separate executable.

pub(crate) struct Log(tempfile::NamedTempFile);

impl Log {
    pub(crate) fn record() -> Log {
        let file = tempfile::NamedTempFile::new().unwrap();
        let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_ansi(false);
        // Fields that are recorded after a span opens may appear only in its close event.
        let subscriber = subscriber.with_span_events(tracing_subscriber::fmt::format::FmtSpan::CLOSE);
        tracing::subscriber::set_global_default(subscriber.with_writer(file.reopen().unwrap()).finish()).unwrap();
        Log(file)
    }

    pub(crate) fn text(&self) -> String {
        std::fs::read_to_string(&self.0).unwrap()
    }
}
