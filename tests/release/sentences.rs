//! The error messages that released SDKs, web clients, load harnesses and nodes recognise by their text. Never change an expectation here.

use hubbub::auth::{check_display, check_username};
use schema::authz::{Block, Denial};
use schema::refusal::{Reason, RequestError};
use schema::rest::SanctionKind;
use schema::{ErrorCode, limits};

/// `expected` is the code and the message, or their start if it ends with `…`.
#[track_caller]
fn check(error: impl Into<RequestError>, expected: &str) {
    let error = error.into();
    let actual = format!("{}: {}", error.code.text(), error.message);
    match expected.strip_suffix('…') {
        Some(start) => assert!(actual.starts_with(start), "{actual:?} must start with {start:?}"),
        None => assert_eq!(actual, expected),
    }
}

fn from_auth<T: std::fmt::Debug>(result: Result<T, hubbub::auth::Error>) -> RequestError {
    let error = result.unwrap_err();
    RequestError::new(error.code(), error.to_string())
}

#[test]
fn messages_that_released_clients_read_are_unchanged() {
    // The TypeScript SDK.
    check(Reason::CallEnded, "not_found: the call has ended");
    check(Reason::CallFull, "forbidden: the call is full: for more than 200 participants, use a stream");
    check(Reason::CallNeedsLivekit, "forbidden: the call is full: for more than 4 participants, an administrator must configure LiveKit");
    check(Reason::MediaServerUnavailable, "unavailable: the media server is unavailable…");
    check(Reason::RecipientsChanged, "out_of_order: field `encrypted.recipients_at`…");
    check(Reason::RecipientsAhead, "bad_request: field `encrypted.recipients_at`…");

    // The web client and the nodes. The load harness reads the first.
    check(Reason::ModerationRule, "forbidden: blocked by a moderation rule");
    check(Denial::Sanctioned(SanctionKind::Ban), "forbidden: you are banned");
    check(Denial::Sanctioned(SanctionKind::Timeout), "forbidden: you are timed out");
    check(Denial::Blocked(Block::ByPrincipal), "forbidden: you have blocked this user");
    check(Denial::Blocked(Block::ByTarget), "forbidden: this user does not accept your messages");
    check(Denial::TargetBanned, "forbidden: this account is banned here");
    check(Denial::AnnouncementOnly, "forbidden: only moderators can post in this channel");
    check(Reason::NotAContact, "forbidden: this user is not in your workspace");
    assert_eq!(Reason::SlowMode.message_with_wait(3), "slow mode is on: wait 3 s");

    // Only the nodes.
    check(Reason::NotPermitted, "forbidden: your application does not permit this");
    check(Reason::Suspended, "forbidden: this tenant is suspended");
    check(Reason::OverBudget, "forbidden: the room is busy");

    // Only the web client.
    check(ErrorCode::Forbidden, "forbidden: your role…");
    check(Reason::BlockedLinkCreator, "forbidden: you have blocked the creator…");
    check(Reason::TooManyRooms, "forbidden: you are in too many rooms…");
    check(Reason::TargetTooManyRooms, "forbidden: this user is in too many rooms…");
    check(Reason::TargetTooManyRequests, "forbidden: this user has too many unanswered…");
    check(Reason::TargetDeclined, "forbidden: this user has left the room…");
    check(Reason::IdentitySuspended, "forbidden: this identity is suspended…");
    check(Reason::IdentityHasAccount, "forbidden: this identity already has an account…");
    check(Reason::AmbiguousClaim, "forbidden: several imported accounts…");
    check(Reason::UpgradePending, "unavailable: this feature is unavailable until every node of the cluster is upgraded");
    check(from_auth(check_username("a")), "bad_request: username …");
    check(from_auth(check_username("a b")), "bad_request: username …");
    check(from_auth(check_display("a\u{202E}b")), "bad_request: display name …");
    check(from_auth(check_display(&"a".repeat(limits::NAME_CHARS_MAX + 1))), "bad_request: display name …");
}

#[test]
fn the_refusal_that_a_joining_node_reads_is_unchanged() {
    let expected = "the token was already used or is from another cluster; create a new one with `hubbub cluster token`";
    assert_eq!(::cluster::Refusal::NotInvited.to_string(), expected);
}
