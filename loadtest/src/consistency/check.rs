//! One check of the promise: stops the users, waits for the repair time, posts in every room and judges every connection and route.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::future::try_join_all;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use tokio::sync::RwLock;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::device::Outcome;
use super::expected::Change;
use super::findings::Findings;
use super::judge::{self, Breach, Observation, Probes};
use super::population::{PERMANENT_DEVICES, Population, USERS};
use super::{ALLOWANCE, REPAIR_TIME, routes};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const CONCURRENT_USERS: usize = 8;
/// Only a node that does not serve needs this long for one user's routes.
const ROUTES_TIMEOUT: Duration = Duration::from_secs(20);

pub struct Check<'a> {
    pub population: &'a Population,
    pub findings: &'a RefCell<Findings>,
    /// When the check runs, for the messages.
    pub context: &'a str,
}

impl Check<'_> {
    /// Fails if the cluster does not serve the check's own requests. Dropping the future keeps the breaches that were found so far.
    pub async fn run(&self, gate: &RwLock<()>, healed_at: Instant) -> Result<()> {
        let population = self.population;
        let paused = timeout_at(healed_at + REPAIR_TIME + ALLOWANCE, gate.write()).await;
        let _paused = paused.ok().context("a user's request still fails or is not answered")?;
        sleep_until(healed_at + REPAIR_TIME).await;
        let posts = try_join_all(population.rooms.iter().enumerate().map(|(node, room)| population.post(node, *room)));
        let posted = timeout(ALLOWANCE, posts).await.ok().context("a post still fails or is not answered")??;
        let probes: Probes = population.rooms.iter().copied().zip(posted).collect();
        // The open connections are judged first, because a request or a new connection could repair them.
        self.check_connections(&probes).await;
        self.findings.borrow_mut().checks += 1;
        population.users.iter().for_each(|user| user.expected.borrow_mut().settle());
        let users = stream::iter(0..USERS).map(|user| self.check_routes(user, &probes));
        users.buffer_unordered(CONCURRENT_USERS).try_collect::<()>().await?;
        // Last, because it changes the state that the other checks compare.
        stream::iter(0..USERS).for_each_concurrent(CONCURRENT_USERS, |user| self.check_requests(user, &probes)).await;
        Ok(())
    }

    /// During a fault a member's request may be refused, but now the session must know every room.
    async fn check_requests(&self, index: usize, probes: &Probes) {
        let user = &self.population.users[index];
        let device = &user.devices[0];
        for (room, probe) in probes {
            let has_probe = device.observation.borrow().view.rooms.get(room).is_some_and(|view| view.head >= *probe);
            if !has_probe {
                continue;
            }
            let marker = Change::Marker(*room, *probe);
            user.expected.borrow_mut().add_uncertain(marker.clone());
            match device.send(marker.clone()).await {
                Outcome::Acknowledged => user.expected.borrow_mut().acknowledge(marker),
                Outcome::Refused => {
                    let breach = Breach::unavailable(&device.observation.borrow().source, "a read marker refused for good".into());
                    self.record(index, vec![Breach { room: Some(*room), ..breach }]);
                }
                Outcome::Unknown => {}
            }
        }
    }

    fn record(&self, user: usize, breaches: Vec<Breach>) {
        let name = &self.population.users[user].login.name;
        breaches.into_iter().for_each(|breach| self.findings.borrow_mut().add(self.context, name, breach));
    }

    fn open_connections(&self, user: usize) -> Vec<Observation> {
        let open = self.population.users[user].devices.iter().filter(|device| device.is_open.get());
        open.map(|device| device.observation.borrow().clone()).collect()
    }

    fn judge_connections(&self, index: usize, probes: &Probes) -> Vec<Breach> {
        let user = &self.population.users[index];
        let expected = user.expected.borrow();
        let own = self.open_connections(index);
        let watchers = self.open_connections((index + USERS - 1) % USERS);
        let mut breaches = judge::rooms(&expected, probes, &own);
        breaches.extend(judge::status(user.login.id, &expected, own.iter().chain(&watchers)));
        breaches
    }

    async fn check_connections(&self, probes: &Probes) {
        let users = &self.population.users;
        let deadline = Instant::now() + ALLOWANCE;
        let is_connected = |user: usize| users[user].devices[..PERMANENT_DEVICES].iter().all(|device| device.is_open.get());
        while Instant::now() < deadline && !(0..USERS).all(|user| is_connected(user) && self.judge_connections(user, probes).is_empty()) {
            sleep(POLL_INTERVAL).await;
        }
        for (index, user) in users.iter().enumerate() {
            self.record(index, self.judge_connections(index, probes));
            if !is_connected(index) {
                self.record(index, vec![Breach::unavailable("a device that stays connected", "no open connection".into())]);
            }
            for device in &user.devices {
                let mut observation = device.observation.borrow_mut();
                self.record(index, judge::removals(&user.expected.borrow(), &observation));
                self.record(index, judge::continuity(&observation));
                observation.view.received.clear();
                observation.view.skipped.clear();
                if device.is_open.get() {
                    let mut findings = self.findings.borrow_mut();
                    findings.connections += 1;
                    findings.behind += observation.view.behind.len();
                }
            }
        }
    }

    async fn check_routes(&self, index: usize, probes: &Probes) -> Result<()> {
        let population = self.population;
        let user = &population.users[index];
        let read = async {
            let list = routes::room_list(population, user, index).await?;
            let each = routes::each_room(population, user, index + 1).await?;
            anyhow::Ok((list, each, routes::new_connection(population, user, index + 2).await))
        };
        let read = timeout(ROUTES_TIMEOUT, read).await.ok();
        let (list, each, connection) = read.with_context(|| format!("{} still cannot list rooms or connect", user.login.name))??;
        let expected = user.expected.borrow();
        self.record(index, judge::status(user.login.id, &expected, [&connection]));
        let mut observations = self.open_connections(index);
        observations.extend([list, each, connection]);
        self.record(index, judge::rooms(&expected, probes, &observations));
        Ok(())
    }
}
