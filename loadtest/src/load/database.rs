//! Compares a node on a database (`--cql`) with a bare driver loop on the same database in the same run. The loop executes only the
//! conditional statements that a fenced log needs.

mod bare;
mod copy;

use anyhow::ensure;

use super::posts::{self, Pace, PostResults};
use super::{Error, Measurement, Options, create_groups, create_pairs, create_users};
use crate::process::{Key, Process};
use crate::users::TestUser;
use bare::Bare;
pub use copy::copy;

const USERS: usize = 50;
const ROOMS: usize = 10_000;
/// A post rate for one room that is far below the database's capacity.
const LIGHT_PER_SECOND: u64 = 10;

/// Keeps rooms active from their creation until they are measured.
pub fn keys() -> Vec<Key<'static>> {
    vec![("rooms", "room_idle_ms", "600000".to_owned())]
}

/// Measures one room under light load and at saturation.
pub(crate) async fn one_room(node: &Process, options: &Options) -> Result<Vec<Measurement>, Error> {
    let (bare, users) = set_up(node, options).await?;
    let room = create_groups(node, &users, &[vec![0, 1, 2, 3]]).await?;
    // One user posts, because simultaneous posts would wait for each other.
    let bare_ms = bare.latency_ms(options.seconds, LIGHT_PER_SECOND).await?;
    let light = posts::run(node, &users[..1], &room, Pace::Open { posts_per_second: LIGHT_PER_SECOND }, options.seconds)?;
    let blocks = bare.blocks(options.seconds).await?;
    let saturated = posts::run(node, &users[..4], &room, Pace::Closed, options.seconds)?;
    let events = bare::BLOCK_EVENTS;
    Ok(vec![
        measurement("ack at light load", light.p50_ms / bare_ms, "of a statement", &light, format!("one bare statement {bare_ms:.1} ms")),
        measurement(
            "one room",
            saturated.per_second / blocks,
            "of a bare loop",
            &saturated,
            format!("bare blocks of {events}: {blocks:.0} events/s"),
        ),
    ])
}

/// Measures many rooms, where each message would need its own statement if slots did not batch them.
pub async fn many_rooms(node: &Process, options: &Options) -> Result<Vec<Measurement>, Error> {
    let (bare, users) = set_up(node, options).await?;
    let singles = bare.singles(options.seconds).await?;
    let rooms = create_pairs(node, &users, ROOMS).await?;
    let before = conditional_statements(node).await?;
    let posted = posts::run(node, &users, &rooms, Pace::Closed, options.seconds)?;
    let per_message = (conditional_statements(node).await? - before) / posted.acked as f64;
    let baseline =
        format!("one bare conditional statement per message: {singles:.0}/s; {per_message:.4} conditional statements per message");
    Ok(vec![measurement(&format!("{ROOMS} rooms"), posted.per_second / singles, "times", &posted, baseline)])
}

async fn set_up(node: &Process, options: &Options) -> Result<(Bare, Vec<TestUser>), Error> {
    ensure!(options.database.is_configured(), "--cql is required; `cargo xtask cassandra` starts a database");
    Ok((Bare::open(&options.database.contact_points).await?, create_users(node, "poster", USERS).await?))
}

fn measurement(name: &str, value: f64, unit: &'static str, posted: &PostResults, baseline: String) -> Measurement {
    let detail = format!("{}, ack p50 {:.1} ms p99 {:.1} ms; {baseline}", posted.detail, posted.p50_ms, posted.p99_ms);
    Measurement::new(format!("on a database: {name}"), value, unit, detail)
}

async fn conditional_statements(node: &Process) -> Result<f64, Error> {
    Ok(node.metric("hubbub_store_statements_total{kind=\"conditional\"}").await?)
}
