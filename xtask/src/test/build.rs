//! The builds that test stages need.
//!
//! Every Cargo command selects the whole workspace, because a single package has other features and would rebuild its dependencies.

use std::path::PathBuf;
use std::sync::OnceLock;

use anyhow::Result;

use super::rust;
use crate::up::build::TEST_FEATURES;
use crate::{client, doctor, run};

/// Builds run in declaration order. The first two include most others, and one command keeps more cores busy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Build {
    /// `Tests` and `ServiceTests`.
    AllTests,
    Tests,
    CoreTests,
    SystemTests,
    ServiceTests,
    /// The server, the load harness and the examples.
    Server,
    /// The server alone, as `cargo xtask up` builds it.
    Demo,
    Client,
}

impl Build {
    /// Runs the build at most once. Later calls return its result, so a failed build fails its suites at once.
    pub fn ensure(self) -> Result<()> {
        static RESULTS: [OnceLock<Result<(), String>>; Build::Client as usize + 1] = [const { OnceLock::new() }; _];
        RESULTS[self as usize].get_or_init(|| self.run().map_err(|error| format!("{error:#}"))).clone().map_err(anyhow::Error::msg)
    }

    fn run(self) -> Result<()> {
        match self {
            Self::AllTests => cargo_build(&["--bins", "--examples", "--tests", "--test", "services"]),
            Self::Tests => cargo_build(&["--bins", "--examples", "--tests"]),
            Self::CoreTests => cargo_build(rust::CORE),
            Self::SystemTests => cargo_build(&["--bins", "--examples", rust::SYSTEM]),
            Self::ServiceTests => cargo_build(&["--test", "services"]),
            Self::Server | Self::Demo if std::env::var_os("HUBBUB_BIN").is_some() => Ok(()),
            Self::Server => cargo_build(&["--bins", "--examples"]),
            Self::Demo => cargo_build(&[&["--bin", "hubbub"], &TEST_FEATURES[1..]].concat()),
            Self::Client => client::build(),
        }
    }
}

/// Builds the server and returns its path, unless `HUBBUB_BIN` names one. The load harness and the examples are beside it.
pub fn server() -> Result<PathBuf> {
    Build::Server.ensure()?;
    server_path()
}

/// For stages that declare the build that they need.
pub fn server_path() -> Result<PathBuf> {
    let binary = match std::env::var_os("HUBBUB_BIN") {
        Some(binary) => binary.into(),
        None => run::target_folder()?.join("debug/hubbub"),
    };
    Ok(std::path::absolute(binary)?)
}

fn cargo_build(targets: &[&str]) -> Result<()> {
    doctor::require(&doctor::REQUIRED[..3])?;
    run::checked(run::cargo().args(["build", "--workspace"]).args(targets))
}
