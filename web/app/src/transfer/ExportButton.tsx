// Downloads a room or workspace as an archive.

import { TransferApi, type RoomState } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText } from '../components/Form';
import { useEngine } from '../model/use';
import { useBusy } from '../rooms/useBusy';
import { numberOf } from '../words';
import { t } from '../words/features/transfer';

export function ExportButton({ room }: { room: RoomState }): ReactNode {
  const { client } = useEngine();
  const { busy, error, run } = useBusy();
  const [bytes, setBytes] = useState(0);
  const download = async (): Promise<void> => {
    setBytes(0);
    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, output): void {
        setBytes((before) => before + chunk.length);
        output.enqueue(chunk);
      },
    });
    const response = await new TransferApi(client.auth).export(room.room);
    const href = URL.createObjectURL(await new Response(response.body!.pipeThrough(counter), response).blob());
    Object.assign(document.createElement('a'), { href, download: `${room.settings.name || 'conversation'}.zip` }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  };
  return (
    <div className="mt-3 space-y-2">
      <button type="button" className="btn btn-quiet" disabled={busy} onClick={() => void run(download)}>
        {busy ? t('exporting', { size: numberOf(Math.round(bytes / 1e6)) }) : t('export')}
      </button>
      <ErrorText>{error}</ErrorText>
    </div>
  );
}
