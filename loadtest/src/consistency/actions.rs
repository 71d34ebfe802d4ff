//! The seeded actions of one checked user. They run one after the other, so that the last acknowledged write is known.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::Result;
use hyper::Method;
use schema::client::Status;
use serde_json::json;
use tokio::sync::RwLock;
use tokio::time::sleep;

use super::device::{Device, Outcome};
use super::expected::Change;
use super::population::{DEVICES, PERMANENT_DEVICES, Population, RETRY_DELAY, User};
use crate::plan::{Random, Weights};

const THINK_TIME_MEAN: Duration = Duration::from_millis(1_500);
const STATUSES: [Status; 5] = [Status::Online, Status::Idle, Status::Busy, Status::Away, Status::Invisible];

#[derive(Clone, Copy)]
enum Action {
    Post,
    /// A removal and an immediate addition.
    Return,
    Remove,
    SocketMarker,
    RestMarker,
    Draft,
    Status,
    OpenTab,
}

const WEIGHTS: [(Action, f64); 8] = [
    (Action::Post, 2.0),
    (Action::Return, 3.0),
    (Action::Remove, 2.0),
    (Action::SocketMarker, 2.0),
    (Action::RestMarker, 2.0),
    (Action::Draft, 2.0),
    (Action::Status, 1.0),
    (Action::OpenTab, 1.0),
];

/// Acts until the server refuses a valid request. Each action holds `gate` for reading, so that a check can wait for it.
pub async fn run(population: &Population, user: usize, gate: &RwLock<()>) -> Result<Infallible> {
    let mut random = population.random(user);
    let weights = Weights::of(WEIGHTS.map(|(_, weight)| weight));
    let user = &population.users[user];
    let mut number = 0;
    loop {
        number += 1;
        drop(gate.read().await);
        // The think time follows the gate, because the users would otherwise all act at once after a check.
        sleep(THINK_TIME_MEAN.mul_f64(random.exponential())).await;
        let _acting = gate.read().await;
        let (action, _) = WEIGHTS[weights.choose(&mut random).unwrap_or_default()];
        perform(population, user, action, number, &mut random).await?;
    }
}

async fn perform(population: &Population, user: &User, action: Action, number: u64, random: &mut Random) -> Result<()> {
    // Every action draws the same numbers, so that an outcome does not shift the later choices.
    let mut choose = |min: usize, count: usize| random.between(min as u32, count as u32 - 1) as usize;
    let room = population.rooms[choose(1, population.rooms.len())];
    let node = choose(0, usize::from(u16::MAX));
    let device_number = choose(0, DEVICES);
    let tab = &user.devices[choose(PERMANENT_DEVICES, DEVICES)];
    let status = STATUSES[choose(0, STATUSES.len())];
    let clears_draft = choose(0, 5) == 0;

    let chosen = &user.devices[device_number];
    let device = if chosen.is_open.get() { chosen } else { &user.devices[device_number % PERMANENT_DEVICES] };
    let is_member = user.expected.borrow_mut().room(room).is_member();
    let newest = population.newest.borrow().get(&room).copied();
    match (action, newest) {
        (Action::Status, _) => send(population, user, device, Change::Status(status)).await,
        (Action::OpenTab, _) => tab.open(node),
        (Action::Return | Action::Remove, _) if !is_member => population.set_member(node, room, user, true).await?,
        (Action::Remove, _) => population.set_member(node, room, user, false).await?,
        (Action::Return, _) => {
            population.set_member(node, room, user, false).await?;
            population.set_member(node + 1, room, user, true).await?;
        }
        (Action::Post, _) | (_, None) => _ = population.post(node, room).await?,
        (Action::RestMarker, Some(marker)) if is_member => {
            let body = json!({ "seq": marker.seq, "ordinal": marker.ordinal });
            // An attempt may be stored although the last one is refused.
            user.expected.borrow_mut().add_uncertain(Change::Marker(room, marker));
            let (_, response) = population.call(&user.login, node, Method::PUT, &format!("/v1/rooms/{room}/read"), Some(body)).await;
            if response.is_ok() {
                acknowledge(population, user, Change::Marker(room, marker));
            }
        }
        (Action::SocketMarker, Some(marker)) if is_member && device.lists(room) => {
            send(population, user, device, Change::Marker(room, marker)).await;
        }
        (Action::Draft, _) if is_member && device.lists(room) => {
            let text = if clears_draft { String::new() } else { format!("draft {number}") };
            send(population, user, device, Change::Draft(room, text)).await;
        }
        _ => {}
    }
    Ok(())
}

/// A refusal is no breach: the node may not know yet of the membership or the message that another node has acknowledged.
async fn send(population: &Population, user: &User, device: &Device, change: Change) {
    loop {
        match device.send(change.clone()).await {
            Outcome::Acknowledged => return acknowledge(population, user, change),
            Outcome::Refused => return,
            Outcome::Unknown => user.expected.borrow_mut().add_uncertain(change.clone()),
        }
        sleep(RETRY_DELAY).await;
    }
}

fn acknowledge(population: &Population, user: &User, change: Change) {
    user.expected.borrow_mut().acknowledge(change);
    population.changes.update(|count| count + 1);
}
