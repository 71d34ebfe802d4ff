// Shares one device's keys between the tabs of a browser. The leading tab opens the key store, and the others call it over a channel.

import { errorData, errorFrom, RequestError, type ErrorData } from '../codes';
import { Emitter } from '../emitter';
import { uuidv7 } from '../ids';
import type { Channel } from '../shared';
import type { Encryption } from './encryption';
import { Verifier, type VerificationState } from './verification';

const FORWARDED = [
  'decrypt',
  'status',
  'createRecoveryKey',
  'restore',
  'resetIdentity',
  'identities',
  'acceptIdentity',
  'sync',
  'signOut',
] as const;

export interface SharedMethods extends Pick<Encryption, (typeof FORWARDED)[number]> {
  verification: () => Promise<VerificationState | null>;
  startVerification: Verifier['start'];
  acceptVerification: Verifier['accept'];
  confirmVerification: Verifier['confirm'];
  dismissVerification: Verifier['dismiss'];
}

/** Apart from `progress`, an event only says what to read again. */
export interface SharedEncryptionEvents {
  keys: unknown;
  identities: unknown;
  status: unknown;
  verification: unknown;
  progress: number;
}

export interface SharedEncryptionOptions {
  channel: Channel;
  open: () => Promise<Encryption>;
  /** Must exclude all other tabs until `act` ends: two open copies of a key store would reuse message keys. */
  lock: (act: () => Promise<void>) => Promise<unknown>;
}

interface Call {
  id: string;
  method: keyof SharedMethods;
  values: unknown[];
}
type Outcome = { value: unknown } | ErrorData;
type Message =
  | { join: true }
  | { leader: string }
  | { to: string; call: Call }
  | { answer: string; outcome: Outcome }
  | { event: keyof SharedEncryptionEvents; value: unknown };

/** One period in which this tab leads. */
interface Term {
  id: string;
  methods?: Promise<SharedMethods>;
  end?: () => void;
}

const CHANGES = ['keys', 'identities', 'status'] as const;

export class SharedEncryption extends Emitter<SharedEncryptionEvents> {
  private readonly options: SharedEncryptionOptions;
  private readonly pending = new Map<string, { call: Call; settle: (outcome: Outcome) => void }>();
  private leader: string | null = null;
  private term: Term | null = null;

  constructor(options: SharedEncryptionOptions) {
    super();
    this.options = options;
    options.channel.listen((message) => this.receive(message as Message));
    options.channel.post({ join: true } satisfies Message);
  }

  /** The tab that holds the outbox must lead, because it encrypts what all tabs send. */
  lead(leads: boolean): void {
    if (leads === (this.term !== null)) return;
    this.term?.end?.();
    const term = (this.term = leads ? { id: uuidv7() } : null);
    if (term) void this.options.lock(() => this.serve(term));
  }

  /** Waits for a leader. If that tab closes before it answers, the next leader gets the call. */
  call<Name extends keyof SharedMethods>(method: Name, ...values: Parameters<SharedMethods[Name]>): ReturnType<SharedMethods[Name]> {
    return new Promise<unknown>((resolve, reject) => {
      const call = { id: uuidv7(), method, values };
      const settle = (outcome: Outcome): void => ('value' in outcome ? resolve(outcome.value) : reject(errorFrom(outcome)));
      this.pending.set(call.id, { call, settle });
      this.dispatch(call);
    }) as ReturnType<SharedMethods[Name]>;
  }

  private async serve(term: Term): Promise<void> {
    if (term !== this.term) return;
    const ended = new Promise<void>((resolve) => (term.end = resolve));
    const opened = this.options.open();
    term.methods = opened.then((encryption) => this.expose(encryption));
    this.broadcast({ leader: term.id });
    // A failure to open is the answer to every call.
    await Promise.allSettled([term.methods, ended]);
    await opened.then((encryption) => encryption.close()).catch(() => undefined);
  }

  private expose(encryption: Encryption): SharedMethods {
    const verifier = new Verifier(encryption);
    for (const event of [...CHANGES, 'progress'] as const) encryption.on(event, (value) => this.broadcast({ event, value }));
    verifier.on('change', (value) => this.broadcast({ event: 'verification', value }));
    return {
      ...(Object.fromEntries(FORWARDED.map((name) => [name, encryption[name].bind(encryption)])) as Pick<
        Encryption,
        (typeof FORWARDED)[number]
      >),
      verification: async () => verifier.state,
      startVerification: (user) => verifier.start(user),
      acceptVerification: () => verifier.accept(),
      confirmVerification: (matches) => verifier.confirm(matches),
      dismissVerification: () => verifier.dismiss(),
    };
  }

  private dispatch(call: Call): void {
    if (this.term?.id === this.leader) void this.answer(this.term, call);
    else if (this.leader) this.options.channel.post({ to: this.leader, call } satisfies Message);
  }

  private async answer(term: Term, { id, method, values }: Call): Promise<void> {
    let outcome: Outcome;
    try {
      outcome = { value: await Reflect.apply((await term.methods!)[method], undefined, values) };
    } catch (error) {
      if (term !== this.term) return;
      const message = error instanceof Error ? error.message : String(error);
      outcome = error instanceof RequestError ? errorData(error) : { code: 'encryption', message };
    }
    if (this.pending.has(id)) this.receive({ answer: id, outcome });
    else this.options.channel.post({ answer: id, outcome } satisfies Message);
  }

  private broadcast(message: Message): void {
    this.options.channel.post(message);
    this.receive(message);
  }

  private receive(message: Message): void {
    if ('join' in message) {
      if (this.term?.methods) this.broadcast({ leader: this.term.id });
    } else if ('call' in message) {
      if (this.term?.id === message.to) void this.answer(this.term, message.call);
    } else if ('answer' in message) {
      this.pending.get(message.answer)?.settle(message.outcome);
      this.pending.delete(message.answer);
    } else if ('event' in message) {
      this.emit(message.event, message.value);
    } else if (message.leader !== this.leader && (!this.term?.methods || this.term.id === message.leader)) {
      this.leader = message.leader;
      for (const { call } of this.pending.values()) this.dispatch(call);
      for (const event of [...CHANGES, 'verification'] as const) this.emit(event, undefined);
    }
  }
}
