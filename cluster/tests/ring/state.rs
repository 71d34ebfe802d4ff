//! Tests of how commands change the state, and of which commands are rejected.

use cluster::{Command, NodeId, Outcome, Refusal, State, Status};
use proptest::prelude::*;
use schema::SlotId;

use crate::ring::{TestLog, spec};

#[test]
fn commands_are_rejected_before_the_cluster_is_founded() {
    let mut log = TestLog::empty();
    assert_eq!(log.apply(Command::Join { spec: spec("n2:1") }), Outcome::Refused(Refusal::NotBootstrapped));
    assert_eq!(log.state, State::default());
}

#[test]
fn cluster_is_founded_once_with_a_power_of_two_slot_count() {
    let found = |slots| Command::Bootstrap { cluster: 9, node: NodeId(1), spec: spec("n1:1"), slots, highest_grant: 0 };
    let mut log = TestLog::empty();
    for slots in [0, 3, 32_768] {
        assert_eq!(log.apply(found(slots)), Outcome::Refused(Refusal::Slots(slots)));
    }
    assert_eq!(log.apply(found(16_384)), Outcome::Active { incarnation: log.index });
    assert_eq!(log.apply(found(16_384)), Outcome::Refused(Refusal::Founded));
}

#[test]
fn first_grants_exceed_the_stored_grant() {
    let mut log = TestLog::empty();
    log.apply(Command::Bootstrap { cluster: 9, node: NodeId(1), spec: spec("n1:1"), slots: 8, highest_grant: 4_711 });
    assert!(log.state.slots.iter().all(|slot| slot.grant == 4_712));
    log.activate(NodeId(1));
    assert!(log.state.slots.iter().all(|slot| slot.grant == 4_713));
}

#[test]
fn reactivation_gives_a_nodes_slots_new_grants() {
    let mut log = TestLog::founded(8);
    let (before, first) = (log.state.slots[0].grant, log.state.nodes[&NodeId(1)].incarnation);
    let second = log.activate(NodeId(1));
    assert!(second > first && log.state.slots[0].grant > before);
}

#[test]
fn node_id_is_its_join_index_and_is_never_reused() {
    let mut log = TestLog::founded(8);
    let second = log.join(spec("n2:1"));
    assert_eq!(second.0, log.index);
    log.activate(second);
    log.crash(second);
    log.apply_ok(Command::Remove { node: second });
    let third = log.join(spec("n2:1"));
    assert!(third > second);
    let spec = spec("n2:1");
    assert_eq!(log.apply(Command::Activate { node: second, spec, above: 0 }), Outcome::Refused(Refusal::NoNode(second)));
}

#[test]
fn absent_node_with_an_old_id_is_permanently_removed() {
    use cluster::MembershipStatus::{Member, Removed, Unknown};
    assert_eq!(State::default().membership_status(NodeId(1)), Unknown);
    let mut log = TestLog::founded(8);
    let second = log.add_node(spec("n2:1"));
    assert_eq!([1, second.0, log.index + 1].map(|id| log.state.membership_status(NodeId(id))), [Member, Member, Unknown]);
    log.crash(second);
    log.apply_ok(Command::Remove { node: second });
    assert_eq!(log.state.membership_status(second), Removed);
    log.add_node(spec("n2:1"));
    assert_eq!(log.state.membership_status(second), Removed);
}

#[test]
fn current_and_previous_certificates_are_trusted() {
    let mut log = TestLog::founded(8);
    let trusts = |log: &TestLog| [1, 2, 3].map(|n| log.state.trusts(NodeId(1), [n; 32]));
    let renew = |log: &mut TestLog, n: u8| log.apply_ok(Command::Renew { node: NodeId(1), fingerprint: [n; 32] });
    renew(&mut log, 1);
    assert_eq!(trusts(&log), [true, false, false], "the all-zero placeholder is not kept as a previous certificate");
    renew(&mut log, 2);
    renew(&mut log, 2);
    assert_eq!(trusts(&log), [true, true, false]);
    renew(&mut log, 3);
    assert_eq!(trusts(&log), [false, true, true]);
    // An activation repeats the current fingerprint.
    log.activate(NodeId(1));
    assert_eq!(trusts(&log), [false, true, true]);
}

#[test]
fn repeated_join_replaces_the_unactivated_node() {
    let mut log = TestLog::founded(8);
    let first = log.join(spec("n2:1"));
    let second = log.join(spec("n2:1"));
    assert!(!log.state.nodes.contains_key(&first) && log.state.nodes.contains_key(&second));
    assert_eq!(log.state.nodes.len(), 2);
}

#[test]
fn join_does_not_replace_a_down_node_that_owns_slots() {
    let mut log = TestLog::founded(8);
    log.crash(NodeId(1));
    log.join(spec("n1:1"));
    assert!(log.state.has_status(NodeId(1), Status::Down));
}

#[test]
fn down_does_not_apply_to_a_later_incarnation() {
    let mut log = TestLog::founded(8);
    let old = log.state.nodes[&NodeId(1)].incarnation;
    log.activate(NodeId(1));
    assert_eq!(log.apply(Command::Down { node: NodeId(1), incarnation: old }), Outcome::Refused(Refusal::Stale));
    assert!(log.state.has_status(NodeId(1), Status::Active));
}

#[test]
fn move_must_be_started_first_and_raises_the_grant() {
    let mut log = TestLog::founded(8);
    let (second, slot) = (log.add_node(spec("n2:1")), SlotId(3));
    let stale = Outcome::Refused(Refusal::Stale);
    assert_eq!(log.apply(Command::EndMove { slot, to: second }), stale);
    let before = log.state.slots[3].grant;
    log.apply_ok(Command::BeginMove { slot, to: second });
    assert_eq!(log.state.slots[3].owner, NodeId(1), "the owner serves until it has handed over");
    assert_eq!(log.apply(Command::BeginMove { slot, to: second }), stale);
    log.apply_ok(Command::EndMove { slot, to: second });
    assert_eq!((log.state.slots[3].owner, log.state.slots[3].moving), (second, None));
    assert!(log.state.slots[3].grant > before);
    assert_eq!(log.apply(Command::EndMove { slot, to: second }), stale);
}

#[test]
fn batched_moves_skip_stale_ones() {
    let mut log = TestLog::founded(8);
    let second = log.add_node(spec("n2:1"));
    let moves = |slots: [u16; 3]| slots.map(|slot| (SlotId(slot), second)).to_vec();
    log.apply_ok(Command::BeginMove { slot: SlotId(1), to: second });
    log.apply_ok(Command::BeginMoves { moves: moves([0, 1, 2]) });
    assert_eq!(cluster::plan::in_flight(&log.state).count(), 3);
    assert_eq!(log.apply(Command::BeginMoves { moves: moves([0, 1, 2]) }), Outcome::Refused(Refusal::Stale));
    let before = log.state.granted;
    log.apply_ok(Command::EndMoves { moves: moves([0, 1, 7]) });
    assert_eq!(log.state.slot_count_of(second), 2);
    assert!([0, 1].iter().all(|slot| log.state.slots[*slot].grant > before) && log.state.slots[7].owner == NodeId(1));
    assert_eq!(log.apply(Command::EndMoves { moves: moves([0, 1, 7]) }), Outcome::Refused(Refusal::Stale));
}

#[test]
fn default_move_limit_grows_with_the_slots() {
    let limits = [8, 256, 1_024, 16_384].map(|slots| cluster::plan::moves_in_flight_max(&TestLog::founded(slots).state));
    assert_eq!(limits, [4, 4, 16, 256]);
}

#[test]
fn move_limit_pauses_moves_but_not_failover() {
    let mut log = TestLog::founded(8);
    let (second, limit) = (log.add_node(spec("n2:1")), |log: &TestLog| cluster::plan::moves_in_flight_max(&log.state));
    assert_eq!(limit(&log), cluster::plan::MOVES_IN_FLIGHT_MAX);
    log.apply_ok(Command::SetMoveLimit { moves_in_flight: 0 });
    let plan = cluster::plan::plan(&log.state, limit(&log));
    assert!(plan.begin.is_empty());
    log.apply_ok(Command::SetMoveLimit { moves_in_flight: 3 });
    assert_eq!(cluster::plan::plan(&log.state, limit(&log)).begin.len(), 3);
    log.apply_ok(Command::SetMoveLimit { moves_in_flight: 0 });
    log.crash(NodeId(1));
    let plan = cluster::plan::plan(&log.state, limit(&log));
    assert!(plan.assign.len() == 8 && plan.assign.iter().all(|step| step.to == second));
}

#[test]
fn move_is_cancelled_when_its_destination_fails_or_drains() {
    let mut log = TestLog::founded(8);
    let (second, third) = (log.add_node(spec("n2:1")), log.add_node(spec("n3:1")));
    log.apply_ok(Command::BeginMove { slot: SlotId(1), to: second });
    log.apply_ok(Command::BeginMove { slot: SlotId(2), to: third });
    log.crash(second);
    log.apply_ok(Command::Drain { node: third });
    assert!(log.state.slots.iter().all(|slot| slot.owner == NodeId(1) && slot.moving.is_none()));
}

#[test]
fn assign_requires_the_owner_to_be_down() {
    let mut log = TestLog::founded(8);
    let second = log.add_node(spec("n2:1"));
    let assign = Command::Assign { from: NodeId(1), slots: vec![(SlotId(0), second)] };
    assert_eq!(log.apply(assign.clone()), Outcome::Refused(Refusal::Stale));
    log.crash(NodeId(1));
    log.apply_ok(assign.clone());
    assert_eq!(log.apply(assign), Outcome::Refused(Refusal::Stale), "the node no longer owns the slot");
}

#[test]
fn a_node_is_removed_only_when_it_owns_nothing_and_is_not_active() {
    let mut log = TestLog::founded(8);
    let second = log.add_node(spec("n2:1"));
    assert_eq!(log.apply(Command::Remove { node: second }), Outcome::Refused(Refusal::StillActive(second)));
    log.apply_ok(Command::Drain { node: NodeId(1) });
    assert_eq!(log.apply(Command::Remove { node: NodeId(1) }), Outcome::Refused(Refusal::OwnsSlots(NodeId(1))));
    log.settle(8);
    log.apply_ok(Command::Remove { node: NodeId(1) });
}

#[test]
fn raise_lifts_one_slots_grant_above_the_stored_epoch() {
    let mut log = TestLog::founded(8);
    log.apply_ok(Command::RaiseGrant { slot: SlotId(5), owner: NodeId(1), highest_grant: 900 });
    assert_eq!((log.state.slots[5].grant, log.state.slots[4].grant), (901, 2));
    log.activate(NodeId(1));
    assert!(log.state.slots[5].grant > 901);
}

#[test]
fn grants_are_exhausted_before_epochs_overflow() {
    let mut log = TestLog::founded(8);
    let before = log.state.clone();
    for highest_grant in [cluster::state::GRANT_MAX, cluster::state::GRANT_MAX - 1, cluster::state::GRANT_MAX / 2 + 1] {
        let raise = Command::RaiseGrant { slot: SlotId(0), owner: NodeId(1), highest_grant };
        assert_eq!(log.apply(raise), Outcome::Refused(Refusal::Exhausted));
    }
    assert_eq!(log.state, before);
}

#[test]
fn one_node_cannot_exhaust_the_grants_with_a_forged_epoch() {
    let mut log = TestLog::founded(8);
    let forged = Command::RaiseGrant { slot: SlotId(0), owner: NodeId(1), highest_grant: cluster::state::GRANT_MAX / 2 };
    assert_eq!(log.apply(forged), Outcome::Done);
    // The store now holds that grant, and every starting node reports it.
    for _ in 0..100 {
        let above = log.state.slots[0].grant;
        let activate = Command::Activate { node: NodeId(1), spec: spec("n1:1"), above };
        assert!(matches!(log.apply(activate), Outcome::Active { .. }));
    }
}

fn any_command() -> impl Strategy<Value = Command> {
    let (node, slot) = (|| (1u64..14).prop_map(NodeId), || (0u16..9).prop_map(SlotId));
    let spec = || (0u8..5).prop_map(|n| spec(&format!("n{n}:1")));
    prop_oneof![
        3 => spec().prop_map(|spec| Command::Join { spec }),
        4 => (node(), spec(), 0u64..40).prop_map(|(node, spec, highest_grant)| Command::Activate { node, spec, above: highest_grant }),
        1 => node().prop_map(|node| Command::Drain { node }),
        2 => (node(), 0u64..30).prop_map(|(node, incarnation)| Command::Down { node, incarnation }),
        1 => node().prop_map(|node| Command::Remove { node }),
        3 => (slot(), node()).prop_map(|(slot, to)| Command::BeginMove { slot, to }),
        3 => (slot(), node()).prop_map(|(slot, to)| Command::EndMove { slot, to }),
        1 => prop::collection::vec((slot(), node()), 0..4).prop_map(|moves| Command::BeginMoves { moves }),
        1 => prop::collection::vec((slot(), node()), 0..4).prop_map(|moves| Command::EndMoves { moves }),
        2 => (node(), slot(), node()).prop_map(|(from, slot, to)| Command::Assign { from, slots: vec![(slot, to)] }),
        1 => (slot(), node(), 0u64..60).prop_map(|(slot, owner, highest_grant)| Command::RaiseGrant { slot, owner, highest_grant }),
    ]
}

proptest! {
    #[test]
    fn any_commands_keep_owners_known_and_grants_unique(commands in prop::collection::vec(any_command(), 1..60)) {
        let mut log = TestLog::founded(8);
        for command in commands {
            let before = log.state.clone();
            let outcome = log.apply(command);
            if matches!(outcome, Outcome::Refused(_)) {
                prop_assert_eq!(&log.state, &before, "a rejected command must change nothing");
                continue;
            }
            prop_assert_eq!(log.state.version, log.index);
            for (old, new) in before.slots.iter().zip(&log.state.slots) {
                prop_assert!(log.state.nodes.contains_key(&new.owner));
                prop_assert!(new.moving.is_none_or(|to| to != new.owner && log.state.has_status(to, Status::Active)));
                prop_assert!(new.grant == old.grant && new.owner == old.owner || new.grant > before.granted);
                prop_assert!(new.grant <= log.state.granted);
            }
        }
    }
}

#[test]
fn the_feature_level_is_the_lowest_of_all_members() {
    use schema::level::FeatureLevel;
    let upgraded = |address| cluster::Spec { release: FeatureLevel(3).advertise("9.0.0"), ..spec(address) };
    let mut log = TestLog::founded(8);
    log.add_node(upgraded("n2:1"));
    log.crash(NodeId(1));
    assert_eq!(log.state.feature_level(), FeatureLevel::BASE);
    log.apply(Command::Activate { node: NodeId(1), spec: upgraded("n1:1"), above: 0 });
    assert_eq!(log.state.feature_level(), FeatureLevel(3));
}
