//! Counts the peer messages per post in rooms of 10, 100 and 1,000, whose members are on three nodes and which the first node owns. The
//! counts come from the nodes' metrics for the chat lane. The idle rates of that lane and of the Raft lane, which carries no posts, are
//! reported too.

use std::time::{Duration, Instant};

use super::Launcher;
use crate::cluster::LocalCluster;
use crate::counting::Clients;
use crate::load::{Error, Measurement, create_groups, create_users};

const NODES: usize = 3;
const SIZES: [usize; 3] = [10, 100, 1_000];
const POSTS: u64 = 200;
const CHAT_MESSAGES: &str = "hubbub_cluster_link_words_total{lane=\"chat\"}";
const RAFT_MESSAGES: &str = "hubbub_cluster_link_words_total{lane=\"group\"}";

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = launcher.start("cluster-peer-messages", &[100, 0, 0], 0, launcher.all_cpus()).await?;
    let nodes = cluster.lock_nodes().await?;
    let users = create_users(&nodes[0], "member", SIZES[2]).await?;
    let rooms = create_groups(&nodes[0], &users, &SIZES.map(|size| (0..size).collect())).await?;
    let mut clients = Clients::of_users(&rooms, &users, |member| nodes[member % NODES].target())?;
    drop(nodes);
    // Let the peer messages caused by the initial syncs finish.
    tokio::time::sleep(Duration::from_secs(3)).await;
    let idle = idle_rates(&cluster).await?;
    let mut results = Vec::new();
    for (room, size) in SIZES.into_iter().enumerate() {
        for (from, name) in [(0, "its owner's node"), (1, "another node")] {
            let before = cluster.metric(CHAT_MESSAGES).await?;
            let started = Instant::now();
            (0..POSTS).try_for_each(|_| clients.post_and_wait(from, room))?;
            clients.finish()?;
            let messages = cluster.metric(CHAT_MESSAGES).await? - before;
            let seconds = started.elapsed().as_secs_f64();
            let detail = format!(
                "{POSTS} sequential posts in {seconds:.1} s, {messages:.0} peer messages on the chat lane; {:.1} per second when idle",
                idle.0
            );
            results.push(Measurement::new(format!("words a post, room of {size}, from {name}"), messages / POSTS as f64, "words", detail));
        }
    }
    let detail = "heartbeats and Raft messages of all nodes, with no posts".to_owned();
    results.push(Measurement::new(format!("words of {NODES} nodes about the group"), idle.1, "words/s", detail));
    Ok(results)
}

/// Returns the messages per second on the chat lane and the Raft lane.
async fn idle_rates(cluster: &LocalCluster) -> Result<(f64, f64), Error> {
    let chat = cluster.metric(CHAT_MESSAGES).await?;
    let raft = cluster.metric(RAFT_MESSAGES).await?;
    let started = Instant::now();
    tokio::time::sleep(Duration::from_secs(5)).await;
    let seconds = started.elapsed().as_secs_f64();
    Ok(((cluster.metric(CHAT_MESSAGES).await? - chat) / seconds, (cluster.metric(RAFT_MESSAGES).await? - raft) / seconds))
}
