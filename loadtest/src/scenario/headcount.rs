//! Pure. How many users and viewers a scenario has connected at each moment.

use super::Scenario;
use super::validate::KeyErrors;
use crate::plan::Headcount;

const VIEWERS_MAX: u64 = 10_000_000;

impl Scenario {
    /// Whether no room has viewers and no phase sets a number of users or viewers.
    pub(crate) fn has_fixed_population(&self) -> bool {
        let of_phases = self.phase.iter().flat_map(|phase| [phase.users, phase.users_to, phase.viewers, phase.viewers_to]);
        self.rooms.iter().map(|rooms| rooms.viewers).chain(of_phases).all(|count| count.is_none())
    }

    /// The number of viewers of each room, by room number.
    pub fn viewers(&self) -> impl Iterator<Item = u32> {
        self.rooms.iter().flat_map(|rooms| std::iter::repeat_n(rooms.viewers.unwrap_or(0), rooms.count as usize))
    }

    pub(crate) fn users_online(&self) -> Headcount {
        Headcount::new(&self.phase, self.population.users, self.phase.iter().map(|phase| (phase.users, phase.users_to)))
    }

    /// `all` is the number of viewers of all rooms together.
    pub(crate) fn viewers_online(&self, all: u32) -> Headcount {
        Headcount::new(&self.phase, all, self.phase.iter().map(|phase| (phase.viewers, phase.viewers_to)))
    }

    /// Changes the population, and keeps each phase's share of it.
    pub(crate) fn set_users(&mut self, users: u32) {
        let previous = std::mem::replace(&mut self.population.users, users);
        for count in self.phase.iter_mut().flat_map(|phase| [&mut phase.users, &mut phase.users_to]).flatten() {
            *count = (u64::from(*count) * u64::from(users)).div_ceil(previous.into()) as u32;
        }
    }

    pub(super) fn validate_headcount(&self, errors: &mut KeyErrors) {
        let viewers = self.rooms.iter().map(|rooms| u64::from(rooms.count) * u64::from(rooms.viewers.unwrap_or(0)));
        let viewers = viewers.fold(0, u64::saturating_add);
        if viewers > VIEWERS_MAX {
            errors.push(("rooms".to_owned(), format!("all rooms together have more than {VIEWERS_MAX} viewers")));
        }
        for (index, phase) in self.phase.iter().enumerate() {
            let mut check = |key: &str, count: Option<u32>, max: u64, source: &str| {
                if let Some(count) = count.filter(|count| u64::from(*count) > max) {
                    errors.push((format!("phase.{index}.{key}"), format!("{count} is more than the {max} {source}")));
                }
            };
            check("users", phase.users, self.population.users.into(), "users of the population");
            check("users_to", phase.users_to, self.population.users.into(), "users of the population");
            check("viewers", phase.viewers, viewers, "viewers of all rooms");
            check("viewers_to", phase.viewers_to, viewers, "viewers of all rooms");
        }
        let users = self.users_online();
        if self.population.users > 0 && !self.phase.is_empty() && users.is_constant() && users.at(0) == 0 {
            errors.push(("phase.0.users".to_owned(), "no phase has a user; set `users` or `users_to` in one".to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in_text;

    #[test]
    fn viewers_round_trip_and_errors_name_their_line() {
        let text = built_in_text("live-event").unwrap();
        let scenario = Scenario::read(text).unwrap();
        assert_eq!(scenario.viewers().take(2).collect::<Vec<_>>(), [5_000, 0]);
        assert_eq!(Scenario::read(&scenario.to_toml()).unwrap(), scenario);
        for wrong in ["viewers = -1", "veiwers = 1"] {
            let text = text.replacen("viewers = 5000", wrong, 1);
            let error = Scenario::read(&text).unwrap_err().remove(0);
            assert_eq!(text.lines().nth(error.line - 1), Some(wrong), "{error}");
        }
        assert!(Scenario::read(&text.replace("viewers = 5000", "viewers = 20000000")).is_err());
    }

    #[test]
    fn phases_continue_with_the_previous_number_of_users_and_stay_within_the_population() {
        let read = |keys: [&str; 3]| {
            let phases = keys.map(|keys| format!("[[phase]]\nname = \"p\"\nduration = \"2s\"\n{keys}\n")).concat();
            let start = "name = \"x\"\npopulation.users = 100\nrooms = [{ count = 1, members = 2 }]\npersona.a.per_minute = 0\n";
            Scenario::read(&format!("{start}{phases}")).map_err(|errors| errors[0].to_string())
        };
        let each_second = |scenario: &Scenario| [0, 1, 2, 3, 4, 5, 6, 7].map(|s| scenario.users_online().at(s * 1_000_000));
        assert_eq!(each_second(&read(["", "users = 3", ""]).unwrap()), [100, 100, 3, 3, 3, 3, 3, 3]);
        let mut scenario = read(["users = 20\nusers_to = 100", "", "users_to = 0"]).unwrap();
        assert_eq!(each_second(&scenario), [20, 60, 100, 100, 100, 50, 0, 0]);
        scenario.set_users(10);
        assert_eq!(each_second(&scenario), [2, 6, 10, 10, 10, 5, 0, 0]);
        let error = |keys| read([keys, "", ""]).unwrap_err();
        assert_eq!(error("users_to = 101"), "line 8, `phase.0.users_to`: 101 is more than the 100 users of the population");
        assert!(error("viewers = 1").contains("more than the 0 viewers"));
        assert!(error("users = 0").contains("no phase has a user"));
    }
}
