// A node on Cassandra whose statements are counted by the proxy.

import { ISSUER } from '../../src/exchange';
import { HubbubNode } from '../../src/node';
import { LOOPBACK } from '../../src/notified';
import { settle } from '../../src/settle';
import { ScyllaProxy } from './proxy';
import { Cassandra, type Env } from './server';

/** Requests by kind and table, such as `lwt journal`, `read members` or `write history`. A batch counts once. */
export type Counts = Record<string, number>;

export const total = (counts: Counts, pattern: RegExp = /./): number =>
  Object.entries(counts).reduce((sum, [name, count]) => sum + (pattern.test(name) ? count : 0), 0);

function kindOf(text: string): string {
  if (text.startsWith('SELECT')) return 'read';
  return text.includes(' IF ') ? 'lwt' : 'write';
}

export class CountedNode {
  private constructor(
    private readonly db: Cassandra,
    readonly proxy: ScyllaProxy,
    readonly node: HubbubNode,
  ) {}

  /** The node has 16 slots and no canary, and accepts users from `exchange`, who may add each other to rooms. */
  static async start(commitLog: 'batch' | 'periodic', env: Env = {}): Promise<CountedNode> {
    const db = await Cassandra.start();
    const [proxy, keyspace] = [await ScyllaProxy.start(db.address), await db.keyspace()];
    await db.useFewSlots(keyspace);
    proxy.config.commitlog_sync = commitLog;
    const settings = {
      HUBBUB_CQL_CONTACT_POINTS: proxy.address,
      HUBBUB_CANARY_EVERY_MS: '0',
      HUBBUB_SEARCH_INDEX: 'false',
      HUBBUB_AUTH_CONTACTS: 'all',
    };
    return new CountedNode(db, proxy, await HubbubNode.start([], { ...keyspace, ...settings, ...ISSUER, ...LOOPBACK, ...env }));
  }

  /** Waits until the feed consumers and the projections have caught up. */
  settle(): Promise<void> {
    // A longer wait would add the statements of timers to a count.
    return settle(this.node, 1);
  }

  /** Counts the statements of `work` and of the background work that follows it. */
  async count(work: () => Promise<unknown>): Promise<Counts> {
    await this.settle();
    const counts: Counts = {};
    let counted = this.proxy.requests;
    this.proxy.intercept = ({ text }) => {
      const name = `${kindOf(text)} ${/\.(\w+)/.exec(text)?.[1]}`;
      // A node pings an idle database, whatever the work costs.
      if (!text.startsWith('SELECT key FROM system.local')) counts[name] = (counts[name] ?? 0) + this.proxy.requests - counted;
      counted = this.proxy.requests;
      return undefined;
    };
    await work();
    await this.settle();
    this.proxy.intercept = undefined;
    return counts;
  }

  /** Posts as a client with a socket does: without an idempotency key, which would cost a row. */
  async post(access: string, room: string, fields: object = {}): Promise<void> {
    const headers = { authorization: `Bearer ${access}`, 'content-type': 'application/json' };
    const body = JSON.stringify({ text: 'hello', ...fields });
    const response = await fetch(`${this.node.url}/v1/rooms/${room}/messages`, { method: 'POST', headers, body });
    const text = await response.text();
    if (!response.ok) throw new Error(`the post failed: ${response.status} ${text}`);
  }

  async stop(): Promise<void> {
    await this.node.stop();
    this.proxy.stop();
    await this.db.stop();
  }
}
