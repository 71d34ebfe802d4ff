//! Lets another program, such as a browser test, join a run: a file describes the run, and standard input paces it.

use std::io::{self, BufRead};
use std::path::PathBuf;

use anyhow::{Context, Result};
use schema::RoomId;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::oneshot;

use super::Options;
use crate::modes::node::TargetNodes;
use crate::modes::output;

const SCOPES: &str = "users,tokens,rooms,messages,webhooks,bots,moderation,privacy";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Every viewer is subscribed.
    Ready,
    Running,
    /// The room's owner was killed.
    Killed,
    /// Every delivery was verified.
    Done,
}

pub(crate) struct Info {
    file: Option<PathBuf>,
    wait: bool,
    content: Value,
}

impl Info {
    pub async fn new(options: &Options, targets: &TargetNodes, owner: usize, room: RoomId, name: &str) -> Result<Self> {
        let urls: Vec<_> = targets.options.addresses.iter().map(|address| format!("http://{address}")).collect();
        let mut content = json!({ "nodes": urls, "owner": owner, "room": room, "name": name });
        if options.info.is_some() {
            content["api_key"] = targets.nodes[0].process().await?.create_api_key(SCOPES).await?.into();
        }
        Ok(Self { file: options.info.clone(), wait: options.wait, content })
    }

    /// Replaces the file atomically. With `wait`, it then waits for a line when ready, and for the end of input when done.
    pub async fn announce(&mut self, state: State) -> Result<()> {
        if let Some(file) = &self.file {
            self.content["state"] = json!(state);
            output::write_json(file, &self.content)?;
        }
        match state {
            State::Ready if self.wait => read_lines(1, "press Enter to start publishing").await,
            State::Done if self.wait => read_lines(usize::MAX, "close standard input (Ctrl-D) to stop the nodes").await,
            _ => Ok(()),
        }
    }
}

/// Reads on a detached thread, because a blocking task would keep the runtime from shutting down after a signal.
async fn read_lines(count: usize, prompt: &str) -> Result<()> {
    eprintln!("{prompt}");
    let (sender, receiver) = oneshot::channel();
    std::thread::spawn(move || sender.send(io::stdin().lock().lines().take(count).try_for_each(|line| line.map(drop))));
    receiver.await?.context("cannot read standard input")
}
