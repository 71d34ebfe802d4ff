//! Pure. The built-in scenarios, embedded from `loadtest/scenarios`.

use super::Scenario;

macro_rules! built_in {
    ($($name:literal,)*) => {
        /// The name and TOML text of each built-in scenario.
        pub const BUILT_IN: &[(&str, &str)] = &[$(($name, include_str!(concat!("../../scenarios/", $name, ".toml"))),)*];
    };
}

built_in! { "quick", "storm", "jitter", "capacity", "chaos", "chaos-cluster", "chaos-database", "chaos-net", "kills", "rolling-restart", "cluster-storm", "soak", "big-room", "town", "user-memory", "product", "example", "live-event", "scale-out", }

pub fn built_in(name: &str) -> Option<Scenario> {
    // A test checks that all of them are valid.
    Scenario::read(built_in_text(name)?).ok()
}

pub(crate) fn built_in_text(name: &str) -> Option<&'static str> {
    BUILT_IN.iter().find(|(candidate, _)| *candidate == name).map(|(_, text)| *text)
}

pub(crate) fn built_in_names() -> Vec<&'static str> {
    BUILT_IN.iter().map(|(name, _)| *name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_scenarios_are_valid() {
        for (name, text) in BUILT_IN {
            let scenario = Scenario::read(text).unwrap_or_else(|errors| panic!("{name}: {}", errors[0]));
            assert!(!scenario.description.is_empty(), "{name} has no description");
        }
    }

    #[test]
    fn scale_out_has_the_personas_of_realistic() {
        let realistic = Scenario::read(include_str!("../../scenarios/realistic.toml")).unwrap();
        assert_eq!(built_in("scale-out").unwrap().persona, realistic.persona);
    }

    #[test]
    fn built_in_scenarios_round_trip_through_toml() {
        for (name, text) in BUILT_IN {
            let scenario = Scenario::read(text).unwrap();
            assert_eq!(Scenario::read(&scenario.to_toml()).unwrap(), scenario, "{name}");
        }
    }
}
