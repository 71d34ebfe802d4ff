//! A durable job that makes the room's owner load a call, so that the call ends even if its node and all participants crash.

use std::sync::Arc;

use schema::error::RequestError;
use schema::id::CallId;
use schema::{RoomId, UserId};
use serde_json::json;

use super::{Calls, Request};
use crate::jobs::{Handler, Job};

pub struct Watchdog(pub Arc<Calls>);

impl Calls {
    pub(super) async fn schedule_watchdog(&self, room: RoomId, call: CallId) -> Result<(), RequestError> {
        let delay_ms = 2 * self.config.participant_timeout.as_secs() * 1000;
        self.jobs.schedule_in(delay_ms, json!([room, call]).to_string().into()).await?;
        Ok(())
    }
}

impl Handler for Watchdog {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (room, call): (RoomId, CallId) = serde_json::from_slice(&job.payload)?;
        if self.0.request(UserId::SYSTEM, room, Request::Watchdog).await? == json!(call) {
            self.0.schedule_watchdog(room, call).await?;
        }
        Ok(())
    }
}
