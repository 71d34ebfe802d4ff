//! What an operator sees of all nodes from any one of them: where a message was, how all are, and what their canaries measure.

use hyper::Method;
use loadtest::client::{Api, Client, Target};
use loadtest::history::{Clock, Recorder};
use loadtest::people::{self, Person};
use schema::rest::Landed;

use super::nodes::{Group, Node, token, until};

/// Of the rooms made in a test, one in three is on the node where nobody of it is.
const ROOMS_MAX: usize = 100;

async fn connect(node: &Node, person: &Person) -> Client {
    let client = Client::start(person.settings(Target::new(node.http)), Clock::start(), Recorder::nowhere());
    client.until(loadtest::client::Core::is_ready).await.unwrap();
    client
}

fn said(node: &Node, arguments: &[&str]) -> String {
    let told = node.command(arguments);
    format!("{}{}", String::from_utf8_lossy(&told.stdout), String::from_utf8_lossy(&told.stderr))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_followed_from_its_sender_over_the_rooms_node_to_its_reader() {
    let folder = tempfile::tempdir().unwrap();
    let group = Group::start(folder.path(), 3);
    // A message whose slot moves is sequenced on two nodes, and its trace shows both.
    group.wait_until_balanced();
    let [first, second, third] = &group.nodes[..] else { panic!("three nodes") };
    let people = people::sign_up(Target::new(first.http), None, "person", 2, &|_| {}).await.unwrap();
    let follows = said(second, &["trace", "--user", &people[0].name]);
    assert!(follows.starts_with("tracing on 3 nodes for 10 minutes"), "{follows}");
    let (author, reader) = (connect(first, &people[0]).await, connect(second, &people[1]).await);
    let passed = format!("forwarded to the room's owner, node {}", third.number());
    let mut way = String::new();
    for _ in 0..ROOMS_MAX {
        let room = author.make_group("a room", vec![people[1].settings(Target::new(second.http)).user]).await.unwrap();
        // Who hears of a room later, its maker too, reads what was said before: nobody writes that to them.
        for client in [&author, &reader] {
            client.until(move |core| core.room(room).is_some()).await.unwrap();
        }
        let seq = author.post(room, "where is it?").await.unwrap().unwrap();
        reader.until(move |core| core.room(room).is_some_and(|log| log.have() >= seq)).await.unwrap();
        let of = format!("{room}/{seq}");
        until("its reader's node says so too", || {
            way = said(third, &["trace", &of]);
            way.contains("written to 2 connections")
        });
        if way.contains(&passed) {
            break;
        }
    }
    let steps = [
        "received from its sender",
        &passed,
        "received from node",
        "sequenced in the room",
        "sent to the store",
        "durable",
        "broadcast locally and to node",
        "acknowledged after",
    ];
    let places: Vec<Option<usize>> = steps.iter().map(|step| way.find(step)).collect();
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "{places:?}\n{way}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_found_by_its_place_though_the_node_that_took_it_has_nobody_of_its_room() {
    let folder = tempfile::tempdir().unwrap();
    let group = Group::start(folder.path(), 3);
    group.wait_until_balanced();
    let person = people::sign_up(Target::new(group.nodes[0].http), None, "person", 1, &|_| {}).await.unwrap().remove(0);
    assert!(said(&group.nodes[0], &["trace", "--user", &person.name]).starts_with("tracing on 3 nodes"));
    let author = connect(&group.nodes[0], &person).await;
    let elsewhere = Api::signed_in(Target::new(group.nodes[1].http), &person.tokens.access);
    // Of three nodes each may have the room.
    for _ in 0..10 {
        let room = author.make_group("a room", Vec::new()).await.unwrap();
        let body = serde_json::json!({ "text": "where is it?" }).to_string().into();
        let landed: Landed = elsewhere.call(Method::POST, &format!("/v1/rooms/{room}/messages"), Some(body)).await.unwrap();
        let way = said(&group.nodes[2], &["trace", &format!("{room}/{}", landed.seq)]);
        assert!(way.contains("received from its sender") && way.contains("acknowledged after"), "{way}");
        let all = said(&group.nodes[2], &["trace"]);
        assert!(all.lines().any(|line| line.contains(&format!("{room}/{}", landed.seq))), "{all}");
    }
}

#[test]
fn canaries_measure_every_pair_of_nodes_and_every_node_shows_all_of_them() {
    let folder = tempfile::tempdir().unwrap();
    let group = Group::start(folder.path(), 3);
    let numbers: Vec<u64> = group.nodes.iter().map(Node::number).collect();
    for node in &group.nodes {
        for other in numbers.iter().filter(|number| **number != node.number()) {
            until("it is measured", || node.get("/metrics").contains(&format!("hubbub_canary_seconds_count{{to=\"{other}\"}}")));
        }
        let top: serde_json::Value = serde_json::from_slice(&node.command(&["--json", "top", "--once"]).stdout).unwrap();
        assert!(numbers.iter().all(|number| top.to_string().contains(&format!("\"node\":{number},"))), "{top}");
    }
}

#[test]
fn canaries_are_lost_to_a_node_that_cannot_answer_but_not_to_one_without_a_canary() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 0);
    // The third node's responder spends its whole rate limit on registering.
    for (every_ms, burst, per_minute) in [(1_000, 100, 600), (0, 100, 600), (3_600_000, 1, 1)] {
        let token = group.nodes.first().map(token);
        let node = group.add(token);
        node.set("HUBBUB_CANARY_EVERY_MS", every_ms.to_string());
        node.set("HUBBUB_LIMITS_USER_EVENTS_BURST", burst.to_string());
        node.set("HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE", per_minute.to_string());
        node.start_and_wait();
    }
    let lost_to = |index: usize| {
        let series = format!("hubbub_canary_lost_total{{to=\"{}\"}} ", group.nodes[index].number());
        group.nodes[0].get("/metrics").lines().find_map(|line| line.strip_prefix(&series)?.parse::<u64>().ok())
    };
    until("a canary is lost", || lost_to(2).is_some_and(|lost| lost > 0));
    assert_eq!(lost_to(1), Some(0));
}
