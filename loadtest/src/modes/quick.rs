//! `hubbub-bench quick`: runs a short built-in scenario, by default against the `cargo xtask up` node.

use anyhow::{Context, Result};

use super::{node, output};
use crate::scenario::built_in;

#[derive(Clone, Debug, clap::Parser)]
pub struct Options {
    #[command(flatten)]
    node: node::Options,
    #[command(flatten)]
    output: output::Options,
}

pub async fn quick(options: &Options) -> Result<u8> {
    let scenario = built_in("quick").context("the built-in scenario is invalid")?;
    let output = output::Options { is_brief: true, ..options.output.clone() };
    super::run::execute(&scenario, "quick", &options.node, &output, |_| {}, |_| {}).await
}
