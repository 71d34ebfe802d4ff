//! `hubbub plan`: gives `hubbub_admin::plan` a workload from the arguments, and measurements from the local node or load test reports.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use hubbub_admin::plan::{self, Machine, Measurements, NodeLimits, PlanRequest};
use hubbub_admin::{AdminCommand, AdminResponse, client};
use hubbub_config::{Backend, Config};

use super::output;

#[derive(Args)]
pub struct PlanArgs {
    /// Number of registered users
    #[arg(long, value_name = "N", required_unless_present = "check")]
    users: Option<u32>,
    /// Total messages per second at peak
    #[arg(long, value_name = "R", conflicts_with = "per_day", required_unless_present_any = ["per_day", "check"])]
    rate: Option<f64>,
    /// Messages per user per day, instead of --rate
    #[arg(long, value_name = "N")]
    per_day: Option<f64>,
    /// Daily message volume, expressed in hours at the peak rate
    #[arg(long, value_name = "HOURS", default_value_t = 8.0)]
    busy_hours: f64,
    /// Percentage of users connected at peak
    #[arg(long, value_name = "PERCENT", default_value_t = 30.0)]
    online: f64,
    /// Members per room; defaults to the measured fan-out
    #[arg(long, value_name = "MEMBERS")]
    room: Option<f64>,
    /// Message text size in bytes; defaults to the average in the store
    #[arg(long, value_name = "BYTES")]
    text: Option<f64>,
    /// Message retention in days
    #[arg(long, value_name = "DAYS", default_value_t = 365.0)]
    keep: f64,
    /// Replication factor; defaults to 3 on a database and 1 otherwise
    #[arg(long, value_name = "N")]
    replicas: Option<f64>,
    /// Number of nodes that may be down at peak
    #[arg(long, value_name = "N", default_value_t = 1)]
    spare: u32,
    /// Maximum CPU utilisation of a node at peak, in percent
    #[arg(long, value_name = "PERCENT", default_value_t = 60.0)]
    busy: f64,
    /// CPU cores per node; defaults to those of the measured node
    #[arg(long, value_name = "N")]
    processors: Option<f64>,
    /// Memory per node in GiB; defaults to that of the measured node
    #[arg(long, value_name = "GIB")]
    memory: Option<f64>,
    /// Use a load test report (`hubbub-bench … --json FILE`) instead of the local node; may be repeated
    #[arg(long = "run", value_name = "FILE")]
    runs: Vec<PathBuf>,
    /// Compare the estimate with this report's measurements; exit with 1 if it is more than 15 % off
    #[arg(long, value_name = "FILE", conflicts_with_all = ["users", "rate", "per_day"])]
    check: Option<PathBuf>,
}

pub async fn run(args: PlanArgs, config: &Config, json: bool) -> anyhow::Result<()> {
    let measured = load_measurements(&args.runs, config).await?;
    if let Some(file) = &args.check {
        let checked = plan::check(&read(file, false)?, &measured)?;
        output::print(&if json { format!("{}\n", serde_json::to_string(&checked)?) } else { checked.to_string() });
        ensure!(checked.is_accurate(), "the estimate is more than 15 % off");
        return Ok(());
    }
    let mut estimate = plan::plan(args.workload(config, measured.machine)?, &measured)?;
    estimate.notes.extend(store_note(config.store.backend, estimate.required.nodes.likely));
    if config.store.backend == Backend::Cql {
        let notes = plan::database_notes(&estimate, config.cluster.slots, config.cql.append_gap_ms);
        estimate.notes.extend(notes);
    }
    output::print(&if json { format!("{}\n", serde_json::to_string(&estimate)?) } else { estimate.to_string() });
    Ok(())
}

/// Returns the measurements of the load test reports, or of the local node if there are none. Storage sizes always come from the node.
async fn load_measurements(runs: &[PathBuf], config: &Config) -> anyhow::Result<Measurements> {
    let data_dir = &config.node.data_dir;
    let from_node = match client::connect(data_dir).await? {
        Some(running) => match running.call(&AdminCommand::Measure {}).await? {
            AdminResponse::Measured(measured) => Some(measured),
            _ => bail!("unexpected response; the node may run a different version"),
        },
        None => None,
    };
    let mut runs = runs.iter().map(|file| read(file, true));
    let Some(first) = runs.next() else {
        return from_node.with_context(|| {
            let dir = data_dir.display();
            let measure = plan::MEASURE_COMMAND;
            format!(
                "no node is running on {dir}, so there are no measurements; use a node with traffic, or run `{measure}` and add \
             `--run run.json`"
            )
        });
    };
    let from_runs = runs.try_fold(first?, |all, run| anyhow::Ok(all.merge(run?)))?;
    Ok(Measurements { stored: from_node.and_then(|node| node.stored), ..from_runs })
}

fn read(file: &Path, all_phases: bool) -> anyhow::Result<Measurements> {
    let text = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    plan::read(&text, all_phases).map_err(|error| anyhow::anyhow!("{}: {error}", file.display()))
}

impl PlanArgs {
    fn workload(&self, config: &Config, measured: Machine) -> anyhow::Result<PlanRequest> {
        let users = f64::from(self.users.context("--users is required")?);
        let busy_s = self.busy_hours * 3600.0;
        let messages_per_second = match (self.rate, self.per_day) {
            (Some(rate), _) => rate,
            (None, Some(per_day)) => per_day * users / busy_s,
            (None, None) => bail!("--rate or --per-day is required"),
        };
        let default_replicas = if config.store.backend == Backend::Cql { 3.0 } else { 1.0 };
        let load = PlanRequest {
            users,
            online_percent: self.online,
            messages_per_second,
            messages_per_day: messages_per_second * busy_s,
            room: self.room,
            text_bytes: self.text,
            retention_days: self.keep,
            replicas: self.replicas.unwrap_or(default_replicas),
            bounds: NodeLimits {
                machine: Machine {
                    processors: self.processors.unwrap_or(measured.processors),
                    memory_bytes: self.memory.map_or(measured.memory_bytes, |gib| gib * (1u64 << 30) as f64),
                },
                processors_used: self.busy / 100.0,
                memory_used: f64::from(config.limits.memory_soft_percent) / 100.0,
                spare: self.spare,
            },
        };
        let positive = [
            ("--users", Some(users)),
            ("--rate", self.rate),
            ("--per-day", self.per_day),
            ("--busy-hours", Some(self.busy_hours)),
            ("--online", Some(self.online)),
            ("--busy", Some(self.busy)),
            ("--room", self.room),
            ("--processors", self.processors),
            ("--memory", self.memory),
        ];
        for (flag, number) in positive {
            ensure!(number.is_none_or(|number| number > 0.0 && number.is_finite()), "{flag} must be a finite number greater than 0");
        }
        ensure!(load.online_percent <= 100.0 && self.busy <= 100.0, "--online and --busy are percentages and must not exceed 100");
        Ok(load)
    }
}

/// Returns a remark on the store resources that the estimate leaves out.
fn store_note(backend: Backend, nodes: f64) -> Option<String> {
    match backend {
        Backend::Embedded if nodes > 1.0 => {
            Some("multiple nodes need a shared store process or database, whose CPU and memory are not included".into())
        }
        Backend::Embedded => None,
        Backend::Remote | Backend::Cql => Some("the store's own CPU and memory are not included".into()),
    }
}
