//! Tests of plan properties on small scenarios.

use std::collections::HashMap;

use super::*;

fn scenario(more: &str) -> Scenario {
    let text = format!(
        "name = \"x\"\nseed = 5\n[population]\nusers = 100\n\
         [[rooms]]\ncount = 20\nmembers = 10\nzipf = 1.0\n[[rooms]]\ncount = 2\nmembers = 50\n\
         [persona.chatter]\nshare = 3\nper_minute = 60\nactions = {{ post = 3, react = 1 }}\n\
         [persona.lurker]\nshare = 1\nper_minute = 6\nactions = {{ read = 1 }}\n{more}\
         [[phase]]\nname = \"steady\"\nduration = \"60s\"\n"
    );
    Scenario::read(&text).unwrap()
}

#[test]
fn seed_determines_the_plan() {
    let mut scenario = scenario("");
    let first: Vec<_> = Plan::of(&scenario, 0, 1).collect();
    assert_eq!(first, Plan::of(&scenario, 0, 1).collect::<Vec<_>>());
    scenario.seed = 6;
    assert_ne!(first, Plan::of(&scenario, 0, 1).collect::<Vec<_>>());
}

#[test]
fn worker_plans_add_up_to_the_whole_plan() {
    let scenario = scenario("flaps = { every = \"15s\", duration = \"2s\" }\n");
    let key = |action: &PlannedAction| (action.at_us, action.user);
    let mut one: Vec<_> = Plan::of(&scenario, 0, 1).collect();
    let mut three: Vec<_> = (0..3).flat_map(|worker| Plan::of(&scenario, worker, 3)).collect();
    one.sort_by_key(key);
    three.sort_by_key(key);
    assert_eq!(one, three);
}

#[test]
fn plan_is_in_time_order_and_ends_with_the_phases() {
    let plan: Vec<_> = Plan::of(&scenario(""), 0, 1).collect();
    assert!(plan.is_sorted_by_key(|action| action.at_us));
    assert!(plan.last().is_some_and(|action| action.at_us < 60_000_000));
}

#[test]
fn action_counts_match_rates_and_weights() {
    let plan: Vec<_> = Plan::of(&scenario(""), 0, 1).collect();
    let count =
        |wanted: ActionKind| plan.iter().filter(|it| matches!(it.activity, Activity::Act { action: kind, .. } if kind == wanted)).count();
    // 75 chatters act once a second and post 3 times in 4; 25 lurkers act every 10 s.
    assert!((3_200..3_550).contains(&count(ActionKind::Post)), "{}", count(ActionKind::Post));
    assert!((1_000..1_250).contains(&count(ActionKind::React)), "{}", count(ActionKind::React));
    assert!((110..190).contains(&count(ActionKind::Read)), "{}", count(ActionKind::Read));
}

#[test]
fn persona_shares_are_exact() {
    let population = Population::of(&scenario(""));
    assert_eq!(population.personas.iter().filter(|persona| **persona == 0).count(), 75);
}

#[test]
fn rooms_have_their_size_and_users_are_spread_evenly() {
    let population = Population::of(&scenario(""));
    for (number, room) in population.rooms.iter().enumerate() {
        let mut members = room.members.clone();
        members.sort_unstable();
        members.dedup();
        assert_eq!(members.len(), if number < 20 { 10 } else { 50 });
    }
    // 20 rooms of 10 and 2 of 50 for 100 users give each user two small rooms and one large room.
    assert!(population.rooms_of.iter().all(|rooms| rooms.len() == 3));
}

#[test]
fn users_act_only_in_their_own_rooms() {
    let plan = Plan::of(&scenario(""), 0, 1);
    let population = plan.population().clone();
    for action in plan {
        let Activity::Act { room, .. } = action.activity else { continue };
        assert!(population.rooms_of(action.user).contains(&room));
    }
}

#[test]
fn room_popularity_follows_the_zipf_distribution() {
    let mut scenario = scenario("");
    scenario.rooms.truncate(1);
    scenario.rooms[0].members = crate::scenario::Members::Any(100);
    let mut counts: HashMap<u32, f64> = HashMap::new();
    for action in Plan::of(&scenario, 0, 1) {
        let Activity::Act { room, .. } = action.activity else { continue };
        *counts.entry(room).or_default() += 1.0;
    }
    let ratio = |rank: u32| counts[&0] / counts[&(rank - 1)];
    assert!((1.7..2.3).contains(&ratio(2)) && (4.0..6.0).contains(&ratio(5)), "{} {}", ratio(2), ratio(5));
}

#[test]
fn flapping_users_disconnect_at_their_interval() {
    let plan = Plan::of(&scenario("flaps = { every = \"15s\", duration = \"2s\" }\n"), 0, 1);
    let mut cuts: HashMap<u32, Vec<u64>> = HashMap::new();
    for action in plan {
        if let Activity::Offline { us } = action.activity {
            assert_eq!(us, 2_000_000);
            cuts.entry(action.user).or_default().push(action.at_us);
        }
    }
    assert_eq!(cuts.len(), 25);
    assert!(cuts.values().all(|at| at.len() == 4 && at.windows(2).all(|pair| pair[1] - pair[0] == 15_000_000)));
}

#[test]
fn devices_of_one_account_share_its_rooms_and_its_worker() {
    let mut scenario = scenario("");
    scenario.population.accounts = Some(50);
    let population = Population::of(&scenario);
    assert_eq!(population.rooms_of(3), population.rooms_of(53));
    assert_eq!(population.worker(3, 4), population.worker(53, 4));
}

#[test]
fn a_worker_that_keeps_only_its_own_room_lists_has_the_same_plan() {
    let scenario = scenario("");
    for worker in 0..7 {
        let (whole, part) = (Plan::of(&scenario, worker, 7), Plan::for_worker(&scenario, worker, 7));
        assert_eq!(part.population().rooms_of.len(), whole.population().rooms_of.len().div_ceil(7));
        assert!(whole.users().all(|user| part.population().rooms_of(user) == whole.population().rooms_of(user)));
        assert_eq!(part.collect::<Vec<_>>(), whole.collect::<Vec<_>>());
    }
}

fn marketplace() -> Scenario {
    let text = "name = \"x\"\npopulation = { users = 100, accounts = 50 }\nphase = [{ name = \"p\", duration = \"60s\" }]\n\
                rooms = [{ count = 40, members = { buyer = 1, seller = 1 } }]\n\
                persona.buyer = { share = 4, per_minute = 6, actions = { post = 1 } }\n\
                persona.seller = { per_minute = 6, actions = { upload = 1 }, upload_bytes = { min = 1000, max = 2000 } }\n";
    Scenario::read(text).unwrap()
}

#[test]
fn rooms_take_their_members_evenly_from_the_named_personas() {
    let population = Population::of(&marketplace());
    for room in &population.rooms {
        assert_eq!(room.members.iter().map(|account| population.personas[*account as usize]).collect::<Vec<_>>(), [0, 1]);
    }
    for (user, persona) in (0..).zip(&population.personas) {
        assert_eq!(population.rooms_of(user).len(), [1, 4][usize::from(*persona)]);
    }
}

#[test]
fn copies_of_rooms_by_persona_have_the_same_members() {
    let one = Population::of(&marketplace());
    for (number, room) in Population::of(&marketplace().copies(3)).rooms.iter().enumerate() {
        assert_eq!(room.members.iter().map(|account| account / 3).collect::<Vec<_>>(), one.rooms[number / 3].members);
    }
}

#[test]
fn uploads_have_their_own_size() {
    let sizes = Plan::of(&marketplace(), 0, 1).filter_map(|planned| match planned.activity {
        Activity::Act { action: ActionKind::Upload, bytes, .. } => Some(bytes),
        _ => None,
    });
    let sizes: Vec<_> = sizes.collect();
    assert!(!sizes.is_empty() && sizes.iter().all(|bytes| (1_000..=2_000).contains(bytes)), "{sizes:?}");
}

#[test]
fn users_who_would_act_but_have_no_room_are_idle() {
    let mut scenario = marketplace();
    assert_eq!(idle_users(&scenario), 0);
    scenario.rooms[0].count = 10;
    assert_eq!(idle_users(&scenario), 60);
    scenario.persona.get_mut("buyer").unwrap().per_minute = 0.0;
    assert_eq!(idle_users(&scenario), 0);
}
