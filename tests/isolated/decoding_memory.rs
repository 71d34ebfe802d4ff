//! Decoding allocates for its result, not for its input.

use schema::wire::Format;
use serde::{Deserialize, Serialize};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region};

#[derive(Debug, Serialize, Deserialize)]
struct Message<T> {
    content: T,
}

#[test]
fn a_large_input_is_skipped_or_refused_without_a_copy() {
    if crate::ran_in_subprocess() {
        return;
    }
    for format in [Format::Json, Format::MessagePack] {
        let input = format.encode(&Message { content: vec![[0u8]; 100_000] });
        let region = Region::new(&INSTRUMENTED_SYSTEM);
        format.decode::<Message<serde::de::IgnoredAny>>(&input).unwrap();
        format.decode::<Message<Vec<String>>>(&input[..20]).unwrap_err();
        format.decode::<Message<String>>(&input).unwrap_err();
        let allocated = region.change().bytes_allocated;
        assert!((1..input.len() / 10).contains(&allocated), "{format:?}: {allocated} bytes for {}", input.len());
    }
}
