//! Converts an error report to a Sentry event, with its message, cause and stack trace.

use std::path::Path;

use backtrace::{Backtrace, BacktraceSymbol};
use sentry_types::protocol::v7::{Event, Exception, Frame, Level, Mechanism, Stacktrace};

use super::{MESSAGE, Report};

/// Sentry's release format, `package@version`.
const RELEASE: &str = concat!("hubbub@", env!("CARGO_PKG_VERSION"));
/// Frames of the logging and panic machinery, which lie between an error's origin and the captured stack.
const INTERNAL_FRAMES: [&str; 5] = ["backtrace", "tracing", "hubbub_telemetry::logs", "panic", "rust_begin_unwind"];

pub(crate) fn from_report(mut report: Report, node: Option<u64>) -> Event<'static> {
    report.stack.resolve();
    let is_panic = report.is_panic();
    let Report { at, metadata, fields, context, stack } = report;
    let field = |name: &str| fields.iter().find(|(known, _)| *known == name).map(|(_, text)| text.clone());
    let message = field(MESSAGE).unwrap_or_else(|| metadata.name().to_owned());
    let location = if is_panic { field("place") } else { metadata.file().map(ToOwned::to_owned) };
    let exception = Exception {
        ty: if is_panic { "panic".to_owned() } else { message },
        value: ["what", "error", "fatal", "reason"].into_iter().find_map(field),
        module: Some(metadata.target().to_owned()),
        stacktrace: stacktrace(&stack, location.as_deref()),
        mechanism: Some(Mechanism {
            ty: if is_panic { "panic" } else { "log" }.to_owned(),
            handled: Some(!is_panic),
            ..Mechanism::default()
        }),
        ..Exception::default()
    };
    let route = context.iter().find(|(name, _)| *name == "route").map(|(_, route)| route.clone());
    let tags =
        context.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(node.map(|node| ("node".to_owned(), node.to_string())));
    Event {
        timestamp: at,
        level: if is_panic { Level::Fatal } else { Level::Error },
        platform: "native".into(),
        release: Some(RELEASE.into()),
        logger: Some(metadata.target().to_owned()),
        transaction: route,
        tags: tags.collect(),
        extra: fields.into_iter().filter(|(name, _)| *name != MESSAGE).map(|(name, text)| (name.to_owned(), text.into())).collect(),
        exception: vec![exception].into(),
        ..Event::default()
    }
}

/// Returns the stack from the error's origin outwards. `location` is the origin as the compiler names it; a binary may lack file names.
fn stacktrace(stack: &Backtrace, location: Option<&str>) -> Option<Stacktrace> {
    let file = location.map(|location| Path::new(location.split(':').next().unwrap_or_default()));
    let symbols: Vec<_> = stack.frames().iter().flat_map(|frame| frame.symbols()).collect();
    if !symbols.iter().any(|symbol| is_in_app(symbol)) {
        return Stacktrace::from_frames_reversed(Vec::from_iter(location.map(frame_at)));
    }
    let is_origin = |symbol: &&BacktraceSymbol| symbol.filename().zip(file).is_some_and(|(path, file)| path.ends_with(file));
    let is_internal =
        |symbol: &&BacktraceSymbol| symbol.name().is_none_or(|name| INTERNAL_FRAMES.iter().any(|own| name.to_string().contains(own)));
    let first = symbols.iter().position(is_origin).or(symbols.iter().position(|symbol| !is_internal(symbol))).unwrap_or_default();
    Stacktrace::from_frames_reversed(symbols[first..].iter().map(|symbol| frame(symbol)).collect())
}

fn frame(symbol: &BacktraceSymbol) -> Frame {
    let file = symbol.filename().and_then(|file| file.file_name()).map(|file| file.to_string_lossy().into_owned());
    let line = symbol.lineno().map(u64::from);
    Frame { function: function(symbol), filename: file, lineno: line, in_app: Some(is_in_app(symbol)), ..Frame::default() }
}

/// Returns the function's name without the compiler's hash.
fn function(symbol: &BacktraceSymbol) -> Option<String> {
    symbol.name().map(|name| format!("{name:#}"))
}

fn is_in_app(symbol: &BacktraceSymbol) -> bool {
    function(symbol).is_some_and(|name| name.trim_start_matches('<').starts_with("hubbub"))
}

/// Returns the only frame that a stripped binary knows. `location` is `file` or `file:line:column`.
fn frame_at(location: &str) -> Frame {
    let mut parts = location.split(':');
    let file = parts.next().and_then(|file| Path::new(file).file_name()).map(|file| file.to_string_lossy().into_owned());
    Frame { filename: file, lineno: parts.next().and_then(|line| line.parse().ok()), in_app: Some(true), ..Frame::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stack_without_symbols_still_names_the_source_location() {
        let frames = stacktrace(&Backtrace::new_unresolved(), Some("src/app/serve.rs:42:7")).unwrap().frames;
        let locations: Vec<_> = frames.iter().map(|frame| (frame.filename.as_deref(), frame.lineno)).collect();
        assert_eq!(locations, [(Some("serve.rs"), Some(42))]);
    }
}
