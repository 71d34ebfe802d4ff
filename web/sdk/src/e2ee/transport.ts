// Translates the library's Matrix requests to `/v1/keys/`, and the responses back.

import { DeviceLists, RequestType, ToDeviceRequest, type OlmMachine, type OutgoingRequest } from '@matrix-org/matrix-sdk-crypto-wasm';
import { RequestError } from '../codes';
import type { Ask } from '../rest';
import type {
  ClaimedKeys,
  DeviceMessage,
  PreKey,
  PreKeyCounts,
  QueriedKeys,
  RegisterKeyDevice,
  RoomId,
  SentToDevices,
  UserId,
  UserKeys,
} from '../types';
import { matrixUser, userName, userOf } from './ids';
import { batches, parseObject, type Json } from './json';
import type { StateStore } from './store';

/** By Matrix user id, then by device or key id. */
type PerDevice = Record<string, Record<string, Json>>;
interface Upload {
  device_keys?: Json;
  one_time_keys?: Json;
  fallback_keys?: Json;
}

export const KEY_ALGORITHM = 'signed_curve25519';
const KEY_ID = /^signed_curve25519:[\w+/]+$/;

const ignore = (): void => undefined;
/** The library's logger. */
export const SILENT = { debug: ignore, info: ignore, warn: ignore, error: ignore };

export const hasCode = (error: unknown, ...codes: string[]): error is RequestError =>
  error instanceof RequestError && codes.includes(error.code);

const preKeys = (keys?: Json): PreKey[] => Object.entries(keys ?? {}).map(([id, key]) => ({ id, key: JSON.stringify(key) }));
const flatten = (map: PerDevice): { user: UserId; device: string; value: Json }[] =>
  Object.entries(map).flatMap(([user, devices]) =>
    Object.entries(devices).map(([device, value]) => ({ user: userOf(user), device, value })),
  );

export class Transport {
  readonly me: UserId;
  readonly device: string;
  /** What the server last listed for this user. */
  ownKeys?: UserKeys;

  constructor(
    readonly machine: OlmMachine,
    readonly store: StateStore,
    readonly ask: Ask,
    private readonly onError: (error: unknown) => void,
  ) {
    this.me = userOf(machine.userId.toString());
    this.device = machine.deviceId.toString();
  }

  get devicePath(): string {
    return `/v1/keys/devices/${this.device}`;
  }

  post<T>(path: string, body: unknown): Promise<T> {
    return this.ask<T>(path, { method: 'POST', body });
  }

  /** `room` is one that the recipients are in, if known. */
  async send(request: OutgoingRequest, room?: RoomId): Promise<void> {
    const response = await this.respond(request, room);
    // Under the real id, the library would skip a device that yielded no key for a while, even if its user rejoins at once.
    const id = request.type === RequestType.KeysClaim ? 'claim' : request.id;
    if (id) await this.machine.markRequestAsSent(id, request.type, JSON.stringify(response));
  }

  /** Sends what the library has queued. */
  async flush(): Promise<void> {
    for (const request of await this.machine.outgoingRequests()) await this.send(request);
  }

  /** Fetches the current devices and identities of the users. */
  async refresh(users: UserId[]): Promise<void> {
    await this.machine.updateTrackedUsers(users.map(matrixUser));
    // In this variant an absent key count means "unchanged".
    await this.machine.receiveSyncChangesMsc4186('[]', new DeviceLists(users.map(matrixUser)), new Map());
    await this.flush();
  }

  /** Starts the Olm sessions that are missing with the users' devices, and replaces broken ones. */
  async establish(users: UserId[], room?: RoomId): Promise<void> {
    const request = await this.machine.getMissingSessions(users.map(matrixUser));
    if (request) await this.send(request, room);
  }

  /** Binds this device to the current login. The library offers the device keys only once, so this repeats the stored request. */
  async registerAgain(): Promise<void> {
    await this.ask(this.devicePath, { method: 'PUT', body: await this.store.get('registration') });
  }

  async deliver(id: string, messages: DeviceMessage[], room?: RoomId): Promise<void> {
    for (const batch of batches(messages)) {
      const { full } = await this.post<SentToDevices>('/v1/keys/messages', { id, room, messages: batch });
      // An abandoned device must not stop the conversation.
      for (const { device } of full) this.onError(new RequestError('quota_exceeded', `the inbox of device ${device} is full`));
    }
  }

  private respond(request: OutgoingRequest, room?: RoomId): Promise<Json> {
    const body: unknown = JSON.parse(request.body);
    if (request instanceof ToDeviceRequest) return this.toDevices(request, (body as { messages: PerDevice }).messages, room);
    if (request.type === RequestType.KeysUpload) return this.upload(body as Upload);
    if (request.type === RequestType.KeysQuery) return this.query(Object.keys((body as { device_keys: Json }).device_keys).map(userOf));
    if (request.type === RequestType.KeysClaim) return this.claim((body as { one_time_keys: PerDevice }).one_time_keys, room);
    if (request.type === RequestType.SignatureUpload) return this.sign(body as PerDevice);
    throw new Error(`unsupported key request type ${request.type}`);
  }

  private async upload({ device_keys, one_time_keys, fallback_keys }: Upload): Promise<Json> {
    const known = await this.store.get<RegisterKeyDevice>('registration');
    const keys = device_keys ? JSON.stringify(device_keys) : known?.keys;
    const pre_keys = { keys: preKeys(one_time_keys), fallback: preKeys(fallback_keys)[0] ?? known?.pre_keys.fallback };
    await this.store.set('registration', { keys, pre_keys: { fallback: pre_keys.fallback } });
    if (device_keys) await this.ask(this.devicePath, { method: 'PUT', body: { keys, pre_keys } });
    const counts = await this.post<PreKeyCounts>(`${this.devicePath}/one-time-keys`, device_keys ? {} : pre_keys);
    return { one_time_key_counts: { [KEY_ALGORITHM]: counts.one_time_keys } };
  }

  private async query(ids: UserId[]): Promise<Json> {
    const users: UserKeys[] = [];
    for (const batch of batches(ids)) users.push(...(await this.post<QueriedKeys>('/v1/keys/query', { users: batch })).users);
    this.ownKeys = users.find(({ user }) => user === this.me) ?? this.ownKeys;
    const byUser = (pick: (keys: UserKeys) => unknown): Json => Object.fromEntries(users.map((keys) => [userName(keys.user), pick(keys)]));
    return {
      device_keys: byUser(({ devices }) => Object.fromEntries(devices.map(({ id, keys }) => [id, parseObject(keys)]))),
      master_keys: byUser(({ master }) => parseObject(master)),
      self_signing_keys: byUser(({ self_signing }) => parseObject(self_signing)),
      user_signing_keys: byUser(({ user_signing }) => parseObject(user_signing)),
    };
  }

  private async claim(wanted: PerDevice, room?: RoomId): Promise<Json> {
    const claimed: PerDevice = {};
    for (const devices of batches(flatten(wanted).map(({ user, device }) => ({ user, device })))) {
      for (const { user, device, key } of (await this.post<ClaimedKeys>('/v1/keys/claim', { room, devices })).keys) {
        // One malformed id would make the library reject the whole response.
        if (KEY_ID.test(key.id)) (claimed[userName(user)] ??= {})[device] = { [key.id]: parseObject(key.key) };
      }
    }
    return { one_time_keys: claimed };
  }

  private async toDevices({ txn_id, event_type: type }: ToDeviceRequest, contents: PerDevice, room?: RoomId): Promise<Json> {
    const messages: DeviceMessage[] = [];
    for (const { user, device, value: content } of flatten(contents)) {
      const devices = device === '*' ? (await this.machine.getUserDevices(matrixUser(user))).keys().map(String) : [device];
      const others = devices.filter((each) => user !== this.me || each !== this.device);
      messages.push(...others.map((each) => ({ to: { user, device: each }, data: JSON.stringify({ type, content }) })));
    }
    await this.deliver(txn_id, messages, room);
    return {};
  }

  private async sign(signed: PerDevice): Promise<Json> {
    for (const { user, value } of flatten(signed)) {
      await this.post('/v1/keys/signatures', { user, device: value.device_id, signed: JSON.stringify(value) }).catch((error: unknown) => {
        // The key was removed or replaced meanwhile. A retry would block the queue forever.
        if (!hasCode(error, 'not_found', 'id_conflict', 'quota_exceeded')) throw error;
        this.onError(error);
      });
    }
    return {};
  }
}
