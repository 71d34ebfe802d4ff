//! Tests of invitations and certificate trust.

use cluster::state::INVITES_MAX;
use cluster::{Command, NodeId, Outcome, Refusal, Spec, State};

#[test]
fn invitation_admits_one_node_and_allows_retries_until_activation() {
    let mut state = State::default();
    let spec = |address: &str| Spec { address: address.into(), zone: String::new(), weight: 1, ..Spec::default() };
    state.apply(2, &Command::Bootstrap { cluster: 1, node: NodeId(1), spec: spec("a"), slots: 4, highest_grant: 0 });
    let admit = |invite, address| Command::Admit { invite: [invite; 32], spec: spec(address) };
    let refused = Outcome::Refused(Refusal::NotInvited);
    assert_eq!(state.apply(3, &admit(7, "b")), refused);
    state.apply(4, &Command::Invite { invite: [7; 32] });
    assert_eq!(state.apply(5, &admit(8, "b")), refused);
    assert_eq!(state.apply(6, &admit(7, "b")), Outcome::Joined { node: NodeId(6), cluster: 1 });
    assert_eq!(state.apply(7, &admit(7, "c")), refused, "the invitation is used up");
    // The node retries after a lost response, and gets a new ID.
    assert_eq!(state.apply(8, &admit(7, "b")), Outcome::Joined { node: NodeId(8), cluster: 1 });
    assert!(!state.nodes.contains_key(&NodeId(6)));
    state.apply(9, &Command::Activate { node: NodeId(8), spec: spec("b"), above: 0 });
    assert_eq!(state.apply(10, &admit(7, "b")), refused, "the node has activated");
}

#[test]
fn oldest_invitations_are_dropped_over_the_limit() {
    let mut state = State::default();
    let spec = Spec { address: "a".into(), zone: String::new(), weight: 1, ..Spec::default() };
    state.apply(2, &Command::Bootstrap { cluster: 1, node: NodeId(1), spec: spec.clone(), slots: 4, highest_grant: 0 });
    for n in 0..=INVITES_MAX as u8 {
        state.apply(3 + u64::from(n), &Command::Invite { invite: [n; 32] });
    }
    assert_eq!(state.invites.len(), INVITES_MAX);
    assert_eq!(state.apply(500, &Command::Admit { invite: [0; 32], spec: spec.clone() }), Outcome::Refused(Refusal::NotInvited));
    assert!(matches!(state.apply(501, &Command::Admit { invite: [1; 32], spec }), Outcome::Joined { .. }));
}

#[test]
fn certificate_is_trusted_if_recorded_or_the_node_is_too_new() {
    let mut state = State::default();
    let spec = |byte| Spec { address: "a".into(), zone: String::new(), weight: 1, fingerprint: [byte; 32], ..Spec::default() };
    assert!(state.trusts(NodeId(1), [9; 32]), "an empty state relies on the CA alone");
    state.apply(2, &Command::Bootstrap { cluster: 1, node: NodeId(1), spec: spec(1), slots: 4, highest_grant: 0 });
    state.apply(5, &Command::Join { spec: spec(0) });
    assert!(state.trusts(NodeId(1), [1; 32]) && !state.trusts(NodeId(1), [2; 32]));
    assert!(state.trusts(NodeId(5), [3; 32]), "the node has not activated");
    state.apply(6, &Command::Activate { node: NodeId(5), spec: spec(3), above: 0 });
    assert!(state.trusts(NodeId(5), [3; 32]) && !state.trusts(NodeId(5), [4; 32]));
    assert!(!state.trusts(NodeId(4), [4; 32]), "the node is absent and its ID is below the state's version");
    assert!(state.trusts(NodeId(7), [4; 32]), "the node may have joined later");
}
