// Import and export of history.

import type { Auth } from './auth';
import { RequestError } from './codes';
import { networkError, queryString } from './http';
import type { AuthorInvitation, AuthorInvitations, InviteAuthors, RoomId, RunningImport, RunningImports, UserId } from './types';
import { binaryRequest } from './upload';

export interface ImportOptions {
  /** A name instead of the one in the export, or the ID of an existing workspace to import into. */
  workspace?: string;
  /** Creates the workspace even if another one has its name. */
  new_workspace?: boolean;
  /** The channel's name, for JSON Lines. */
  room?: string;
  /** A username; by default, yours. */
  owner?: string;
  /** Usernames of existing accounts, by the author's key or name. */
  map?: Record<string, string>;
  dry_run?: boolean;
  fetch_files?: boolean;
  /** Makes all new channels private. It takes precedence over `public`. */
  private?: boolean;
  /** Makes new channels public if the export does not say who could read them, as with Discord and JSON Lines. */
  public?: boolean;
  skip_bad?: boolean;
}

export interface ImportedAuthor {
  key: string;
  name: string;
  user: UserId;
  /** Null in a dry run, if the account does not exist yet. */
  username: string | null;
  /** Nobody has claimed the account. */
  placeholder: boolean;
}

export interface ImportReport {
  /** For `cancel`. */
  id: string;
  done: boolean;
  /** Why the import stopped. What it had imported stays, and a rerun continues. */
  error: string | null;
  /** If it stopped because its workspace's name is in use: the workspaces that have the name. */
  same_name?: { id: RoomId; name: string; members: number }[];
  format: string;
  percent: number;
  /** The last room. */
  room: RoomId;
  rooms: number;
  messages: number;
  /** Messages that an earlier import added. */
  existing: number;
  /** Those of them whose text this import corrected. */
  repaired: number;
  reactions: number;
  pins: number;
  files: number;
  bad: number;
  problems: string[];
  /** Counts by reason. */
  skipped: Record<string, number>;
  /** The reasons of `skipped` that mean a lost message, text or file. */
  losses?: string[];
  /** Counts by reason of what was imported but needs attention. */
  warnings: Record<string, number>;
  /** The first example of each reason. */
  examples: Record<string, string>;
  authors: ImportedAuthor[];
}

const TIMEOUT_MS = 24 * 3600 * 1000;

/** Reads one report per line until the final one. React Native cannot stream a response, so there they all arrive at the end. */
async function readReports(response: Response, onProgress?: (report: ImportReport) => void): Promise<ImportReport> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', done = false; !done;) {
    const next = reader?.read() ?? response.text().then((value) => ({ value, done: true }));
    const chunk = await next.catch((error: unknown) => Promise.reject(networkError(error)));
    const lines = (rest + (chunk.value ?? '')).split('\n');
    [rest, done] = [lines.pop()!, chunk.done];
    for (const report of lines.map((line) => JSON.parse(line) as ImportReport)) {
      if (report.done) return report;
      onProgress?.(report);
    }
  }
  throw new RequestError('offline', 'the connection ended before the import did; run it again');
}

/** `new TransferApi(client.auth)`. */
export class TransferApi {
  private readonly auth: Auth;

  constructor(auth: Auth) {
    this.auth = auth;
  }

  /** For administrators. Resolves to the final report. */
  async import(file: Blob, options: ImportOptions = {}, onProgress?: (report: ImportReport) => void): Promise<ImportReport> {
    const map = Object.entries(options.map ?? {}).flatMap(([author, username]) => (username ? `${author}=${username}` : []));
    const query = queryString(Object.fromEntries(Object.entries({ ...options, map: map.join('\n') }).filter(([, value]) => value)));
    const request = { method: 'POST', body: file, timeoutMs: TIMEOUT_MS };
    return this.auth.recentSignIn.run(() =>
      binaryRequest(this.auth, `/v1/admin/imports${query}`, request, (response) => readReports(response, onProgress)),
    );
  }

  /** For administrators. The imports of all nodes, oldest first. */
  async running(): Promise<RunningImport[]> {
    return (await this.auth.ask<RunningImports>('/v1/admin/imports')).imports;
  }

  /** For administrators. What has been imported stays, and a rerun continues. */
  cancel(id: string): Promise<void> {
    return this.auth.ask(`/v1/admin/imports/${id}`, { method: 'DELETE' });
  }

  /** For administrators. Invites every imported author who has not claimed their account. `onProgress` receives those so far. */
  async inviteAuthors(options: InviteAuthors = {}, onProgress?: (invitations: AuthorInvitation[]) => void): Promise<AuthorInvitation[]> {
    let invitations: AuthorInvitation[] = [];
    let { from } = options;
    do {
      const page = await this.auth.ask<AuthorInvitations>('/v1/admin/import-invitations', { method: 'POST', body: { ...options, from } });
      [invitations, from] = [[...invitations, ...page.invitations], page.next];
      onProgress?.(invitations);
    } while (from);
    return invitations;
  }

  /** Streams a zip of the room, or of your channels in a workspace. */
  export(room: RoomId): Promise<Response> {
    return binaryRequest(this.auth, `/v1/rooms/${room}/archive`, { timeoutMs: TIMEOUT_MS });
  }
}
