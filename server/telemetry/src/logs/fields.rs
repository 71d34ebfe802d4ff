//! Extracts a log event's message and selected fields as text.

use std::fmt::Debug;

use tracing::Event;
use tracing::field::{Field, Visit};

/// The field that holds an event's message.
pub const MESSAGE: &str = "message";

/// Returns the event's fields that are listed in `names`, each truncated to `bytes_max`.
pub fn fields(event: &Event<'_>, names: &[&str], bytes_max: usize) -> Vec<(&'static str, String)> {
    let mut collector = FieldCollector { names, bytes_max, found: Vec::new() };
    event.record(&mut collector);
    collector.found
}

struct FieldCollector<'a> {
    names: &'a [&'a str],
    bytes_max: usize,
    found: Vec<(&'static str, String)>,
}

impl FieldCollector<'_> {
    fn collect(&mut self, field: &Field, text: impl FnOnce() -> String) {
        if self.names.contains(&field.name()) {
            let mut text = text();
            text.truncate(text.floor_char_boundary(self.bytes_max));
            self.found.push((field.name(), text));
        }
    }
}

impl Visit for FieldCollector<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.collect(field, || value.to_owned());
    }
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.collect(field, || format!("{value:?}"));
    }
}
