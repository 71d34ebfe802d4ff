//! Replays `sdk.trace`, which the TypeScript SDK's tests replay too, through the timers of a virtual user.

use loadtest::run::SdkTimers;

#[test]
fn a_virtual_user_sends_what_the_typescript_sdk_sends() {
    let trace = include_str!("sdk.trace").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let (expected, inputs): (Vec<&str>, Vec<&str>) = trace.partition(|line| line.contains("->"));
    let mut inputs = inputs.into_iter().map(|line| line.split(' ').collect::<Vec<_>>()).peekable();
    let mut timers = SdkTimers::new(2);
    let mut heads = [1, 1];
    let mut is_online = true;
    let mut sent = Vec::new();
    for ms in 0..60_000 {
        let now_us = ms * 1_000;
        while let Some(words) = inputs.next_if(|words| words[0] == ms.to_string()) {
            let number = |index: usize| words[index].parse::<usize>().unwrap();
            match words[1] {
                "event" => {
                    heads[number(2)] += 1;
                    timers.on_event(number(2), now_us);
                }
                "own" => heads[number(2)] += 1,
                "read" => timers.read(number(2), heads[number(2)], 0, now_us),
                "key" | "send" => {
                    let on = words[1] == "key";
                    sent.extend(timers.typing(number(2), on, now_us).then(|| format!("{ms} -> typing {} {on}", number(2))));
                }
                "offline" => is_online = false,
                "ready" => {
                    is_online = true;
                    (0..2).for_each(|room| timers.on_ready(room, number(2 + room) as u64, now_us));
                }
                other => panic!("unknown input: {other}"),
            }
        }
        if is_online && timers.due_us().is_some_and(|due_us| due_us <= now_us) {
            let reads = timers.take_reads(now_us);
            sent.extend(reads.iter().map(|marker| format!("{ms} -> read {} {}", marker.room, marker.seq)));
            let receipts = timers.take_receipts(now_us, |room| heads[room]);
            sent.extend(receipts.iter().map(|(room, seq)| format!("{ms} -> delivered {room} {seq}")));
        }
    }
    assert_eq!(inputs.next(), None, "the inputs are in time order");
    assert_eq!(sent, expected);
}
