//! `hubbub-bench soak`: runs a mixed workload for hours to detect growth in memory or latency.

use anyhow::Result;

use crate::report::headline;

pub use super::run::BuiltInOptions as Options;

pub async fn soak(options: &Options) -> Result<u8> {
    options.execute("soak", headline::soak).await
}
