// The timer of a connection's heartbeats.

export interface Ticker {
  /** Calls back about every `ms` until the returned function is called. */
  every(ms: number, tick: () => void): () => void;
}

export const timerTicker: Ticker = {
  every(ms, tick) {
    const timer = setInterval(tick, ms);
    return () => clearInterval(timer);
  },
};
