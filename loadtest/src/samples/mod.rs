//! A sample request for every route, and scripts that create the data that those requests name. The access tests and the `growth`
//! benchmark share them. The data files are read at run time, relative to the repository's root.

mod requests;
mod world;

use anyhow::{Context, Result};

pub use requests::{Sample, Samples, is_in_room, is_in_workspace, is_read};
pub use world::{Body, Request, Response, World};

/// The folder of `samples.toml` and of the scripts that create a tenant.
pub const FOLDER: &str = "tests/access/leaks";

pub fn read(path: &str) -> Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("cannot read {path}; run this in the repository's root"))
}
