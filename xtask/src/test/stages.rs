//! The table of test stages, by tier. Within a phase, stages start in this order, so long ones come first.
//!
//! A suite that could take more than 15 minutes on two cores is divided into stages named `suite/part`.

use anyhow::Result;

use self::Phase::{Alone, Check, Suite};
use self::Tier::{All, Browser, Default, Extra, Lints, Services};
use super::build::Build::{Client, CoreTests, Demo, Server, ServiceTests, SystemTests, Tests};
use super::build::{self, Build};
use super::suites::Files::{Every, Except, Only};
use super::tally::Tally;
use super::{cassandra, compat, install, observe, redis, rust, suites, up};
use crate::{check, licences, linters, tidy};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// Must pass for an ordinary user who has only Rust, a C compiler, make and Node.
    Default,
    Lints,
    Browser,
    Extra,
    /// Starts real services. Every push runs this tier and those above it, so `.ci/install` must install what they need.
    Services,
    /// Takes long or needs root.
    All,
}

impl Stage {
    pub fn suite(&self) -> &'static str {
        self.name.split_once('/').map_or(self.name, |(suite, _)| suite)
    }

    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.suite() == name
    }
}

impl Tier {
    pub fn flag(self) -> &'static str {
        match self {
            Self::Default => "",
            Self::Lints => "--lints",
            Self::Browser => "--browser",
            Self::Extra => "--extra",
            Self::Services => "--services",
            Self::All => "--all",
        }
    }

    pub fn adds(self) -> &'static str {
        match self {
            Self::Default => "unit tests, clusters, load runs, release fixtures and the features' other cases",
            Self::Lints => "formatters, linters and repository rules",
            Self::Browser => "the web client in Chromium",
            Self::Extra => "independent clients and the demo",
            Self::Services => "Cassandra, Redis, S3 and other services, the SDKs and the deployment files",
            Self::All => "power cuts, network faults, alerts, upgrades and installation",
        }
    }

    const fn stage(self, phase: Phase, name: &'static str, description: &'static str, needs: Tools, run: fn() -> Result<Tally>) -> Stage {
        Stage { tier: self, phase, name, description, needs, run }
    }
}

/// When a stage runs. Phases follow each other, so that no compiler competes with a test that has a timeout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Reads the sources, beside other checks and the builds.
    Check,
    /// Runs beside other suites, after these builds.
    Suite(&'static [Build]),
    /// Runs alone, because it measures, injects faults, starts clusters, compiles or fills two cores by itself.
    Alone(&'static [Build]),
}

/// Tools by their names in `doctor`.
type Tools = &'static [&'static str];

pub struct Stage {
    pub tier: Tier,
    pub phase: Phase,
    pub name: &'static str,
    pub description: &'static str,
    /// The stage is skipped if one is missing. For a tool that only some tests need, see web/e2e/src/tools.ts.
    pub needs: Tools,
    pub run: fn() -> Result<Tally>,
}

const CASSANDRA: Tools = &["Java", "Maven"];
const SERVICES: Tools = &["Java", "Maven", "Redis", "Python", "Chromium", "ffmpeg", "coturn", "Alertmanager"];
const SLOW: Tools = &["Java", "Maven", "Redis", "Python", "Chromium", "ffmpeg", "coturn", "Alertmanager", "buildah", "Firefox"];
const CLIENTS: Tools = &["Chromium", "Python", "javac", "Maven", "Go", "Dart", "git"];
const SDKS: Tools = &["Python", "javac", "Maven", "Dart", "git"];
const DEPLOY: Tools = &["Chromium", "Python", "nginx", "HAProxy", "OpenSSL", "systemd"];
const NET: Tools = &["ip", "nft", "faketime", "Java", "Maven"];
const PRODUCTION: Tools = &["ip", "Java", "Maven", "Python", "HAProxy", "OpenSSL", "systemd", "Prometheus"];
const CONTAINERS: Tools = &["Python", "Java", "Maven", "OpenSSL", "ip", "nft", "Redis", "coturn", "Prometheus", "containerd"];
const OBSERVE: Tools = &["Prometheus", "Redis", "Java", "Maven"];

impl Stage {
    pub fn builds(&self) -> &'static [Build] {
        if let Suite(builds) | Alone(builds) = self.phase { builds } else { &[] }
    }
}

/// `--quick`: needs only the build of `up`, a few test binaries and the README's tools.
pub const QUICK: &[&str] = &["rust/core", "api/quick", "web/unit", "docs/links"];

/// `--smoke`: what `.ci/run` adds to `--quick` and `--lints`.
pub const SMOKE: &[&str] = &[
    "rust/unit",
    "rust/api",
    "rust/system",
    "rust/release",
    "api/failover",
    "web/types",
    "docs/guides",
    "browser/smoke",
    "cassandra/one",
    "clients/packages",
    "clients/sdks",
    "rules",
];

const FAILOVER_FILES: &[&str] = &["webhook-failover"];
const SMOKE_FILES: &[&str] = &["first-day", "release"];
/// The files in `web/e2e/clients` that need no server, and then each SDK's own tests.
const CLIENT_FILES: &[&str] = &["packages", "reference", "typescript", "python-package", "kotlin", "dart-package"];
const PACKAGE_FILES: &[&str] = CLIENT_FILES.split_at(2).0;
const SDK_FILES: &[&str] = CLIENT_FILES.split_at(2).1;

const NODE: &[Build] = &[Server, Client];

pub const STAGES: &[Stage] = &[
    Lints.stage(Check, "format", "rustfmt", &["rustfmt"], || one(check::format())),
    Lints.stage(Check, "tidy", "repository rules and generated files", &[], || one(tidy::run())),
    Lints.stage(Check, "licences", "dependency licences", &[], || one(licences::run())),
    Lints.stage(Check, "web-lints", "oxlint and oxfmt", &[], || one(linters::typescript())),
    Lints.stage(Check, "python-lints", "ruff and mypy", &["Python"], || one(linters::python())),
    Lints.stage(Check, "shell-lints", "ShellCheck", &["ShellCheck"], || one(linters::shell())),
    Lints.stage(Check, "dart-lints", "dart analyze and dart format", &["Dart"], || one(linters::dart())),
    Services.stage(Check, "clients/packages", "the four SDKs' builds, Kotlin's unit tests and the references", SDKS, || {
        suites::sdk_packages(Only(PACKAGE_FILES))
    }),
    Lints.stage(Check, "lints", "clippy", &["clippy"], || one(check::lints())),
    Browser.stage(Alone(NODE), "browser/smoke", "a first day, and each release's stored data, in Chromium", &["Chromium"], || {
        suites::browser(Only(SMOKE_FILES))
    }),
    Browser.stage(Alone(NODE), "browser/1", "the web client in Chromium", &["Chromium"], || suites::browser(Except(SMOKE_FILES, "1/3"))),
    Browser.stage(Alone(NODE), "browser/2", "the web client in Chromium", &["Chromium"], || suites::browser(Except(SMOKE_FILES, "2/3"))),
    Browser.stage(Alone(NODE), "browser/3", "the web client in Chromium", &["Chromium"], || suites::browser(Except(SMOKE_FILES, "3/3"))),
    Default.stage(Suite(&[CoreTests]), "rust/core", "formats, store, membership, actors, features and simulations", &[], rust::core),
    Default.stage(Suite(&[Demo, Client]), "api/quick", "every feature on one node", &[], || suites::api("quick", Every)),
    Services.stage(Suite(NODE), "clients/sdks", "each installed SDK against a node", SDKS, || suites::sdks(Only(SDK_FILES))),
    Default.stage(Suite(&[Tests]), "rust/api", "HTTP, WebSocket, sign-in and fuzz tests", &[], rust::api),
    Default.stage(Suite(NODE), "api/1", "the features' other cases", &[], || suites::api("rest", Except(&[], "1/2"))),
    Default.stage(Suite(&[Tests]), "rust/unit", "unit tests, and the small test binaries", &[], rust::unit),
    Default.stage(Suite(NODE), "api/2", "the features' other cases", &[], || suites::api("rest", Except(&[], "2/2"))),
    Default.stage(Suite(&[SystemTests]), "rust/system", "the server and its commands", &[], || rust::system(&[])),
    Default.stage(Suite(&[Demo, Client]), "docs/guides", "the examples in the manual", &[], || suites::docs("guides")),
    Default.stage(Suite(&[]), "docs/links", "the links in the manual", &[], || suites::docs("links")),
    Default.stage(Suite(&[Client]), "web/unit", "unit tests of the SDK and the web client", &[], suites::web_unit),
    Default.stage(Suite(&[Client]), "web/types", "TypeScript types and size budgets", &[], suites::web_types),
    Default.stage(Alone(&[SystemTests]), "rust/release", "each release's stored data", &[], || rust::system(rust::RELEASE)),
    Default.stage(Alone(&[SystemTests]), "rust/cluster", "clusters of processes", &[], || rust::system(rust::CLUSTER)),
    Default.stage(Alone(&[SystemTests]), "rust/load", "load runs, overload and kills", &[], || rust::system(rust::LOAD)),
    Default.stage(Alone(NODE), "api/failover", "a cluster whose nodes are killed", &[], || suites::api("cluster", Only(FAILOVER_FILES))),
    Default.stage(Alone(NODE), "api/cluster", "the features on clusters", &[], || suites::api("cluster", Except(FAILOVER_FILES, "1/1"))),
    Extra.stage(Suite(&[Server]), "foreign", "independent Python and Node clients", &["Python"], suites::independent_clients),
    Extra.stage(Alone(NODE), "up", "`cargo xtask up` with one and three nodes", &[], || up::run_stage("up", up::STEPS)),
    Services.stage(Suite(NODE), "integrations", "the features with S3, OpenSearch, SMTP, TURN and Cassandra", SERVICES, || {
        cassandra::e2e("services", "1/1")
    }),
    Services.stage(Suite(NODE), "clients/conformance", "the conformance suite, React, Hermes and generated clients", CLIENTS, || {
        suites::clients(Except(CLIENT_FILES, "1/1"))
    }),
    Services.stage(Suite(&[ServiceTests]), "cassandra/one", "the store on one Cassandra node", CASSANDRA, cassandra::one_node),
    Services.stage(Alone(&[ServiceTests]), "cassandra/three", "a kill among three nodes, and restores", CASSANDRA, cassandra::faults),
    Services.stage(Suite(NODE), "deploy", "the files in deploy/", DEPLOY, suites::deploy),
    Services.stage(Alone(NODE), "up-cassandra", "`cargo xtask up` on Cassandra", CASSANDRA, || {
        up::run_stage("up-cassandra", up::CASSANDRA_STEPS)
    }),
    Services.stage(Suite(&[ServiceTests]), "redis", "the shared cache on Redis, with outages", &["Redis"], redis::run_stage),
    Services.stage(Check, "rules", "alerts and panels on test series", &["Prometheus"], || one(observe::test_rules())),
    All.stage(Check, "workflow", "the GitHub Actions workflows", &["actionlint"], || one(linters::workflow())),
    All.stage(Alone(&[]), "power", "20 simulated power cuts (needs root)", &["Python"], suites::power),
    All.stage(Alone(&[]), "kills", "200 kills of a node under load", &[], suites::kills),
    All.stage(Alone(&[]), "regression", "idle memory, reconnects, resizing and work per post", &["nginx"], suites::regression_checks),
    All.stage(Alone(&[]), "observe", "dashboards and alerts", OBSERVE, || observe::run_stage(&build::server()?)),
    All.stage(Alone(&[ServiceTests]), "compat/store", "a rolling and a stopped upgrade on a store process", &[], compat::on_store_process),
    All.stage(Alone(&[ServiceTests]), "compat/cql", "a rolling and a stopped upgrade on Cassandra", CASSANDRA, compat::on_cassandra),
    All.stage(Alone(&[]), "slow/1", "long runs against real services", SLOW, || cassandra::e2e("slow", "1/4")),
    All.stage(Alone(&[]), "slow/2", "long runs against real services", SLOW, || cassandra::e2e("slow", "2/4")),
    All.stage(Alone(&[]), "slow/3", "long runs against real services", SLOW, || cassandra::e2e("slow", "3/4")),
    All.stage(Alone(&[]), "slow/4", "long runs against real services", SLOW, || cassandra::e2e("slow", "4/4")),
    All.stage(Alone(&[]), "net/healed", "network faults that heal under load (needs root)", NET, || suites::net("healed")),
    All.stage(Alone(&[]), "net/service", "service during lasting network faults (needs root)", NET, || suites::net("service")),
    All.stage(Alone(&[]), "net/cassandra", "service during lasting faults, on Cassandra (needs root)", NET, suites::net_on_cassandra),
    All.stage(Alone(&[]), "production", "the production guide in network namespaces (needs root)", PRODUCTION, suites::production),
    All.stage(Alone(&[]), "containers/compose", "Compose with each profile (needs root or Docker)", CONTAINERS, suites::compose),
    All.stage(Alone(&[]), "containers/chart-one", "the chart with a backup and a restore", CONTAINERS, || suites::chart("with_a_backup")),
    All.stage(Alone(&[]), "containers/chart-grow", "the chart, from one node to a cluster", CONTAINERS, || suites::chart("grows")),
    All.stage(Alone(&[]), "containers/chart-three", "the chart with three nodes under load", CONTAINERS, || suites::chart("three_nodes")),
    All.stage(Alone(&[]), "install", "`cargo install` of HEAD, with its embedded client", &["Chromium"], install::run),
];

/// Counts a check as one test.
fn one(result: Result<()>) -> Result<Tally> {
    result.map(|()| Tally::success())
}
