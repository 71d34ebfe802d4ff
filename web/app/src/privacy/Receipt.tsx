// The progress and the receipt of an account deletion. The page needs no account.

import { fetchErasureReceipt, type ErasureReceipt } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { ErrorText } from '../components/Form';
import { Pending } from '../components/List';
import { serverUrl } from '../model/base';
import { useLoad } from '../model/useLoad';
import { AuthLayout } from '../screens/AuthLayout';
import { numberOf, say, spoken } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/privacy';
import { usePolling } from '../model/usePolling';

export default function Receipt({ code }: { code: string }): ReactNode {
  const receipt = useLoad(code, () => fetchErasureReceipt(serverUrl(''), code));
  const { data, error } = receipt;
  const state = data?.stage === 'done' ? 'done' : 'running';
  usePolling(receipt, state === 'running');
  return (
    <AuthLayout title={t(data ? state : 'receipt')} text={data ? t(`${state}Text`) : ''}>
      {data && <Details receipt={data} />}
      {!data && (error ? <ErrorText>{sentence(error, { not_found: t('receiptMissing') })}</ErrorText> : <Pending source={receipt} />)}
      <Link href="/" className="btn btn-quiet mt-4 w-full">
        {say('form.continue')}
      </Link>
    </AuthLayout>
  );
}

function Details({ receipt }: { receipt: ErasureReceipt }): ReactNode {
  const time = new Intl.DateTimeFormat(spoken().number.resolvedOptions().locale, { dateStyle: 'medium', timeStyle: 'short' });
  const rows = [
    [t('account'), receipt.user],
    [t('requested'), time.format(receipt.requested_at)],
    [t('finished'), receipt.finished_at ? time.format(receipt.finished_at) : '…'],
    [t('messages'), numberOf(receipt.messages)],
    [t('roomsLeft'), numberOf(receipt.rooms_left)],
    [t('roomsHandedOver'), numberOf(receipt.rooms_handed_over)],
  ];
  return (
    <dl className="divide-y divide-line text-sm">
      {rows.map(([label, value]) => (
        <div key={label} className="flex flex-wrap justify-between gap-x-2 py-2">
          <dt className="text-ink-2">{label}</dt>
          <dd dir="auto" className="font-medium">
            {value}
          </dd>
        </div>
      ))}
    </dl>
  );
}
