// What happened to a push on each device.

import type { PushDelivery } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Badge, Row } from '../components/List';
import { clockOf } from '../model/times';
import { t } from '../words/features/notify';

/** The `subscription` of a notification that an open page showed. */
export const PAGE = 'page';

export function Deliveries({ deliveries }: { deliveries: PushDelivery[] }): ReactNode {
  return (
    <ul className="divide-y divide-line rounded-xl border border-line empty:hidden">
      {deliveries.map(({ subscription, label, status, detail, at }) => (
        <Row
          key={subscription}
          icon={<Icon name="device" />}
          title={label || t(subscription === PAGE ? 'device.page' : 'device.unnamed')}
          detail={
            <>
              {clockOf(at)}
              {detail && (
                <>
                  {' '}
                  · <bdi>{detail}</bdi>
                </>
              )}
            </>
          }
        >
          <Badge warning={status !== 'sent' && status !== 'sending'}>{t(`status.${status}`)}</Badge>
        </Row>
      ))}
    </ul>
  );
}
