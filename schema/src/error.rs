//! The error of a request, its machine-readable reason, and the `error` event that carries it.

use serde::de::value::StrDeserializer;
use serde::{Deserialize, Deserializer, Serialize};

use crate::ErrorCode;
use crate::authz::{Denial, Right};
use crate::rest::SanctionKind;

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct RequestError {
    pub code: ErrorCode,
    /// One sentence that the caller may see. It names the offending field, if any.
    pub message: String,
    pub retry_after_ms: Option<u32>,
    pub reason: Option<Reason>,
}

/// The request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename = "Refusal")]
pub struct ErrorEvent {
    /// The request's id, or 0 if it could not be parsed.
    pub id: u32,
    pub code: ErrorCode,
    /// An explanation for the client's developer.
    pub message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u32>,
    #[serde(default, deserialize_with = "known_reason", skip_serializing_if = "Option::is_none")]
    pub reason: Option<Reason>,
}

/// Tells apart errors that share a code. Most are restrictions, whose code is `forbidden`. Later releases may add values.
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
    Suspended,
    OverBudget,
    HookRejected,
    BlockedLinkCreator,
    TooManyRooms,
    TargetTooManyRooms,
    TargetTooManyRequests,
    TargetDeclined,
    IdentitySuspended,
    IdentityHasAccount,
    AmbiguousClaim,
    CallEnded,
    CallFull,
    CallNeedsLivekit,
    MediaServerUnavailable,
    RecipientsChanged,
    RecipientsAhead,
    DeviceRemoved,
    UpgradePending,
    AccountDisabled,
    SignUpClosed,
    InvitationRequired,
    PasswordsDisabled,
    LinkNeedsAccount,
    LinkAlreadyUsed,
    IdentityUnknown,
    IdentityTaken,
    OnlySignInMethod,
    OnlyAdministrator,
    ProtectedRole,
}

impl Reason {
    pub const ALL: &'static [Self] = &[
        Self::Banned,
        Self::TimedOut,
        Self::SlowMode,
        Self::AnnouncementOnly,
        Self::Blocked,
        Self::TargetBanned,
        Self::ModerationRule,
        Self::NotPermitted,
        Self::NotAContact,
        Self::Suspended,
        Self::OverBudget,
        Self::HookRejected,
        Self::BlockedLinkCreator,
        Self::TooManyRooms,
        Self::TargetTooManyRooms,
        Self::TargetTooManyRequests,
        Self::TargetDeclined,
        Self::IdentitySuspended,
        Self::IdentityHasAccount,
        Self::AmbiguousClaim,
        Self::CallEnded,
        Self::CallFull,
        Self::CallNeedsLivekit,
        Self::MediaServerUnavailable,
        Self::RecipientsChanged,
        Self::RecipientsAhead,
        Self::DeviceRemoved,
        Self::UpgradePending,
        Self::AccountDisabled,
        Self::SignUpClosed,
        Self::InvitationRequired,
        Self::PasswordsDisabled,
        Self::LinkNeedsAccount,
        Self::LinkAlreadyUsed,
        Self::IdentityUnknown,
        Self::IdentityTaken,
        Self::OnlySignInMethod,
        Self::OnlyAdministrator,
        Self::ProtectedRole,
    ];

    pub const fn code(self) -> ErrorCode {
        match self {
            Self::CallEnded => ErrorCode::NotFound,
            Self::MediaServerUnavailable | Self::UpgradePending => ErrorCode::Unavailable,
            Self::RecipientsChanged => ErrorCode::OutOfOrder,
            Self::RecipientsAhead => ErrorCode::BadRequest,
            Self::DeviceRemoved => ErrorCode::LoginRevoked,
            _ => ErrorCode::Forbidden,
        }
    }

    /// Stored failures and 0.6.0 nodes derive the reason from this text, so it must not change. Details may follow after a colon.
    pub const fn message(self) -> &'static str {
        match self {
            Self::Banned => "you are banned",
            Self::TimedOut => "you are timed out",
            Self::SlowMode => "slow mode is on",
            Self::AnnouncementOnly => "only moderators can post in this channel",
            Self::Blocked => "this user does not accept your messages",
            Self::TargetBanned => "this account is banned here",
            Self::ModerationRule => "blocked by a moderation rule",
            Self::NotPermitted => "your application does not permit this",
            Self::NotAContact => "this user is not in your workspace",
            Self::Suspended => "this tenant is suspended",
            Self::OverBudget => "the room is busy",
            Self::HookRejected => "the message was rejected",
            Self::BlockedLinkCreator => "you have blocked the creator of this link; unblock them to use it",
            Self::TooManyRooms => "you are in too many rooms; leave some first",
            Self::TargetTooManyRooms => "this user is in too many rooms to be added to another",
            Self::TargetTooManyRequests => "this user has too many unanswered requests",
            Self::TargetDeclined => "this user has left the room and cannot be added again",
            Self::IdentitySuspended => {
                "this identity is suspended; sign in another way and confirm it in your security settings, or ask an administrator"
            }
            Self::IdentityHasAccount => {
                "this identity already has an account, so nothing was changed; \
                 sign in another way, or delete that account and open the link again"
            }
            Self::AmbiguousClaim => "several imported accounts have your address; ask an administrator for a claim link",
            Self::CallEnded => "the call has ended",
            Self::CallFull => "the call is full: for more than 200 participants, use a stream",
            Self::CallNeedsLivekit => "the call is full: for more than 4 participants, an administrator must configure LiveKit",
            Self::MediaServerUnavailable => "the media server is unavailable: retry, or ask an administrator to check LiveKit",
            Self::RecipientsChanged => "field `encrypted.recipients_at`: members or devices have changed; encrypt again",
            Self::RecipientsAhead => "field `encrypted.recipients_at`: exceeds the room's head",
            Self::DeviceRemoved => "this device was removed from the account; sign in again",
            Self::UpgradePending => "this feature is unavailable until every node of the cluster is upgraded",
            Self::AccountDisabled => "this account is disabled; contact an administrator",
            Self::SignUpClosed => "sign-up is closed; ask an administrator for an account",
            Self::InvitationRequired => "sign-up requires a valid invitation; ask for a new one",
            Self::PasswordsDisabled => "password sign-in is disabled; use single sign-on",
            Self::LinkNeedsAccount => "this link is for existing accounts only; ask an administrator for an account",
            Self::LinkAlreadyUsed => "you have already used this link; ask for a new one to rejoin",
            Self::IdentityUnknown => "no account is linked to this identity; contact an administrator",
            Self::IdentityTaken => "this identity already belongs to another account",
            Self::OnlySignInMethod => "this account has no other way to sign in",
            Self::OnlyAdministrator => "you are the only administrator; make another user an administrator first",
            Self::ProtectedRole => "this user's role protects them from moderation; change the role first",
        }
    }

    /// The message, followed by a moderator's own text if there is one.
    pub fn message_with(self, text: &str) -> String {
        if text.is_empty() { self.message().to_owned() } else { format!("{}: {text}", self.message()) }
    }

    pub fn message_with_wait(self, seconds: u64) -> String {
        format!("{}: wait {seconds} s", self.message())
    }

    /// `None` if no restriction is the cause.
    pub(crate) fn of_denial(denial: Denial) -> Option<Self> {
        match denial {
            Denial::NotFound | Denial::Archived | Denial::Role => None,
            Denial::Sanctioned(SanctionKind::Ban) => Some(Self::Banned),
            Denial::Sanctioned(SanctionKind::Timeout) => Some(Self::TimedOut),
            Denial::Blocked(_) => Some(Self::Blocked),
            Denial::TargetBanned => Some(Self::TargetBanned),
            Denial::AnnouncementOnly => Some(Self::AnnouncementOnly),
            Denial::SlowMode => Some(Self::SlowMode),
        }
    }
}

/// Decodes a reason of a later release as `None`, so that a client still gets the error's code and message.
pub(crate) fn known_reason<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Reason>, D::Error> {
    let name = Option::<String>::deserialize(deserializer)?;
    Ok(name.and_then(|name| Reason::deserialize(StrDeserializer::<D::Error>::new(&name)).ok()))
}

impl ErrorEvent {
    pub fn new(id: u32, code: ErrorCode) -> Self {
        RequestError::from(code).into_event(id)
    }
}

impl RequestError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), retry_after_ms: None, reason: None }
    }

    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::BadRequest, message)
    }

    pub fn forbidden(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason: Some(reason), ..Self::new(ErrorCode::Forbidden, message) }
    }

    pub fn denied_by_type(right: Right) -> Self {
        let message = format!("{}: the room's type denies `{}` to your role", Reason::NotPermitted.message(), right.name());
        Self::forbidden(Reason::NotPermitted, message)
    }

    /// The `error` event that answers request `id`.
    pub fn into_event(self, id: u32) -> ErrorEvent {
        let Self { code, message, retry_after_ms, reason } = self;
        ErrorEvent { id, code, message, retry_after_ms, reason }
    }
}

impl From<ErrorEvent> for RequestError {
    fn from(ErrorEvent { id: _, code, message, retry_after_ms, reason }: ErrorEvent) -> Self {
        Self { code, message, retry_after_ms, reason }
    }
}

impl From<ErrorCode> for RequestError {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.sentence())
    }
}

impl From<Reason> for RequestError {
    fn from(reason: Reason) -> Self {
        Self { reason: Some(reason), ..Self::new(reason.code(), reason.message()) }
    }
}

impl From<Denial> for RequestError {
    fn from(denial: Denial) -> Self {
        Self { reason: Reason::of_denial(denial), ..Self::new(denial.code(), denial.message()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ServerEvent;
    use crate::rest::{BatchError, Problem};
    use crate::wire::Format;

    #[test]
    fn a_request_error_is_sent_with_its_own_reason_whatever_its_text() {
        let json = |error: RequestError| String::from_utf8(Format::Json.encode(&ServerEvent::Error(error.into_event(7))).to_vec()).unwrap();
        let reasoned = json(RequestError::forbidden(Reason::SlowMode, "wait"));
        assert_eq!(reasoned, r#"{"error":{"id":7,"code":"forbidden","message":"wait","reason":"slow_mode"}}"#);
        let free_text = json(RequestError::new(ErrorCode::Forbidden, "you are banned"));
        assert_eq!(free_text, r#"{"error":{"id":7,"code":"forbidden","message":"you are banned"}}"#);
    }

    #[test]
    fn a_rest_error_with_an_unknown_reason_is_decoded_without_it() {
        let fields = r#""type":"t","title":"t","status":403,"code":"forbidden","number":1,"detail":"d","temporary":false"#;
        for (reason, expected) in [(r#""banned""#, Some(Reason::Banned)), (r#""of_a_later_release""#, None), ("null", None)] {
            let json = format!(r#"{{{fields},"reason":{reason}}}"#);
            assert_eq!(Format::Json.decode::<Problem>(json.as_bytes()).unwrap().reason, expected);
            assert_eq!(Format::Json.decode::<BatchError>(json.as_bytes()).unwrap().reason, expected);
        }
    }

    #[test]
    fn the_reason_survives_both_formats() {
        let error = RequestError { retry_after_ms: Some(5), ..RequestError::forbidden(Reason::SlowMode, "wait") };
        let event = ServerEvent::Error(error.into_event(7));
        for format in [Format::Json, Format::MessagePack] {
            assert_eq!(ServerEvent::decode(format, &format.encode(&event)).unwrap(), event);
        }
    }
}
