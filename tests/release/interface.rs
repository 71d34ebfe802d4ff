//! Every released command, flag, configuration key and metric still exists.

use std::process::Command;

use clap::CommandFactory;
use toml::Table;

use super::fixture::{BINARY, RELEASES, recorded, succeed};

fn read(release: &str, name: &str) -> String {
    std::fs::read_to_string(recorded(release, name)).unwrap()
}

/// A flag may be a hidden alias of its standard spelling.
fn assert_flags(recorded: &str, mut root: clap::Command) {
    root.build();
    for (path, flags) in recorded.lines().map(|line| line.split_once(':').unwrap()) {
        let command = path.split_whitespace().fold(&root, |command, name| command.find_subcommand(name).expect(path));
        let mut accepted = Vec::new();
        for argument in command.get_arguments() {
            let long = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
            accepted.extend(long.map(|name| format!("--{name}")).chain(argument.get_short().map(|letter| format!("-{letter}"))));
        }
        for flag in flags.split_whitespace() {
            assert!(accepted.iter().any(|accepted| accepted == flag), "`{path}` no longer has {flag}: {accepted:?}");
        }
    }
}

#[test]
fn released_commands_keep_their_flags() {
    for release in RELEASES {
        assert_flags(&read(release, "cli.txt"), hubbub::cli::command());
        assert_flags(&read(release, "bench-cli.txt"), loadtest::modes::Arguments::command());
    }
}

#[test]
fn a_configuration_with_every_released_key_loads_unchanged() {
    for release in RELEASES {
        let released: Table = read(release, "config.toml").parse().unwrap();
        let printed = succeed(Command::new(BINARY).args(["config", "print", "--config"]).arg(recorded(release, "config.toml")));
        let current: Table = printed.parse().unwrap();
        for (section, keys) in &released {
            for (key, value) in keys.as_table().unwrap() {
                assert_eq!(current[section].get(key), Some(value), "{release}: {section}.{key}");
            }
        }
    }
}

/// `tests/reference` checks that the page matches the source.
#[test]
fn released_metrics_keep_their_names_types_and_labels() {
    let page = std::fs::read_to_string("docs/reference/metrics.md").unwrap();
    for release in RELEASES {
        for metric in read(release, "metrics.txt").lines() {
            let start = format!("| `{}` |", metric.split(' ').next().unwrap());
            let row = page.lines().find(|row| row.starts_with(&start)).unwrap_or_default();
            let current: Vec<&str> = row.split('|').take(4).flat_map(|cell| cell.split([' ', '`', ','])).collect();
            assert!(metric.split(' ').all(|word| current.contains(&word)), "{release} had `{metric}`; the reference has `{row}`");
        }
    }
}
