//! The mail queue: what it stores, and what it no longer sends.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::{Arc, mpsc};

use features::mail::{Email, Mailer};
use features::now_ms;
use features::platform::lifecycle::PersonalData;
use schema::record::{JobIndex, JobRow, PasswordReset, Record, User};
use schema::rest::PasswordResetCode;
use schema::{SlotId, UserId};
use store::{Expect, Range, RecordsExt, SimStore};
use tokio::task::JoinSet;

use crate::fixture::{Cluster, DEADLINE, Process, store};
use crate::notify::start_with_mailer;

/// A mailer with one connection to a server that accepts everything, and the `RCPT` commands that the server receives.
pub fn relay() -> (Mailer, mpsc::Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("smtp://{}?connections=1", listener.local_addr().unwrap());
    let (sender, recipients) = mpsc::channel();
    std::thread::spawn(move || {
        for mut socket in listener.incoming().map_while(Result::ok) {
            let _ = socket.write_all(b"220 test\r\n");
            let mut is_in_message = false;
            for line in BufReader::new(socket.try_clone().unwrap()).lines().map_while(Result::ok) {
                is_in_message = line == "DATA" || (is_in_message && line != ".");
                if line.starts_with("RCPT") {
                    let _ = sender.send(line.clone());
                }
                if line == "DATA" {
                    let _ = socket.write_all(b"354 continue\r\n");
                } else if !is_in_message {
                    let _ = socket.write_all(b"250 ok\r\n");
                }
            }
        }
    });
    (Mailer::new(&url, "", "", "chat@example.org").unwrap(), recipients)
}

fn jobs_in_first_slot(node: &Process) -> Vec<JobRow> {
    let (records, mut jobs) = (node.host.records(), Vec::new());
    let (index, _) = node.runtime.block_on(records.fetch::<JobIndex>(JobIndex::empty(SlotId(0)).key())).unwrap().unwrap();
    for listed in index.buckets {
        let range = Range::all(JobRow::partition(&listed.queue, SlotId(0), listed.bucket), 100);
        jobs.extend(node.runtime.block_on(records.list::<JobRow>(range)).unwrap().into_iter().map(|(job, _)| job));
    }
    jobs
}

#[test]
fn queued_mail_is_encrypted_and_outlives_its_sender_but_not_its_link_or_account() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, (mailer, recipients)) = (&cluster.nodes[0], relay());
    // Dropping the tasks stops the workers.
    let notifier = start_with_mailer(node, Some(mailer.clone()), &mut JoinSet::new());
    let later = now_ms() + 3_600_000;
    // The expiry of the mailed link, and that of the account's current one.
    let cases = [("expired", 1, 1), ("replaced", later, later + 1), ("erased", later, later), ("current", later, later)];
    node.runtime.block_on(async {
        for (number, (name, expires_at, current)) in (1_u8..).zip(cases) {
            let id = UserId::from_bytes([number; 16]);
            let user = User { id, name: name.into(), display: name.into(), admin: false, created_at: 0, last_seen: None };
            let stored = PasswordReset { user: id, code_hash: [0; 32], created_by: UserId::SYSTEM, expires_at: current };
            node.host.records().store(&stored, Expect::Any).await.unwrap();
            let reset = PasswordResetCode { code: "canary".into(), expires_at };
            notifier.queue_password_reset(&user, &format!("{name}@canary.test"), &reset).await.unwrap();
        }
    });
    let jobs = jobs_in_first_slot(node);
    assert_eq!(jobs.len(), 4);
    assert!(jobs.iter().all(|job| !String::from_utf8_lossy(&job.payload).contains("canary")));
    node.runtime.block_on(notifier.erase(UserId::from_bytes([3; 16]))).unwrap();
    assert_eq!(jobs_in_first_slot(node).len(), 3);
    // A crash can leave both a failed attempt and its retry.
    for job in jobs_in_first_slot(node) {
        let retry = JobRow { due: job.due + 1, attempt: 1, ..job };
        node.runtime.block_on(node.host.records().store(&retry, Expect::Absent)).unwrap();
    }

    let mut tasks = JoinSet::new();
    let notifier = start_with_mailer(node, Some(mailer), &mut tasks);
    let next = || recipients.recv_timeout(DEADLINE).unwrap();
    assert_eq!(next(), "RCPT TO:<current@canary.test>");
    let letter = Email { subject: "Notice".into(), blocks: Vec::new(), unsubscribe: None };
    node.runtime.block_on(notifier.queue_notice(UserId::from_bytes([9; 16]), "last@canary.test", &letter)).unwrap();
    assert_eq!(next(), "RCPT TO:<last@canary.test>");
}
