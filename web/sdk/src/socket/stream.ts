// One connection over plain HTTP: server-sent events or long polls down, and numbered POSTs up.
// It imports nothing from the core, so that a bundler's lazy chunk shares no code with the first load.

import { takeSlot } from './slots';

export interface StreamListener {
  onOpen(): void;
  onFrame(frame: string): void;
  /** Called once, with a WebSocket close code, unless `close` came first. */
  onClose(code: number, retryAfterMs?: number): void;
}

export interface Stream {
  /** Only after `onOpen`. */
  send(frame: string): void;
  /** Frames that were passed to `send` get a moment to leave, as on a WebSocket. */
  close(): void;
}

interface Reply {
  status: number;
  type: string | null;
  text: string;
}

export const CLOSE_ABNORMAL = 1006;
const CLOSE_TOO_LARGE = 1009;
/** In UTF-16 units. Every node accepts a body of this size. */
const BATCH_MAX = 65_536;
/** A node holds a poll for up to 20 s. */
const REQUEST_MS = 30_000;
/** A balancer may pick a dead node. Repeating a request is safe, because the node knows its number. */
const RETRY_DELAYS_MS = [100, 300, 1_000];
/** Back-pressure is not a failure, so it is retried until the heartbeat gives up. */
const BUSY_DELAY_MS = 200;
/** How long an ending stream waits for its last POST, or for the node's close code. */
const LINGER_MS = 1_000;
/** A tab that may not keep a poll waiting repeats it after a delay that doubles between these. A node keeps a close code for 2 s. */
const SHORT_POLL_MS_MIN = 30;
const SHORT_POLL_MS_MAX = 1_000;
const RECORD_END = '\n\n';
const RECORD = /^(?:event: (.*)\n)?data: /;

/** `query` is that of the WebSocket's URL, with its `?`. It also polls if other tabs hold the browser's connections. */
export function openStream(base: string, query: string, isPolling: boolean, listener: StreamListener): Stream {
  const download = new AbortController();
  const inFlight = new Set([download]);
  const queued: string[] = [];
  let url = `${base}/v1/stream`;
  let authorization: string | undefined;
  /** `closing`: the listener gets nothing more, but queued frames are still sent. */
  let state: 'running' | 'closing' | 'closed' = 'running';
  let isSending = false;
  let postSeq = 0;
  /** Chunks and polls may end inside a record. */
  let unfinished = '';
  let lingerTimer: ReturnType<typeof setTimeout> | undefined;
  let closeTimer: ReturnType<typeof setTimeout> | undefined;
  let shortPollMs = SHORT_POLL_MS_MIN;
  /** Ends the delay between two short polls. */
  let wakePoll: (() => void) | undefined;

  function end(code: number = CLOSE_ABNORMAL, retryAfterMs?: number): void {
    const previous = state;
    if (previous === 'closed') return;
    state = 'closed';
    clearTimeout(lingerTimer);
    for (const controller of inFlight) controller.abort();
    wakePoll?.();
    // Between two polls there is no response whose end would tell the node.
    if (isPolling && authorization) fetch(url, { method: 'DELETE', headers: { authorization }, keepalive: true }).catch(() => undefined);
    // In a later task, as a WebSocket does, so that the responses that came with the close are used first.
    if (previous === 'running') closeTimer = setTimeout(() => listener.onClose(code, retryAfterMs));
  }

  function endSoon(): void {
    if (state !== 'closed') lingerTimer ??= setTimeout(() => end(), LINGER_MS);
  }

  /** A POST with `body`, or a poll without. Returns undefined if there is no complete response. */
  async function attempt(target: string, seq: number, body?: string): Promise<Reply | undefined> {
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(), REQUEST_MS);
    const headers = { authorization: authorization!, 'hubbub-seq': String(seq), ...(body && { 'content-type': 'text/plain' }) };
    inFlight.add(controller);
    try {
      // With a cache mode, Chromium would repeat the preflight of each request. The response forbids storing.
      const response = await fetch(target, { method: body ? 'POST' : 'GET', headers, body, signal: controller.signal });
      return { status: response.status, type: response.headers.get('content-type'), text: await response.text() };
    } catch {
      return undefined;
    } finally {
      clearTimeout(timer);
      inFlight.delete(controller);
    }
  }

  async function request(target: string, seq: number, body?: string): Promise<Reply | undefined> {
    for (let retries = 0; state !== 'closed';) {
      const reply = await attempt(target, seq, body);
      if (reply && reply.status < 500 && reply.status !== 429) return reply;
      const delayMs = reply && /"code":\s*"busy"/.test(reply.text) ? BUSY_DELAY_MS : RETRY_DELAYS_MS[retries++];
      if (!delayMs) break;
      await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
    return undefined;
  }

  /** Only one POST is in flight, which keeps the frames in order. After a failure `isSending` stays set, so that nothing follows a hole. */
  async function upload(): Promise<void> {
    isSending = true;
    // Frames of the same task share a request.
    await Promise.resolve();
    while (queued.length > 0) {
      let body = queued.shift()!;
      while (queued.length > 0 && body.length + queued[0]!.length <= BATCH_MAX) body += queued.shift()!;
      const status = (await request(url, postSeq++, body))?.status;
      // The node has closed the stream, and its close code may still be on the way.
      if (status === 404) return endSoon();
      if (status !== 204) return end(status === 413 ? CLOSE_TOO_LARGE : CLOSE_ABNORMAL);
      shortPollMs = SHORT_POLL_MS_MIN;
      wakePoll?.();
    }
    isSending = false;
    if (state === 'closing') end();
  }

  function onRecord(record: string): void {
    const match = RECORD.exec(record);
    if (!match || state !== 'running') return;
    const event = match[1];
    const data = record.slice(match[0].length);
    if (!event) listener.onFrame(data);
    else if (event === 'close') end((JSON.parse(data) as { code: number }).code);
    else if (event === 'open') {
      const { id, secret } = JSON.parse(data) as { id: string; secret: string };
      url += `/${id}`;
      authorization = `Bearer ${secret}`;
      listener.onOpen();
    }
  }

  function consume(text: string): void {
    const records = (unfinished + text).split(RECORD_END);
    unfinished = records.pop()!;
    for (const record of records) onRecord(record);
  }

  async function read(body: ReadableStream<Uint8Array>): Promise<void> {
    const reader = body.getReader();
    const decoder = new TextDecoder();
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) consume(decoder.decode(chunk.value, { stream: true }));
  }

  async function poll(): Promise<void> {
    for (let seq = 0; authorization; seq++) {
      const release = await takeSlot(base);
      const reply = await request(release ? url : `${url}?wait=0`, seq).finally(release);
      // The type tells the node's response from a proxy's own page.
      if (reply?.status !== 200 || !reply.type?.startsWith('text/event-stream')) return;
      consume(reply.text);
      if (reply.text) shortPollMs = SHORT_POLL_MS_MIN;
      else if (!release) await untilNextPoll();
    }
  }

  function untilNextPoll(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, shortPollMs);
      shortPollMs = Math.min(2 * shortPollMs, SHORT_POLL_MS_MAX);
      wakePoll = () => resolve(clearTimeout(timer));
    });
  }

  async function run(): Promise<void> {
    const release = isPolling ? undefined : await takeSlot(base);
    isPolling = !release;
    try {
      if (state === 'running') await receive();
    } finally {
      release?.();
    }
  }

  async function receive(): Promise<void> {
    // React Native's `fetch` has no cache modes, and would add a query parameter instead.
    const cache = 'cache' in Request.prototype ? 'no-store' : undefined;
    const response = await fetch(`${url}${query}${isPolling ? '&poll=1' : ''}`, { cache, signal: download.signal });
    if (!response.ok) return end(CLOSE_ABNORMAL, Number(response.headers.get('retry-after')) * 1000 || undefined);
    if (!isPolling) return read(response.body!);
    consume(await response.text());
    return poll();
  }

  const onEnded = (): void => end();
  run().then(onEnded, onEnded);

  return {
    send(frame) {
      if (state !== 'running') return;
      queued.push(`${frame}\n`);
      if (!isSending) void upload();
    },
    close() {
      clearTimeout(closeTimer);
      if (state !== 'running') return;
      state = 'closing';
      if (isSending) endSoon();
      else end();
    },
  };
}
