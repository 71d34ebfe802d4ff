//! The page cache: concurrent requests share one read, and no response is older than the room.

use std::sync::Arc;

use actors::{Config, Node, PageQuery};
use schema::client::RoomCommand;
use schema::record::Table;
use schema::wire::Format;
use schema::{ErrorCode, RoomId, UserId};
use store::ephemeral::{Cache, Memory};
use store::sim::SimStore;

use crate::node::counting_store::CountingStore;
use crate::support::{TestNode, header, user};

const PAGE: u64 = 50;

/// Starts a node on a fully projected room with 100 members and two pages.
async fn start_with_history() -> (Node, Arc<CountingStore>, RoomId) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &(2..=100).map(user).collect::<Vec<_>>()).await;
    for head in 1..2 * PAGE {
        fixture.post(user(1), room, head, &head.to_string()).await.unwrap();
    }
    fixture.node.flush().await.unwrap();
    let (node, counting) = restart(&fixture.store, None).await;
    (node, counting, room)
}

async fn restart(store: &SimStore, cache: Option<Arc<Cache>>) -> (Node, Arc<CountingStore>) {
    store.with(|core| core.restart());
    let counting = CountingStore::new(store);
    let config = Config { slots: 4, cache, ..Config::default() };
    let node = Node::start(config, Arc::new(store.clone()), counting.clone(), Vec::new()).await.unwrap();
    (node, counting)
}

fn last_page(room: RoomId) -> PageQuery {
    PageQuery { room, limit: Some(PAGE as u16), ..PageQuery::default() }
}

async fn last_seq(node: &Node, user: UserId, room: RoomId) -> Result<u64, ErrorCode> {
    node.history(user, last_page(room)).await.map(|page| page.to).map_err(|refused| refused.code)
}

#[tokio::test(start_paused = true)]
async fn a_thousand_readers_of_a_cold_page_cause_one_read_of_it() {
    let (node, counting, room) = start_with_history().await;
    let spawn_read = |n: u32| {
        let node = node.clone();
        tokio::spawn(async move { last_seq(&node, user((1 + n % 100) as u8), room).await })
    };
    let readers: Vec<_> = (0..1000).map(spawn_read).collect();
    // After the role lookups, nothing blocks a reader before the page read.
    while counting.reads(Table::Members) < 100 {
        tokio::task::yield_now().await;
    }
    counting.may_read.add_permits(1000);
    for reader in readers {
        assert_eq!(reader.await.unwrap(), Ok(2 * PAGE));
    }
    assert_eq!((counting.reads(Table::History), counting.reads(Table::Annotations)), (1, 1));
    assert_eq!(counting.reads(Table::Members), 100, "each user's role is read once");
    assert_eq!(
        (counting.reads(Table::RoomHeads), counting.reads(Table::Rooms)),
        (2, 1),
        "the head, the summary and the floor are read once each"
    );
}

#[tokio::test(start_paused = true)]
async fn shared_cache_serves_other_nodes_until_the_room_advances() {
    let (_, first, room) = start_with_history().await;
    let cache = Some(Arc::new(Cache::new(Arc::new(Memory::new()), &[7; 32])));
    for (pages_read, head) in [(1, 2 * PAGE), (0, 2 * PAGE), (1, 2 * PAGE + 1)] {
        let (node, counting) = restart(&first.store, cache.clone()).await;
        counting.may_read.add_permits(1000);
        if head > 2 * PAGE {
            let (reply, response) = tokio::sync::oneshot::channel();
            let (header, command) = (header(room, head - 1), crate::support::post("news"));
            node.submit([actors::Submission { user: user(1), header, command, destination: actors::Destination::Caller(reply) }]);
            response.await.unwrap().unwrap();
        }
        let before = counting.reads(Table::Annotations);
        assert_eq!(last_seq(&node, user(2), room).await, Ok(head));
        assert_eq!(counting.reads(Table::Annotations) - before, pages_read);
        node.flush().await.unwrap();
    }
}

#[tokio::test]
async fn cancelled_reader_leaves_the_read_to_the_next() {
    let (node, counting, room) = start_with_history().await;
    let spawn_read = || {
        let node = node.clone();
        tokio::spawn(async move { last_seq(&node, user(1), room).await })
    };
    let (first, second) = (spawn_read(), spawn_read());
    while counting.reads(Table::History) == 0 {
        tokio::task::yield_now().await;
    }
    first.abort();
    assert!(first.await.unwrap_err().is_cancelled());
    counting.may_read.add_permits(2);
    assert_eq!(second.await.unwrap(), Ok(2 * PAGE));
}

#[tokio::test(start_paused = true)]
async fn cached_page_is_never_stale_or_served_to_a_removed_member() {
    let (node, counting, room) = start_with_history().await;
    counting.may_read.add_permits(1000);
    let command = async |command: RoomCommand, head: u64| {
        let (reply, response) = tokio::sync::oneshot::channel();
        node.submit([actors::Submission {
            user: user(1),
            header: header(room, head),
            command,
            destination: actors::Destination::Caller(reply),
        }]);
        response.await.unwrap().unwrap().seq
    };
    let (mut head, mut member_reads) = (2 * PAGE, Vec::new());
    for n in 0..3 {
        assert_eq!(last_seq(&node, user(2), room).await, Ok(head));
        member_reads.push(counting.reads(Table::Members));
        head = command(crate::support::post(&n.to_string()), head).await;
        assert_eq!(last_seq(&node, user(2), room).await, Ok(head));
    }
    assert_eq!(member_reads[1], member_reads[2], "membership stays cached until a removal");
    command(RoomCommand::Kick { user: user(2) }, head).await;
    assert_eq!(last_seq(&node, user(2), room).await, Err(ErrorCode::NotFound));
    assert_eq!(last_seq(&node, user(3), room).await, Ok(head + 1));
}

#[tokio::test]
async fn cached_page_requires_a_cached_role_and_the_current_head() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.post(user(1), room, 1, "said").await.unwrap();
    fixture.connect(user(1), 1, Vec::new()).await.unwrap();
    let cached = |reader: UserId| fixture.node.cached_page(reader, last_page(room), Format::Json);
    let read = async |reader: UserId, format| fixture.node.page(reader, last_page(room), format).await.map_err(|refused| refused.code);

    assert!(cached(user(1)).is_none(), "the page is not cached yet");
    let page = read(user(1), Format::Json).await.unwrap();
    assert_eq!(schema::wire::from_json::<schema::rest::Page>(&page.bytes).unwrap().to, 2);
    assert_eq!(cached(user(1)).unwrap().bytes, page.bytes);
    assert!(cached(user(2)).is_none(), "this user's role is not cached yet");
    assert!(fixture.node.cached_page(user(1), last_page(room), Format::MessagePack).is_none(), "not in this format");
    assert_eq!(read(user(2), Format::Json).await.unwrap().bytes, page.bytes);
    assert!(cached(user(2)).is_some());
    assert_eq!(read(user(3), Format::Json).await.map(|page| page.to), Err(ErrorCode::NotFound));
    assert!(cached(user(3)).is_none(), "a non-member");

    fixture.execute(user(1), header(room, 2), RoomCommand::Kick { user: user(2) }).await.unwrap();
    assert!(cached(user(1)).is_none(), "the head has advanced");
    assert_eq!(read(user(1), Format::Json).await.unwrap().to, 3);
    assert!(cached(user(1)).is_some() && cached(user(2)).is_none(), "the removed member gets no page");
}

#[tokio::test]
async fn page_cache_stays_within_its_limit() {
    const BYTES_MAX: usize = 2 << 20;
    let fixture = TestNode::with_config(Config { slots: 4, pages_bytes_max: BYTES_MAX, ..Config::default() }, SimStore::default()).await;
    let room = fixture.create_group(user(1), &[]).await;
    let mut requested_bytes = 0;
    for head in 1..100 {
        fixture.post(user(1), room, head, &"x".repeat(1_000)).await.unwrap();
        for format in [Format::Json, Format::MessagePack] {
            requested_bytes += fixture.node.page(user(1), last_page(room), format).await.unwrap().bytes.len();
        }
    }
    assert!(requested_bytes > 2 * BYTES_MAX);
    let cached_bytes = fixture.node.load().page_cache_bytes;
    assert!(cached_bytes > 0 && cached_bytes <= BYTES_MAX as u64, "{cached_bytes}");
}
