//! Pure. Derives a persona from a proxy's access log: the mix of requests and the rate per user. WebSocket traffic is not logged, so REST
//! users are taken as a sample of all users.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Write;

use serde_json::Value;

use crate::measure::ActionKind;

pub use crate::compat::aliases::scenario_access_log::*;

#[derive(Debug, Default)]
pub struct AccessLogStats {
    pub lines: u64,
    /// The number of lines that are successful requests for a supported action.
    pub known: u64,
    counts: BTreeMap<&'static str, u64>,
    users: HashSet<String>,
    /// The earliest and latest timestamp, in Unix seconds.
    time_range_s: Option<(i64, i64)>,
}

/// Further users are not tracked, so the rate per user may be overestimated but never underestimated.
const USERS_MAX: usize = 1_000_000;

struct Request<'a> {
    user: &'a str,
    at_s: Option<i64>,
    method: &'a str,
    path: &'a str,
    status: u16,
}

impl AccessLogStats {
    pub fn add_line(&mut self, line: &str) {
        self.lines += 1;
        let json: Option<Value> = if line.starts_with('{') { serde_json::from_str(line).ok() } else { None };
        let request = match &json {
            Some(json) => parse_json_line(json),
            None => parse_text_line(line),
        };
        let Some(request) = request.filter(|request| request.status < 400) else { return };
        if let Some(at_s) = request.at_s {
            let (from, to) = self.time_range_s.unwrap_or((at_s, at_s));
            self.time_range_s = Some((from.min(at_s), to.max(at_s)));
        }
        let Some(kind) = action_kind(request.method, request.path) else { return };
        self.known += 1;
        *self.counts.entry(kind.text()).or_default() += 1;
        if self.users.len() < USERS_MAX && !self.users.contains(request.user) {
            self.users.insert(request.user.to_owned());
        }
    }

    pub fn user_count(&self) -> usize {
        self.users.len().max(1)
    }
    pub fn minutes(&self) -> f64 {
        self.time_range_s.map_or(1.0, |(from, to)| ((to - from).max(1)) as f64 / 60.0)
    }

    pub fn to_toml(&self, name: &str) -> String {
        let per_minute = self.known as f64 / self.user_count() as f64 / self.minutes();
        let mut text = format!("[persona.{name}]\nper_minute = {per_minute:.3}\n\n[persona.{name}.actions]\n");
        for (kind, count) in &self.counts {
            writeln!(text, "{kind} = {count}").ok();
        }
        text
    }
}

fn action_kind(method: &str, path: &str) -> Option<ActionKind> {
    let path = path.split('?').next()?.strip_prefix("/v1/rooms/")?;
    let parts: Vec<_> = path.split('/').collect();
    match (method, parts.as_slice()) {
        ("POST", [_, "messages"]) => Some(ActionKind::Post),
        ("GET", [_, "messages"]) => Some(ActionKind::Page),
        ("PATCH", [_, "messages", _]) => Some(ActionKind::Edit),
        ("PUT" | "DELETE", [_, "messages", _, "reactions", ..]) => Some(ActionKind::React),
        ("PUT" | "POST", [_, "read"]) => Some(ActionKind::Read),
        _ => None,
    }
}

fn parse_json_line(json: &Value) -> Option<Request<'_>> {
    let text = |names: &[&str]| names.iter().find_map(|name| json.get(name)?.as_str());
    // nginx is often configured to log the whole request line as `request`.
    let (method, path) = match text(&["request"]) {
        Some(request) => request.split_once(' ')?,
        None => (text(&["method", "request_method"])?, text(&["path", "uri", "request_uri"])?),
    };
    let path = path.split(' ').next()?;
    let status = json.get("status").and_then(|status| status.as_u64().or_else(|| status.as_str()?.parse().ok())).unwrap_or(200);
    let at_s = ["time", "ts", "msec"].iter().find_map(|name| json.get(name)?.as_f64()).map(|at| at as i64);
    Some(Request { user: text(&["user", "remote_addr", "client", "ip"]).unwrap_or(""), at_s, method, path, status: status as u16 })
}

/// `address identity user [time] "METHOD path HTTP/1.1" status bytes …`
fn parse_text_line(line: &str) -> Option<Request<'_>> {
    let user = line.split(' ').next()?;
    let (_, rest) = line.split_once('[')?;
    let (time, rest) = rest.split_once(']')?;
    let (request, rest) = rest.split_once('"')?.1.split_once('"')?;
    let mut words = request.split(' ');
    let status = rest.split_whitespace().next()?.parse().ok()?;
    Some(Request { user, at_s: parse_timestamp(time), method: words.next()?, path: words.next()?, status })
}

/// Converts `21/Nov/2026:11:40:25 +0000` to Unix seconds. The zone is ignored, because it is constant within a log.
fn parse_timestamp(time: &str) -> Option<i64> {
    let (date, clock) = time.split_once(':')?;
    let mut date = date.split('/');
    let day = date.next()?.parse::<i64>().ok()?;
    let month = date.next()?;
    let year = date.next()?.parse::<i64>().ok()?;
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let month = MONTHS.iter().position(|name| *name == month)? as i64 + 1;
    let mut clock = clock.split(' ').next()?.split(':').map(|part| part.parse::<i64>().ok());
    let hour = clock.next()??;
    let minute = clock.next()??;
    let second = clock.next()??;
    // Days since 1970 (Howard Hinnant, "chrono-compatible low-level date algorithms").
    let shifted = if month <= 2 { year - 1 } else { year };
    let era = shifted.div_euclid(400);
    let year_of_era = shifted.rem_euclid(400);
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    let days = era * 146_097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - 719_468;
    Some(((days * 24 + hour) * 60 + minute) * 60 + second)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = r#"10.0.0.1 - - [21/Nov/2026:11:40:00 +0000] "POST /v1/rooms/0193/messages HTTP/1.1" 200 120 "-" "x"
10.0.0.1 - - [21/Nov/2026:11:40:30 +0000] "GET /v1/rooms/0193/messages?before=9 HTTP/1.1" 200 9000
10.0.0.2 - ann [21/Nov/2026:11:41:00 +0000] "POST /v1/rooms/0193/messages HTTP/1.1" 200 120
10.0.0.2 - ann [21/Nov/2026:11:41:10 +0000] "POST /v1/rooms/0193/messages HTTP/1.1" 429 120
10.0.0.3 - - [21/Nov/2026:11:42:00 +0000] "GET /healthz HTTP/1.1" 200 2
{"remote_addr":"10.0.0.2","method":"PATCH","uri":"/v1/rooms/0193/messages/7","status":200}
{"remote_addr":"10.0.0.2","request":"GET /v1/rooms/0193/messages HTTP/1.1","status":"200"}
nonsense"#;

    fn stats() -> AccessLogStats {
        let mut stats = AccessLogStats::default();
        LOG.lines().for_each(|line| stats.add_line(line));
        stats
    }

    #[test]
    fn successful_requests_become_action_weights() {
        let stats = stats();
        assert_eq!((stats.lines, stats.known, stats.user_count(), stats.minutes()), (8, 5, 2, 2.0));
        assert_eq!(stats.to_toml("ours"), "[persona.ours]\nper_minute = 1.250\n\n[persona.ours.actions]\nedit = 1\npage = 2\npost = 2\n");
    }

    #[test]
    fn generated_persona_is_valid_in_a_scenario() {
        let text = format!(
            "name = \"x\"\n[people]\nusers = 4\n[[rooms]]\ncount = 1\nmembers = 4\n[[phase]]\nname = \"p\"\nlasts = \"1s\"\n{}",
            stats().to_toml("ours")
        );
        assert_eq!(super::super::Scenario::read(&text).unwrap().persona["ours"].actions["post"], 2.0);
    }

    #[test]
    fn log_timestamps_are_parsed_as_unix_seconds() {
        assert_eq!(parse_timestamp("01/Jan/1970:00:00:07 +0000"), Some(7));
        assert_eq!(parse_timestamp("21/Nov/2026:11:40:25 +0000"), Some(1_795_261_225));
    }
}
