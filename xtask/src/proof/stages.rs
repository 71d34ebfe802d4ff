//! The table of test stages, by tier. Quick stages come first, so that simple mistakes show early.

use anyhow::Result;

use super::tally::Tally;
use super::{cassandra, compat, install, observe, parts, redis, up};
use crate::{check, licences, linters, tidy};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// Must pass for an ordinary user who has only Rust, a C compiler, make and Node.
    Default,
    /// Starts real services. CI runs this tier too, so `.ci/run` must install what it needs.
    Services,
    /// Takes long or needs root.
    All,
}

impl Tier {
    pub fn flag(self) -> &'static str {
        match self {
            Self::Default => "",
            Self::Services => "--services",
            Self::All => "--all",
        }
    }

    const fn stage(self, name: &'static str, about: &'static str, needs: &'static [&'static str], run: fn() -> Result<Tally>) -> Stage {
        Stage { tier: self, name, about, needs, run }
    }
}

pub struct Stage {
    pub tier: Tier,
    pub name: &'static str,
    pub about: &'static str,
    /// Optional tools, by their names in `doctor`. The stage is skipped if one is missing.
    pub needs: &'static [&'static str],
    pub run: fn() -> Result<Tally>,
}

const CASSANDRA: &[&str] = &["Java", "Maven"];
const SERVICES: &[&str] = &["Java", "Maven", "Redis", "Python", "Chromium", "ffmpeg", "coturn"];

pub const STAGES: &[Stage] = &[
    Tier::Default.stage("format", "rustfmt", &["rustfmt"], || one(check::format())),
    Tier::Default.stage("tidy", "repository rules and generated files", &[], || one(tidy::run())),
    Tier::Default.stage("licences", "dependency licences", &[], || one(licences::run())),
    Tier::Default.stage("web-lints", "oxlint and oxfmt", &[], || one(linters::typescript())),
    Tier::Default.stage("python-lints", "ruff and mypy", &["Python"], || one(linters::python())),
    Tier::Default.stage("lints", "clippy", &["clippy"], || one(check::lints())),
    Tier::Default.stage("rust", "unit, integration and simulation tests", &[], parts::rust),
    Tier::Default.stage("web", "web client types, unit tests and build", &[], parts::web),
    Tier::Default.stage("docs", "links and examples in the manual", &[], parts::docs),
    Tier::Default.stage("foreign", "independent Python and Node clients", &["Python"], parts::foreign),
    Tier::Default.stage("up", "`cargo xtask up` with one and three nodes", &[], || up::prove(parts::node()?, up::STEPS)),
    Tier::Default.stage("api", "the features through their public API", &["ffmpeg"], parts::api),
    Tier::Default.stage("browser", "the web client in Chromium", &["Chromium", "ffmpeg"], parts::browser),
    Tier::Services.stage("redis", "the shared cache on Redis, with outages", &["Redis"], redis::prove),
    Tier::Services.stage("cassandra", "the store on one and three Cassandra nodes", CASSANDRA, cassandra::prove),
    Tier::Services
        .stage("integrations", "the features with S3, OpenSearch, SMTP, TURN and Cassandra", SERVICES, || cassandra::e2e("services")),
    Tier::Services.stage("up-cassandra", "`cargo xtask up` on Cassandra", CASSANDRA, || up::prove(parts::node()?, up::CASSANDRA_STEPS)),
    Tier::Services.stage(
        "deploy",
        "the files in deploy/",
        &["Chromium", "Python", "nginx", "HAProxy", "OpenSSL", "systemd"],
        parts::deploy,
    ),
    Tier::All.stage("workflow", "the GitHub Actions workflow", &["actionlint"], || one(linters::workflow())),
    Tier::All.stage("power", "20 simulated power cuts (needs root)", &["Python"], parts::power),
    Tier::All.stage("kills", "200 kills of a node under load", &[], parts::kills),
    Tier::All.stage("guards", "memory per idle user, and unstable connections", &[], parts::guards),
    Tier::All.stage("observe", "dashboards and alerts", &["Prometheus", "Redis", "Java", "Maven"], || observe::prove(&parts::node()?)),
    Tier::All.stage("compat-clients", "the released SDK and load harness against this build", &[], compat::clients),
    Tier::All.stage("compat-store", "a rolling upgrade on the store process", &[], compat::upgrade_on_store_process),
    Tier::All.stage("compat-cql", "a rolling upgrade on Cassandra", CASSANDRA, compat::upgrade_on_cassandra),
    Tier::All.stage("slow", "long runs against real services", SERVICES, || cassandra::e2e("slow")),
    Tier::All.stage("net", "every network fault on a cluster (needs root)", &["ip", "nft", "faketime"], parts::net),
    Tier::All.stage("install", "`cargo install` of HEAD, with its embedded client", &["Chromium"], install::run),
];

/// Counts a check as one test.
fn one(result: Result<()>) -> Result<Tally> {
    result.map(|()| Tally::success())
}
