//! Compares the cost of a reconnect with one room and with 200. Every client drops its connection once a second and resumes its unchanged
//! rooms on the same node. The cost of an equally long interval without reconnects is subtracted.

use std::path::Path;

use anyhow::{Result, ensure};

use super::results::Results;
use super::trial::{Interval, Trial};
use super::{NODES, Options, scenario};
use crate::measure::ActionKind;
use crate::scenario::Scenario;
use crate::view::View;

const MANY_ROOMS: u32 = 200;
const MEMBERS: u32 = 5;
const PEER_MESSAGES_PER_NODE_MAX: f64 = 4.0;

/// Per reconnect.
struct Cost {
    cpu_us: f64,
    peer_messages: f64,
    store_reads: f64,
    reconnects: u64,
}

pub async fn measure(options: &Options, view: &View, folder: &Path, results: &mut Results) -> Result<()> {
    let mut cpu_us = Vec::new();
    for rooms in [1, MANY_ROOMS] {
        let folder = folder.join(format!("rooms-{rooms}"));
        let cost = measure_cost(&Trial::start(options, view, &folder).await?, rooms).await?;
        let name = format!("reconnect, {rooms} {}", if rooms == 1 { "room" } else { "rooms" });
        let detail = format!("all nodes and the store, over {} reconnects", cost.reconnects);
        results.add(format!("{name}: CPU"), cost.cpu_us, "CPU µs", detail);
        let max = PEER_MESSAGES_PER_NODE_MAX * NODES as f64;
        results.add_with_limit(&format!("{name}: peer messages"), cost.peer_messages, "messages", &format!("on {NODES} nodes"), max);
        results.add(format!("{name}: store reads"), cost.store_reads, "reads", String::new());
        cpu_us.push(cost.cpu_us);
    }
    results.add(format!("reconnect: CPU with {MANY_ROOMS} rooms"), cpu_us[1] / cpu_us[0], "times one room", String::new());
    Ok(())
}

/// The clients reconnect in the middle of each of the first `seconds` seconds. They also ping, because a run without actions fails.
fn reconnecting_users(users: u32, rooms_per_user: u32, seconds: u64) -> Result<Scenario> {
    let users = users.next_multiple_of(MEMBERS);
    let rooms = users / MEMBERS * rooms_per_user;
    scenario(&format!(
        "population = {{ users = {users} }}
         rooms = [{{ count = {rooms}, members = {MEMBERS} }}]
         persona.member = {{ per_minute = 20, think = 'constant', actions = {{ ping = 1 }} }}
         fault = [{{ do = 'disconnect', at = '500ms', every = '1s', times = {seconds} }}]"
    ))
}

async fn measure_cost(trial: &Trial<'_>, rooms_per_user: u32) -> Result<Cost> {
    let seconds = trial.options.seconds();
    let script = async {
        measure_interval(trial, seconds).await?;
        // The extra second is for the last reconnects to finish.
        let busy = measure_interval(trial, seconds + 1).await?;
        anyhow::Ok((busy, measure_interval(trial, seconds + 1).await?))
    };
    let scenario = reconnecting_users(trial.options.rate, rooms_per_user, 2 * seconds)?;
    let ((busy, busy_cpu_us), (idle, idle_cpu_us)) = trial.run(&scenario, None, script).await?;
    let resumed = |interval: &Interval| interval.tally.of(ActionKind::Resume).done;
    let reconnects = resumed(&busy).saturating_sub(resumed(&idle));
    ensure!(reconnects > 0, "the cluster cannot keep up with the reconnects; lower --rate");
    let each = |busy: f64, idle: f64| (busy - idle) / reconnects as f64;
    Ok(Cost {
        cpu_us: each(busy_cpu_us, idle_cpu_us),
        peer_messages: each(busy.peer_messages, idle.peer_messages),
        store_reads: each(busy.store_reads, idle.store_reads),
        reconnects,
    })
}

/// Returns the next `seconds` of the run and their CPU time in microseconds.
async fn measure_interval(trial: &Trial<'_>, seconds: u64) -> Result<(Interval, f64)> {
    let before = trial.cpu_us().await?;
    trial.wait_seconds(seconds).await?;
    let cpu_us = trial.cpu_us().await?.saturating_sub(before);
    Ok((trial.take_interval().await?, cpu_us as f64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Population;

    #[test]
    fn every_user_has_the_requested_number_of_rooms() {
        for rooms in [1, MANY_ROOMS] {
            let scenario = reconnecting_users(12, rooms, 4).unwrap();
            let population = Population::of(&scenario);
            assert!((0..scenario.population.users).all(|user| population.rooms_of(user).len() == rooms as usize));
        }
    }
}
