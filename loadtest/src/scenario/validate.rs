//! Pure. Validates a parsed scenario. Each error has a line, a key and a message.

use std::fmt;

use super::position::locate;
use super::{Fault, PERSONA_ACTIONS, Persona, Phase, Rooms, Scenario, Threshold};
use crate::measure::ActionKind;
use crate::report::{self, metric};
use crate::run::text::MARKER_BYTES_MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError {
    pub line: usize,
    pub key: String,
    /// The error message.
    pub message: String,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.key.as_str() {
            "" => write!(f, "line {}: {}", self.line, self.message),
            key => write!(f, "line {}, `{key}`: {}", self.line, self.message),
        }
    }
}

impl ScenarioError {
    pub(super) fn from_toml(error: &toml::de::Error, text: &str) -> Self {
        let line = error.span().map_or(1, |span| text[..span.start.min(text.len())].matches('\n').count() + 1);
        Self { line, key: String::new(), message: error.message().trim().replace('\n', " ") }
    }
}

/// The connections of more users would not fit in memory.
pub const USERS_MAX: u32 = 1_000_000;
/// One action per microsecond, the resolution of the schedule.
const PER_MINUTE_MAX: f64 = 60_000_000.0;
const TEXT_BYTES_MAX: u32 = 16 * 1024;
const UPLOAD_BYTES_MIN: u32 = 64;
/// The largest response that the REST client reads, because every upload is downloaded again.
const UPLOAD_BYTES_MAX: u32 = 16 << 20;

/// Pairs of key and message.
pub(super) type KeyErrors = Vec<(String, String)>;

impl Scenario {
    pub(super) fn validate(&self, text: &str) -> Vec<ScenarioError> {
        let mut errors = KeyErrors::new();
        let mut reject_if = |is_invalid: bool, key: &str, message: String| {
            if is_invalid {
                errors.push((key.to_owned(), message));
            }
        };
        let users = self.population.users;
        reject_if(users == 0, "population.users", "a run needs at least one user".into());
        reject_if(users > USERS_MAX, "population.users", format!("{users} is more than {USERS_MAX}"));
        reject_if(self.population.accounts == Some(0), "population.accounts", "a run needs at least one account".into());
        let has_activity = self.persona.values().any(|persona| persona.per_minute > 0.0);
        reject_if(has_activity && self.rooms.is_empty(), "rooms", "no rooms defined; add [[rooms]] with `count` and `members`".into());
        reject_if(self.persona.is_empty(), "persona", "no personas defined; add [persona.<name>] with `per_minute` and `actions`".into());
        reject_if(self.persona.values().map(|it| it.share).sum::<f64>() <= 0.0, "persona", "all shares are 0".into());
        reject_if(self.phase.is_empty(), "phase", "no phases defined; add [[phase]] with `name` and `duration`".into());
        self.rooms.iter().enumerate().for_each(|(n, rooms)| rooms.validate(&format!("rooms.{n}"), &mut errors));
        self.validate_members(&mut errors);
        self.persona.iter().for_each(|(name, persona)| persona.validate(&format!("persona.{name}"), &mut errors));
        self.phase.iter().enumerate().for_each(|(n, phase)| phase.validate(&format!("phase.{n}"), &mut errors));
        self.fault.iter().enumerate().for_each(|(n, fault)| fault.validate(&format!("fault.{n}"), self.duration_us(), &mut errors));
        self.threshold
            .iter()
            .enumerate()
            .for_each(|(n, threshold)| threshold.validate(&format!("threshold.{n}"), &self.phase, &mut errors));
        self.validate_headcount(&mut errors);
        errors.into_iter().map(|(key, message)| ScenarioError { line: locate(text, &key), key, message }).collect()
    }
}

fn is_weight(weight: f64) -> bool {
    weight.is_finite() && weight >= 0.0
}

impl Rooms {
    fn validate(&self, path: &str, errors: &mut KeyErrors) {
        if !is_weight(self.weight) || !is_weight(self.zipf) || self.zipf > 5.0 {
            errors.push((path.to_owned(), "`weight` must be at least 0 and `zipf` between 0 and 5".into()));
        }
    }
}

impl Persona {
    fn validate(&self, path: &str, errors: &mut KeyErrors) {
        if !is_weight(self.share) {
            errors.push((format!("{path}.share"), "the share must be at least 0".into()));
        }
        if !is_weight(self.per_minute) || self.per_minute > PER_MINUTE_MAX {
            errors.push((format!("{path}.per_minute"), format!("the rate must be between 0 and {PER_MINUTE_MAX} per minute")));
        }
        if self.actions.drafts
            && !(self.actions.sdk && self.actions.weights.get(ActionKind::Typing.text()).is_some_and(|weight| *weight > 0.0))
        {
            errors.push((format!("{path}.actions.drafts"), "drafts follow the SDK's typing; also set `sdk = 1` and `typing`".into()));
        }
        for (name, weight) in self.weights() {
            let is_known = ActionKind::of(name).is_some_and(|kind| PERSONA_ACTIONS.contains(&kind));
            if !is_known {
                let names: Vec<_> = PERSONA_ACTIONS.iter().map(|kind| kind.text()).collect();
                errors.push((format!("{path}.actions.{name}"), format!("unknown action `{name}`; available: {}", names.join(", "))));
            } else if !is_weight(weight) {
                errors.push((format!("{path}.actions.{name}"), "the weight must be at least 0".into()));
            }
        }
        if self.per_minute > 0.0 && self.total_weight() <= 0.0 {
            errors.push((path.to_owned(), "the persona has a rate but no actions; add, for example, `actions = { post = 1 }`".into()));
        }
        let (min, max) = self.text_bytes.bounds();
        if min < MARKER_BYTES_MAX as u32 || max > TEXT_BYTES_MAX || min > max {
            errors.push((
                format!("{path}.text_bytes"),
                format!("the text must be {MARKER_BYTES_MAX} to {TEXT_BYTES_MAX} bytes, including its marker"),
            ));
        }
        let (min, max) = self.bytes(ActionKind::Upload).bounds();
        if min < UPLOAD_BYTES_MIN || max > UPLOAD_BYTES_MAX || min > max {
            errors.push((format!("{path}.upload_bytes"), format!("the file must be {UPLOAD_BYTES_MIN} to {UPLOAD_BYTES_MAX} bytes")));
        }
        if let Some(flaps) = self.flaps
            && (flaps.offline >= flaps.every || flaps.offline.us() == 0)
        {
            errors.push((format!("{path}.flaps.duration"), "the duration must be greater than 0 and shorter than `every`".into()));
        }
    }
}

impl Phase {
    fn validate(&self, path: &str, errors: &mut KeyErrors) {
        if self.duration.us() == 0 {
            errors.push((format!("{path}.duration"), "the duration must be greater than 0".into()));
        }
        if !is_weight(self.load) || !self.load_to.is_none_or(is_weight) {
            errors.push((format!("{path}.load"), "the load must be at least 0".into()));
        }
    }
}

impl Fault {
    fn validate(&self, path: &str, duration_us: u64, errors: &mut KeyErrors) {
        if self.times == 0 {
            errors.push((format!("{path}.times"), "a fault must occur at least once".into()));
        }
        let every = self.every.map_or(0, super::Span::us);
        if self.times > 1 && every == 0 {
            errors.push((format!("{path}.every"), "a repeated fault needs `every`".into()));
        }
        if self.at.us() + every * u64::from(self.times.saturating_sub(1)) > duration_us {
            errors.push((format!("{path}.at"), "the fault is scheduled after the last phase".into()));
        }
        if !(self.share > 0.0 && self.share <= 1.0) {
            errors.push((format!("{path}.share"), "the share must be greater than 0 and at most 1".into()));
        }
    }
}

impl Threshold {
    fn validate(&self, path: &str, phases: &[Phase], errors: &mut KeyErrors) {
        if self.phase.as_ref().is_some_and(|name| phases.iter().filter(|phase| phase.name == *name).count() != 1) {
            let names: Vec<_> = phases.iter().map(|phase| phase.name.as_str()).collect();
            errors.push((format!("{path}.phase"), format!("must name exactly one of the phases: {}", names.join(", "))));
        }
        if let Err(message) = metric::value(&self.of, &report::Phase::default()) {
            errors.push((format!("{path}.of"), message));
        }
        if self.at_most.is_some() == self.at_least.is_some() {
            errors.push((path.to_owned(), "set exactly one of `at_most` and `at_least`".into()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = "name = \"x\"\n[population]\nusers = 4\n[[rooms]]\ncount = 1\nmembers = 4\n[persona.a]\nper_minute = 1\nactions = { post = 1 }\n[[phase]]\nname = \"p\"\nduration = \"1s\"\n";

    /// Replaces `from` with `to` in the valid scenario and returns the errors, one per line.
    fn errors_for(from: &str, to: &str) -> String {
        assert!(VALID.contains(from));
        let errors = Scenario::read(&VALID.replace(from, to)).unwrap_err();
        errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn base_scenario_is_valid() {
        Scenario::read(VALID).unwrap();
    }

    #[test]
    fn validation_errors_name_the_line_and_key() {
        assert_eq!(errors_for("users = 4", "users = 0").lines().next(), Some("line 3, `population.users`: a run needs at least one user"));
        assert_eq!(errors_for("members = 4", "members = 5"), "line 6, `rooms.0.members`: cannot choose 5 members from 4 accounts");
        assert!(
            errors_for("{ post = 1 }", "{ pots = 1 }")
                .starts_with("line 9, `persona.a.actions.pots`: unknown action `pots`; available: post, edit")
        );
        assert!(
            errors_for("per_minute = 1\n", "per_minute = 1\ntext_bytes = 3\n")
                .starts_with("line 9, `persona.a.text_bytes`: the text must be")
        );
        assert_eq!(errors_for("\"1s\"", "\"0s\""), "line 12, `phase.0.duration`: the duration must be greater than 0");
    }

    #[test]
    fn members_by_persona_and_upload_sizes_are_checked() {
        assert_eq!(errors_for("members = 4", "members = { b = 1 }"), "line 6, `rooms.0.members`: unknown persona `b`; add [persona.b]");
        let too_few = errors_for("members = 4", "members = { a = 3 }\n[persona.b]\nper_minute = 0");
        assert!(too_few.contains("cannot choose 3 members from 2 accounts of the persona `a`"), "{too_few}");
        assert!(errors_for("members = 4", "members = -1").contains("expected a number of members"));
        assert!(errors_for("per_minute = 1\n", "per_minute = 1\nupload_bytes = 3\n").starts_with("line 9, `persona.a.upload_bytes`"));
    }

    #[test]
    fn only_users_who_act_need_rooms() {
        let holding = Scenario::read("name = \"x\"\npopulation.users = 4\nphase = [{ name = \"p\", duration = \"1s\" }]").unwrap();
        assert_eq!(Scenario::read(&holding.to_toml()).unwrap(), holding);
        assert!(errors_for("[[rooms]]\ncount = 1\nmembers = 4\n", "").contains("no rooms defined"));
    }

    #[test]
    fn sdk_is_a_switch_and_no_action() {
        assert!(errors_for("post = 1", "post = 1, drafts = 1").contains("`persona.a.actions.drafts`: drafts follow"));
        assert!(errors_for("post = 1", "post = 1, sdk = 2").contains("`sdk` is a switch"));
        assert!(errors_for("post = 1", "sdk = 1").contains("has a rate but no actions"));
    }

    #[test]
    fn parse_errors_name_the_line() {
        assert!(errors_for("users", "userz").starts_with("line 3: unknown field `userz`, expected"), "{}", errors_for("users", "userz"));
        assert!(
            errors_for("\"1s\"", "\"1 year\"").starts_with("line 12: `1 year` is not a duration"),
            "{}",
            errors_for("\"1s\"", "\"1 year\"")
        );
        assert!(errors_for("duration = ", "duration ").starts_with("line 12: "));
    }

    #[test]
    fn late_faults_and_repeats_without_an_interval_are_rejected() {
        let fault = |more: &str| errors_for("duration = \"1s\"\n", &format!("duration = \"1s\"\n[[fault]]\ndo = \"disconnect\"\n{more}\n"));
        assert_eq!(fault("at = \"2s\""), "line 15, `fault.0.at`: the fault is scheduled after the last phase");
        assert!(fault("at = \"0s\"\ntimes = 3").starts_with("line 13, `fault.0.every`: a repeated fault"));
    }

    #[test]
    fn threshold_on_an_unknown_phase_is_rejected() {
        let threshold = "duration = \"1s\"\n[[threshold]]\nof = \"disconnects.count\"\nat_most = 0\nphase = \"spkie\"\n";
        let errors = errors_for("duration = \"1s\"\n", threshold);
        assert!(errors.contains("`threshold.0.phase`: must name exactly one of the phases"), "{errors}");
    }

    #[test]
    fn threshold_on_an_unknown_metric_is_rejected() {
        let errors =
            errors_for("duration = \"1s\"\n", "duration = \"1s\"\n[[threshold]]\nof = \"deliver.intended.p98_ms\"\nat_most = 1.0\n");
        assert!(errors.starts_with("line 14, `threshold.0.of`: "), "{errors}");
    }
}
