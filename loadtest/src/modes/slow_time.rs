//! `--slow-time`: decides whether a command can run in slow time. Every process that takes part must be one that the harness starts.

use anyhow::{Result, bail, ensure};
use clap::ArgMatches;
use clap::parser::ValueSource;

use super::BENCHMARKS;

/// These start their nodes only with `--start`.
const WITH_START: [&str; 6] = ["quick", "run", "capacity", "soak", "storm", "jitter"];
/// The IDs of the options that involve other processes, what those are, and what to do instead.
const OUTSIDERS: [(&str, &str, &str); 6] = [
    ("contact_points", "the database of --cql", WITHOUT_CQL),
    ("cql", "the database of --cql", WITHOUT_CQL),
    ("listen", "remote workers", "use --workers instead of --join and --listen"),
    ("api_key_file", "a running server", "omit --api-key-file and --node, so that the harness starts the nodes"),
    ("info", "the programs that use --info", "omit --info"),
    ("peer", "Centrifugo", "omit --peer"),
];
const WITHOUT_CQL: &str = "omit --cql, so that the harness starts its own store";
/// Other servers may read the clock without libc, as Go and Java can.
const SLOWED_PEERS: [&str; 2] = ["another-hubbub", "floor"];

pub(crate) fn parse_factor(text: &str) -> Result<u32, &'static str> {
    text.parse().ok().filter(|factor| (1..=100).contains(factor)).ok_or("use a whole number from 1 to 100")
}

pub fn check(matches: &ArgMatches) -> Result<()> {
    let Some((name, options)) = matches.subcommand() else { bail!("--slow-time needs a command, such as `quick --start`") };
    let is_given = |id: &str| options.ids().any(|it| it.as_str() == id) && options.value_source(id) == Some(ValueSource::CommandLine);
    if WITH_START.contains(&name) {
        ensure!(is_given("start"), "--slow-time cannot slow a running server; use --start");
    } else {
        ensure!(name == "chaos" || BENCHMARKS.contains(&name), "--slow-time is for commands that start nodes, and `{name}` starts none");
    }
    if let Some((_, outsider, advice)) = OUTSIDERS.iter().find(|(id, ..)| is_given(id)) {
        bail!("--slow-time cannot slow {outsider}; either {advice}, or omit --slow-time");
    }
    if is_given("peers") {
        for (peer, _) in options.get_many::<(String, String)>("peers").into_iter().flatten() {
            ensure!(SLOWED_PEERS.contains(&peer.as_str()), "--slow-time cannot slow the peer {peer}, only {}", SLOWED_PEERS.join(" and "));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    fn refusal(line: &str) -> Option<String> {
        let matches = crate::modes::command().get_matches_from(format!("hubbub-bench {line} --slow-time 4").split_whitespace());
        super::check(&matches).err().map(|error| error.to_string())
    }

    #[test]
    fn a_factor_that_is_no_whole_number_in_the_range_is_told_so() {
        let parse = |factor: &str| crate::modes::command().try_get_matches_from(["hubbub-bench", "quick", "--slow-time", factor]);
        assert!(parse("1").is_ok() && parse("100").is_ok());
        for factor in ["0", "1.5", "101"] {
            assert!(parse(factor).unwrap_err().to_string().contains("a whole number from 1 to 100"), "{factor}");
        }
    }

    #[test]
    fn only_runs_whose_processes_are_all_slowed_are_accepted() {
        for line in ["run town --start", "chaos --cluster", "user-memory --failover", "scale-out", "overload", "peers --peer floor=x"] {
            assert_eq!(refusal(line), None, "{line}");
        }
        for (line, reason) in [
            ("", "needs a command"),
            ("run town", "use --start"),
            ("report run.json", "`report` starts none"),
            ("chaos --cluster --cql 127.0.0.1:1", "either omit --cql"),
            ("realistic --cql 127.0.0.1:1", "the database"),
            ("run town --start --join 1 --listen 127.0.0.1:1", "remote workers"),
            ("audience --api-key-file key", "a running server"),
            ("audience --info info.json", "--info"),
            ("overload --peer centrifugo=x", "Centrifugo"),
            ("peers --peer floor=x --peer bun=x", "the peer bun"),
        ] {
            assert!(refusal(line).is_some_and(|refusal| refusal.contains(reason)), "{line}: {:?}", refusal(line));
        }
    }
}
