//! Metrics of the file storage.

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

/// Starts the counters at zero, so that their first increase is seen.
pub fn register() {
    let _ = (["in", "out"].map(bytes), ["missing", "damaged", "full", "unavailable"].map(errors), write_seconds());
}

pub fn bytes(direction: &'static str) -> Counter {
    counter!(description: "File content stored (`in`) and downloaded (`out`).", "hubbub_files_bytes_total", "direction" => direction)
}

pub fn errors(kind: &'static str) -> Counter {
    counter!(
        description: "Failed operations on the file storage. After `missing` or `damaged`, run `hubbub store check-files`.",
        "hubbub_files_errors_total", "kind" => kind
    )
}

pub(crate) fn write_seconds() -> Histogram {
    histogram!(description: "Time to store one part of a file, of up to 4 MiB.", "hubbub_files_write_seconds")
}

pub fn disk_free_bytes() -> Gauge {
    gauge!(description: "Free space on the disk of the file directory.", "hubbub_files_disk_free_bytes")
}
