//! Why a scheduled message was not posted.
//!
//! The stored form has no field for the [`Reason`], so a response derives it from the stored text.

use serde::{Deserialize, Serialize, Serializer};

use crate::ErrorCode;
use crate::authz::{Block, Denial};
use crate::error::{Reason, RequestError};

/// Its JSON form also has the reason.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ScheduledFailure {
    pub code: ErrorCode,
    pub detail: String,
}

impl From<RequestError> for ScheduledFailure {
    fn from(RequestError { code, message, reason, .. }: RequestError) -> Self {
        // A before-send hook chooses its own text, which must not be read back as another reason.
        let is_misleading = stored_reason(code, &message).is_some_and(|stored| Some(stored) != reason);
        Self { code, detail: if is_misleading { format!("rejected: {message}") } else { message } }
    }
}

/// The reason whose fixed text is the whole of `detail`, or the part before a colon.
fn stored_reason(code: ErrorCode, detail: &str) -> Option<Reason> {
    let own_block = (Reason::Blocked, Denial::Blocked(Block::ByPrincipal).message());
    let mut known = Reason::ALL.iter().map(|reason| (*reason, reason.message())).chain([own_block]);
    let starts_with = |text: &str| detail.strip_prefix(text).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
    known.find_map(|(reason, text)| (reason.code() == code && starts_with(text)).then_some(reason))
}

/// The error that posting a scheduled message returned.
#[derive(Serialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename = "ScheduledFailure")]
struct SerializedFailure<'a> {
    code: ErrorCode,
    detail: &'a str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<Reason>,
}

impl Serialize for ScheduledFailure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Only the JSON response has the reason. The stored form is MessagePack.
        let reason = stored_reason(self.code, &self.detail).filter(|_| serializer.is_human_readable());
        SerializedFailure { code: self.code, detail: &self.detail, reason }.serialize(serializer)
    }
}

#[cfg(feature = "generate")]
impl schemars::JsonSchema for ScheduledFailure {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ScheduledFailure".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        <SerializedFailure<'static> as schemars::JsonSchema>::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{from_msgpack, to_json, to_msgpack};

    #[test]
    fn every_reason_is_recovered_from_the_stored_text() {
        for reason in Reason::ALL.iter().copied() {
            let failure = ScheduledFailure::from(RequestError::from(reason));
            assert_eq!(stored_reason(failure.code, &failure.detail), Some(reason));
        }
    }

    #[test]
    fn the_text_of_a_hook_is_changed_only_if_it_would_pose_as_a_reason() {
        let stored = |text: &str| ScheduledFailure::from(RequestError::forbidden(Reason::HookRejected, text)).detail;
        assert_eq!(stored("you are banned: spam"), "rejected: you are banned: spam");
        assert_eq!(stored("no phone numbers"), "no phone numbers");
    }

    #[test]
    fn the_code_and_the_whole_fixed_text_must_match() {
        assert_eq!(stored_reason(ErrorCode::Forbidden, "slow mode is on: wait 3 s"), Some(Reason::SlowMode));
        assert_eq!(stored_reason(ErrorCode::Forbidden, "you are banned from the shop"), None);
        assert_eq!(stored_reason(ErrorCode::Forbidden, Denial::Role.message()), None);
        assert_eq!(stored_reason(ErrorCode::BadRequest, "you are banned"), None);
    }

    #[test]
    fn a_scheduled_failure_has_its_reason_in_a_response_but_not_in_the_store() {
        let failure = ScheduledFailure { code: ErrorCode::Forbidden, detail: "you are banned".to_owned() };
        assert_eq!(&to_json(&failure)[..], br#"{"code":"forbidden","detail":"you are banned","reason":"banned"}"#);
        let stored = to_msgpack(&failure);
        assert!(!stored.windows(6).any(|bytes| bytes == b"reason"));
        assert_eq!(from_msgpack::<ScheduledFailure>(&stored).unwrap(), failure);
    }
}
