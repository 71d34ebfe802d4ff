//! What operators see and are woken by, on three nodes that people talk on: every query of every panel and rule has an answer,
//! every metric has help text, and each of six faults fires the alert that is meant for it.
//! What is shown of a database is asked on one.

mod faults;
mod prometheus;
mod promql;
mod questions;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use self::prometheus::{Answer, Prometheus};
use self::questions::Question;
use super::chore::{Chore, RUNS};
use super::tally::Tally;
use super::up::free_ports;
use crate::monitoring::Monitoring;
use crate::up::rest::Api;
use crate::up::{node, talk};
use crate::{house, run};

/// Rates need some samples, and people some time to do everything once.
const ANSWERED_WITHIN: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_secs(1);

/// Prometheus's own, about each scrape.
const OWN: &[&str] = &["up", "scrape_"];

/// `node`: the program that the tests built; the load's is beside it.
pub fn prove(node: &Path) -> Result<Tally> {
    let monitoring = Monitoring::read(Path::new("."))?;
    let mut tally = Tally::default();
    let mut keep = |promise: &str, outcome: Result<()>| {
        outcome.with_context(|| format!("broken: {promise}"))?;
        println!("ok: {promise}");
        tally.add(Tally::success());
        anyhow::Ok(())
    };
    keep("each alert fires when it should, and only then", rules())?;
    let (of_database, of_all): (Vec<_>, Vec<_>) = questions::all(&monitoring).into_iter().partition(|question| question.needs_database);
    let folder = std::path::absolute(run::target_folder()?)?;
    let home = folder.join("observe");
    let cluster = start(node, &home, &["--nodes", "3"])?;
    let prometheus = &cluster.prometheus;
    keep("every query of every panel and rule has an answer", ask(&cluster, &of_all))?;
    keep("every metric has help text, and panels use only metrics that exist", compare(prometheus, &monitoring))?;
    keep("nothing fires while all is well, and a store that stands still for 2 s fires its alert alone", faults::stall(prometheus, &home))?;
    keep("what is away or held back is seen by its alert at once", faults::outages(node, prometheus, &home))?;
    cluster.up.ctrl_c()?;
    let on_database = start(node, &folder.join("observe-database"), &["--store", "cassandra"])?;
    keep("so has every query about a database, on a Cassandra", ask(&on_database, &of_database))?;
    on_database.up.ctrl_c()?;
    Ok(tally)
}

fn rules() -> Result<()> {
    let folder = Path::new("monitoring/prometheus");
    for arguments in [["check", "config", "prometheus.yml"], ["test", "rules", "alerts_test.yml"]] {
        run::read(Command::new("promtool").current_dir(folder).args(arguments))?;
    }
    Ok(())
}

/// As a person starts it to look at it.
struct Cluster {
    up: Chore,
    prometheus: Prometheus,
    /// Of its first node.
    port: u16,
}

fn start(node: &Path, home: &Path, more: &[&str]) -> Result<Cluster> {
    let port = free_ports()?;
    let arguments = ["up", "--observe", "--fresh", "--port", &port.to_string(), "--home"].map(OsString::from);
    let arguments = arguments.into_iter().chain([home.into(), "--node".into(), node.into()]);
    let mut up = Chore::start(arguments.chain(more.iter().map(OsString::from)))?;
    let said = up.until(RUNS)?;
    let address = said.iter().find_map(|line| line.strip_prefix("Prometheus is at ")).context("it does not say where Prometheus is")?;
    let prometheus = Prometheus::new(address);
    Ok(Cluster { up, prometheus, port })
}

/// Asks again what had no answer yet.
fn ask(cluster: &Cluster, questions: &[Question]) -> Result<()> {
    let deadline = Instant::now() + ANSWERED_WITHIN;
    let (api, visitor) = (Api::new(node::address(cluster.port)), &talk::cast()?.people[0].name);
    let mut open: Vec<&Question> = questions.iter().collect();
    loop {
        // The load talks over sockets alone: somebody has to load the page and sign in.
        node::answers(cluster.port);
        api.log_in(visitor)?;
        let mut silent = Vec::new();
        for question in open {
            match cluster.prometheus.answers(&question.query)? {
                Answer::Error(error) => bail!("{}: {error}\n{}", question.place, question.query),
                Answer::NoValue if question.needs_assistant => {}
                Answer::NoValue | Answer::Nothing => silent.push(question),
                Answer::Numbers => {}
            }
        }
        if silent.is_empty() {
            println!("{} queries, all of them answered", questions.len());
            return Ok(());
        }
        if Instant::now() > deadline {
            let told: Vec<_> = silent.iter().map(|question| format!("{}: {}", question.place, question.query)).collect();
            bail!("{} of {} queries have no answer:\n{}", silent.len(), questions.len(), told.join("\n"));
        }
        open = silent;
        sleep(POLL);
    }
}

/// What only other installations export is looked for in the sources.
fn compare(prometheus: &Prometheus, monitoring: &Monitoring) -> Result<()> {
    let names = prometheus.names(r#"{job=~"hubbub.*"}"#)?;
    let is_own = |name: &str| OWN.iter().any(|own| name.starts_with(own));
    let exported: BTreeSet<String> = names.iter().filter(|name| !is_own(name)).map(|name| promql::family(name).to_owned()).collect();
    let shown = questions::shown(monitoring);
    let sources = house::sources()?;
    let is_counted = |name: &str| {
        let quoted = format!("\"{name}\"");
        sources.iter().any(|source| source.extension() == "rs" && source.text.contains(&quoted))
    };
    let invented = shown.difference(&exported).filter(|name| !name.starts_with("hubbub:") && !is_counted(name));
    let invented: Vec<_> = invented.cloned().collect();
    ensure!(invented.is_empty(), "nobody exports {}", invented.join(", "));
    let unexplained = prometheus.unexplained()?;
    ensure!(unexplained.is_empty(), "these metrics have no help text: {}", unexplained.join(", "));
    println!("{} metrics, all with help text", exported.len());
    Ok(())
}
