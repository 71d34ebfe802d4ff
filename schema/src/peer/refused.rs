//! Carries a [`RequestError`] between nodes, as a [`PeerMessage::Outcomes`] with one outcome.
//!
//! Every release decodes that message, but as a `Refusal`, which has no field for the reason.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Outcome, PeerMessage};
use crate::refusal::{Reason, RequestError};
use crate::wire::{from_msgpack, to_msgpack};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message<E> {
    Answered { outcomes: Vec<(u64, Refused<E>)> },
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Refused<E> {
    Refused(E),
}

/// The fields that a `Refusal` lacks.
#[derive(Deserialize)]
struct Additions {
    reason: Reason,
}

impl RequestError {
    /// The peer message that answers the forwarded request `token`.
    pub fn encode_for_peer(&self, token: u64) -> Bytes {
        to_msgpack(&Message::Answered { outcomes: vec![(token, Refused::Refused(self.serialized(0)))] })
    }

    /// Returns the token and the error if `message`, decoded from `bytes`, is one refusal with a reason that this release knows.
    pub fn from_peer(message: &PeerMessage, bytes: &[u8]) -> Option<(u64, Self)> {
        let PeerMessage::Outcomes { outcomes } = message else { return None };
        let [(token, Outcome::Refused(refusal))] = &outcomes[..] else { return None };
        let Message::Answered { mut outcomes } = from_msgpack(bytes).ok()?;
        let (_, Refused::Refused(Additions { reason })) = outcomes.pop()?;
        Some((*token, Self { reason: Some(reason), ..refusal.clone().into() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorCode;

    #[test]
    fn the_reason_crosses_the_link_in_a_message_that_released_nodes_decode() {
        let error = RequestError { retry_after_ms: Some(40), ..RequestError::forbidden(Reason::SlowMode, "wait") };
        let bytes = error.encode_for_peer(9);
        let message = PeerMessage::from_msgpack(&bytes).unwrap();
        assert_eq!(message, PeerMessage::Outcomes { outcomes: vec![(9, Outcome::Refused(error.clone().into_refusal(0)))] });
        assert_eq!(RequestError::from_peer(&message, &bytes), Some((9, error)));
    }

    #[test]
    fn a_refusal_without_a_reason_is_left_to_the_released_decoder() {
        let bytes = RequestError::from(ErrorCode::Busy).encode_for_peer(9);
        assert_eq!(RequestError::from_peer(&PeerMessage::from_msgpack(&bytes).unwrap(), &bytes), None);
    }
}
