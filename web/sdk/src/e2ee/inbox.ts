// Feeds the to-device inbox to the library. A message is acknowledged only after its effect is stored.

import { DeviceLists } from '@matrix-org/matrix-sdk-crypto-wasm';
import type { DeviceInbox } from '../types';
import { userName } from './ids';
import { parseObject } from './json';
import { importLateKeys } from './late-keys';
import { hasCode, KEY_ALGORITHM, type Transport } from './transport';

/** Processes one page, and returns whether it had messages. Registers the device if the server does not know it. */
export async function receivePage(transport: Transport): Promise<boolean> {
  const { messages, counts } = await read(transport);
  // The library drops verification requests from devices that it does not know.
  if (messages.length > 0) await transport.refresh([...new Set(messages.map(({ sender }) => sender))]);
  const events = messages.map(({ sender, data }) => ({ ...parseObject(data), sender: userName(sender) }));
  const processed = await transport.machine.receiveSyncChanges(
    JSON.stringify(events),
    new DeviceLists(),
    new Map([[KEY_ALGORITHM, counts.one_time_keys]]),
    new Set(counts.unused_fallback ? [KEY_ALGORITHM] : []),
  );
  for (const event of processed) await importLateKeys(transport.machine, event);
  if (messages.length > 0) {
    await transport.post(`${transport.devicePath}/inbox/ack`, { seq: messages.at(-1)!.seq });
    await transport.establish([]);
  }
  await transport.flush();
  return messages.length > 0;
}

async function read(transport: Transport): Promise<DeviceInbox> {
  if (!(await transport.store.get('registration')))
    return { messages: [], more: false, counts: { one_time_keys: 0, unused_fallback: false } };
  const fetchPage = (): Promise<DeviceInbox> => transport.ask(`${transport.devicePath}/inbox`);
  try {
    return await fetchPage();
  } catch (error) {
    if (!hasCode(error, 'not_found')) throw error;
    await transport.registerAgain();
    return fetchPage();
  }
}
