// Offers to attach text that is too long for a message as a file.

import type { ReactNode } from 'react';
import type { SlotProps } from '../room/extensions';
import { t } from '../words/features/files';
import { useFileService } from './service';
import { checkFileLimit } from './staging';

export default function LongTextOffer({ composer, room, takeText }: SlotProps['longText']): ReactNode {
  const { queue } = useFileService().outbox;
  const attach = (): void => {
    if (!checkFileLimit(queue, composer, 1)) return;
    queue.add(room, composer, [{ file: new File([takeText()], 'message.txt', { type: 'text/plain' }) }]);
  };
  return (
    <div role="status" className="flex items-center gap-2 border-b border-line py-1 ps-3 pe-1 text-sm">
      <p className="min-w-0 flex-1">{t('longText')}</p>
      <button type="button" className="btn btn-quiet min-h-8 shrink-0 px-2.5 pointer-coarse:min-h-11" onClick={attach}>
        {t('attachText')}
      </button>
    </div>
  );
}
