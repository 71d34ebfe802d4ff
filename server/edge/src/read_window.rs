//! Pure. Decides when an I/O worker leaves its sockets unread for a moment, so that the next read finds several requests.
//!
//! Requests that are read together share every thread wake-up on their way, and one fsync. That pays only when many connections send
//! independently: a few clients that each wait for their last response would only be slowed down.

/// Senders are counted over this period.
const PERIOD_US: u64 = 100_000;
/// With fewer senders in a period, a window gathers too little.
const SENDERS_MIN: u32 = 48;
/// The answers to a sweep of heartbeats are spread over the clients' round-trip times.
const SWEEP_US: u64 = 1_000_000;
/// The window for those answers, for which no client waits.
const SWEEP_WINDOW_US: u64 = 4_000;
const WORD_BITS: usize = u64::BITS as usize;
const WORDS: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct ReadWindow {
    sweep_window_us: u64,
    period: u64,
    /// A bit per connection that sent in this period. Connections may share a bit.
    senders: [u64; WORDS],
    previous_senders: u32,
    messages: usize,
    /// The current read found an answer to a heartbeat.
    has_answer: bool,
    /// Until then, more answers are likely to follow one.
    sweep_ends_us: u64,
}

impl ReadWindow {
    /// With a longest window of 0, it never pauses for the answers to heartbeats.
    pub fn new(window_max_us: u32) -> Self {
        Self { sweep_window_us: SWEEP_WINDOW_US.min(window_max_us.into()), ..Self::default() }
    }

    pub fn has_many_senders(&self) -> bool {
        self.previous_senders >= SENDERS_MIN
    }

    pub fn received(&mut self, connection: u32) {
        let bit = connection as usize;
        self.senders[bit / WORD_BITS % WORDS] |= 1 << (bit % WORD_BITS);
        self.messages += 1;
    }

    pub fn sent_heartbeats(&mut self, count: usize, now_us: u64) {
        if count >= SENDERS_MIN as usize {
            self.sweep_ends_us = now_us + SWEEP_US;
        }
    }

    /// Records an answer to a heartbeat.
    pub fn answered(&mut self) {
        self.has_answer = true;
    }

    /// Ends a read that began at `now_us`, and returns the earliest time of the next one if it should wait. That time is a multiple
    /// of the window, so that workers with the same clock read together. `window_us` is the one that the load calls for.
    pub fn next_read_us(&mut self, now_us: u64, window_us: u64) -> Option<u64> {
        let period = now_us / PERIOD_US;
        if period != self.period {
            let senders = std::mem::take(&mut self.senders).iter().map(|word| word.count_ones()).sum();
            self.previous_senders = if period == self.period + 1 { senders } else { 0 };
            self.period = period;
        }
        let messages = std::mem::take(&mut self.messages);
        let expects_requests = messages > 0 && self.has_many_senders();
        let expects_answers = std::mem::take(&mut self.has_answer) && now_us < self.sweep_ends_us;
        let for_requests_us = if expects_requests { window_us } else { 0 };
        let window_us = if expects_answers { for_requests_us.max(self.sweep_window_us) } else { for_requests_us };
        (window_us > 0).then(|| (now_us / window_us + 1) * window_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates one period with a message every 500 µs, round-robin over `connections`.
    fn after_a_period(window_us: u32, connections: u32) -> ReadWindow {
        let mut window = ReadWindow::new(window_us);
        for number in 0..200 {
            window.received(number % connections);
            assert_eq!(window.next_read_us(u64::from(number) * 500, window_us.into()), None);
        }
        window
    }

    fn read(window: &mut ReadWindow, messages: u32, now_us: u64) -> Option<u64> {
        (0..messages).for_each(|connection| window.received(connection));
        window.next_read_us(now_us, window.sweep_window_us)
    }

    #[test]
    fn many_senders_are_read_at_multiples_of_the_window() {
        let mut window = after_a_period(2_000, 200);
        assert_eq!(read(&mut window, 1, 100_300), Some(102_000));
        assert_eq!(read(&mut window, 4, 102_050), Some(104_000));
    }

    #[test]
    fn a_few_fast_senders_never_wait() {
        assert_eq!(read(&mut after_a_period(2_000, 10), 1, 100_300), None);
    }

    #[test]
    fn no_pause_follows_an_empty_read_or_one_with_time_to_spare() {
        let mut window = after_a_period(2_000, 200);
        assert_eq!(read(&mut window, 0, 100_300), None);
        window.received(0);
        assert_eq!(window.next_read_us(100_400, 0), None);
    }

    #[test]
    fn pauses_end_when_the_traffic_does() {
        assert_eq!(read(&mut after_a_period(2_000, 200), 1, 200_300), None);
    }

    #[test]
    fn only_the_answers_to_a_large_recent_sweep_are_read_in_windows() {
        for (heartbeats, now_us, expected) in [(400, 10_300, Some(12_000)), (10, 10_300, None), (400, 2_000_000, None)] {
            let mut window = ReadWindow::new(2_000);
            window.sent_heartbeats(heartbeats, 0);
            assert_eq!(read(&mut window, 1, 5_000), None);
            window.answered();
            assert_eq!(window.next_read_us(now_us, 0), expected);
        }
    }

    #[test]
    fn a_window_of_zero_turns_it_off() {
        assert_eq!(read(&mut after_a_period(0, 200), 1, 100_300), None);
    }
}
