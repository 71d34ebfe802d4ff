//! `hubbub-bench jitter`: simulates unreliable mobile networks. Every connection is cut repeatedly while users keep posting.

use anyhow::Result;

use crate::report::headline;

pub use super::run::BuiltInOptions as Options;

pub async fn jitter(options: &Options) -> Result<u8> {
    options.execute("jitter", headline::jitter).await
}
