//! A Redis for local nodes to share. It runs on a free port without persistence and is restarted when it exits.

use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::Result;

use crate::child::{Child, Startup};
use crate::ports;

/// The outage after a kill lasts this long, to show that chat continues without Redis.
const RESTART_DELAY: Duration = Duration::from_secs(15);

pub struct Redis {
    child: Child,
    port: u16,
    log: PathBuf,
    restart_at: Option<Instant>,
}

impl Redis {
    /// Returns `None` if a stop was requested before Redis was ready.
    pub fn start(log: &Path, stop: &mpsc::Receiver<()>) -> Result<Option<Self>> {
        let port = ports::free()?;
        let mut redis = Self { child: spawn(port, log)?, port, log: log.to_owned(), restart_at: None };
        let startup = redis.child.wait_ready(stop, || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok())?;
        Ok((startup == Startup::Ready).then_some(redis))
    }

    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Reports an exit, and restarts Redis after `RESTART_DELAY`.
    pub fn supervise(&mut self) -> Result<()> {
        match self.restart_at {
            Some(when) if when <= Instant::now() => {
                (self.child, self.restart_at) = (spawn(self.port, &self.log)?, None);
                println!("Redis restarted: process {}", self.id());
            }
            None => {
                if let Some(status) = self.child.try_wait()? {
                    self.restart_at = Some(Instant::now() + RESTART_DELAY);
                    println!("Redis ended ({status}); nodes use local rate limits until it restarts in {} s", RESTART_DELAY.as_secs());
                }
            }
            Some(_) => {}
        }
        Ok(())
    }

    pub fn stop(&mut self) -> Result<()> {
        self.child.request_stop().and(self.child.wait_stopped())
    }
}

fn spawn(port: u16, log: &Path) -> Result<Child> {
    let mut command = Command::new("redis-server");
    command.args(["--bind", "127.0.0.1", "--port", &port.to_string(), "--save", "", "--appendonly", "no"]);
    Child::start("Redis", command, log)
}
