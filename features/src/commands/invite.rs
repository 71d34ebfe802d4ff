//! The built-in `/invite` command, which adds users to the room with the caller's permissions.

use futures_util::future::BoxFuture;
use schema::ErrorCode;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::mention::mentions;
use schema::rest::SlashCommand;

use super::{BuiltIn, Invocation, Reply};
use crate::{Host, derive_cmid};

const USERS_MAX: usize = 10;

pub struct Invite(pub Host);

impl BuiltIn for Invite {
    fn describe(&self) -> SlashCommand {
        SlashCommand { name: "invite".into(), description: "Add people to this conversation".into(), usage: "@name".into() }
    }

    fn run(&self, invocation: Invocation) -> BoxFuture<'_, Result<Reply, RequestError>> {
        Box::pin(self.add(invocation))
    }
}

impl Invite {
    /// Skips current members, and stops at the first user whom the room refuses.
    async fn add(&self, invocation: Invocation) -> Result<Reply, RequestError> {
        let Invocation { id, user: caller, room, text, .. } = invocation;
        let users = mentions(&text, USERS_MAX + 1);
        // A name that is no mention must not be skipped silently. Looking it up here would bypass the directory's scope.
        let has_bare_name = users.iter().fold(text.to_lowercase(), |rest, user| rest.replace(&format!("<@{user}>"), "")).contains('@');
        if has_bare_name || !(1..=USERS_MAX).contains(&users.len()) {
            return Err(RequestError::new(
                ErrorCode::BadRequest,
                format!("field `text`: mention 1 to {USERS_MAX} users, each as `<@user-id>`"),
            ));
        }
        let roles = self.0.roles(room, &users).await?;
        for (user, role) in users.into_iter().zip(roles) {
            if role.is_none() {
                self.0.submit(caller, room, derive_cmid(&[id.as_bytes(), user.as_bytes()]), RoomCommand::Invite { user }).await?;
            }
        }
        Ok(Reply::None)
    }
}
