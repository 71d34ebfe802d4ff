//! `--observe`: starts Prometheus with Hubbub's rules, Grafana if it is installed, and a light load that gives them data. The configuration
//! comes from `monitoring/`; only the scrape targets are generated here.

use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;

use anyhow::{Context, Result};

use super::supervisor::Supervisor;
use crate::child::{Child, Startup};
use crate::ports;

const MONITORING: &str = "monitoring";
const LOAD_SCENARIO: &str = "xtask/src/up/gentle.toml";
const FILES: &[&str] = &["prometheus.yml", "rules.yml", "alerts.yml"];
/// Where Grafana's packages install its assets.
const GRAFANA_HOME: &str = "/usr/share/grafana";

pub struct Observability {
    // The fields are dropped in this order.
    _load: Child,
    _grafana: Option<Child>,
    prometheus: Child,
    address: String,
    grafana_address: Option<String>,
}

impl Observability {
    /// `program` is the server binary, with the load harness beside it. Returns `None` if a stop is requested before Prometheus is ready.
    pub fn start(home: &Path, program: &Path, supervisor: &Supervisor, stop: &mpsc::Receiver<()>) -> Result<Option<Self>> {
        let folder = home.join("prometheus");
        std::fs::create_dir_all(&folder)?;
        let port = ports::free()?;
        let load_port = ports::free()?;
        for file in FILES {
            let text = std::fs::read_to_string(Path::new(MONITORING).join("prometheus").join(file))?;
            // Short intervals make the user's actions visible at once.
            std::fs::write(folder.join(file), text.replace("_interval: 15s", "_interval: 1s"))?;
        }
        std::fs::write(folder.join("targets.yml"), targets(supervisor, load_port))?;
        let load = start_load(program, supervisor, load_port, home)?;
        let mut prometheus = Command::new("prometheus");
        prometheus.arg(format!("--config.file={}", folder.join("prometheus.yml").display()));
        prometheus.arg(format!("--storage.tsdb.path={}", folder.join("data").display()));
        prometheus.arg(format!("--web.console.templates={MONITORING}/prometheus/consoles"));
        prometheus.args([&format!("--web.listen-address=127.0.0.1:{port}"), "--storage.tsdb.retention.size=1GB"]);
        let mut prometheus = Child::start("Prometheus", prometheus, &home.join("prometheus.log"))?;
        if prometheus.wait_ready(stop, || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok())? != Startup::Ready {
            return Ok(None);
        }
        let address = format!("http://127.0.0.1:{port}");
        let (grafana, grafana_address) = start_grafana(home, &address)?.unzip();
        Ok(Some(Self { _load: load, _grafana: grafana, prometheus, address, grafana_address }))
    }

    pub fn print(&self) {
        println!("Prometheus is at {}", self.address);
        match &self.grafana_address {
            Some(address) => println!("Grafana is at {address}/dashboards"),
            None => println!("Dashboards without Grafana are at {}/consoles/hubbub.html", self.address),
        }
    }

    pub fn stop(&mut self) -> Result<()> {
        self.prometheus.request_stop().and(self.prometheus.wait_stopped())
    }
}

/// Renders the scrape targets. A node's `instance` is its admin address, and the rules add its name.
fn targets(supervisor: &Supervisor, load: u16) -> String {
    let nodes = supervisor.nodes.iter().map(|node| ("job: hubbub", node.admin));
    let store = supervisor.store.as_ref().and_then(super::store::Store::admin).map(|admin| ("job: hubbub-store, instance: store", admin));
    let load = ("job: hubbub-bench, instance: load", load);
    let target = |(labels, port)| format!("- labels: {{ {labels} }}\n  targets: [\"127.0.0.1:{port}\"]\n");
    nodes.chain(store).chain([load]).map(target).collect()
}

fn start_load(program: &Path, supervisor: &Supervisor, port: u16, home: &Path) -> Result<Child> {
    let node = supervisor.nodes.first().context("no node is running")?.address();
    let mut load = Command::new(program.with_file_name("hubbub-bench"));
    load.args(["run", LOAD_SCENARIO, "--node", &node, "--metrics", &format!("127.0.0.1:{port}")]);
    // The generator is killed, so it leaves its password file. `--fresh` deletes that with the accounts.
    load.env("TMPDIR", home);
    Child::start("the load generator", load, &home.join("load.log"))
}

/// Returns `None` if Grafana is not installed.
fn start_grafana(home: &Path, prometheus: &str) -> Result<Option<(Child, String)>> {
    if Command::new("grafana").arg("--version").output().is_err() {
        return Ok(None);
    }
    let port = ports::free()?;
    let config_dir = std::path::absolute("grafana")?;
    let data: PathBuf = std::path::absolute(home)?.join("grafana");
    let mut grafana = Command::new("grafana");
    grafana
        .args(["server", "--homepath", GRAFANA_HOME])
        .env("GF_SERVER_HTTP_ADDR", "127.0.0.1")
        .env("GF_SERVER_HTTP_PORT", port.to_string())
        .env("GF_PATHS_DATA", &data)
        .env("GF_PATHS_LOGS", data.join("log"))
        .env("GF_PATHS_PROVISIONING", config_dir.join("provisioning"))
        .env("GF_AUTH_ANONYMOUS_ENABLED", "true")
        .env("GF_ANALYTICS_REPORTING_ENABLED", "false")
        .env("GF_ANALYTICS_CHECK_FOR_UPDATES", "false")
        .env("HUBBUB_PROMETHEUS", prometheus)
        .env("HUBBUB_DASHBOARDS", config_dir.join("dashboards"));
    Ok(Some((Child::start("Grafana", grafana, &home.join("grafana.log"))?, format!("http://127.0.0.1:{port}"))))
}
