//! A private network for a cluster. Each process has its own namespace and address, joined by a bridge in a further namespace, where the
//! load generator runs. Some or all packets between two hosts can be dropped. Requires Linux, root, `ip` and `nft`.
//!
//! The namespaces are deleted on drop. Those that a killed process left behind are deleted when the next network is created.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

/// Describes a missing prerequisite or a failed command.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// A process's index in the network, from 0.
pub type Host = usize;

/// Packet loss in percent, by receiver and then sender.
type Losses = BTreeMap<Host, BTreeMap<Host, u32>>;

#[derive(Debug)]
pub(crate) struct Net {
    /// The prefix of the namespaces' names. `<prefix>hub` contains the bridge.
    prefix: String,
    hosts: usize,
    losses: Mutex<Losses>,
}

const NAME_PREFIX: &str = "hubbub-";
static NEXT_ID: AtomicU32 = AtomicU32::new(0);

impl Net {
    /// If a prerequisite is missing, the error says how to install it.
    pub fn create(hosts: usize) -> Result<Self, Error> {
        check_prerequisites()?;
        delete_stale_namespaces()?;
        let prefix = format!("{NAME_PREFIX}{}-{}-", std::process::id(), NEXT_ID.fetch_add(1, Ordering::Relaxed));
        let net = Self { prefix, hosts, losses: Mutex::default() };
        let hub = net.hub();
        ip(&["netns", "add", &hub])?;
        for line in ["link set lo up", "link add bridge0 type bridge", "link set bridge0 up"] {
            ip(&in_namespace(&hub, line))?;
        }
        ip(&in_namespace(&hub, &format!("address add {}/24 dev bridge0", Ipv4Addr::new(198, 18, 0, 254))))?;
        for host in 0..hosts {
            let name = net.name(host);
            ip(&["netns", "add", &name])?;
            ip(&in_namespace(&hub, &format!("link add h{host} type veth peer name eth0 netns {name}")))?;
            ip(&in_namespace(&hub, &format!("link set h{host} master bridge0 up")))?;
            ip(&in_namespace(&name, "link set lo up"))?;
            ip(&in_namespace(&name, &format!("address add {}/24 dev eth0", Self::address(host))))?;
            ip(&in_namespace(&name, "link set eth0 up"))?;
        }
        Ok(net)
    }

    /// Returns an address in the benchmarking range (RFC 2544), which is not routed.
    pub fn address(host: Host) -> Ipv4Addr {
        Ipv4Addr::new(198, 18, 0, 1 + host as u8)
    }

    fn hub(&self) -> String {
        format!("{}hub", self.prefix)
    }
    fn name(&self, host: Host) -> String {
        format!("{}{host}", self.prefix)
    }

    /// Moves this thread, and the threads that it spawns afterwards, into the load generator's namespace.
    pub fn enter(&self) -> Result<(), Error> {
        enter_namespace(&self.hub()).map_err(|error| Error(format!("cannot enter the load generator's namespace: {error}")))
    }

    /// Listens on a loopback address in every namespace, including the load generator's.
    pub(super) fn listen_everywhere(&self, address: SocketAddr) -> io::Result<Vec<TcpListener>> {
        let names: Vec<_> = (0..self.hosts).map(|host| self.name(host)).chain([self.hub()]).collect();
        let listen = move |name: &String| enter_namespace(name).and_then(|()| TcpListener::bind(address));
        let listeners = std::thread::spawn(move || names.iter().map(listen).collect::<io::Result<Vec<_>>>());
        listeners.join().unwrap_or_else(|_| Err(io::Error::other("the listening thread panicked")))
    }

    /// Returns the command prefix that runs a program on `host`.
    pub fn exec_prefix(&self, host: Host) -> Vec<String> {
        ["ip", "netns", "exec", &self.name(host)].map(str::to_owned).to_vec()
    }

    /// Drops `percent` of the packets from one host to another.
    pub fn set_loss(&self, from: Host, to: Host, percent: u32) -> Result<(), Error> {
        let mut losses = self.losses.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        losses.entry(to).or_default().insert(from, percent);
        self.apply_rules(to, &losses[&to])
    }

    /// Drops all packets between two hosts, in both directions.
    pub fn partition(&self, one: Host, other: Host) -> Result<(), Error> {
        self.set_loss(one, other, 100)?;
        self.set_loss(other, one, 100)
    }

    /// Removes all packet loss.
    pub fn heal(&self) -> Result<(), Error> {
        let mut losses = self.losses.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        for host in std::mem::take(&mut *losses).into_keys() {
            self.apply_rules(host, &BTreeMap::new())?;
        }
        Ok(())
    }

    fn apply_rules(&self, host: Host, losses: &BTreeMap<Host, u32>) -> Result<(), Error> {
        let rules: String = losses.iter().map(|(from, percent)| rule(Self::address(*from), *percent)).collect();
        self.set_rules(host, &rules)
    }

    /// Atomically replaces the nftables rules for a host's incoming packets. Each rule ends with a newline.
    pub(super) fn set_rules(&self, host: Host, rules: &str) -> Result<(), Error> {
        let table = format!("flush ruleset\ntable ip loss {{ chain in {{ type filter hook input priority 0\n{rules}}}\n}}\n");
        let mut nft = Command::new("ip");
        nft.args(["netns", "exec", &self.name(host), "nft", "-f", "-"]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let result = nft.spawn().and_then(|mut child| {
            child.stdin.take().map_or(Ok(()), |mut stdin| stdin.write_all(table.as_bytes()))?;
            child.wait_with_output()
        });
        match result {
            Ok(output) if output.status.success() => Ok(()),
            Ok(output) => Err(Error(format!("nft rejected the rules of host {host}: {}", String::from_utf8_lossy(&output.stderr).trim()))),
            Err(error) => Err(Error(format!("nft: {error}"))),
        }
    }
}

#[cfg(target_os = "linux")]
fn enter_namespace(name: &str) -> io::Result<()> {
    use std::os::fd::AsFd;

    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

    let file = std::fs::File::open(format!("/run/netns/{name}"))?;
    Ok(move_into_link_name_space(file.as_fd(), Some(LinkNameSpaceType::Network))?)
}

#[cfg(not(target_os = "linux"))]
fn enter_namespace(_: &str) -> io::Result<()> {
    Err(crate::process::requires_linux("a network namespace"))
}

fn rule(from: Ipv4Addr, percent: u32) -> String {
    match percent {
        0 => String::new(),
        100.. => format!("ip saddr {from} drop\n"),
        _ => format!("ip saddr {from} numgen random mod 100 < {percent} drop\n"),
    }
}

impl Drop for Net {
    fn drop(&mut self) {
        for host in 0..self.hosts {
            ip(&["netns", "delete", &self.name(host)]).ok();
        }
        ip(&["netns", "delete", &self.hub()]).ok();
    }
}

/// Checks that namespaces can be created here. The error says what is missing and how to install it.
pub fn check_prerequisites() -> Result<(), Error> {
    if !cfg!(target_os = "linux") {
        return Err(Error("network namespaces require Linux".into()));
    }
    if !rustix::process::geteuid().is_root() {
        return Err(Error("network namespaces require root; run as root, or in a container with --privileged".into()));
    }
    for (program, package) in [("ip", "iproute2"), ("nft", "nftables")] {
        if !Command::new(program).arg("-V").output().is_ok_and(|output| output.status.success()) {
            return Err(Error(format!("{program} is missing: `apt-get install {package}`")));
        }
    }
    let probe = format!("{NAME_PREFIX}{}-try", std::process::id());
    let created = ip(&["netns", "add", &probe]);
    let rules = created.and_then(|()| ip(&["netns", "exec", &probe, "nft", "add", "table", "ip", "try"]));
    ip(&["netns", "delete", &probe]).ok();
    rules.map_err(|Error(reason)| Error(format!("this kernel or container does not support network namespaces with nftables: {reason}")))
}

/// Deletes the namespaces of processes that no longer exist.
fn delete_stale_namespaces() -> Result<(), Error> {
    let Ok(names) = std::fs::read_dir("/run/netns") else { return Ok(()) };
    for name in names.flatten().filter_map(|entry| entry.file_name().into_string().ok()) {
        let owner_pid = name.strip_prefix(NAME_PREFIX).and_then(|rest| rest.split('-').next());
        if owner_pid.is_some_and(|pid| !std::path::Path::new("/proc").join(pid).exists()) {
            ip(&["netns", "delete", &name])?;
        }
    }
    Ok(())
}

fn in_namespace<'a>(namespace: &'a str, line: &'a str) -> Vec<&'a str> {
    ["-n", namespace].into_iter().chain(line.split(' ')).collect()
}

fn ip(arguments: &[&str]) -> Result<(), Error> {
    match Command::new("ip").args(arguments).output() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(Error(format!("ip {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr).trim()))),
        Err(error) => Err(Error(format!("ip: {error}"))),
    }
}
