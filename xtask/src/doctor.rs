//! Checks which tools are installed and says how to get the missing ones. It installs nothing.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail};

use crate::run;

/// One program that a chore needs.
pub struct Need {
    pub name: &'static str,
    /// Any of these will do.
    programs: &'static [&'static str],
    arguments: &'static [&'static str],
    at_least: &'static [u32],
    get: &'static str,
}

const BROWSERS: &[&str] = &["chromium", "chromium-browser", "google-chrome"];

/// For `up`: all that a person has to have.
pub const TO_RUN: &[Need] = &[
    Need {
        name: "Rust",
        programs: &["cargo"],
        arguments: &["--version"],
        at_least: &[1, 95],
        get: "install Rust with rustup, or `rustup update stable`",
    },
    Need {
        name: "C compiler",
        programs: &["cc"],
        arguments: &["--version"],
        at_least: &[],
        get: "install a C compiler: `apt-get install gcc`, or Xcode's command line tools",
    },
    Need {
        name: "make",
        programs: &["make", "gmake"],
        arguments: &["--version"],
        at_least: &[],
        get: "install make: `apt-get install make`",
    },
    Need {
        name: "Node",
        programs: &["node"],
        arguments: &["--version"],
        at_least: &[20, 19],
        get: "install Node 20.19 or newer, from its home page or your package manager",
    },
    Need { name: "npm", programs: &["npm"], arguments: &["--version"], at_least: &[], get: "install npm: it comes with Node" },
];

/// For `test`, besides.
pub const TO_PROVE: &[Need] = &[
    Need { name: "rustfmt", programs: &["cargo"], arguments: &["fmt", "--version"], at_least: &[], get: "`rustup component add rustfmt`" },
    Need { name: "clippy", programs: &["cargo"], arguments: &["clippy", "--version"], at_least: &[], get: "`rustup component add clippy`" },
    Need {
        name: "Chromium",
        programs: BROWSERS,
        arguments: &["--version"],
        at_least: &[],
        get: "install Chromium: `apt-get install chromium fonts-dejavu-core fonts-noto-color-emoji`",
    },
    Need {
        name: "Python",
        programs: &["python3"],
        // Debian packages ensurepip, which venv needs, separately.
        arguments: &["-c", "import ensurepip, platform; print(platform.python_version())"],
        at_least: &[3, 11],
        get: "install Python 3.11 or newer with venv: `apt-get install python3 python3-venv`",
    },
    Need { name: "git", programs: &["git"], arguments: &["--version"], at_least: &[2], get: "install git: `apt-get install git`" },
    Need {
        name: "ffmpeg",
        programs: &["ffmpeg"],
        arguments: &["-version"],
        at_least: &[],
        get: "install ffmpeg: `apt-get install ffmpeg`",
    },
    Need {
        name: "coturn",
        programs: &["turnserver"],
        arguments: &["--version"],
        at_least: &[],
        get: "install coturn: `apt-get install coturn`",
    },
    Need { name: "nginx", programs: &["nginx"], arguments: &["-v"], at_least: &[], get: "install nginx: `apt-get install nginx`" },
    Need { name: "HAProxy", programs: &["haproxy"], arguments: &["-v"], at_least: &[], get: "install HAProxy: `apt-get install haproxy`" },
    Need {
        name: "OpenSSL",
        programs: &["openssl"],
        arguments: &["version"],
        at_least: &[],
        get: "install OpenSSL: `apt-get install openssl`",
    },
    Need {
        name: "systemd",
        programs: &["systemd-analyze"],
        arguments: &["--version"],
        at_least: &[],
        get: "install systemd: `apt-get install systemd` (Linux alone has it; nothing of it has to run)",
    },
    Need {
        name: "ip",
        programs: &["ip"],
        arguments: &["-V"],
        at_least: &[],
        get: "install iproute2: `apt-get install iproute2` (Linux alone has network namespaces)",
    },
    Need {
        name: "nft",
        programs: &["nft"],
        arguments: &["--version"],
        at_least: &[],
        get: "install nftables: `apt-get install nftables` (Linux alone has it)",
    },
    Need {
        name: "faketime",
        programs: &["faketime"],
        arguments: &["-f", "+0", "true"],
        at_least: &[],
        get: "install faketime: `apt-get install faketime`",
    },
    Need {
        name: "actionlint",
        programs: &["actionlint"],
        arguments: &["-version"],
        at_least: &[],
        get: "install actionlint with Go, Homebrew or conda",
    },
];

/// For `up --observe`, and for `test`.
pub const TO_OBSERVE: &[Need] = &[Need {
    name: "Prometheus",
    programs: &["prometheus"],
    arguments: &["--version"],
    at_least: &[2, 42],
    get: "install Prometheus: `apt-get install prometheus`",
}];

/// For `cassandra`, by itself or as a part of `test`.
pub const TO_RUN_CASSANDRA: &[Need] = &[
    Need {
        name: "Java",
        programs: &["java"],
        arguments: &["--version"],
        at_least: &[17],
        get: "install Java 17 or 21 (24 is too new for Cassandra 5): `apt-get install default-jdk-headless`",
    },
    Need { name: "Maven", programs: &["mvn"], arguments: &["--version"], at_least: &[], get: "install Maven: `apt-get install maven`" },
];

/// For `up --redis`, and a part of `test`.
pub const TO_SHARE_REDIS: &[Need] = &[Need {
    name: "Redis",
    programs: &["redis-server"],
    arguments: &["--version"],
    at_least: &[],
    get: "install Redis: `apt-get install redis-server`",
}];

/// For `fuzz`, besides what `up` needs to build the node.
pub const TO_FUZZ: &[Need] = &[Need {
    name: "C++ compiler",
    programs: &["c++"],
    arguments: &["--version"],
    at_least: &[],
    get: "install a C++ compiler: `apt-get install g++`, or Xcode's command line tools",
}];

/// What is wrong with one need on this machine, as a sentence.
pub fn lack(need: &Need) -> Option<String> {
    match found(need) {
        None => Some(format!("{} is missing: {}.", need.name, need.get)),
        Some(said) if !new_enough(&said, need.at_least) => {
            let wanted = need.at_least.iter().map(u32::to_string).collect::<Vec<_>>().join(".");
            Some(format!("{} is too old (`{said}`); {wanted} is required: {}.", need.name, need.get))
        }
        Some(_) => None,
    }
}

/// Refuses in one sentence a thing if this machine cannot do the chore.
pub fn require(needs: &[Need]) -> Result<()> {
    let lacks: Vec<_> = needs.iter().filter_map(lack).collect();
    if lacks.is_empty() {
        return Ok(());
    }
    bail!("{}", lacks.join("\n"))
}

const GROUPS: &[(&str, &[Need])] = &[
    ("Required:", TO_RUN),
    ("Optional, for individual stages of `cargo xtask test`:", TO_PROVE),
    ("Optional, for `up --observe` and `test --all`:", TO_OBSERVE),
    ("Optional, for `cassandra`, `compat` and `test --services`:", TO_RUN_CASSANDRA),
    ("Optional, for `up --redis` and `test --services`:", TO_SHARE_REDIS),
    ("Optional, for `fuzz`:", TO_FUZZ),
];

pub fn known() -> impl Iterator<Item = &'static Need> {
    GROUPS.iter().flat_map(|(_, needs)| *needs)
}

/// Says which of the named tools are missing and how to install them.
pub fn missing(names: &[&str]) -> Option<String> {
    let reasons: Vec<_> = known().filter(|need| names.contains(&need.name)).filter_map(lack).collect();
    (!reasons.is_empty()).then(|| reasons.join(" "))
}

/// The browser that `CHROMIUM` names, or the first one in `PATH`.
pub fn chromium() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut candidates = BROWSERS.iter().flat_map(|name| std::env::split_paths(&path).map(move |directory| directory.join(name)));
    std::env::var_os("CHROMIUM").map(PathBuf::from).or_else(|| candidates.find(|file| file.is_file()))
}

/// Fails only if a required tool is missing.
pub fn run() -> Result<()> {
    for (title, needs) in GROUPS {
        println!("{title}");
        for need in *needs {
            match lack(need) {
                None => println!("  ok       {:<12} {}", need.name, found(need).unwrap_or_default()),
                Some(sentence) => println!("  missing  {sentence}"),
            }
        }
    }
    require(TO_RUN)
}

fn found(need: &Need) -> Option<String> {
    if need.programs == BROWSERS {
        return run::read(Command::new(chromium()?).args(need.arguments)).ok();
    }
    need.programs.iter().find_map(|program| {
        let said = run::read(Command::new(program).args(need.arguments)).ok()?;
        Some(said.lines().next().unwrap_or_default().to_owned())
    })
}

/// Compares the first dotted number in what the program says of itself.
fn new_enough(said: &str, at_least: &[u32]) -> bool {
    let Some(start) = said.find(|c: char| c.is_ascii_digit()) else { return at_least.is_empty() };
    let number = said[start..].split(|c: char| !c.is_ascii_digit() && c != '.').next().unwrap_or_default();
    let have: Vec<u32> = number.split('.').filter_map(|part| part.parse().ok()).collect();
    have.as_slice() >= at_least
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers_and_not_as_text() {
        assert!(new_enough("v20.19.0", &[20, 19]));
        assert!(new_enough("cargo 1.100.0 (abc 2027-01-01)", &[1, 95]));
        assert!(!new_enough("v20.9.1", &[20, 19]));
        assert!(!new_enough("cargo 1.94.1", &[1, 95]));
        assert!(new_enough("no number at all", &[]));
        assert!(!new_enough("no number at all", &[1]));
    }

    #[test]
    fn a_missing_program_is_named_with_the_way_to_get_it() {
        let need = Need { name: "Lute", programs: &["a-program-nobody-has"], arguments: &[], at_least: &[], get: "build a lute" };
        assert_eq!(lack(&need).as_deref(), Some("Lute is missing: build a lute."));
    }
}
