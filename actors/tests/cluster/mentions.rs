//! Mentions follow a message's current text on every node, before and after projection.

use schema::client::RoomCommand;
use schema::mention::{mentions, mentions_all};
use schema::record::MentionRow;
use schema::{Role, RoomId, ServerEvent, UserId};
use store::{Range, Records};

use crate::support::{TestCluster, connection_id, header, user};

/// Node 1 owns the room and node 2 the reader's session.
struct Chat {
    cluster: TestCluster,
    room: RoomId,
    author: UserId,
    reader: UserId,
    connections: u32,
}

impl Chat {
    async fn new() -> Self {
        let cluster = TestCluster::without_projection(3).await;
        let (author, reader) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
        let room = cluster.create_group(1, 1, author, &[reader]).await;
        Self { cluster, room, author, reader, connections: 100 }
    }
    async fn execute(&self, command: RoomCommand) {
        self.cluster.node(3).execute(self.author, header(self.room, 1), command).await.unwrap();
    }
    async fn post(&self, text: &str) -> u64 {
        self.cluster.node(3).post(self.author, self.room, 1, text).await.unwrap().seq
    }
    /// Node 3 answers from the tail. The others are first asked after projection, so their caches cannot hide a missing row.
    async fn expect(&mut self, user: UserId, seqs: &[u64]) {
        for n in [3, 2, 1] {
            self.connections += 1;
            let node = self.cluster.node(n);
            assert_eq!(node.attach(user, self.connections, Vec::new()).await.rooms[0].mentions, seqs, "ready on node {n}");
            node.node.detach(user, connection_id(self.connections));
            assert_eq!(node.node.room(user, self.room).await.unwrap().mentions, seqs, "room on node {n}");
            self.cluster.node(1).node.flush().await.unwrap();
        }
    }
}

#[tokio::test]
async fn edits_and_deletions_change_mentions() {
    for is_channel in [false, true] {
        let mut chat = Chat::new().await;
        let text = if is_channel { "<@channel>".to_owned() } else { format!("<@{}>", chat.reader) };
        let (first, second) = (chat.post(&text).await, chat.post("plain").await);
        chat.expect(chat.reader, &[first]).await;
        chat.execute(RoomCommand::Edit { target: second, text: text.clone() }).await;
        chat.expect(chat.reader, &[first, second]).await;
        chat.execute(RoomCommand::Edit { target: first, text: format!("`{text}`") }).await;
        chat.expect(chat.reader, &[second]).await;
        chat.execute(RoomCommand::Delete { target: second, reason: None }).await;
        chat.expect(chat.reader, &[]).await;
        chat.execute(RoomCommand::Edit { target: first, text }).await;
        chat.expect(chat.reader, &[first]).await;
        chat.cluster.node(2).node.read(chat.reader, chat.room, first, 1).await.unwrap();
        chat.expect(chat.reader, &[]).await;
    }
}

#[tokio::test]
async fn an_edit_notifies_a_connected_user() {
    let chat = Chat::new().await;
    chat.cluster.node(3).attach(chat.reader, 1, Vec::new()).await;
    let target = chat.post("plain").await;
    chat.execute(RoomCommand::Edit { target, text: format!("<@{}>", chat.reader) }).await;
    let notified =
        chat.cluster.node(3).wait_for_event(1, |event| if let ServerEvent::Notify(notify) = event { Some(notify.seq) } else { None }).await;
    assert_eq!(notified, target);
}

#[tokio::test]
async fn channel_mentions_skip_the_author_and_later_members_and_write_nothing_per_member() {
    let mut chat = Chat::new().await;
    let (seq, newcomer) = (chat.post("<@channel>").await, chat.cluster.user_owned_by(3));
    chat.post("<@here>").await;
    chat.execute(RoomCommand::Invite { user: newcomer }).await;
    chat.expect(chat.reader, &[seq]).await;
    chat.expect(chat.author, &[]).await;
    chat.expect(newcomer, &[]).await;
    assert_eq!(chat.cluster.store.scan(Range::all(MentionRow::index_key(chat.reader, chat.room, 0), 1)).await.unwrap(), []);
}

#[tokio::test]
async fn a_role_change_keeps_channel_mentions_and_a_new_join_does_not() {
    let mut chat = Chat::new().await;
    let newcomer = chat.cluster.user_owned_by(3);
    let early = chat.post("<@channel>").await;
    chat.execute(RoomCommand::Invite { user: newcomer }).await;
    let late = chat.post("<@channel>").await;
    for (user, seqs) in [(chat.reader, &[early, late][..]), (newcomer, &[late][..])] {
        chat.execute(RoomCommand::Role { user, role: Role::Moderator }).await;
        chat.execute(RoomCommand::Invite { user }).await;
        chat.expect(user, seqs).await;
    }
    chat.execute(RoomCommand::Kick { user: newcomer }).await;
    chat.execute(RoomCommand::Invite { user: newcomer }).await;
    chat.expect(newcomer, &[]).await;
}

#[tokio::test]
async fn deleted_mentions_do_not_hide_a_later_one() {
    let mut chat = Chat::new().await;
    let text = format!("<@{}>", chat.reader);
    for _ in 0..110 {
        chat.execute(RoomCommand::Delete { target: chat.post(&text).await, reason: None }).await;
    }
    let seq = chat.post(&text).await;
    chat.expect(chat.reader, &[seq]).await;
}

#[test]
fn only_tokens_outside_code_count() {
    let code = ["`@`", "``a ` @``", "```\n@\n```", "a ```b\n\n@``` c", "````\n```\n@\n````", "`` `@`"];
    let prose = ["@", "`a` @ `b`", "`@", "`a\n@`", "```\n@", "``@`", "    @", "> @", "```a```@"];
    for (templates, counts) in [(&code[..], false), (&prose[..], true)] {
        for template in templates {
            assert_eq!(mentions(&template.replace('@', &format!("<@{}>", user(1))), 1).len(), usize::from(counts), "{template}");
            assert_eq!(mentions_all(&template.replace('@', "<@here>")), counts, "{template}");
        }
    }
}
