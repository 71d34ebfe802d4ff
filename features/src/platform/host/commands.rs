//! Submits commands to rooms.

use actors::room::{validate_attachments, validate_text};
use actors::{Destination, Submission};
use anyhow::{Context, ensure};
use schema::client::{RequestHeader, RoomCommand};
use schema::content::Attachment;
use schema::error::RequestError;
use schema::rest::Committed;
use schema::{Cmid, ErrorCode, RoomId, UserId};
use uuid::Uuid;

use super::Host;

/// Deletions in flight. It leaves most of the room's queue to its members.
const BATCH: usize = 32;

/// Applies the limits that a room puts on a post.
pub(crate) fn validate_content(text: &str, attachments: &[Attachment]) -> Result<(), RequestError> {
    validate_text(text).and_then(|()| validate_attachments(attachments))
}

impl Host {
    /// Submits a command as `user`. `cmid` must be a UUIDv8; commands with the same one take effect once.
    pub async fn submit(&self, user: UserId, room: RoomId, cmid: Cmid, command: RoomCommand) -> Result<Committed, RequestError> {
        let (submission, response) = Submission::new(user, RequestHeader { id: 0, room, cmid, after: 0, prev: None }, command);
        self.pass_on(submission);
        response.await
    }

    /// Never blocks. The response goes to the submission's destination.
    pub(crate) fn pass_on(&self, submission: Submission) {
        self.node.submit([submission]);
    }

    /// Responds to a submission that is not passed on.
    pub(crate) fn respond(&self, destination: Destination, result: Result<Committed, RequestError>) {
        self.node.respond(destination, result);
    }

    /// The commands reach their room in order and share journal writes. Returns one result for each.
    pub(crate) async fn submit_ordered(&self, commands: Vec<(UserId, RequestHeader, RoomCommand)>) -> Vec<Result<Committed, RequestError>> {
        let (submissions, responses): (Vec<_>, Vec<_>) =
            commands.into_iter().map(|(user, header, command)| Submission::new(user, header, command)).unzip();
        self.node.submit(submissions);
        let mut results = Vec::with_capacity(responses.len());
        for response in responses {
            results.push(response.await);
        }
        results
    }

    /// On success none of the targets is a message any more. It can be repeated, because a room refuses a second deletion.
    ///
    /// Unlike `submit`, it therefore needs no stored request key per message.
    pub async fn delete_messages(&self, room: RoomId, targets: &[u64], reason: Option<&str>) -> anyhow::Result<()> {
        self.submit_deletions(room, targets, |target| RoomCommand::Delete { target, reason: reason.map(str::to_owned) }).await
    }

    /// Like `delete_messages` for expiry, but saves the room a read per message. The caller must have read the head `as_of`, and after that
    /// found each target to be a message.
    pub(crate) async fn expire_messages(&self, room: RoomId, targets: &[u64], as_of: u64) -> anyhow::Result<()> {
        self.submit_deletions(room, targets, |target| RoomCommand::ExpireMessage { target, as_of }).await
    }

    /// Submits a command of the system user that the room refuses to repeat. Unlike `submit`, it stores no request key.
    pub(crate) async fn submit_repeatable(&self, room: RoomId, command: RoomCommand) -> anyhow::Result<Result<Committed, RequestError>> {
        let after = self.room(room).await?.context("the room does not exist")?.head;
        let header = RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after, prev: None };
        let result = self.submit_ordered(vec![(UserId::SYSTEM, header, command)]).await.pop().context("the room did not answer")?;
        Ok(result)
    }

    async fn submit_deletions(&self, room: RoomId, targets: &[u64], deletion: impl Fn(u64) -> RoomCommand + Send) -> anyhow::Result<()> {
        if targets.is_empty() {
            return Ok(());
        }
        let mut after = self.room(room).await?.context("the room does not exist")?.head;
        for batch in targets.chunks(BATCH) {
            let header = || RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after, prev: None };
            let commands = batch.iter().map(|&target| (UserId::SYSTEM, header(), deletion(target))).collect();
            for (&target, result) in batch.iter().zip(self.submit_ordered(commands).await) {
                match result {
                    Ok(committed) => after = after.max(committed.seq),
                    // A busy room gives the same answer if `after` is far behind its head.
                    Err(error) if error.code == ErrorCode::NotFound => {
                        let remains = self.event_unchecked(room, target).await?.is_some_and(|event| event.body.is_message());
                        ensure!(!remains, "room {room} did not accept the deletion of message {target}");
                    }
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(())
    }

    /// Submits a command as the system user. Returns false if the room or the member is already gone.
    pub(crate) async fn submit_if_present(&self, room: RoomId, command: RoomCommand) -> Result<bool, RequestError> {
        match self.submit_new(UserId::SYSTEM, room, command).await {
            Err(refusal) if refusal.code == ErrorCode::NotFound => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Submits a command under a new id. Use it where repeating the command is harmless.
    pub(crate) async fn submit_new(&self, user: UserId, room: RoomId, command: RoomCommand) -> Result<Committed, RequestError> {
        self.submit(user, room, Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes())), command).await
    }
}
