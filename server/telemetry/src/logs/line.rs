//! Wraps tracing's line format and appends the fields of the current request or connection.

use std::fmt;

use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::context;

pub struct Line<F> {
    format: F,
    is_json: bool,
}

impl<F> Line<F> {
    pub fn json(format: F) -> Self {
        Self { format, is_json: true }
    }
    pub fn text(format: F) -> Self {
        Self { format, is_json: false }
    }
}

impl<S, N, F> FormatEvent<S, N> for Line<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let fields = context::fields();
        if fields.is_empty() {
            return self.format.format_event(context, writer, event);
        }
        let mut line = String::new();
        self.format.format_event(context, Writer::new(&mut line), event)?;
        let end = if self.is_json { "}\n" } else { "\n" };
        writer.write_str(line.strip_suffix(end).unwrap_or(&line))?;
        for (name, value) in fields {
            match self.is_json {
                true => write!(writer, ",\"{name}\":{}", serde_json::Value::from(value))?,
                false => write!(writer, " {name}={value}")?,
            }
        }
        writer.write_str(end)
    }
}
