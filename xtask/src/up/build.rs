//! Builds what the demo needs: the server and, at the same time, the web client.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Result, ensure};

use super::Options;
use crate::{client, run};

/// Selects the dependency features that `cargo test --workspace` does, so that the demo and the tests share compiled crates.
/// `tidy` checks that they match.
pub const TEST_FEATURES: [&str; 3] = ["--workspace", "--features", "tokio/test-util"];

/// Returns the path of the server binary.
pub fn run(options: &Options) -> Result<PathBuf> {
    if let Some(node) = &options.node {
        println!("[1/2] building the web client, and using {}", node.display());
        client::build()?;
        return Ok(node.clone());
    }
    let binary = run::target_folder()?.join(if options.release { "release/hubbub" } else { "debug/hubbub" });
    println!("[1/2] building the server and the web client");
    if !binary.exists() {
        println!("The first build compiles about 500 crates. Later builds compile only what changed.");
    }
    let started = Instant::now();
    std::thread::scope(|scope| {
        let client = scope.spawn(client::build);
        let server = build_server(options);
        server.and(client.join().expect("the client build does not panic"))
    })?;
    println!("built in {} s", started.elapsed().as_secs());
    Ok(binary)
}

fn build_server(options: &Options) -> Result<()> {
    let mut build = run::cargo();
    build.args(["build", "--bin", "hubbub"]);
    if options.observe {
        build.args(["--bin", "hubbub-bench"]);
    }
    if options.release {
        // The node serves web/app/dist, so that a web edit does not rebuild it.
        build.args(["--release", "--package", "hubbub", "--package", "hubbub-loadtest"]).env("HUBBUB_EMBED_WEB", "none");
    } else {
        build.args(TEST_FEATURES);
    }
    ensure!(run::inherit(&mut build)?, "cannot build the server");
    Ok(())
}
