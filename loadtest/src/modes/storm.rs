//! `hubbub-bench storm`: cuts all connections at once; every client reconnects immediately with its token and resumes.

use anyhow::Result;

use crate::report::headline;

pub use super::run::BuiltInOptions as Options;

pub async fn storm(options: &Options) -> Result<u8> {
    options.execute("storm", headline::storm).await
}
