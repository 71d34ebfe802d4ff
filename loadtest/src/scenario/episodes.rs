//! Pure. Varies a scenario's faults with its seed. Faults that follow each other closely form an episode, which stays together.

use super::{Fault, Span};
use crate::plan::Random;

/// A fault starts a new episode if no other fault starts this long before it.
const EPISODE_GAP_US: u64 = 20_000_000;
const DELAY_US_MAX: f64 = 1_000_000.0;
/// Far from the streams of the users.
const STREAM: u64 = 1 << 47;

struct Episode {
    start_us: u64,
    /// When the next episode starts, or the scenario ends.
    end_us: u64,
    faults: Vec<Fault>,
}

fn last_start_us(fault: &Fault) -> u64 {
    fault.at.us() + fault.every.map_or(0, Span::us) * u64::from(fault.times - 1)
}

fn split(mut faults: Vec<Fault>, end_us: u64) -> Vec<Episode> {
    faults.sort_by_key(|fault| fault.at);
    let mut episodes: Vec<Episode> = Vec::new();
    for fault in faults {
        let start_us = fault.at.us();
        match episodes.last_mut() {
            Some(last) if last.faults.iter().any(|other| start_us < last_start_us(other) + EPISODE_GAP_US) => last.faults.push(fault),
            last => {
                last.into_iter().for_each(|last| last.end_us = start_us);
                episodes.push(Episode { start_us, end_us, faults: vec![fault] });
            }
        }
    }
    episodes
}

/// Shuffles the episodes, and varies the start and the duration of each fault. The order also decides which node a fault hits, because
/// the nodes take turns. `faults` were written for a run of `written_us`; a shorter run gets those that fit into `duration_us`.
pub(crate) fn vary_faults(faults: Vec<Fault>, written_us: u64, duration_us: u64, seed: u64) -> Vec<Fault> {
    let mut random = Random::of(seed, STREAM);
    let mut episodes = split(faults, written_us);
    let mut next_us = episodes.first().map_or(0, |first| first.start_us);
    random.shuffle(&mut episodes);
    let mut varied = Vec::new();
    for Episode { start_us, end_us, faults } in episodes {
        if !varied.is_empty() && next_us + (end_us - start_us) > duration_us {
            continue;
        }
        for mut fault in faults {
            let delay_us = (random.unit() * DELAY_US_MAX) as u64;
            let away_us = (fault.duration.us() as f64 * (0.75 + random.unit() / 2.0)) as u64;
            fault.at = whole_ms(next_us + (fault.at.us() - start_us) + delay_us);
            fault.duration = whole_ms(away_us);
            varied.push(fault);
        }
        next_us += end_us - start_us;
    }
    varied.retain(|fault| last_start_us(fault) <= duration_us);
    varied
}

fn whole_ms(us: u64) -> Span {
    Span::from_us(us - us % 1000)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::scenario::{FaultKind, Scenario, built_in};

    fn vary(scenario: &Scenario, duration_us: u64, seed: u64) -> Vec<Fault> {
        vary_faults(scenario.fault.clone(), scenario.duration_us(), duration_us, seed)
    }

    fn kinds(faults: &[Fault]) -> Vec<FaultKind> {
        faults.iter().map(|fault| fault.kind).collect()
    }

    #[test]
    fn each_seed_has_every_fault_in_its_own_order() {
        for name in ["chaos-cluster", "chaos-database", "chaos-net"] {
            let scenario = built_in(name).unwrap();
            let orders: BTreeSet<_> = (1..=10).map(|seed| kinds(&vary(&scenario, scenario.duration_us(), seed))).collect();
            assert!(orders.len() >= 9, "{name}");
            assert!(orders.iter().all(|order| order.len() == scenario.fault.len()), "{name}");
            assert_eq!(vary(&scenario, scenario.duration_us(), 3), vary(&scenario, scenario.duration_us(), 3));
        }
    }

    #[test]
    fn an_episode_stays_together() {
        let scenario = built_in("chaos-cluster").unwrap();
        for seed in 1..=10 {
            let order = kinds(&vary(&scenario, scenario.duration_us(), seed));
            assert!(order.windows(2).any(|pair| pair == [FaultKind::StorePause, FaultKind::StoreKill]), "{order:?}");
        }
    }

    #[test]
    fn a_short_run_gets_the_faults_that_fit() {
        let scenario = built_in("chaos-cluster").unwrap();
        for seed in 1..=10 {
            let faults = vary(&scenario, 60_000_000, seed);
            assert!(!faults.is_empty() && faults.iter().all(|fault| last_start_us(fault) <= 60_000_000));
        }
    }
}
