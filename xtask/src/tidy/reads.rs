//! Code that answers a request reads messages and members through a function that takes the caller. The reads that check no permission
//! are allowed only in the listed places.

use super::{Finding, code_lines, first_test_line};
use crate::repo::Source;

const CHECKED: &[&str] = &["features/src/", "server/http/src/"];
const UNCHECKED_READS: &[&str] = &["_unchecked(", ".reader()"];
/// What a handler may ask the core's reader: facts for a decision and a room's settings for viewers, which hold no message and no member.
const FACTS: &[&str] =
    &[".reader().access(", ".reader().access_settings(", ".reader().stage_viewer_settings(", ".reader().view(", ".reader().read_barrier("];
const ALLOWED: &[&str] = &[
    // It implements the checked reads and the change feed.
    "features/src/platform/",
    // Feed consumers and jobs, which have no caller.
    "features/src/audit/rooms.rs",
    "features/src/calls/supervisor.rs",
    "features/src/files/removal.rs",
    "features/src/retention/",
    "features/src/threads/replied.rs",
    "features/src/webhooks/",
    "features/src/workspaces/",
    // These find candidates, and check each one before they show it.
    "features/src/notify/",
    "features/src/search/",
    "features/src/sharing.rs",
    // Moderators, viewers, exports and API keys have rights that do not come from membership.
    "features/src/moderation/",
    "features/src/server_api/list.rs",
    "features/src/transfer/",
    "features/src/viewers/attachments.rs",
    "server/http/src/integration/rooms.rs",
    "server/http/src/ownership.rs",
    // Users' own events, which outlast their membership.
    "features/src/privacy/",
    "features/src/streams/finish.rs",
    "server/http/src/messages.rs",
];

pub fn check(source: &Source) -> Vec<Finding> {
    let is_under = |prefixes: &[&str]| prefixes.iter().any(|prefix| source.path.starts_with(prefix));
    if source.extension() != "rs" || !is_under(CHECKED) || is_under(ALLOWED) {
        return Vec::new();
    }
    let tests = first_test_line(source);
    let mut findings = Vec::new();
    for (number, line) in code_lines(source).take_while(|(number, _)| *number < tests) {
        let code = FACTS.iter().fold(line.to_owned(), |code, fact| code.replace(fact, ""));
        if UNCHECKED_READS.iter().any(|read| code.contains(read)) {
            let message = "this read checks no permission; use `Host::room_for` or a `Node` method that takes the caller";
            findings.push(Finding::new(source, number, message));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::source_file;

    #[test]
    fn an_unchecked_read_is_reported_outside_the_listed_places() {
        let text = "host.events_unchecked(room, 1, 2);\nself.host().members_unchecked(room, None, 1);\nself.host\n    .messages_at_unchecked(room, &[1]);\n\
                    node.reader().events(room, 1, 2);\nnode.reader().view(room);\nhost.room_for(user, room).await?.messages_at(&[1]);\n\
                    #[cfg(test)]\nhost.events_unchecked(room, 1, 2);";
        let lines = |path| check(&source_file(path, text)).iter().map(|finding| finding.line).collect::<Vec<_>>();
        assert_eq!(lines("features/src/polls/mod.rs"), [1, 2, 4, 5]);
        assert_eq!(lines("server/http/src/polls.rs"), [1, 2, 4, 5]);
        assert!(lines("features/src/retention/sweep.rs").is_empty());
        assert!(lines("features/tests/features/polls.rs").is_empty());
    }
}
