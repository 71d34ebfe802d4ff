//! Finds the server settings that would distort a run. A server does not publish its limits, so the rate limit per user is measured, and
//! the scenario's needs are compared with the defaults of the others.

use std::time::Duration;

use anyhow::{Context, Result};
use schema::client::Leave;
use schema::{ClientEvent, Cmid, ErrorCode, RoomId, ServerEvent};
use uuid::Uuid;

use super::Deployment;
use crate::client::{Socket, Target};
use crate::measure::ActionKind::{self, Edit, Post, React, Search, ServerPost, Thread, Typing, Upload, View};
use crate::scenario::{Persona, Scenario};
use crate::users::{TestUser, source};

const PROBE_BATCH: u32 = 8;
const PROBE_BATCHES_MAX: u32 = 128;
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// A user's actions of these kinds per minute, at the scenario's peak load.
fn per_minute(scenario: &Scenario, persona: &Persona, kinds: &[ActionKind]) -> f64 {
    let peak = scenario.phase.iter().map(|phase| phase.load.max(phase.load_to.unwrap_or(0.0))).fold(0.0, f64::max);
    let weight: f64 = kinds.iter().filter_map(|kind| persona.actions.weights.get(kind.text())).sum();
    peak * persona.per_minute * weight / persona.total_weight().max(f64::MIN_POSITIVE)
}

/// Measures the rate limit per user with an account of its own, and returns a warning if the scenario exceeds it.
pub(crate) async fn check_user_rate(
    deployment: &Deployment,
    scenario: &Scenario,
    target: Target,
    spreads_sources: bool,
) -> Result<Option<String>> {
    // Searches have a separate budget of the same size.
    let of_persona =
        |it| per_minute(scenario, it, &[Post, Edit, React, Typing, Thread, Upload, View]).max(per_minute(scenario, it, &[Search]));
    let devices = scenario.population.users.div_ceil(scenario.population.accounts());
    let needed = scenario.persona.values().map(of_persona).fold(0.0, f64::max) * f64::from(devices);
    let requests = (needed * scenario.duration_us() as f64 / 60e6).ceil() as u32;
    let target = Target { source: spreads_sources.then(|| source(rand::random_range(0..10_000_000), 0)), ..target };
    let user = deployment.create_user(target, 0).await?;
    let probe = tokio::time::timeout(PROBE_TIMEOUT, measure_user_rate(target, user, requests)).await;
    Ok(match probe.context("timed out").flatten() {
        Ok(allowed) => (allowed < needed).then(|| {
            format!("`limits.user_events_per_minute` is about {allowed:.0}, but an account will send up to {needed:.0}; raise it")
        }),
        Err(error) => Some(format!("cannot measure `limits.user_events_per_minute` ({error:#}); the run needs {needed:.0}")),
    })
}

/// Uses up the burst with requests that change nothing. The retry delay is then the interval between two admitted requests.
/// Returns requests per minute, or infinity if none was limited.
async fn measure_user_rate(target: Target, user: TestUser, requests: u32) -> Result<f64> {
    let (mut socket, _) = Socket::sign_in(target, &user).await?;
    let room = RoomId(Uuid::now_v7());
    for _ in 0..requests.div_ceil(PROBE_BATCH).min(PROBE_BATCHES_MAX) {
        let remaining_ms = retry_delay_ms(&mut socket, room).await?;
        if remaining_ms > 0 {
            // The first delay is only the rest of an interval.
            tokio::time::sleep(Duration::from_millis(remaining_ms.into()).min(PROBE_TIMEOUT / 4)).await;
            return Ok(60_000.0 / f64::from(retry_delay_ms(&mut socket, room).await?.max(remaining_ms)));
        }
    }
    Ok(f64::INFINITY)
}

/// Sends a batch of requests to a room that does not exist. Returns the longest delay that the rate limit asks for, or 0.
async fn retry_delay_ms(socket: &mut Socket, room: RoomId) -> Result<u32> {
    (1..=PROBE_BATCH).for_each(|id| socket.push(&ClientEvent::Leave(Leave { id, room, cmid: Cmid(Uuid::now_v7()), after: 0, prev: None })));
    let mut responses = 0;
    let mut delay_ms = 0;
    while responses < PROBE_BATCH {
        match socket.next_event().await? {
            ServerEvent::Error(error) if error.code == ErrorCode::RateLimited => delay_ms = delay_ms.max(error.retry_after_ms.unwrap_or(0)),
            ServerEvent::Error(_) | ServerEvent::Ok(_) => {}
            _ => continue,
        }
        responses += 1;
    }
    Ok(delay_ms)
}

/// Returns a warning for each setting whose default is too low. `machines` generate the load; `None` means many loopback addresses.
pub(crate) fn above_defaults(scenario: &Scenario, nodes: u32, machines: Option<u32>, has_key: bool) -> Vec<String> {
    let users = scenario.population.users;
    let accounts = scenario.population.accounts();
    let users_per_share = f64::from(users) / scenario.persona.values().map(|it| it.share).sum::<f64>();
    let total =
        |kinds| scenario.persona.values().map(|it| users_per_share * it.share * per_minute(scenario, it, kinds)).sum::<f64>() as u32;
    let per_address = |count: u32| machines.map_or(0, |machines| count.div_ceil(machines * nodes));
    let viewers: u32 = scenario.viewers().sum();
    let needs = [
        ("limits.connections_per_address_max", 200, per_address(users + viewers)),
        ("limits.anonymous_per_address_max", 100, per_address(viewers)),
        ("limits.connections_per_user_max", 20, users.div_ceil(accounts)),
        ("limits.anonymous_requests_per_minute", 240, per_address(total(&[View]))),
        ("auth.signups_per_address_burst", 60, if has_key || machines.is_none() { 0 } else { accounts + 1 }),
        ("api_keys.requests_per_minute", 60_000, total(&[ServerPost]) + total(&[View])),
    ];
    let too_low = needs.into_iter().filter(|(_, default, needed)| needed > default);
    too_low.map(|(key, default, needed)| format!("check that `{key}` is at least {needed}; its default is {default}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn limits_per_address_depend_on_the_nodes_and_machines() {
        let town = built_in("town").unwrap();
        assert_eq!(
            above_defaults(&town, 2, Some(2), true),
            ["check that `limits.connections_per_address_max` is at least 500; its default is 200"]
        );
        assert_eq!(
            above_defaults(&town, 5, Some(2), false),
            ["check that `auth.signups_per_address_burst` is at least 2001; its default is 60"]
        );
        assert!(above_defaults(&town, 1, None, false).is_empty());
    }
}
