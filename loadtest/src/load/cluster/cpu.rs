//! Compares the CPU time per delivery of a four-node cluster with that of one node on its own store process, in alternating rounds. Rooms
//! have 100 (as in `load/fan_out.rs`), 250 or 1,000 members, spread over all nodes. All processes share the first CPU.
//!
//! Each post also costs one peer message per node, so larger rooms have less overhead per delivery. Idle CPU use is included and is also
//! reported separately. Four nodes wake four I/O workers for the same audience; a single node with four I/O workers isolates that cost.

use std::time::{Duration, Instant};

use super::Launcher;
use crate::cluster::LocalCluster;
use crate::counting::Clients;
use crate::load::fan_out::{self, IN_FLIGHT};
use crate::load::{Error, Measurement};
use crate::measure::Samples;
use crate::peers::{MEMBERS, ROOMS};

const NODES: usize = 4;
/// The number of rooms and the members per room.
const ROOM_SHAPES: [(usize, usize); 3] = [(ROOMS, MEMBERS), (4, 250), (2, 1_000)];
const ROUNDS: u64 = 3;

/// A cluster with its connected users.
struct Setup {
    cluster: LocalCluster,
    clients: Clients,
    rounds: Vec<Cost>,
}

/// CPU time per delivery, in microseconds.
#[derive(Clone, Copy)]
struct Cost {
    nodes: f64,
    store: f64,
}

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let mut results = Vec::new();
    for shape in ROOM_SHAPES {
        results.extend(compare(launcher, shape).await?);
    }
    Ok(results)
}

async fn compare(launcher: &Launcher<'_>, shape: (usize, usize)) -> Result<Vec<Measurement>, Error> {
    let members = shape.1;
    let mut one = Setup::start(launcher, &format!("one-{members}"), 1, shape).await?;
    let keys = [launcher.keys, &[("edge", "io_workers", NODES.to_string())]].concat();
    let mut wide = Setup::start(&Launcher { keys: &keys, ..*launcher }, &format!("wide-{members}"), 1, shape).await?;
    let mut many = Setup::start(launcher, &format!("many-{members}"), NODES, shape).await?;
    let mut results = Vec::new();
    for in_flight in IN_FLIGHT {
        for setup in [&mut one, &mut wide, &mut many] {
            setup.rounds.clear();
            setup.clients.closed_loop(in_flight, Duration::from_secs(1))?;
        }
        for _ in 0..ROUNDS {
            for setup in [&mut one, &mut wide, &mut many] {
                setup.measure_round(in_flight, (launcher.options.seconds / ROUNDS).max(1)).await?;
            }
        }
        let ratios_to =
            |setup: &Setup| Samples::from_iter(setup.rounds.iter().zip(&many.rounds).map(|(base, many)| many.nodes / base.nodes));
        let ratios = ratios_to(&one);
        let over_wide = ratios_to(&wide);
        let median = |of: fn(&Cost) -> f64, setup: &Setup| Samples::from_iter(setup.rounds.iter().map(of)).median();
        let nodes = |cost: &Cost| cost.nodes;
        let store = |cost: &Cost| cost.store;
        let detail = format!(
            "{:.2} µs per delivery on {NODES} nodes, {:.2} on one ({:.2}–{:.2} × over {ROUNDS} paired rounds), {:.2} × one node \
             with {NODES} I/O workers; the store process adds {:.2} and {:.2} µs",
            median(nodes, &many),
            median(nodes, &one),
            ratios.at(0.0),
            ratios.at(1.0),
            over_wide.median(),
            median(store, &many),
            median(store, &one),
        );
        let name = format!("CPU of {NODES} nodes over one, rooms of {members}, {in_flight} under way");
        results.push(Measurement::new(name, ratios.median(), "×", detail));
    }
    for (setup, name) in [(&one, "one node"), (&many, "four nodes")] {
        results.push(Measurement::new(
            format!("{name}, {} people, nobody posting", shape.0 * members),
            setup.idle_cpu_percent().await?,
            "% of a CPU",
            String::new(),
        ));
    }
    Ok(results)
}

impl Setup {
    async fn start(launcher: &Launcher<'_>, name: &str, nodes: usize, shape: (usize, usize)) -> Result<Self, Error> {
        let cluster = launcher.start(name, &vec![100; nodes], 0, vec![0]).await?;
        let guards = cluster.lock_nodes().await?;
        // The offset puts each room's first member, who posts, on a different node.
        let clients = fan_out::connect(&guards[0], "member", shape, |member| guards[(member + member / shape.1) % nodes].target()).await?;
        Ok(Self { cluster, clients, rounds: Vec::new() })
    }

    async fn cpu_us(&self) -> Result<(u64, u64), Error> {
        let mut sum = 0;
        for node in self.cluster.lock_nodes().await? {
            sum += node.cpu_us()?;
        }
        Ok((sum, self.cluster.store_cpu_us().await?))
    }

    async fn measure_round(&mut self, in_flight: usize, seconds: u64) -> Result<(), Error> {
        let before = self.cpu_us().await?;
        let deliveries = self.clients.closed_loop(in_flight, Duration::from_secs(seconds))?.live;
        let after = self.cpu_us().await?;
        let per_delivery = |before: u64, after: u64| (after - before) as f64 / deliveries.max(1) as f64;
        self.rounds.push(Cost { nodes: per_delivery(before.0, after.0), store: per_delivery(before.1, after.1) });
        Ok(())
    }

    async fn idle_cpu_percent(&self) -> Result<f64, Error> {
        let before = self.cpu_us().await?;
        let started = Instant::now();
        tokio::time::sleep(Duration::from_secs(5)).await;
        Ok((self.cpu_us().await?.0 - before.0) as f64 / started.elapsed().as_micros() as f64 * 100.0)
    }
}
