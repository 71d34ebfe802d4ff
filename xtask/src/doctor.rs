//! Checks the machine's memory and tools, and says how to get the missing tools. It installs nothing.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail};

use crate::run;

/// An external program that a task needs.
pub struct Tool {
    pub name: &'static str,
    /// Alternative names of the executable.
    programs: &'static [&'static str],
    args: &'static [&'static str],
    min_version: &'static [u32],
    hint: &'static str,
}

/// The memory that a build needs, in gigabytes of 10^9 bytes. The README states the same figure.
const BUILD_MEMORY_GB: f64 = 5.0;

const BROWSERS: &[&str] = &["chromium", "chromium-browser", "google-chrome"];
const CASSANDRA_JAVA: &[&str] = &["java"];

/// The tools that `up` needs, and the only ones that a new user must have.
pub const REQUIRED: &[Tool] = &[
    Tool {
        name: "Rust",
        programs: &["cargo"],
        args: &["--version"],
        min_version: &[1, 100],
        hint: "install it with rustup, or run `rustup update stable`",
    },
    Tool {
        name: "C compiler",
        programs: &["cc"],
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install gcc`, or install Xcode's command line tools",
    },
    Tool { name: "make", programs: &["make", "gmake"], args: &["--version"], min_version: &[], hint: "run `apt-get install make`" },
    Tool { name: "Node", programs: &["node"], args: &["--version"], min_version: &[26], hint: "install Node 26 or newer" },
    Tool { name: "npm", programs: &["npm"], args: &["--version"], min_version: &[], hint: "it comes with Node" },
    Tool { name: "git", programs: &["git"], args: &["--version"], min_version: &[2], hint: "run `apt-get install git`" },
];

/// Additional tools for `test`.
pub const FOR_TESTS: &[Tool] = &[
    Tool { name: "rustfmt", programs: &["cargo"], args: &["fmt", "--version"], min_version: &[], hint: "`rustup component add rustfmt`" },
    Tool { name: "clippy", programs: &["cargo"], args: &["clippy", "--version"], min_version: &[], hint: "`rustup component add clippy`" },
    Tool {
        name: "Chromium",
        programs: BROWSERS,
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install chromium fonts-dejavu-core fonts-noto-color-emoji`",
    },
    Tool {
        name: "Python",
        programs: &["python3"],
        // Debian packages ensurepip, which venv needs, separately.
        args: &["-c", "import ensurepip, platform; print(platform.python_version())"],
        min_version: &[3, 15],
        hint: "install Python 3.15 or newer, with its `venv` module",
    },
    Tool {
        name: "ShellCheck",
        programs: &["shellcheck"],
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install shellcheck`",
    },
    Tool {
        name: "Dart",
        programs: &["dart"],
        args: &["--suppress-analytics", "--version"],
        min_version: &[3, 12],
        hint: "install the Dart SDK, or install micromamba and run `.ci/install`",
    },
    Tool { name: "Go", programs: &["go"], args: &["version"], min_version: &[1, 27], hint: "install Go 1.27 or newer" },
    Tool { name: "javac", programs: &["javac"], args: &["--version"], min_version: &[25], hint: "install JDK 25 or newer" },
    Tool { name: "ffmpeg", programs: &["ffmpeg"], args: &["-version"], min_version: &[], hint: "run `apt-get install ffmpeg`" },
    Tool { name: "libvips", programs: &["vips"], args: &["--version"], min_version: &[], hint: "run `apt-get install libvips-tools`" },
    Tool { name: "ExifTool", programs: &["exiftool"], args: &["-ver"], min_version: &[], hint: "run `apt-get install exiftool`" },
    Tool { name: "coturn", programs: &["turnserver"], args: &["--version"], min_version: &[], hint: "run `apt-get install coturn`" },
    Tool {
        name: "Alertmanager",
        programs: &["prometheus-alertmanager"],
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install prometheus-alertmanager`",
    },
    Tool { name: "nginx", programs: &["nginx"], args: &["-v"], min_version: &[], hint: "run `apt-get install nginx`" },
    Tool { name: "HAProxy", programs: &["haproxy"], args: &["-v"], min_version: &[], hint: "run `apt-get install haproxy`" },
    Tool { name: "OpenSSL", programs: &["openssl"], args: &["version"], min_version: &[], hint: "run `apt-get install openssl`" },
    Tool {
        name: "systemd",
        programs: &["systemd-analyze"],
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install systemd` (Linux only; it need not be running)",
    },
    Tool { name: "ip", programs: &["ip"], args: &["-V"], min_version: &[], hint: "run `apt-get install iproute2` (Linux only)" },
    Tool { name: "nft", programs: &["nft"], args: &["--version"], min_version: &[], hint: "run `apt-get install nftables` (Linux only)" },
    Tool {
        name: "faketime",
        programs: &["faketime"],
        args: &["-f", "+0", "true"],
        min_version: &[],
        hint: "run `apt-get install faketime`",
    },
    Tool {
        name: "Firefox",
        programs: &["firefox-esr", "firefox"],
        args: &["--version"],
        min_version: &[],
        hint: "run `apt-get install firefox-esr`",
    },
    Tool { name: "buildah", programs: &["buildah"], args: &["--version"], min_version: &[], hint: "run `apt-get install buildah`" },
    Tool { name: "containerd", programs: &["containerd"], args: &["--version"], min_version: &[], hint: "run `.ci/install --all`" },
    Tool {
        name: "actionlint",
        programs: &["actionlint"],
        args: &["-version"],
        min_version: &[],
        hint: "install it with Go, Homebrew or conda",
    },
];

/// For `up --observe`, and for `test`.
pub const FOR_OBSERVE: &[Tool] = &[Tool {
    name: "Prometheus",
    programs: &["prometheus"],
    args: &["--version"],
    min_version: &[2, 42],
    hint: "run `apt-get install prometheus`",
}];

/// For `cassandra`, and for the test stages that use it.
pub const FOR_CASSANDRA: &[Tool] = &[
    Tool {
        name: "Java",
        programs: CASSANDRA_JAVA,
        args: &["--version"],
        min_version: &[17],
        hint: "Cassandra 5 needs JDK 17 or 21, so run `apt-get install default-jdk-headless`, or set CASSANDRA_JAVA_HOME",
    },
    Tool { name: "Maven", programs: &["mvn"], args: &["--version"], min_version: &[3, 10], hint: "install Maven 3.10 or newer" },
];

/// For `up --redis`, the `redis` test stage and the `centrifugo-redis` peer.
pub const FOR_REDIS: &[Tool] = &[Tool {
    name: "Redis",
    programs: &["redis-server"],
    args: &["--version"],
    min_version: &[],
    hint: "run `apt-get install redis-server`",
}];

/// For `fuzz`, besides what `up` needs to build the node.
pub const FOR_FUZZ: &[Tool] = &[Tool {
    name: "C++ compiler",
    programs: &["c++"],
    args: &["--version"],
    min_version: &[],
    hint: "run `apt-get install g++`, or install Xcode's command line tools",
}];

/// Returns a message if the tool is missing or too old.
pub fn problem(tool: &Tool) -> Option<String> {
    match version_output(tool) {
        None => Some(missing_message(tool)),
        Some(output) if !new_enough(&output, tool.min_version) => {
            let wanted = tool.min_version.iter().map(u32::to_string).collect::<Vec<_>>().join(".");
            Some(format!("{} is too old (`{output}`); {wanted} is required: {}.", tool.name, tool.hint))
        }
        Some(_) => None,
    }
}

/// Fails with one line for each tool that is missing or too old.
pub fn require(tools: &[Tool]) -> Result<()> {
    let problems: Vec<_> = tools.iter().filter_map(problem).collect();
    if problems.is_empty() {
        return Ok(());
    }
    bail!("{}", problems.join("\n"))
}

const GROUPS: &[(&str, &[Tool])] = &[
    ("Required:", REQUIRED),
    ("Optional, for individual tests and stages of `cargo xtask test`:", FOR_TESTS),
    ("Optional, for `up --observe` and `test --services`:", FOR_OBSERVE),
    ("Optional, for `cassandra`, `compat` and `test --services`:", FOR_CASSANDRA),
    ("Optional, for `up --redis` and `test --services`:", FOR_REDIS),
    ("Optional, for `fuzz`:", FOR_FUZZ),
];

pub fn all_tools() -> impl Iterator<Item = &'static Tool> {
    GROUPS.iter().flat_map(|(_, tools)| *tools)
}

/// Returns a message about those of the named tools that are missing, with how to install them.
pub fn missing(names: &[&str]) -> Option<String> {
    let reasons: Vec<_> = all_tools().filter(|tool| names.contains(&tool.name)).filter_map(problem).collect();
    (!reasons.is_empty()).then(|| reasons.join(" "))
}

/// Returns a message about an executable that a test did not find.
pub fn missing_program(program: &str) -> String {
    all_tools().find(|tool| tool.programs.contains(&program)).map_or_else(|| format!("{program} is missing."), missing_message)
}

fn missing_message(tool: &Tool) -> String {
    format!("{} is missing: {}.", tool.name, tool.hint)
}

/// The browser that `CHROMIUM` names, or the first one in `PATH`.
pub fn chromium() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut candidates = BROWSERS.iter().flat_map(|name| std::env::split_paths(&path).map(move |directory| directory.join(name)));
    std::env::var_os("CHROMIUM").map(PathBuf::from).or_else(|| candidates.find(|file| file.is_file()))
}

/// The `java` of `CASSANDRA_JAVA_HOME`, or of the system's JDK 21 or 17. Cassandra 5 needs the security manager, which Java 24 removed.
pub fn cassandra_java() -> Option<PathBuf> {
    let installed = |prefix: &str| {
        let homes = std::fs::read_dir("/usr/lib/jvm").ok()?.flatten();
        homes.filter(|home| home.file_name().to_string_lossy().starts_with(prefix)).map(|home| home.path()).min()
    };
    let configured = std::env::var_os("CASSANDRA_JAVA_HOME").map(PathBuf::from);
    let home = configured.or_else(|| installed("java-21-")).or_else(|| installed("java-17-"))?;
    Some(home.join("bin/java"))
}

/// Fails only if a required tool is missing.
pub fn run() -> Result<()> {
    for (title, tools) in GROUPS {
        println!("{title}");
        for tool in *tools {
            match problem(tool) {
                None => println!("  ok       {:<12} {}", tool.name, version_output(tool).unwrap_or_default()),
                Some(message) => println!("  missing  {message}"),
            }
        }
    }
    println!("Memory:\n{}", describe_memory(memory_bytes()));
    require(REQUIRED)
}

fn describe_memory(bytes: Option<u64>) -> String {
    let need = format!("a build needs {BUILD_MEMORY_GB} GB");
    match bytes.map(|bytes| bytes as f64 / 1e9) {
        Some(gb) if gb >= BUILD_MEMORY_GB => format!("  ok       {gb:.1} GB; {need}"),
        Some(gb) => format!("  low      {gb:.1} GB; {need}. Add memory or swap, and set CARGO_BUILD_JOBS=1."),
        None => format!("  unknown  {need}"),
    }
}

/// The physical memory, or a container's limit if that is lower.
fn memory_bytes() -> Option<u64> {
    let read = |path: &str| std::fs::read_to_string(path).ok();
    let physical = match read("/proc/meminfo") {
        Some(info) => info.strip_prefix("MemTotal:")?.split_whitespace().next()?.parse::<u64>().ok()? * 1024,
        None => run::capture(Command::new("sysctl").args(["-n", "hw.memsize"])).ok()?.parse().ok()?,
    };
    let limits = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
    limits.into_iter().filter_map(|path| read(path)?.trim().parse().ok()).chain([physical]).min()
}

fn version_output(tool: &Tool) -> Option<String> {
    let programs = match tool.programs {
        BROWSERS => vec![chromium()?],
        CASSANDRA_JAVA => vec![cassandra_java()?],
        names => names.iter().map(PathBuf::from).collect(),
    };
    programs.iter().find_map(|program| {
        let output = run::capture(Command::new(program).args(tool.args)).ok()?;
        Some(output.lines().next().unwrap_or_default().to_owned())
    })
}

/// Compares the first dotted number in a program's version output with the minimum.
fn new_enough(output: &str, min_version: &[u32]) -> bool {
    let Some(start) = output.find(|c: char| c.is_ascii_digit()) else { return min_version.is_empty() };
    let number = output[start..].split(|c: char| !c.is_ascii_digit() && c != '.').next().unwrap_or_default();
    let version: Vec<u32> = number.split('.').filter_map(|part| part.parse().ok()).collect();
    version.as_slice() >= min_version
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_numerically() {
        assert!(new_enough("v20.19.0", &[20, 19]));
        assert!(new_enough("cargo 1.100.0 (abc 2027-01-01)", &[1, 95]));
        assert!(new_enough("go version go1.22.2 linux/amd64", &[1, 19]));
        assert!(!new_enough("v20.9.1", &[20, 19]));
        assert!(!new_enough("cargo 1.94.1", &[1, 95]));
        assert!(new_enough("no number at all", &[]));
        assert!(!new_enough("no number at all", &[1]));
    }

    #[test]
    fn memory_is_compared_with_the_need_of_a_build() {
        let needed = (BUILD_MEMORY_GB * 1e9) as u64;
        assert!(describe_memory(Some(needed)).starts_with("  ok "));
        assert!(describe_memory(Some(needed - 1)).starts_with("  low "));
        assert!(memory_bytes().is_some_and(|bytes| bytes > 100_000_000));
    }

    #[test]
    fn missing_tool_is_reported_with_its_install_hint() {
        let tool = Tool { name: "Lute", programs: &["a-program-nobody-has"], args: &[], min_version: &[], hint: "build a lute" };
        assert_eq!(problem(&tool).as_deref(), Some("Lute is missing: build a lute."));
    }
}
