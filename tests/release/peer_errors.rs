//! Nodes of 0.6.0 derive the reason of a peer's error from its text, so these texts must not change while they are supported.

use schema::authz::{Block, Denial};
use schema::error::Reason;
use schema::rest::SanctionKind;

#[test]
fn the_refusals_of_a_room_owner_keep_their_texts() {
    for (denial, text) in [
        (Denial::Sanctioned(SanctionKind::Ban), "you are banned"),
        (Denial::Sanctioned(SanctionKind::Timeout), "you are timed out"),
        (Denial::Blocked(Block::ByPrincipal), "you have blocked this user"),
        (Denial::Blocked(Block::ByTarget), "this user does not accept your messages"),
        (Denial::TargetBanned, "this account is banned here"),
        (Denial::AnnouncementOnly, "only moderators can post in this channel"),
    ] {
        assert_eq!(denial.message(), text);
    }
    for (reason, text) in [
        (Reason::SlowMode, "slow mode is on"),
        (Reason::ModerationRule, "blocked by a moderation rule"),
        (Reason::NotPermitted, "your application does not permit this"),
        (Reason::NotAContact, "this user is not in your workspace"),
        (Reason::Suspended, "this tenant is suspended"),
        (Reason::OverBudget, "the room is busy"),
        (Reason::CallEnded, "the call has ended"),
        (Reason::CallFull, "the call is full: for more than 200 participants, use a stream"),
        (Reason::CallNeedsLivekit, "the call is full: for more than 4 participants, an administrator must configure LiveKit"),
        (Reason::MediaServerUnavailable, "the media server is unavailable: retry, or ask an administrator to check LiveKit"),
        (Reason::RecipientsChanged, "field `encrypted.recipients_at`: members or devices have changed; encrypt again"),
        (Reason::RecipientsAhead, "field `encrypted.recipients_at`: exceeds the room's head"),
        (Reason::UpgradePending, "this feature is unavailable until every node of the cluster is upgraded"),
    ] {
        assert_eq!(reason.message(), text);
    }
}

#[test]
fn the_refusal_of_a_joining_node_keeps_its_text() {
    let expected = "the token was already used or is from another cluster; create a new one with `hubbub cluster token`";
    assert_eq!(::cluster::Refusal::NotInvited.to_string(), expected);
}
