//! The built-in `/me` command, which posts an action in italics.

use futures_util::future::BoxFuture;
use schema::ErrorCode;
use schema::error::RequestError;
use schema::rest::SlashCommand;

use super::{BuiltIn, Invocation, Reply};

pub struct Me;

impl BuiltIn for Me {
    fn describe(&self) -> SlashCommand {
        SlashCommand { name: "me".into(), description: "Say what you are doing".into(), usage: "action".into() }
    }

    fn run(&self, invocation: Invocation) -> BoxFuture<'_, Result<Reply, RequestError>> {
        // Italics end with their paragraph.
        let action = invocation.text.split_whitespace().collect::<Vec<_>>().join(" ");
        Box::pin(async move {
            if action.is_empty() {
                return Err(RequestError::new(ErrorCode::BadRequest, "add an action, as in `/me waves`"));
            }
            Ok(Reply::Public { author: invocation.user, text: format!("_{action}_") })
        })
    }
}
