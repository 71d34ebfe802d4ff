//! The durable jobs of notifications. `Task` is a stored format.

use std::sync::Arc;

use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Notifier;
use super::dispatch::Cause;
use crate::jobs::{Handler, Job};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Decides again for users whose notification was not final.
    FollowUp { room: RoomId, seq: u64, users: Vec<UserId> },
    /// Queues a digest if the user has unread mentions from before `until`.
    Digest { user: UserId, until: u64 },
    /// Deletes the rows of the users whom `NotifiedUser` lists.
    Expire { week: u64 },
    /// Schedules `ExpireShard` for the week's shards from `first` on.
    ExpireShards { week: u64, first: u16 },
    /// Deletes the rows of the shard's users after `after`.
    ExpireShard { week: u64, shard: u16, after: Option<UserId> },
}

impl Notifier {
    pub(super) async fn schedule(&self, due: u64, task: Task) -> anyhow::Result<()> {
        // Digests have a queue of their own, which runs only on nodes that can send mail.
        let queue = if matches!(task, Task::Digest { .. }) { &self.mail_jobs } else { &self.jobs };
        queue.schedule(due, serde_json::to_vec(&task)?.into()).await?;
        Ok(())
    }
}

pub struct Runner(pub Arc<Notifier>);

impl Handler for Runner {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        match serde_json::from_slice::<Task>(&job.payload)? {
            Task::FollowUp { room, seq, users } => match self.0.subject(room, seq, &users).await? {
                Some(subject) => self.0.dispatch(&subject, &users, Cause::FollowUp).await.map(drop),
                None => Ok(()),
            },
            Task::Digest { user, until } => self.0.queue_digest(user, until).await,
            Task::Expire { week } => self.0.expire(week).await,
            Task::ExpireShards { week, first } => self.0.schedule_shards(week, first).await,
            Task::ExpireShard { week, shard, after } => self.0.expire_shard(week, shard, after).await,
        }
    }
}
