//! Starts a node, warms it up, and loads it while a `Meter` counts.
//!
//! Each load is followed by a wait for its deferred work, so that a measurement includes its own and none of the warm-up's. The search
//! index is set to commit exactly once per load. Sessions stay loaded, because the node would otherwise unload those of the warm-up during
//! a measurement.

use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Error, ensure};

use super::super::usage::Snapshot;
use super::super::{Layout, Server, Setup, Testbed, Workload as Shape, hubbub, require_files, schedule, server_cpus};
use super::meter::Meter;
use super::{Count, Idle, Options, Report, Workload, run_tool};
use crate::counting::{Arrival, Clients, Counts, Policy, STALL_TIMEOUT, now_us};
use crate::process::{self, Process};

/// The posts that a lightly loaded node is made to read together.
const BURST_POSTS: usize = 8;
const BURST_INTERVAL: Duration = Duration::from_millis(40);
/// A node is idle again long before the next post of the `single` workload.
const SINGLE_INTERVAL: Duration = Duration::from_millis(10);
/// The `saturated` workload keeps this many posts pending in each of this many rooms. A node delays its reads only for 48 or more senders.
const SATURATED_PENDING: usize = 8;
const SATURATED_ROOMS: usize = 64;
/// A commit of the index allocates for each room and author, and over twice as much if their IDs share no long prefix, as after a slow
/// set-up. With more rooms, that would dominate the counts of the few posts in bursts. `saturate` cannot run with fewer.
const BURST_ROOMS_MAX: usize = SATURATED_ROOMS;
/// A node scans its slots for the feed's consumers within this time of starting.
const STARTUP: Duration = Duration::from_secs(3);
/// The index commits this long after a load is due to end.
const COMMIT_MARGIN: Duration = Duration::from_millis(500);
/// A node checks once a second whether a commit is due.
const COMMIT_DELAY_MAX: Duration = Duration::from_millis(1100);
const QUIET_SAMPLE: Duration = Duration::from_millis(250);
/// A node's capacity planner renders every metric this often, which takes thousands of allocations. No setting changes that. Its clock
/// starts just before the node is ready, and the node's other jobs of this period count from the process's start, so they precede it.
const PLANNER_INTERVAL: Duration = Duration::from_secs(10);
/// Covers the duration of the samples, each of which delays the following ones.
const PLANNER_MARGIN: Duration = Duration::from_secs(1);
const SESSION_IDLE: Duration = Duration::from_secs(3600);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// The users and Poisson arrivals of the peer comparison, with the node on its own core.
    RealTime,
    /// The node shares the harness's core and never preempts it, so it reads each burst whole. Its threads run until they block.
    Bursts,
}

pub struct Trial<'a> {
    pub options: &'a Options,
    pub server: &'a Path,
    pub processors: usize,
    pub counts: &'a [Count],
    pub pace: Pace,
}

impl Trial<'_> {
    pub fn run(&self, report: &mut Report) -> Result<(), Error> {
        if self.pace == Pace::Bursts {
            run_tool(std::process::Command::new("chrt").args(["--batch", "0", "true"])).context("bursts need `chrt`, from util-linux")?;
        }
        if let Some(folder) = &self.options.profiles {
            std::fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
        }
        let in_pairs = [Workload::Direct, Workload::Single, Workload::Saturated];
        // Connections are measured while the small rooms fill.
        let in_small_rooms = [Workload::Connect, Workload::SmallRooms];
        for (shape, workloads) in [(Shape::Direct, &in_pairs[..]), (Shape::SmallRooms, &in_small_rooms[..])] {
            let workloads: Vec<_> = workloads.iter().copied().filter(|workload| self.options.includes(*workload)).collect();
            if !workloads.is_empty() {
                let names: Vec<_> = self.counts.iter().map(Count::to_string).collect();
                eprintln!("{shape}: counting {}", names.join(", "));
                self.run_node(shape, &workloads, report).with_context(|| shape.to_string())?;
            }
        }
        Ok(())
    }

    fn run_node(&self, shape: Shape, workloads: &[Workload], report: &mut Report) -> Result<(), Error> {
        let full = shape.layout(1);
        let rooms = if self.pace == Pace::Bursts { BURST_ROOMS_MAX.min(full.rooms / 10) } else { full.rooms };
        let layout = Layout { rooms, ..full };
        let folder = tempfile::tempdir()?;
        let mut meter = Meter::new(self.counts, folder.path())?;
        let testbed = &mut self.start(layout, folder.path(), &meter)?;
        let started = Instant::now();

        if workloads.contains(&Workload::Connect) {
            let warm_up = layout.connections() / 5;
            meter.enable(testbed)?;
            testbed.join(warm_up)?;
            self.settle(testbed, started + STARTUP)?;
            let counts = self.between_samples(started, || {
                meter.measure(testbed, self.profile(Workload::Connect), |testbed| {
                    testbed.join(layout.connections() - warm_up)?;
                    self.settle(testbed, Instant::now())?;
                    Ok(layout.connections() - warm_up)
                })
            })?;
            report.add(Workload::Connect, counts);
        } else {
            testbed.join(layout.connections())?;
        }

        let posting: Vec<_> = workloads.iter().copied().filter(|workload| *workload != Workload::Connect).collect();
        if posting.is_empty() {
            return Ok(());
        }
        let rate = match self.pace {
            Pace::RealTime => shape.posts_per_second().context("the workload has no rate")?,
            Pace::Bursts => BURST_POSTS as f64 / BURST_INTERVAL.as_secs_f64(),
        };
        meter.enable(testbed)?;
        self.post(testbed, |testbed| self.play(testbed, &schedule::poisson(0, layout.rooms, rate, layout.rooms)))?;
        let duration = Duration::from_secs(self.options.seconds.into());
        let load_at = |rate: f64| schedule::poisson(1, layout.rooms, rate, (rate * duration.as_secs_f64()).round() as usize);
        for workload in posting {
            let send = |testbed: &mut Testbed| match workload {
                Workload::Single => {
                    let load = load_at(1.0 / SINGLE_INTERVAL.as_secs_f64());
                    testbed.drive(|clients| post_in_bursts(clients, &load, 1, SINGLE_INTERVAL))
                }
                Workload::Saturated => testbed.drive(|clients| saturate(clients, duration)),
                _ => self.play(testbed, &load_at(rate)),
            };
            let counts =
                self.between_samples(started, || meter.measure(testbed, self.profile(workload), |testbed| self.post(testbed, send)))?;
            report.add(workload, counts);
        }
        Ok(())
    }

    /// Runs `measure` directly after a sample of the capacity planner, if a sample would distort the counts: bursts have too few
    /// operations to absorb its allocations. `started` is when the node became ready.
    fn between_samples<T>(&self, started: Instant, measure: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        if self.pace != Pace::Bursts || !self.counts.contains(&Count::Allocations) {
            return measure();
        }
        sleep(delay_until_after_sample(started.elapsed()));
        while is_near_full_minute(SystemTime::now().duration_since(UNIX_EPOCH)?) {
            sleep(PLANNER_INTERVAL);
        }
        let next_sample = Instant::now() + (PLANNER_INTERVAL - PLANNER_MARGIN);
        let counts = measure()?;
        if Instant::now() > next_sample {
            eprintln!("the measurement was too long to fit between two samples of the capacity planner, so its counts include one");
        }
        Ok(counts)
    }

    /// Creates the users and rooms at full speed, then restarts the node with the meter's tools and empty caches.
    fn start(&self, layout: Layout, folder: &Path, meter: &Meter<'_>) -> Result<Testbed, Error> {
        require_files(layout.connections())?;
        let own_keys = [
            ("search", "commit_ms", self.commit_after().as_millis()),
            ("canary", "every_ms", 0),
            ("rooms", "session_idle_ms", SESSION_IDLE.as_millis()),
        ];
        let own_keys = own_keys.map(|(section, key, value)| (section.to_owned(), key.to_owned(), value.to_string()));
        let overrides = &[&own_keys[..], &self.options.set[..]].concat();
        // Without cores of its own, the node inherits this thread's.
        let (cpus, prefix) = match self.pace {
            Pace::RealTime => (server_cpus(self.processors), meter.prefix(1 << 20)),
            Pace::Bursts => (&[][..], [["chrt", "--batch", "0"].map(str::to_owned).to_vec(), meter.prefix(64 << 10)].concat()),
        };
        let setup = Setup { cpus, overrides, ..Setup::new(self.server, folder, self.processors, layout, false) };
        let mut running = hubbub::launch(&setup)?;
        if let Server::Hubbub(node) = &mut running.server {
            process::runtime()?.block_on(node.restart_with_prefix(prefix))?;
        }
        Testbed::new(running)
    }

    fn commit_after(&self) -> Duration {
        Duration::from_secs(self.options.seconds.into()) + COMMIT_MARGIN
    }

    fn profile(&self, workload: Workload) -> Option<PathBuf> {
        self.options.profiles.as_ref().map(|folder| folder.join(format!("{workload}.callgrind")))
    }

    fn play(&self, testbed: &mut Testbed, load: &[Arrival]) -> Result<Counts, Error> {
        match self.pace {
            Pace::RealTime => testbed.play(load),
            Pace::Bursts => testbed.drive(|clients| post_in_bursts(clients, load, BURST_POSTS, BURST_INTERVAL)),
        }
    }

    /// Runs `send`, waits for the work that its posts defer, and returns their number.
    fn post(&self, testbed: &mut Testbed, send: impl FnOnce(&mut Testbed) -> Result<Counts, Error>) -> Result<usize, Error> {
        let mut commit_due = Instant::now() + self.commit_after();
        let posts = send(testbed)?.accepted;
        if Instant::now() > commit_due {
            eprintln!("the node fell behind the load, so its counts may include a second index commit");
            commit_due = Instant::now() + self.commit_after();
        }
        self.settle(testbed, commit_due + COMMIT_DELAY_MAX)?;
        Ok(posts as usize)
    }

    /// Waits for `--settle` and at least until `earliest`, and then until the node uses less than half of a core.
    fn settle(&self, testbed: &Testbed, earliest: Instant) -> Result<(), Error> {
        sleep(earliest.saturating_duration_since(Instant::now()).max(Duration::from_secs(self.options.settle.into())));
        let server = &testbed.server;
        let started = Instant::now();
        loop {
            let before = Snapshot::take(server)?;
            sleep(QUIET_SAMPLE);
            if Duration::from_micros(Snapshot::take(server)?.since(&before).cpu_us) < QUIET_SAMPLE / 2 {
                return Ok(());
            }
            ensure!(started.elapsed() < STALL_TIMEOUT, "the node is still busy {} s after the load", STALL_TIMEOUT.as_secs());
        }
    }
}

/// The time from `uptime` until the next moment that is one margin after a sample of the capacity planner.
fn delay_until_after_sample(uptime: Duration) -> Duration {
    let samples = uptime.saturating_sub(PLANNER_MARGIN).div_duration_f64(PLANNER_INTERVAL).ceil() as u32;
    (PLANNER_INTERVAL * samples + PLANNER_MARGIN).saturating_sub(uptime)
}

/// Whether a measurement that starts at `unix_time` could include the node's work at each full minute, which costs as much as a sample.
fn is_near_full_minute(unix_time: Duration) -> bool {
    !(2..60 - PLANNER_INTERVAL.as_secs()).contains(&(unix_time.as_secs() % 60))
}

/// Ignores the arrival times. Deliveries are read when the next burst is due, so that the harness does not interrupt the node.
fn post_in_bursts(clients: &mut Clients, load: &[Arrival], size: usize, interval: Duration) -> Result<Counts, Error> {
    let mut next_burst = Instant::now();
    for burst in load.chunks(size) {
        for arrival in burst {
            clients.post(arrival.room, 1, now_us())?;
        }
        next_burst += interval;
        sleep(next_burst.saturating_duration_since(Instant::now()));
        // Checking every member here would delay the next burst.
        clients.wait_until("a burst's deliveries", |ledger| burst.iter().all(|arrival| ledger.rooms[arrival.room].in_flight() == 0))?;
    }
    clients.finish()
}

/// Sends each post in a write of its own, as independent clients do, so that only the node can make posts share a system call. A slow build
/// or a busy machine refuses some posts, which are retried. The clients keep that policy, so this must be a node's last workload.
fn saturate(clients: &mut Clients, duration: Duration) -> Result<Counts, Error> {
    clients.ledger.policy = Policy::Recover;
    let started = Instant::now();
    while started.elapsed() < duration {
        let mut timeout = Duration::from_millis(1);
        for room in 0..SATURATED_ROOMS {
            if clients.ledger.members[clients.author(room)?].outbox.pending() < SATURATED_PENDING {
                clients.post(room, 1, now_us())?;
                timeout = Duration::ZERO;
            }
        }
        clients.step(timeout)?;
    }
    clients.finish()
}

/// Measures a standalone node with the default configuration and no users.
pub fn idle(options: &Options, server: &Path, processors: usize) -> Result<Idle, Error> {
    eprintln!("idle: measuring a node without users");
    let folder = tempfile::tempdir()?;
    let keys = process::with_overrides(Vec::new(), &options.set);
    let cpus = Some(server_cpus(processors).to_vec()).filter(|cpus| !cpus.is_empty());
    let node = Server::Hubbub(process::runtime()?.block_on(Process::start(server, folder.path(), &keys, cpus))?);
    // Longer than `STARTUP`, because here a few late wake-ups would dominate the result.
    sleep(2 * STARTUP);
    let before = Snapshot::take(&node)?;
    let started = Instant::now();
    sleep(Duration::from_secs(options.seconds.into()));
    let usage = Snapshot::take(&node)?.since(&before);
    let seconds = started.elapsed().as_secs_f64();
    Ok(Idle {
        cpu_ms_per_second: usage.cpu_us as f64 / 1000.0 / seconds,
        context_switches_per_second: usage.context_switches as f64 / seconds,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measurement_starts_one_margin_after_a_sample() {
        let start_s = |uptime| uptime + delay_until_after_sample(Duration::from_secs(uptime)).as_secs();
        assert_eq!([3, 10, 11, 12, 20].map(start_s), [11, 11, 11, 21, 21]);
    }

    #[test]
    fn a_measurement_does_not_start_around_a_full_minute() {
        assert_eq!([49, 50, 61, 62].map(|seconds| is_near_full_minute(Duration::from_secs(seconds))), [false, true, true, false]);
    }
}
