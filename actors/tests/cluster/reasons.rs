//! A denial's reason travels as a value, whatever its text, from the room to each kind of sender.

use std::sync::Arc;

use actors::room::policy::{Candidate, Policy, Ruling};
use actors::worker_queue::WorkerCommand;
use actors::{Destination, Submission};
use schema::ServerEvent;
use schema::error::{Reason, RequestError};
use schema::wire::Format;

use crate::support::{TestCluster, connection_id, header, post};

fn denial() -> RequestError {
    RequestError { retry_after_ms: Some(700), ..RequestError::forbidden(Reason::SlowMode, "you are banned") }
}

struct DenyAll;

impl Policy for DenyAll {
    fn review(&self, _: &Candidate<'_>) -> Ruling {
        Ruling::Deny(denial())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reason_reaches_callers_and_connections_on_the_owner_and_on_another_node() {
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, user, &[]).await;
    let policy: Arc<dyn Policy> = Arc::new(DenyAll);
    cluster.node(1).node.set_policy(Arc::downgrade(&policy));

    for n in [1, 2] {
        let entry = cluster.node(n);
        let (submission, response) = Submission::new(user, header(room, 1), post("hello"));
        entry.node.submit([submission]);
        assert_eq!(response.await, Err(denial()), "node {n}");

        let reply = Destination::Connection { connection: connection_id(7), id: 5 };
        entry.node.submit([Submission { user, header: header(room, 1), command: post("hello"), destination: reply }]);
        let error = |command: &WorkerCommand| match command {
            WorkerCommand::Send { event, .. } if matches!(event.event(), ServerEvent::Error(_)) => Some(event.bytes(Format::Json).clone()),
            _ => None,
        };
        let expected = r#"{"error":{"id":5,"code":"forbidden","message":"you are banned","retry_after_ms":700,"reason":"slow_mode"}}"#;
        assert_eq!(entry.wait_for(error).await, expected, "node {n}");
    }
}
