//! `hubbub cluster`: creates the keys of a new cluster, and sends cluster commands to the running node.

use std::path::Path;

use clap::Subcommand;
use hubbub_admin::cluster::command;
use hubbub_admin::{AdminCommand, client};
use hubbub_config::Config;
use rustix::process::{Pid, getpid, test_kill_process};

use super::output;
use crate::control::cluster;
use crate::storage::location;

#[derive(Subcommand)]
pub enum ClusterCommand {
    /// Create the keys for a new cluster; otherwise the node creates them on first start
    ///
    /// The keys are stored in node.data_dir/cluster and copied to every node. Anyone who can read them can add nodes. After this command,
    /// start the node before running `hubbub user add`.
    Init {
        /// Number of slots, fixed for the life of the data: a power of two up to 16,384 [default: cluster.slots]
        ///
        /// 256 slots suit up to about 32 nodes. More slots divide more evenly among the nodes, but batch less on a database.
        #[arg(long, value_name = "N")]
        slots: Option<u16>,
    },
    /// Show the members, their slots and releases, the leader, the last ten cluster events and this node's health notes
    Status,
    /// Print a single-use join token; the latest 64 unused tokens stay valid
    Token,
    /// Move all slots off a node and keep it running
    Drain {
        /// Node id from `hubbub cluster status`
        #[arg(value_name = "NODE", value_parser = node_number)]
        node: u64,
    },
    /// Let the local node own slots again after a drain
    Activate {
        /// Id of the local node; to activate another node, run the command there
        #[arg(value_name = "NODE", value_parser = node_number)]
        node: Option<u64>,
    },
    /// Spread slots evenly over the nodes and set how many move concurrently
    Rebalance {
        /// Maximum concurrent slot moves; 0 pauses all moves until the next rebalance
        #[arg(long = "max-moves", value_name = "N")]
        at_once: Option<u16>,
    },
    /// Remove a down or drained node and revoke its certificate; it can return only as a new node
    Remove {
        /// Node id from `hubbub cluster status`
        #[arg(value_name = "NODE", value_parser = node_number)]
        node: u64,
    },
}

fn node_number(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "invalid node id; see `hubbub cluster status`")
}

pub async fn run(command: ClusterCommand, config: &Config, json: bool) -> anyhow::Result<()> {
    let data_dir = &config.node.data_dir;
    let cluster_command = match command {
        ClusterCommand::Init { slots } => {
            cluster::init(config, slots)?;
            let folder = location::cluster_dir(data_dir);
            output::print(&match json {
                true => format!("{}\n", serde_json::json!({ "folder": folder })),
                false => format!(
                    "created cluster keys in {}; keep them private, because they allow adding nodes\nstart the first node with \
                     `hubbub serve`; other nodes on the same store join automatically\n",
                    folder.display()
                ),
            });
            return Ok(());
        }
        ClusterCommand::Status => command::ClusterAdminCommand::Status {},
        ClusterCommand::Token => command::ClusterAdminCommand::Token {},
        ClusterCommand::Drain { node } => command::ClusterAdminCommand::Drain { node },
        ClusterCommand::Activate { node } => command::ClusterAdminCommand::Activate { node },
        ClusterCommand::Rebalance { at_once: concurrent_moves } => command::ClusterAdminCommand::Rebalance { concurrent_moves },
        ClusterCommand::Remove { node } => command::ClusterAdminCommand::Remove { node },
    };
    let Some(running) = client::connect(data_dir).await? else {
        anyhow::ensure!(
            !has_process(data_dir),
            "the node on {} is still starting, and may be waiting for its store or for a majority of voters; see its log",
            client::display_path(data_dir)
        );
        anyhow::bail!(
            "no node is running on {}; cluster commands require one (set HUBBUB_NODE_DATA_DIR to its data directory)",
            client::display_path(data_dir)
        );
    };
    let shows_notes = !json && matches!(cluster_command, command::ClusterAdminCommand::Status {});
    output::print_response(&running.call(&AdminCommand::Cluster(cluster_command)).await?, None, json);
    if shows_notes
        && let Ok(Some(running)) = client::connect(data_dir).await
        && let Ok(notes) = running.call(&AdminCommand::HealthNotes {}).await
    {
        output::print_response(&notes, None, false);
    }
    Ok(())
}

/// Whether the process that the lock file names is alive. Testing the lock itself could make a starting node fail to take it.
fn has_process(data_dir: &Path) -> bool {
    let holder = std::fs::read_to_string(data_dir.join("lock")).unwrap_or_default();
    let pid = holder.trim().parse::<i32>().ok().filter(|pid| *pid > 0).and_then(Pid::from_raw);
    pid.is_some_and(|pid| pid != getpid() && test_kill_process(pid).is_ok())
}

pub fn as_text(response: &command::ClusterResponse) -> String {
    match response {
        command::ClusterResponse::Status(overview) => overview.to_string(),
        command::ClusterResponse::Token { token } => format!("{token}\n"),
        command::ClusterResponse::Draining { node } => format!("draining node {node}; `hubbub cluster status` shows its remaining slots\n"),
        command::ClusterResponse::Activated { node } => format!("node {node} is active; slots move to it automatically\n"),
        command::ClusterResponse::Rebalancing { moves: 0, concurrent_moves } => {
            format!("slots are balanced; {}\n", describe_move_limit(*concurrent_moves))
        }
        command::ClusterResponse::Rebalancing { moves, concurrent_moves } => {
            format!("{moves} slots to move; {}; `hubbub cluster status` shows progress\n", describe_move_limit(*concurrent_moves))
        }
        command::ClusterResponse::Removed { node } => format!("node {node} removed\n"),
    }
}

fn describe_move_limit(at_once: u16) -> String {
    match at_once {
        0 => "moves are paused until the next `hubbub cluster rebalance`".into(),
        count => format!("at most {count} move at once"),
    }
}
