// Stands in for `SharedLink` and loads it at the first `start`, so that a client without `share` does not carry it.

import type { ConnectionEvents, ConnectionState } from './connection';
import { Emitter } from './emitter';
import type { Link } from './link';
import type { SharedLink, SharedOptions } from './shared';

const EVENTS = ['state', 'ready', 'said', 'stopped', 'error'] as const;

export class DeferredLink extends Emitter<ConnectionEvents> implements Pick<SharedLink, Exclude<keyof SharedLink, 'on'>> {
  private readonly options: SharedOptions;
  private link?: SharedLink;
  private leading?: boolean;
  private wanted?: boolean;

  constructor(options: SharedOptions) {
    super();
    this.options = options;
  }

  /** Until the link is loaded, the idle direct connection refuses requests as `offline`. */
  private get current(): Link {
    return this.link ?? this.options.direct;
  }

  get state(): ConnectionState {
    return this.current.state;
  }

  lead(): void {
    this.leading = true;
    this.link?.lead();
  }

  follow(): void {
    this.leading = false;
    this.link?.follow();
  }

  start(): void {
    this.wanted = true;
    if (this.link) this.link.start();
    else this.load().catch((error: Error) => this.emit('error', error));
  }

  stop(): void {
    this.wanted = false;
    this.link?.stop();
  }

  readonly probe: Link['probe'] = () => this.current.probe();
  readonly request: Link['request'] = (name, body) => this.current.request(name, body);
  readonly history: Link['history'] = (query) => this.current.history(query);
  readonly ordered: Link['ordered'] = (order, act) => this.current.ordered(order, act);
  readonly tell: Link['tell'] = (name, body) => this.current.tell(name, body);

  private async load(): Promise<void> {
    const { SharedLink } = await import('./shared');
    if (this.link) return;
    this.link = new SharedLink(this.options);
    for (const name of EVENTS) this.link.on(name, (value) => this.emit(name, value));
    if (this.leading) this.link.lead();
    if (this.wanted) this.link.start();
  }
}
