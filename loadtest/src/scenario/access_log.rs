//! Pure. Derives a persona from a proxy's access log: the mix of requests and the rate per user. WebSocket traffic is not logged, so REST
//! users are taken as a sample of all users.

use core::net::IpAddr;
use std::collections::{BTreeMap, HashSet};
use std::fmt::Write;

use schema::wire::excerpt;
use serde_json::Value;

use super::log_time;
use crate::measure::ActionKind;

#[derive(Debug, Default)]
pub struct AccessLogStats {
    pub lines: u64,
    /// The number of lines that are successful requests for a supported action.
    pub known: u64,
    counts: BTreeMap<&'static str, u64>,
    users: HashSet<String>,
    /// The earliest and latest timestamp, in Unix seconds.
    time_range_s: Option<(i64, i64)>,
    /// What the first request without a readable time or a client lacks.
    first_defect: Option<String>,
    /// The number of lines that are neither blank nor a log entry, and the line number of the first.
    pub(crate) malformed: Option<(u64, u64)>,
}

/// Further users are not tracked, so the rate per user may be overestimated but never underestimated.
const USERS_MAX: usize = 1_000_000;

/// The first field with a usable value applies.
const TIME_FIELDS: [&str; 8] = ["time", "ts", "msec", "timestamp", "@timestamp", "time_iso8601", "time_local", "start_time"];
const CLIENT_FIELDS: [&str; 6] = ["user", "remote_addr", "client", "ip", "client_ip", "remote_ip"];

struct Request<'a> {
    user: Option<&'a str>,
    /// The error describes what the line has instead.
    at_s: Result<i64, String>,
    method: &'a str,
    path: &'a str,
    status: u16,
}

impl AccessLogStats {
    pub fn add_line(&mut self, line: &str) {
        self.lines += 1;
        let line = line.trim();
        let json: Option<Value> = if line.starts_with('{') { serde_json::from_str(line).ok() } else { None };
        let request = match &json {
            Some(json) => parse_json_line(json),
            None => parse_text_line(line),
        };
        if request.is_none() && !line.is_empty() {
            self.malformed.get_or_insert((0, self.lines)).0 += 1;
        }
        let Some(request) = request.filter(|request| request.status < 400) else { return };
        if let Ok(at_s) = request.at_s {
            let (from, to) = self.time_range_s.unwrap_or((at_s, at_s));
            self.time_range_s = Some((from.min(at_s), to.max(at_s)));
        }
        let Some(kind) = action_kind(request.method, request.path) else { return };
        self.known += 1;
        *self.counts.entry(kind.text()).or_default() += 1;
        if self.first_defect.is_none() {
            self.first_defect = request.defect().map(|defect| format!("line {} has {defect}", self.lines));
        }
        if let Some(user) = request.user.filter(|user| self.users.len() < USERS_MAX && !self.users.contains(*user)) {
            self.users.insert(user.to_owned());
        }
    }

    /// Fails if the log does not determine a rate per user.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.known == 0 {
            return Err(format!(
                "none of the {} lines is a supported request; expected an uncompressed UTF-8 access log of /v1/rooms/…, in common or \
                 combined format or as JSON Lines",
                self.lines
            ));
        }
        match &self.first_defect {
            Some(defect) => Err(defect.clone()),
            None if self.minutes() == 0.0 => Err("all requests have the same time; a rate needs a longer log".to_owned()),
            None => Ok(()),
        }
    }

    pub(crate) fn user_count(&self) -> usize {
        self.users.len().max(1)
    }
    /// The time between the first and the last request, or 0 if no time could be read.
    pub fn minutes(&self) -> f64 {
        self.time_range_s.map_or(0.0, |(from, to)| (to - from) as f64 / 60.0)
    }

    pub fn to_toml(&self, name: &str) -> String {
        let per_minute = self.known as f64 / self.user_count() as f64 / self.minutes();
        // A low rate keeps two significant digits.
        let decimals = (1.0 - per_minute.log10().floor()).clamp(3.0, 12.0) as usize;
        let mut text = format!("[persona.{name}]\nper_minute = {per_minute:.decimals$}\n\n[persona.{name}.actions]\n");
        for (kind, count) in &self.counts {
            writeln!(text, "{kind} = {count}").ok();
        }
        text
    }
}

impl Request<'_> {
    fn defect(&self) -> Option<String> {
        match (&self.at_s, self.user) {
            (Err(found), _) => Some(format!("{found}; use a time such as {}", log_time::ACCEPTED)),
            (Ok(_), None) => Some(format!("no client; log its address in one of the fields {}", CLIENT_FIELDS.join(", "))),
            (Ok(_), Some(_)) => None,
        }
    }
}

/// Returns the first of `candidates` that is a time.
fn first_time(candidates: &[impl AsRef<str>]) -> Result<i64, String> {
    candidates.iter().find_map(|text| log_time::parse(text.as_ref())).ok_or_else(|| match candidates.last() {
        Some(text) => format!("the unreadable time \"{}\"", excerpt(text.as_ref())),
        None => format!("no time in any of the fields {}", TIME_FIELDS.join(", ")),
    })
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
    let times = TIME_FIELDS.iter().filter_map(|name| json.get(name));
    let times: Vec<_> = times.map(|time| time.as_str().map_or_else(|| time.to_string(), str::to_owned)).collect();
    // Proxies write an empty string or a dash for a value that they do not know.
    let user = CLIENT_FIELDS.iter().filter_map(|name| json.get(name)?.as_str()).find(|user| !["", "-"].contains(user));
    Some(Request { user, at_s: first_time(&times), method, path, status: status as u16 })
}

/// `address identity user [time] "METHOD path HTTP/1.1" status bytes …`, possibly after a prefix such as that of syslog.
fn parse_text_line(line: &str) -> Option<Request<'_>> {
    let first_bracket = line.find(']')?;
    let (head, rest) = line.split_at(first_bracket + line[first_bracket..].find('"')?);
    let times: Vec<_> = head.split('[').skip(1).filter_map(|piece| Some(piece.split_once(']')?.0)).collect();
    let mut names = head.split([' ', ',']);
    let user = names.clone().find(|name| name.parse::<IpAddr>().is_ok()).or_else(|| names.next());
    let (request, rest) = rest[1..].split_once('"')?;
    let mut words = request.split(' ');
    let status = rest.split_whitespace().next()?.parse().ok()?;
    Some(Request { user, at_s: first_time(&times), method: words.next()?, path: words.next()?, status })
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
        assert_eq!(stats.malformed, Some((1, 8)));
        assert_eq!(stats.to_toml("ours"), "[persona.ours]\nper_minute = 1.250\n\n[persona.ours.actions]\nedit = 1\npage = 2\npost = 2\n");
    }

    #[test]
    fn generated_persona_is_valid_in_a_scenario() {
        let text = format!(
            "name = \"x\"\n[population]\nusers = 4\n[[rooms]]\ncount = 1\nmembers = 4\n[[phase]]\nname = \"p\"\nduration = \"1s\"\n{}",
            stats().to_toml("ours")
        );
        assert_eq!(super::super::Scenario::read(&text).unwrap().persona["ours"].actions.weights["post"], 2.0);
    }

    fn persona(lines: &[String]) -> Result<String, String> {
        let mut stats = AccessLogStats::default();
        lines.iter().for_each(|line| stats.add_line(line));
        stats.check().map(|()| stats.to_toml("ours"))
    }

    fn json_post(fields: &str) -> String {
        format!(r#"{{"request":"POST /v1/rooms/0193/messages HTTP/1.1",{fields}}}"#)
    }

    #[test]
    fn every_form_of_a_log_gives_the_same_rate() {
        let text = |head: &str| format!(r#"{head} "POST /v1/rooms/0193/messages HTTP/1.1" 200 1"#);
        let first = json_post(r#""ip":"10.0.0.1","time":1795261200"#);
        // The same client, two minutes later.
        for second in [
            text("10.0.0.1 - - [21/Nov/2026:12:42:00 +0100]"),
            text("Nov 21 11:42:00 lb haproxy[77]: 10.0.0.1 - - [21/Nov/2026:11:42:00 +0000]"),
            text("chat.example.org:443 10.0.0.1 - - [2026-11-21T11:42:00+00:00]"),
            json_post(r#""user":"-","remote_addr":"10.0.0.1","time_local":"21/Nov/2026:11:42:00 +0000""#),
            json_post(r#""ip":"10.0.0.1","@timestamp":"2026-11-21T11:42:00.5Z""#),
            json_post(r#""ip":"10.0.0.1","time":0.012,"msec":"1795261320.123""#),
            json_post(r#""ip":"10.0.0.1","ts":1795261320000"#),
        ] {
            let persona = persona(&[first.clone(), second.clone()]);
            assert!(persona.as_ref().is_ok_and(|text| text.contains("per_minute = 1.000\n")), "{second}: {persona:?}");
        }
        let a_week_later = json_post(r#""ip":"10.0.0.1","time":"2026-11-28T11:40:00Z""#);
        assert!(persona(&[first, a_week_later]).unwrap().contains("per_minute = 0.00020\n"));
    }

    #[test]
    fn a_log_that_does_not_determine_the_rate_is_refused() {
        for (fields, reason) in [
            (r#""ip":"a","time":"01/02/2026 11:42""#, "line 2 has the unreadable time \"01/02/2026 11:42\"; use a time such as 2026-"),
            (r#""ip":"a""#, "line 2 has no time in any of the fields time, ts, msec"),
            (r#""time":1795261320"#, "line 2 has no client"),
            (r#""ip":"a","time":1795261200"#, "all requests have the same time"),
        ] {
            let error = persona(&[json_post(r#""ip":"a","time":1795261200"#), json_post(fields)]).unwrap_err();
            assert!(error.starts_with(reason), "{error}");
        }
    }
}
