// A local stand-in for FCM, Google's token endpoint and APNs, which enforces their published rules. It speaks only HTTP/2 over TLS.

import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer, type Http2SecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { verifyJwt, type Reply } from './push-service';

const PAYLOAD_BYTES_MAX = 4096;
const [KEY_ID, TEAM_ID, TOPIC, CLIENT] = ['KEY1234567', 'TEAM123456', 'org.example.chat', 'push@example.org'];

export interface Phone {
  payloads: object[];
  attempts: number[];
  refusals: Reply[];
}

export class MobilePush {
  readonly phones = new Map<string, Phone>();
  /** The access and provider tokens seen so far. Only the last is valid, unless it is in `expired`. */
  readonly tokens: Record<'fcm' | 'apns', string[]> = { fcm: [], apns: [] };
  readonly expired = new Set<string | undefined>();
  private readonly directory = mkdtempSync(join(tmpdir(), 'hubbub-push-'));
  private readonly google = generateKeyPairSync('rsa', { modulusLength: 2048 });
  private readonly apple = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  private server?: Http2SecureServer;
  private url = '';

  /** Returns the settings for a node. */
  async start(): Promise<Record<string, string>> {
    const file = (name: string): string => join(this.directory, name);
    const command = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=push -keyout key -out cert';
    const extensions = ['-addext', 'subjectAltName=IP:127.0.0.1', '-addext', 'basicConstraints=critical,CA:FALSE'];
    execFileSync('openssl', [...command.split(' '), ...extensions], { cwd: this.directory, stdio: 'ignore' });
    this.server = createSecureServer(
      { key: readFileSync(file('key')), cert: readFileSync(file('cert')) },
      (request, response) => void this.receive(request, response),
    );
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.url = `https://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    const pem = { type: 'pkcs8', format: 'pem' } as const;
    writeFileSync(file('apns.p8'), this.apple.privateKey.export(pem));
    writeFileSync(
      file('fcm.json'),
      JSON.stringify({
        project_id: 'chat',
        client_email: CLIENT,
        private_key: this.google.privateKey.export(pem),
        token_uri: `${this.url}/token`,
      }),
    );
    return {
      HUBBUB_OUTBOUND_CA_FILE: file('cert'),
      HUBBUB_PUSH_FCM_URL: this.url,
      HUBBUB_PUSH_FCM_CREDENTIALS: file('fcm.json'),
      HUBBUB_PUSH_APNS_URL: this.url,
      HUBBUB_PUSH_APNS_KEY: file('apns.p8'),
      HUBBUB_PUSH_APNS_KEY_ID: KEY_ID,
      HUBBUB_PUSH_APNS_TEAM_ID: TEAM_ID,
      HUBBUB_PUSH_APNS_TOPIC: TOPIC,
    };
  }

  stop(): void {
    this.server?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  private async receive(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const [body, bearer] = [await text(request), request.headers.authorization?.replace(/^bearer /i, '') ?? ''];
    let reply: Reply = { status: 404 };
    if (request.url === '/token') reply = this.grant(new URLSearchParams(body));
    if (request.url === '/v1/projects/chat/messages:send') reply = this.fcm(bearer, body);
    if (request.url.startsWith('/3/device/')) reply = this.checkProviderToken(bearer) ?? this.apns(request, body);
    response
      .writeHead(reply.status, reply.retryAfter ? { 'retry-after': String(reply.retryAfter) } : {})
      .end(reply.body ? JSON.stringify(reply.body) : '');
  }

  private grant(form: URLSearchParams): Reply {
    const { alg, iss, aud, scope, iat, exp } = verifyJwt(form.get('assertion') ?? '', this.google.publicKey);
    const isOurs =
      alg === 'RS256' && iss === CLIENT && aud === `${this.url}/token` && scope === 'https://www.googleapis.com/auth/firebase.messaging';
    const isFresh = Number(exp) > Date.now() / 1000 && Number(exp) - Number(iat) <= 3600;
    if (!isOurs || !isFresh || form.get('grant_type') !== 'urn:ietf:params:oauth:grant-type:jwt-bearer')
      return { status: 400, body: { error: 'invalid_grant' } };
    this.tokens.fcm.push(`canary-q7x-${randomUUID()}`);
    return { status: 200, body: { access_token: this.tokens.fcm.at(-1), expires_in: 3599, token_type: 'Bearer' } };
  }

  private fcm(bearer: string, body: string): Reply {
    if (bearer !== this.tokens.fcm.at(-1) || this.expired.has(bearer))
      return { status: 401, body: { error: { status: 'UNAUTHENTICATED' } } };
    const { token, ...payload } = (JSON.parse(body) as { message: { token: string; data: object; android?: { data?: object } } }).message;
    const hasBadData = [...Object.entries(payload.data), ...Object.entries(payload.android?.data ?? {})].some(
      ([key, value]) => typeof value !== 'string' || /^(from$|message_type$|gcm|google)/.test(key),
    );
    if (hasBadData || Buffer.byteLength(JSON.stringify(payload)) > PAYLOAD_BYTES_MAX) return fcmError(400, 'INVALID_ARGUMENT');
    return this.deliver(token, payload) ?? fcmError(404, 'UNREGISTERED');
  }

  private checkProviderToken(bearer: string): Reply | undefined {
    const { alg, kid, iss, iat } = verifyJwt(bearer, this.apple.publicKey);
    if (alg !== 'ES256' || kid !== KEY_ID || iss !== TEAM_ID) return apnsError(403, 'InvalidProviderToken');
    if (this.expired.has(bearer) || !(Math.abs(Date.now() / 1000 - Number(iat)) < 3600)) return apnsError(403, 'ExpiredProviderToken');
    const current = this.tokens.apns.at(-1);
    if (current && current !== bearer && !this.expired.has(current)) return apnsError(429, 'TooManyProviderTokenUpdates');
    if (current !== bearer) this.tokens.apns.push(bearer);
    return undefined;
  }

  private apns({ url, headers }: Http2ServerRequest, body: string): Reply {
    const payload = JSON.parse(body) as { aps: { alert?: object } };
    if (headers['apns-topic'] !== TOPIC) return apnsError(400, 'BadTopic');
    if (headers['apns-push-type'] !== (payload.aps.alert ? 'alert' : 'background')) return apnsError(400, 'InvalidPushType');
    if (!payload.aps.alert && headers['apns-priority'] !== '5') return apnsError(400, 'BadPriority');
    if (String(headers['apns-collapse-id']).length > 64) return apnsError(400, 'BadCollapseId');
    if (Buffer.byteLength(body) > PAYLOAD_BYTES_MAX) return apnsError(413, 'PayloadTooLarge');
    // The token of the configuration check, which was never issued.
    if (/\/0+$/.test(url)) return apnsError(400, 'BadDeviceToken');
    return this.deliver(url.slice('/3/device/'.length), payload) ?? apnsError(410, 'Unregistered');
  }

  private deliver(token: string, payload: object): Reply | undefined {
    const phone = this.phones.get(token);
    if (!phone) return undefined;
    phone.attempts.push(Date.now());
    if (phone.refusals.length > 0) return phone.refusals.shift();
    phone.payloads.push(payload);
    return { status: 200 };
  }
}

export const apnsError = (status: number, reason: string): Reply => ({ status, body: { reason } });
export const fcmError = (status: number, errorCode: string): Reply => ({
  status,
  body: { error: { code: status, details: [{ '@type': 'type.googleapis.com/google.firebase.fcm.v1.FcmError', errorCode }] } },
});
