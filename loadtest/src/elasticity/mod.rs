//! Measures what changes of a cluster cost its clients, its store and its peer links. It runs a scenario on a new cluster of three nodes,
//! and fails if a message is lost, duplicated or reordered.
//!
//! Counts have limits, which hold on any machine. Times are only reported.

mod nginx;
mod resize;
mod results;
mod trial;

use std::path::PathBuf;

use anyhow::{Result, anyhow};
use clap::value_parser;

use crate::cluster::Database;
use crate::load::{self, Report};
use crate::process::{self, ConfigOverride, Key, parse_override};
use crate::run::StopSignal;
use crate::scenario::{Scenario, Span};
use crate::view::View;
use results::Results;
use trial::Trial;

const NODES: usize = 3;
const MEMBERS: u32 = 20;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "elasticity_options")]
pub struct Options {
    /// Server binary
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub", value_name = "FILE")]
    server: PathBuf,
    /// nginx binary
    #[arg(long, default_value = "nginx", value_name = "FILE")]
    nginx: PathBuf,
    /// Connected users
    #[arg(long, default_value_t = 3_000, value_name = "N", value_parser = value_parser!(u32).range(20..=1_000_000))]
    users: u32,
    /// Rooms of each user
    #[arg(long, default_value_t = 20, value_name = "N", value_parser = value_parser!(u32).range(1..=1_000))]
    rooms_per_user: u32,
    /// Posts per second of all users together
    #[arg(long, default_value_t = 50, value_name = "N", value_parser = value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// Length of the warm-up, and of each measurement in which the cluster does not change
    #[arg(long, default_value = "20s", value_name = "TIME")]
    duration: Span,
    /// Longest wait for the connections to spread after a change; with less than 2m, the spread has no limit
    #[arg(long, default_value = "2m", value_name = "TIME")]
    settle: Span,
    /// Override a config key of the nodes; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    set: Vec<ConfigOverride>,
    #[command(flatten)]
    database: Database,
}

impl Options {
    fn keys(&self) -> Vec<Key<'_>> {
        let mut keys: Vec<Key<'_>> = process::quiet_keys();
        keys.push(("edge", "trusted_proxies", "[\"127.0.0.1\"]".to_owned()));
        // The canary's connections and posts would count as the users'.
        keys.push(("canary", "every_ms", "0".to_owned()));
        process::with_overrides(keys, &self.set)
    }

    /// `duration` in whole seconds, which is how often the workers report.
    fn seconds(&self) -> u64 {
        self.duration.duration().as_secs().max(1)
    }

    /// Users who post at a steady total rate until the run is stopped.
    fn steady_traffic(&self) -> Result<Scenario> {
        let users = self.users;
        let rooms = (users * self.rooms_per_user).div_ceil(MEMBERS);
        let per_minute = f64::from(self.rate) * 60.0 / f64::from(users);
        let toml = format!(
            "name = 'elasticity'
             phase = [{{ name = 'steady', duration = '24h' }}]
             population = {{ users = {users} }}
             rooms = [{{ count = {rooms}, members = {MEMBERS} }}]
             persona.member = {{ per_minute = {per_minute:?}, actions = {{ post = 1 }} }}"
        );
        Scenario::read(&toml).map_err(|errors| anyhow!("{}", errors[0].message))
    }
}

/// Returns the report, and a description of each limit that was exceeded.
pub async fn run(options: &Options) -> Result<(Report, Vec<String>)> {
    let view = &View::plain(&StopSignal::default(), None).await?;
    let mut results = Results::default();
    let folder = tempfile::tempdir()?;
    let outcome = async { resize::measure(&Trial::start(options, view, folder.path()).await?, &mut results).await };
    if let Err(error) = outcome.await {
        eprintln!("logs and histories saved in {}", folder.keep().display());
        return Err(error);
    }
    let machine = load::machine(process::processors());
    let changed = process::describe_keys(&options.keys());
    Ok((Report { machine, changed, metrics: results.metrics }, results.exceeded))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::plan::Population;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        options: Options,
    }

    #[test]
    fn every_user_is_in_twenty_rooms_and_the_posts_add_up_to_the_rate() {
        let scenario = Command::parse_from(["elasticity", "--users", "150", "--rate", "10"]).options.steady_traffic().unwrap();
        let population = Population::of(&scenario);
        assert!((0..150).all(|user| population.rooms_of(user).len() == 20));
        assert_eq!(scenario.persona["member"].per_minute, 4.0);
    }
}
