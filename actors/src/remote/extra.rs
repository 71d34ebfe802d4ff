//! Handles the peer messages and RPCs that 0.3.0 does not know.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::{ExtraMessage, ExtraRequest, ExtraResponse};

use crate::remote::Inbound;

/// Called in link order, so it must not block. `table` is the sender's table version.
pub fn handle_message(ctx: &Arc<Inbound>, from: NodeId, table: u64, message: ExtraMessage) {
    match message {}
}

/// `table` is the caller's table version.
pub async fn handle_request(ctx: &Arc<Inbound>, from: NodeId, table: u64, request: ExtraRequest) -> ExtraResponse {
    match request {}
}
