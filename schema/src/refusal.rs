//! The `error` event, and the machine-readable reason of a `forbidden` response.

use serde::{Deserialize, Serialize, Serializer};

use crate::ErrorCode;
use crate::authz::{Block, Denial};
use crate::rest::SanctionKind;

/// The request failed. Its serialised form also has the [`Reason`].
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Refusal {
    /// The request's id, or 0 if it could not be parsed.
    pub id: u32,
    pub code: ErrorCode,
    /// An explanation for the client's developer.
    pub message: String,
    #[serde(default)]
    pub retry_after_ms: Option<u32>,
}

/// The request failed.
#[derive(Serialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename = "Refusal")]
struct Serialized<'a> {
    /// The request's id, or 0 if it could not be parsed.
    id: u32,
    code: ErrorCode,
    /// An explanation for the client's developer.
    message: &'a str,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retry_after_ms: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<Reason>,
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

/// Why a request is `forbidden`, if a restriction rather than a role is the cause. Later releases may add values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "ForbiddenReason"))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reason {
    Banned,
    TimedOut,
    SlowMode,
    AnnouncementOnly,
    Blocked,
    TargetBanned,
    ModerationRule,
    NotPermitted,
    NotAContact,
}

impl Reason {
    pub const RULE_MESSAGE: &'static str = "blocked by a moderation rule";
    pub const NOT_PERMITTED_MESSAGE: &'static str = "your application does not permit this";
    pub const NOT_A_CONTACT_MESSAGE: &'static str = "this user is not in your workspace";

    /// The message's text before a colon is fixed for each reason. Deriving the reason from it also covers refusals from older nodes.
    pub fn of(code: ErrorCode, message: &str) -> Option<Self> {
        if code != ErrorCode::Forbidden {
            return None;
        }
        let fixed = message.split_once(':').map_or(message, |(fixed, _)| fixed);
        let known = [
            (Denial::Sanctioned(SanctionKind::Ban).message(), Self::Banned),
            (Denial::Sanctioned(SanctionKind::Timeout).message(), Self::TimedOut),
            (Denial::SlowMode.message(), Self::SlowMode),
            (Denial::AnnouncementOnly.message(), Self::AnnouncementOnly),
            (Denial::Blocked(Block::ByPrincipal).message(), Self::Blocked),
            (Denial::Blocked(Block::ByTarget).message(), Self::Blocked),
            (Denial::TargetBanned.message(), Self::TargetBanned),
            (Self::RULE_MESSAGE, Self::ModerationRule),
            (Self::NOT_PERMITTED_MESSAGE, Self::NotPermitted),
            (Self::NOT_A_CONTACT_MESSAGE, Self::NotAContact),
        ];
        known.into_iter().find_map(|(text, reason)| (text == fixed).then_some(reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{from_msgpack, to_json, to_msgpack};

    fn forbidden(message: &str) -> Refusal {
        Refusal { id: 7, code: ErrorCode::Forbidden, message: message.to_owned(), retry_after_ms: None }
    }

    #[test]
    fn a_moderators_text_cannot_change_the_reason() {
        let refusal = forbidden("you are timed out: you are banned");
        let expected = r#"{"id":7,"code":"forbidden","message":"you are timed out: you are banned","reason":"timed_out"}"#;
        assert_eq!(&to_json(&refusal)[..], expected.as_bytes());
        assert_eq!(from_msgpack::<Refusal>(&to_msgpack(&refusal)).unwrap(), refusal);
    }

    #[test]
    fn only_a_restriction_has_a_reason() {
        assert_eq!(Reason::of(ErrorCode::Forbidden, "slow mode is on: wait 3 s"), Some(Reason::SlowMode));
        assert_eq!(Reason::of(ErrorCode::Forbidden, Denial::Role.message()), None);
        assert_eq!(Reason::of(ErrorCode::BadRequest, "you are banned"), None);
    }
}
