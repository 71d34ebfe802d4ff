//! A worker's side of the protocol: it receives one job, then commands, and sends messages or the reason for its failure.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use tokio::sync::mpsc;

use super::QUEUE_MAX;
use super::link::{Link, receive_all, receive_message, send_all};
use crate::run::job::{CoordinatorMessage, Job, WorkerMessage};

/// A worker's message, or the reason for its failure.
pub type Reply = Result<WorkerMessage, String>;

/// Runs the coordinator's job until it is complete or the coordinator disconnects.
pub async fn join(coordinator: SocketAddr, key: &str) -> Result<()> {
    crate::process::raise_open_files();
    let (Link { mut reader, writer }, offset_us) = Link::join(coordinator, key).await?;
    let mut job = receive_message::<Job>(&mut reader).await?.context("the coordinator disconnected before sending a job")?;
    job.epoch_us = job.epoch_us.saturating_add_signed(-offset_us);
    let (outgoing, replies) = mpsc::channel(QUEUE_MAX);
    let (sender, commands) = mpsc::channel(QUEUE_MAX);
    tokio::spawn(receive_all(reader, sender));
    let local = tokio::task::LocalSet::new();
    local.spawn_local(run_and_report(job, commands, outgoing));
    local.run_until(send_all(replies, writer)).await.context("the coordinator disconnected")
}

/// Fails only if the job failed and the coordinator cannot be told.
pub(super) async fn run_and_report(job: Job, commands: mpsc::Receiver<CoordinatorMessage>, outgoing: mpsc::Sender<Reply>) -> Result<()> {
    let Err(error) = crate::run::worker::run(job, commands, outgoing.clone()).await else { return Ok(()) };
    outgoing.send(Err(format!("{error:#}"))).await.map_err(|_| error)
}
