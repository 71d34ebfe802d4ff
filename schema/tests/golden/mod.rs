//! Golden files with the exact level 1 encoding of every event, body, record and block. Old clients and stored rows depend on them, so
//! files are only ever added. `cargo xtask gen --golden` writes the missing ones.
//!
//! A variant without a sample does not compile. A sample without a file fails, and so does a file that no longer decodes.

mod client;
mod event;
mod features;
mod files;
mod fold;
mod peer;
mod positions;
mod record;
mod rest;
mod sample;
mod server;
mod snapshot;

/// Lists the samples of an enum. It does not compile unless every variant has one.
macro_rules! samples {
    ($type:ident { $($variant:ident $name:literal => $value:expr,)* }) => {{
        #[allow(unreachable_patterns)]
        fn every_variant_is_here(value: &$type) {
            match value { $($type::$variant { .. } => {})* }
        }
        let samples: Vec<(&'static str, $type)> = vec![$(($name, $value),)*];
        samples.iter().for_each(|(_, sample)| every_variant_is_here(sample));
        samples
    }};
}
pub(crate) use samples;
