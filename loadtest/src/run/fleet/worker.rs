//! The entry point of a worker that connects to its coordinator over TCP, locally or from another machine.

use std::net::SocketAddr;

use anyhow::{Context, Result};
use tokio::sync::mpsc;

use super::QUEUE_MAX;
use super::link::{Link, receive_message, send};
use crate::run::job::{CoordinatorMessage, Job};
use crate::run::worker::run_job;

/// Runs the coordinator's job until it is complete or the coordinator disconnects.
pub async fn join(coordinator: SocketAddr, key: &str) -> Result<()> {
    crate::process::raise_open_files();
    let (Link { mut reader, mut writer }, offset_us) = Link::join(coordinator, key).await?;
    let mut job = receive_message::<Job>(&mut reader).await?.context("the coordinator disconnected before sending a job")?;
    // The run clock follows the coordinator's clock.
    job.epoch_us = job.epoch_us.saturating_add_signed(-offset_us);
    let (worker_sender, mut worker_messages) = mpsc::channel(QUEUE_MAX);
    let (sender, commands) = mpsc::channel(QUEUE_MAX);
    tokio::spawn(async move {
        while let Ok(Some(command)) = receive_message::<CoordinatorMessage>(&mut reader).await {
            if sender.send(command).await.is_err() {
                return;
            }
        }
    });
    let local = tokio::task::LocalSet::new();
    local.spawn_local(run_job(job, commands, worker_sender));
    local
        .run_until(async move {
            while let Some(message) = worker_messages.recv().await {
                send(&mut writer, &message).await.context("the coordinator disconnected")?;
            }
            Ok(())
        })
        .await
}
