//! Recovers the [`Reason`] of an error that has no field for one.
//!
//! Those are stored failures, and the released error types of every crate, which cannot gain a field.
//! [`Reason::of`] is the only function that reads their text.

use serde::{Serialize, Serializer};

use crate::ErrorCode;
use crate::authz::{Block, Denial};
use crate::refusal::{Reason, Refusal, RequestError, Serialized};
use crate::rest::ScheduledFailure;

impl Reason {
    /// The reason whose fixed text is the whole message, or the part before a colon.
    pub fn of(code: ErrorCode, message: &str) -> Option<Self> {
        let own_block = (Self::Blocked, Denial::Blocked(Block::ByPrincipal).message());
        let mut known = Self::ALL.iter().map(|reason| (*reason, reason.message())).chain([own_block]);
        let starts_with = |text: &str| message.strip_prefix(text).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
        known.find_map(|(reason, text)| (reason.code() == code && starts_with(text)).then_some(reason))
    }
}

impl From<Refusal> for RequestError {
    fn from(Refusal { id: _, code, message, retry_after_ms }: Refusal) -> Self {
        Self { code, reason: Reason::of(code, &message), message, retry_after_ms }
    }
}

impl Serialize for Refusal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { id, code, ref message, retry_after_ms } = *self;
        Serialized { id, code, message, retry_after_ms, reason: Reason::of(code, message) }.serialize(serializer)
    }
}

#[cfg(feature = "generate")]
impl schemars::JsonSchema for Refusal {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Refusal".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        <Serialized<'static> as schemars::JsonSchema>::json_schema(generator)
    }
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
        // Only the JSON response has the reason. The stored form is MessagePack, and stays as released.
        let reason = Reason::of(self.code, &self.detail).filter(|_| serializer.is_human_readable());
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
    fn every_reason_survives_a_released_error() {
        for reason in Reason::ALL.iter().copied() {
            let released = RequestError::from(reason).into_refusal(0);
            assert_eq!(RequestError::from(released).reason, Some(reason));
        }
    }

    #[test]
    fn the_code_and_the_whole_fixed_text_must_match() {
        assert_eq!(Reason::of(ErrorCode::Forbidden, "slow mode is on: wait 3 s"), Some(Reason::SlowMode));
        assert_eq!(Reason::of(ErrorCode::Forbidden, "you are banned from the shop"), None);
        assert_eq!(Reason::of(ErrorCode::Forbidden, Denial::Role.message()), None);
        assert_eq!(Reason::of(ErrorCode::BadRequest, "you are banned"), None);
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
