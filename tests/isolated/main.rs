//! Tests that use process-wide state (the heap, the memory budget, metrics, the logger). Each one reruns itself in a process of its own.

mod decoding_memory;
mod edge_counts;
mod idle_memory;
mod memory_budget;
mod memory_pressure;
mod panic_report;
mod post_allocations;
#[allow(dead_code)]
#[path = "../support"]
mod support {
    pub mod auth;
    pub mod certificate;
    pub mod collector;
    pub mod edge;
    pub mod server;
    pub mod tls_client;
    pub mod ws_client;
}

use parking_lot::Mutex;

const IN_SUBPROCESS: &str = "HUBBUB_TEST_MEASURES";

/// Runs the calling test in a subprocess and panics if it fails there. Returns false inside that subprocess.
fn ran_in_subprocess() -> bool {
    static SERIAL: Mutex<()> = Mutex::new(());
    if std::env::var_os(IN_SUBPROCESS).is_some() {
        return false;
    }
    let _serial = SERIAL.lock();
    let thread = std::thread::current();
    let test = thread.name().expect("the test harness names each thread after its test");
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    let output = command.args([test, "--exact", "--nocapture"]).env(IN_SUBPROCESS, "1").output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && stdout.contains("running 1 test"), "{stdout}{}", String::from_utf8_lossy(&output.stderr));
    print!("{stdout}");
    true
}
