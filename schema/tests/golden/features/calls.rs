//! Record samples for calls.

use schema::id::{CallId, PeerId};
use schema::record::CallRow;
use schema::rest::{Call, CallKind, CallOutcome, CallParticipant, CallTransport};

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let call = Call {
        id: CallId::from_bytes([1; 16]),
        kind: CallKind::Call,
        transport: CallTransport::Mesh,
        started_by: ann(),
        started_at: AT,
        answered_at: Some(AT),
        participants: vec![CallParticipant { user: ann(), peer: PeerId::from_bytes([2; 16]), encoder: false }],
        ringing: vec![bob()],
        declined: vec![bob()],
        viewers: 3,
    };
    check("call", &CallRow { room: room(), call: Some(call), ended: Some((CallOutcome::Completed, 61_000)), alive_at: AT });
}
