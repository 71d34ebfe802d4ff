//! Why an SMTP session failed, whose fault that is, and whether a retry can succeed.

use std::fmt;

use schema::ErrorCode;
use schema::error::RequestError;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    Connect,
    StartTls,
    Token,
    Auth,
    Sender,
    Recipient,
    Data,
}

pub struct Failure {
    pub stage: Stage,
    /// The reply code, if the server sent one.
    pub status: Option<u16>,
    /// Redacted. A reply usually starts with an enhanced status code (RFC 3463).
    pub reason: String,
    /// See `blames_sender`, which needs the reply before it is redacted.
    pub is_about_sender: bool,
}

impl Failure {
    pub fn new(stage: Stage, reason: impl Into<String>) -> Self {
        Self { stage, status: None, reason: reason.into(), is_about_sender: false }
    }

    /// Whether only this recipient or message is affected. RFC 5321, 4.2.3: 450 to 452 defer it, and 501 and 550 to 556 refuse it.
    pub(crate) fn is_specific(&self) -> bool {
        let is_late = matches!(self.stage, Stage::Recipient | Stage::Data);
        is_late && matches!(self.status, Some(450..=452 | 501 | 550..=556)) && !self.is_about_sender
    }

    /// Whether the next message would probably fail too. Greylisting and a refused message say nothing about others.
    pub(crate) fn is_push_back(&self) -> bool {
        const HINTS: [&str; 4] = ["rate limit", "throttl", "too many", "too much"];
        let names_limit = HINTS.iter().any(|hint| self.reason.to_lowercase().contains(hint));
        !self.is_specific() || (self.status < Some(500) && (self.stage == Stage::Data || names_limit))
    }

    pub(crate) fn classify(&self) -> SendError {
        let Some(status @ 500..) = self.status else {
            return if self.status.is_some() { SendError::Deferred } else { SendError::Unreachable };
        };
        let error = |code: ErrorCode, remedy: &str| {
            RequestError::new(code, format!("the mail server refused the message (SMTP {status}); {remedy}"))
        };
        match self.stage {
            _ if !self.is_specific() => {
                SendError::Misconfigured(error(ErrorCode::Unavailable, "ask an administrator to check the mail settings"))
            }
            Stage::Recipient => SendError::Refused(error(ErrorCode::BadRequest, "check the address")),
            _ => SendError::Refused(error(ErrorCode::BadRequest, "the server log has its reason")),
        }
    }
}

/// A failure as the sender of a message sees it.
pub(crate) enum SendError {
    /// A 4xx reply.
    Deferred,
    Unreachable,
    /// A 5xx reply about the account or its quota. It is temporary, because the operator can correct it.
    Misconfigured(RequestError),
    /// Permanent.
    Refused(RequestError),
}

impl SendError {
    pub fn is_temporary(&self) -> bool {
        !matches!(self, Self::Refused(_))
    }

    /// What the user reads.
    pub(crate) fn to_error(&self) -> RequestError {
        match self {
            Self::Deferred => RequestError::new(ErrorCode::Unavailable, "the mail server deferred the message"),
            Self::Unreachable => RequestError::new(ErrorCode::Unavailable, "the mail server is not available"),
            Self::Misconfigured(error) | Self::Refused(error) => error.clone(),
        }
    }

    /// What a job returns to be retried.
    pub(crate) fn to_job_error(&self) -> anyhow::Error {
        match self {
            Self::Deferred => anyhow::Error::msg(crate::platform::jobs::Deferred("the mail server")),
            _ => self.to_error().into(),
        }
    }
}

/// Servers often report a problem of the sender only at `RCPT TO` or later, so the stage alone does not identify the culprit.
pub(crate) fn blames_sender(reply: &str) -> bool {
    const HINTS: [&str; 9] =
        ["sender", "relay", "sending", "not verified", "submission", "sendas", "not authorized", "client host", "authenticat"];
    match reply.split(' ').next().unwrap_or_default() {
        "5.1.1" | "5.1.2" | "5.1.3" | "5.1.6" | "5.1.10" | "5.2.1" => false,
        "5.1.7" | "5.1.8" | "5.4.5" | "5.7.0" => true,
        _ => HINTS.iter().any(|hint| reply.to_lowercase().contains(hint)),
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SENDER: &str = "check that this account may send as mail.from, and its quota";
        let (stage, remedy) = match self.stage {
            Stage::Connect => ("connect", "check the host, port and scheme of mail.smtp_url"),
            Stage::StartTls => ("STARTTLS", "check the port and the `tls` option of mail.smtp_url"),
            Stage::Token => ("OAuth", "check the mail.oauth_* keys"),
            Stage::Auth => ("AUTH", "check mail.username and its password or OAuth permissions"),
            Stage::Sender => ("MAIL FROM", SENDER),
            Stage::Recipient => ("RCPT TO", SENDER),
            Stage::Data => ("DATA", SENDER),
        };
        let remedy = crate::outbound::certificate_advice(&self.reason).unwrap_or_else(|| remedy.to_owned());
        let status = self.status.map(|status| format!("SMTP {status} ")).unwrap_or_default();
        write!(f, "{stage}: {status}{}", self.reason)?;
        if self.is_specific() { Ok(()) } else { write!(f, "; {remedy}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(stage: Stage, status: u16, reason: &str) -> Failure {
        Failure { stage, status: Some(status), reason: reason.into(), is_about_sender: blames_sender(reason) }
    }

    #[test]
    fn limits_slow_other_mail_and_greylisting_does_not() {
        for (stage, status, reason, is_push_back) in [
            (Stage::Data, 432, "4.3.2 Concurrent connections limit exceeded", true),
            (Stage::Data, 454, "Throttling failure: Maximum sending rate exceeded", true),
            (Stage::Connect, 421, "closing", true),
            (Stage::Data, 451, "4.3.0 try later", true),
            (Stage::Recipient, 450, "4.7.1 too much mail", true),
            (Stage::Recipient, 451, "4.7.1 greylisted", false),
        ] {
            let failure = failure(stage, status, reason);
            assert!(matches!(failure.classify(), SendError::Deferred), "{reason}");
            assert_eq!(failure.is_push_back(), is_push_back, "{reason}");
        }
        assert!(!failure(Stage::Data, 554, "5.7.1 spam").is_push_back());
        assert!(matches!(Failure::new(Stage::Connect, "timed out").classify(), SendError::Unreachable));
    }

    #[test]
    fn only_a_refused_recipient_or_message_is_final() {
        for (stage, status, reason, is_final, blames_address) in [
            (Stage::Recipient, 550, "5.1.1 unknown in relay recipient table", true, true),
            (Stage::Data, 554, "this user is not authorized", false, false),
            (Stage::Recipient, 552, "5.2.2 mailbox over quota", true, true),
            (Stage::Recipient, 554, "5.7.1 Relay access denied", false, false),
            (Stage::Recipient, 451, "4.7.1 greylisted", false, false),
            (Stage::Sender, 554, "rejected", false, false),
            (Stage::Data, 550, "5.4.5 daily limit exceeded", false, false),
            (Stage::Data, 554, "identity is not verified", false, false),
            (Stage::Data, 554, "5.7.1 spam", true, false),
            (Stage::Auth, 535, "5.7.8", false, false),
        ] {
            let failed = failure(stage, status, reason).classify();
            let error = failed.to_error();
            assert_eq!(failed.is_temporary(), !is_final, "{reason}");
            assert_eq!((!error.code.is_temporary(), error.message.contains("check the address")), (is_final, blames_address), "{reason}");
        }
    }
}
