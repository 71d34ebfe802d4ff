//! A channel on Centrifugo with its publisher, which posts over a WebSocket like Hubbub's.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tokio::time::sleep_until;

use super::load::Load;
use super::report::Usage;
use super::{Broadcaster, Options};
use crate::client::Target;
use crate::counting::centrifugo::publish;
use crate::counting::text::TEXT_BYTES;
use crate::counting::{Connection, Transport};
use crate::peers::{Server, centrifugo, usage};
use crate::run::text::Marker;
use crate::run::{self, CENTRIFUGO_CONNECT, Prepared, Protocol, RunClock, ViewedRoom};

const CONFIGURATION: &str = include_str!("../../peers/centrifugo-audience.toml");
const CHANNEL: &str = "audience";

pub struct Centrifugo {
    server: Server,
    publisher: Connection,
    rate: f64,
    published: u32,
    _folder: TempDir,
}

impl Centrifugo {
    /// Also returns the load of its audience.
    pub fn start(program: &Path, options: &Options) -> Result<(Self, Load)> {
        let folder = tempfile::tempdir()?;
        // The server runs in its own directory, where a relative path would not resolve.
        let program = program.canonicalize().unwrap_or_else(|_| program.to_owned());
        let (server, address) = centrifugo::start_server(&program, CONFIGURATION, folder.path(), options.server_core.as_slice())?;
        let mut publisher = Connection::open(Target::new(address), Transport::Centrifugo)?;
        publisher.send(CENTRIFUGO_CONNECT)?;
        let mut started = Self { server, publisher, rate: options.rate, published: 0, _folder: folder };
        started.read_replies("connect")?;

        let run = run::Options::new("audience", address);
        let mut prepared = Prepared::existing(Vec::new(), Vec::new(), &run);
        let protocol = Protocol::Centrifugo { channel: CHANNEL.to_owned() };
        prepared.audience.rooms.push(ViewedRoom { number: 0, viewers: options.viewers, protocol });
        Ok((started, Load::new(options.scenario()?, &run, prepared, options).without_users()))
    }

    pub fn name(&self) -> String {
        format!("centrifugo {}", self.server.version())
    }

    pub fn log_tail(&self) -> String {
        self.server.log_tail()
    }

    /// Reads one frame of successful replies to `command`, and returns their number.
    fn read_replies(&mut self, command: &str) -> Result<u32> {
        let frame = self.publisher.receive("a reply")?;
        let mut count = 0;
        for reply in serde_json::Deserializer::from_slice(&frame).into_iter::<Value>() {
            let reply = reply?;
            ensure!(reply[command].is_object(), "Centrifugo replied to `{command}` with {reply}");
            count += 1;
        }
        Ok(count)
    }
}

impl Broadcaster for Centrifugo {
    /// Publishes on an open-loop schedule. The channel starts empty, so a post's number is also its offset.
    async fn accompany(&mut self, duration: Duration, _: bool, clock: RunClock) -> Result<u64> {
        let start_us = clock.now_us();
        let count = (self.rate * duration.as_secs_f64()).round() as u32;
        for index in 0..count {
            let intended_us = start_us + (f64::from(index) * 1e6 / self.rate) as u64;
            sleep_until(clock.at(intended_us).into()).await;
            self.published += 1;
            let text = Marker { number: self.published, intended_us, ..Marker::default() }.text(TEXT_BYTES);
            self.publisher.send(publish(u64::from(self.published) + 1, CHANNEL, &text))?;
        }
        let mut acknowledged = 0;
        while acknowledged < count {
            acknowledged += self.read_replies("publish")?;
        }
        Ok(self.published.into())
    }

    async fn usage(&self) -> Result<Usage> {
        let writes = self.server.pids()?.into_iter().map(write_calls).sum::<Result<f64>>()?;
        Ok(Usage { cpu_us: self.server.cpu_us()? as f64, memory_bytes: usage::resident_bytes(&self.server)? as f64, writes })
    }
}

/// The number of `write` system calls of a process. Go writes to sockets with them, and the server writes little else.
fn write_calls(pid: u32) -> Result<f64> {
    let path = format!("/proc/{pid}/io");
    let counters = std::fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
    counters.lines().find_map(|line| line.strip_prefix("syscw: ")?.parse().ok()).with_context(|| format!("{path} has no `syscw`"))
}
