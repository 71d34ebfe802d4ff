//! The built-in `/shrug` command.

use futures_util::future::BoxFuture;
use schema::error::RequestError;
use schema::rest::SlashCommand;

use super::{BuiltIn, Invocation, Reply};

pub struct Shrug;

impl BuiltIn for Shrug {
    fn describe(&self) -> SlashCommand {
        SlashCommand { name: "shrug".into(), description: r"¯\_(ツ)_/¯".into(), usage: String::new() }
    }

    fn run(&self, invocation: Invocation) -> BoxFuture<'_, Result<Reply, RequestError>> {
        let text = format!(r"{} ¯\_(ツ)_/¯", invocation.text).trim_start().to_owned();
        Box::pin(async move { Ok(Reply::Public { author: invocation.user, text }) })
    }
}
