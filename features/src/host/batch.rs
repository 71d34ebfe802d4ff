//! Submits several commands to a room at once.

use actors::{Command, Reply};
use schema::client::{Act, Order};
use schema::rest::Landed;
use schema::server::Refusal;
use schema::{ErrorCode, UserId};
use tokio::sync::oneshot;

use super::Host;

impl Host {
    /// The commands reach their room in order and share journal writes. Returns one result for each.
    pub(crate) async fn submit_ordered(&self, commands: Vec<(UserId, Order, Act)>) -> Vec<Result<Landed, Refusal>> {
        let mut responses = Vec::with_capacity(commands.len());
        self.node.commands(commands.into_iter().map(|(user, order, act)| {
            let (reply, response) = oneshot::channel();
            responses.push(response);
            Command { user, order, act, reply: Reply::Once(reply) }
        }));
        let mut results = Vec::with_capacity(responses.len());
        for response in responses {
            results.push(response.await.unwrap_or_else(|_| Err(Refusal::new(0, ErrorCode::Unavailable))));
        }
        results
    }
}
