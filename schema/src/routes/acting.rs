//! The routes that an API key may call as a user, with the `Hubbub-User` header.
//!
//! Invariant: a route is closed to such calls unless it is listed here. A listed route must not need a session, issue or change a
//! credential, or accept an API key in its own right.

use super::Route;
use crate::rest::ApiScope;

const USERS: &[&str] = &[
    "me",
    "changeMe",
    "users",
    "affiliations",
    "userCustom",
    "getPictures",
    "setMyPicture",
    "removeMyPicture",
    "blockedUsers",
    "blockUser",
    "unblockUser",
    "notifyPreferences",
    "updateNotifyPreferences",
    "updateRoomPreference",
];

const ROOMS: &[&str] = &[
    "rooms",
    "room",
    "createRoom",
    "openGroup",
    "changeRoom",
    "deleteRoom",
    "join",
    "leave",
    "members",
    "putMember",
    "kick",
    "channels",
    "previewChannel",
    "roomCustom",
    "onlineMembers",
    "setRoomPicture",
    "removeRoomPicture",
];

const MESSAGES: &[&str] = &[
    "messages",
    "transcript",
    "post",
    "edit",
    "deleteMessage",
    "react",
    "unreact",
    "pin",
    "unpin",
    "pins",
    "read",
    "receipts",
    "inbox",
    "hideRoom",
    "unhideRoom",
    "unreadCounts",
    "search",
    "threadSummaries",
    "thread",
    "followThread",
    "unfollowThread",
    "readThread",
    "followedThreads",
    "readAllThreads",
    "threadReceipts",
    "forwardMessage",
    "forwardedMessage",
    "previewMessage",
    "uploadFile",
    "listFiles",
    "getFile",
    "createUpload",
    "uploadOffset",
    "continueUpload",
    "cancelUpload",
    "messageStreams",
    "openStream",
    "appendToStream",
    "finishStream",
    "cancelStream",
];

impl Route {
    /// The scope that a key needs to call this route as a user. `None` if no key may.
    pub fn acting_scope(&self) -> Option<ApiScope> {
        let scopes = [(MESSAGES, ApiScope::Messages), (ROOMS, ApiScope::Rooms), (USERS, ApiScope::Users)];
        scopes.into_iter().find(|(names, _)| names.contains(&self.name)).map(|(_, scope)| scope)
    }

    /// Whether the audit log records a key's call as a user. A room's history names only the user, so the log must name the key.
    pub fn audits_acting(&self) -> bool {
        let changes_setup = self.method != "get" && self.acting_scope() != Some(ApiScope::Messages);
        self.audited || changes_setup || matches!(self.name, "edit" | "deleteMessage")
    }
}

#[cfg(test)]
mod tests {
    use super::super::{ROUTES, Rate};
    use super::*;

    #[test]
    fn every_listed_route_exists_and_is_an_ordinary_one_of_users() {
        for name in [USERS, ROOMS, MESSAGES].concat() {
            let route = ROUTES.iter().find(|route| route.name == name).unwrap_or_else(|| panic!("no route is named {name}"));
            assert!(!route.sensitive && !matches!(route.rate, Rate::Admin | Rate::Public | Rate::ApiKey), "{name}");
            assert!(!matches!(route.tag, "admin" | "security" | "devices" | "keys" | "invites" | "email" | "privacy"), "{name}");
        }
    }
}
