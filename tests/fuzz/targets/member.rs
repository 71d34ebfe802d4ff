//! Bootstrap requests from unauthenticated nodes (join requests and membership queries), and join tokens.

use cluster::member::{JoinRequest, MembershipQuery, Token};
use cluster::{NodeId, Spec};

use super::super::mutate::InputFormat;
use super::Target;

pub const REQUEST: Target = Target { name: "wish", format: InputFormat::MessagePack, seeds, feed };
pub const QUESTION: Target = Target { name: "question", format: InputFormat::MessagePack, seeds: query_seeds, feed: feed_query };

fn seeds() -> Vec<Vec<u8>> {
    let spec = Spec { address: "10.0.0.2:7000".into(), zone: "b".into(), weight: 100, ..Spec::default() };
    let request = "-----BEGIN CERTIFICATE REQUEST-----\nMIHp\n-----END CERTIFICATE REQUEST-----\n".into();
    vec![JoinRequest { secret: [200; 32], spec, request }.to_bytes()]
}

fn feed(bytes: &[u8]) {
    if let Ok(request) = JoinRequest::from_bytes(bytes) {
        assert!(JoinRequest::from_bytes(&request.to_bytes()).is_ok_and(|again| again == request), "the round trip changed the request");
    }
    if let Ok(token) = String::from_utf8_lossy(bytes).parse::<Token>() {
        assert_eq!(token.to_string().parse(), Ok(token));
    }
}

fn query_seeds() -> Vec<Vec<u8>> {
    [(u128::MAX, 1), (0, u64::MAX), (0x0193 << 112, 300)]
        .map(|(cluster, node)| MembershipQuery { cluster, node: NodeId(node) }.to_bytes())
        .into()
}

/// No input may decode as both a membership query and a join request.
fn feed_query(bytes: &[u8]) {
    if let Ok(query) = MembershipQuery::from_bytes(bytes) {
        assert!(MembershipQuery::from_bytes(&query.to_bytes()).is_ok_and(|again| again == query), "the round trip changed the query");
        assert!(JoinRequest::from_bytes(bytes).is_err(), "the input is also a join request");
    }
}
