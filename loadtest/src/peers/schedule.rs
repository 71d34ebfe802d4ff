//! Pure. The schedules of open-loop rounds, whose posts arrive as a Poisson process. The same arguments give the same schedule.

use std::time::Duration;

use crate::counting::Arrival;
use crate::plan::Random;

/// The rooms take turns in a shuffled order, so each gets the same number of posts.
pub(crate) fn poisson(seed: u64, rooms: usize, posts_per_second: f64, posts: usize) -> Vec<Arrival> {
    let mut random = Random::of(seed, 0);
    let mut order: Vec<usize> = (0..rooms).collect();
    random.shuffle(&mut order);
    arrivals(random, order.into_iter().cycle().take(posts), posts_per_second)
}

/// Each post goes to a random room, so the rooms are independent of each other. If they took turns, a room's posts would be evenly spaced,
/// and a server that batches writes could fail at one rate and hold a higher one.
pub(crate) fn independent(seed: u64, rooms: usize, posts_per_second: f64, posts: usize) -> Vec<Arrival> {
    let mut choice = Random::of(seed, 1);
    arrivals(Random::of(seed, 0), (0..posts).map(|_| choice.between(0, rooms as u32 - 1) as usize), posts_per_second)
}

fn arrivals(mut random: Random, rooms: impl Iterator<Item = usize>, posts_per_second: f64) -> Vec<Arrival> {
    let mut seconds = 0.0;
    let arrival = |room| {
        seconds += random.exponential() / posts_per_second;
        Arrival { at: Duration::from_secs_f64(seconds), room }
    };
    rooms.map(arrival).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_are_exponential_with_the_requested_mean() {
        let schedule = poisson(1, 100, 2000.0, 20_000);
        let gaps: Vec<_> = schedule.windows(2).map(|pair| pair[1].at - pair[0].at).collect();
        assert!((schedule[19_999].at.as_secs_f64() - 10.0).abs() < 0.3);
        // For an exponential distribution, 1 - 1/e of the gaps are shorter than the mean.
        let short = gaps.iter().filter(|gap| **gap < Duration::from_micros(500)).count() as f64 / gaps.len() as f64;
        assert!((short - 0.632).abs() < 0.02, "{short}");
    }

    #[test]
    fn every_room_gets_one_post_per_cycle() {
        for cycle in poisson(7, 50, 1000.0, 150).chunks(50) {
            let mut rooms: Vec<_> = cycle.iter().map(|arrival| arrival.room).collect();
            rooms.sort_unstable();
            assert_eq!(rooms, (0..50).collect::<Vec<_>>());
        }
    }

    #[test]
    fn an_independent_rooms_own_gaps_are_exponential() {
        let schedule = independent(1, 10, 1000.0, 50_000);
        let own: Vec<_> = schedule.iter().filter(|arrival| arrival.room == 9).collect();
        let short = own.windows(2).filter(|pair| pair[1].at - pair[0].at < Duration::from_millis(10)).count();
        assert!((short as f64 / 5_000.0 - 0.632).abs() < 0.03, "{short} of {}", own.len());
    }

    #[test]
    fn the_seed_determines_the_schedule() {
        assert_eq!(poisson(3, 10, 1000.0, 40), poisson(3, 10, 1000.0, 40));
        assert_ne!(poisson(3, 10, 1000.0, 40), poisson(4, 10, 1000.0, 40));
    }
}
