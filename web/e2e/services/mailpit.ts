// Mailpit, a real SMTP server that keeps what it receives.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { freePort } from '../src/node';
import { until } from '../src/notified';
import { condaProgram } from './conda';

export interface Mail {
  ID: string;
  Subject: string;
  Text: string;
  HTML: string;
  headers: Record<string, string[]>;
}

const PASSWORD = 'canary-q7x-smtp';

export class Mailpit {
  private child?: ChildProcess;
  private readonly taken = new Set<string>();

  private constructor(
    private readonly smtp: string,
    private readonly http: string,
  ) {}

  static async start(): Promise<Mailpit> {
    const mailpit = new Mailpit(`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`);
    await mailpit.run();
    return mailpit;
  }

  /** The settings for a node. */
  get env(): Record<string, string> {
    return {
      HUBBUB_MAIL_SMTP_URL: `smtp://${this.smtp}`,
      HUBBUB_MAIL_USERNAME: 'hubbub',
      HUBBUB_MAIL_PASSWORD: PASSWORD,
      HUBBUB_MAIL_FROM: 'Hubbub <chat@example.org>',
    };
  }

  async run(): Promise<void> {
    const flags = [
      '--smtp',
      this.smtp,
      '--listen',
      this.http,
      '--disable-version-check',
      '--smtp-disable-rdns',
      '--smtp-auth-allow-insecure',
    ];
    this.child = spawn(condaProgram('mailpit=1.30', 'mailpit'), flags, {
      stdio: 'ignore',
      env: { ...process.env, MP_SMTP_AUTH: `hubbub:${PASSWORD}` },
    });
    await once(this.child, 'spawn');
    await until(() => this.get('messages'));
  }

  async stop(): Promise<void> {
    if (this.child?.kill()) await once(this.child, 'exit');
  }

  /** The ids of the messages to `address` that `next` has not returned, newest first. */
  async waiting(address: string): Promise<string[]> {
    const { messages } = await this.get<{ messages: { ID: string; To: { Address: string }[] }[] }>('messages?limit=500');
    return messages.filter(({ ID, To }) => To[0]?.Address === address && !this.taken.has(ID)).map(({ ID }) => ID);
  }

  async next(address: string): Promise<Mail> {
    const id = await until(async () => (await this.waiting(address)).at(-1) ?? Promise.reject(new Error(`no e-mail for ${address}`)));
    this.taken.add(id);
    return { ...(await this.get<Mail>(`message/${id}`)), headers: await this.get(`message/${id}/headers`) };
  }

  private async get<T>(path: string): Promise<T> {
    return (await (await fetch(`http://${this.http}/api/v1/${path}`)).json()) as T;
  }
}
