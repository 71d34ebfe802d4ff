//! The durable jobs of notifications. `Task` is a stored format.

use std::sync::Arc;

use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Notifier;
use crate::jobs::{Handler, Job};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Decides again for users whose notification was not final.
    FollowUp {
        room: RoomId,
        seq: u64,
        users: Vec<UserId>,
    },
    /// Mails the user's unread mentions from before `until`.
    Digest {
        user: UserId,
        until: u64,
    },
    Expire {
        week: u64,
    },
}

impl Notifier {
    pub(super) async fn schedule(&self, due: u64, task: Task) -> anyhow::Result<()> {
        // Digests wait for the mail server, so they have a queue of their own.
        let queue = if matches!(task, Task::Digest { .. }) { &self.mail_jobs } else { &self.jobs };
        queue.schedule(due, serde_json::to_vec(&task)?.into()).await?;
        Ok(())
    }
}

pub struct Runner(pub Arc<Notifier>);

impl Handler for Runner {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        match serde_json::from_slice::<Task>(&job.payload)? {
            Task::FollowUp { room, seq, users } => match self.0.subject(room, seq).await? {
                Some(subject) => self.0.dispatch(&subject, &users).await,
                None => Ok(()),
            },
            Task::Digest { user, until } => self.0.send_digest(user, until).await,
            Task::Expire { week } => self.0.expire(week).await,
        }
    }
}
