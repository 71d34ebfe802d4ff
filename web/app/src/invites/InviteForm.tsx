// The form for a new invite link of either kind: expiry, number of uses and a note.

import type { FormEvent, ReactNode } from 'react';
import { ErrorText, Field, SelectField, submitted } from '../components/Form';
import { useBusy } from '../rooms/useBusy';
import { say, spoken } from '../words';
import { t as invitesText } from '../words/features/invites';

const EXPIRY_DAYS = [1, 7, 30, 90, 365];
const USES_MAX = 1_000;

export interface InviteLimits {
  days: number;
  uses: number;
  note: string;
}

interface InviteFormProps {
  defaultUses: number;
  disabled?: boolean;
  onCreate: (limits: InviteLimits) => Promise<void>;
  children?: ReactNode;
}

export function InviteForm({ defaultUses, disabled, onCreate, children }: InviteFormProps): ReactNode {
  const { busy, error, run } = useBusy();
  const days = new Intl.NumberFormat(spoken().locale, { style: 'unit', unit: 'day', unitDisplay: 'long' });
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    const value = submitted(event);
    void run(() => onCreate({ days: Number(value('days')), uses: Number(value('uses')), note: value('note').trim() }), {
      archived: say('join.archived'),
    });
  };
  return (
    <form className="space-y-4" onSubmit={submit}>
      <div className="grid grid-cols-2 items-end gap-3">
        <SelectField data-first name="days" label={invitesText('invites.expiry')} defaultValue={7}>
          {EXPIRY_DAYS.map((count) => (
            <option key={count} value={count}>
              {days.format(count)}
            </option>
          ))}
        </SelectField>
        <Field
          name="uses"
          label={invitesText('invites.uses')}
          type="number"
          dir={spoken().direction}
          required
          min={1}
          max={USES_MAX}
          defaultValue={defaultUses}
        />
      </div>
      {children}
      <Field
        name="note"
        label={invitesText('invites.note')}
        placeholder={invitesText('invites.noteExample')}
        maxLength={80}
        autoComplete="off"
      />
      <ErrorText>{error}</ErrorText>
      <button type="submit" className="btn btn-accent w-full" disabled={busy || disabled}>
        {invitesText('invites.create')}
      </button>
    </form>
  );
}
