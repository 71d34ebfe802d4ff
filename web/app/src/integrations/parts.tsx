// The building blocks of the integration pages.

import { useState, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { ErrorText, Field, submitted } from '../components/Form';
import { Icon } from '../components/Icon';
import { copyText } from '../model/clipboard';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/integrations';

export const REFRESH_MS = 2_000;

export function Section({
  title,
  text,
  action,
  onAction,
  children,
}: {
  title: string;
  text: string;
  action: string;
  onAction?: () => void;
  children: ReactNode;
}): ReactNode {
  return (
    <section aria-label={title} className="space-y-3 pb-5">
      <div className="flex flex-wrap items-center gap-x-6 gap-y-3">
        <div className="min-w-56 flex-1">
          <h2 className="font-semibold">{title}</h2>
          <p className="text-sm text-ink-2">{text}</p>
        </div>
        {onAction && (
          <button type="button" className="btn btn-accent" onClick={onAction}>
            <Icon name="plus" size={18} />
            {action}
          </button>
        )}
      </div>
      {children}
    </section>
  );
}

interface FormDialogProps {
  title: string;
  action: string;
  /** Labels the secret that `onSubmit` returns. Without it, the dialog closes on success. */
  secretLabel?: string | false;
  onSubmit: (field: (name: string) => string) => Promise<string | void>;
  onClose: () => void;
  children: ReactNode;
}

export function FormDialog({ title, action, secretLabel, onSubmit, onClose, children }: FormDialogProps): ReactNode {
  const { busy, error, run } = useBusy();
  const [secret, setSecret] = useState('');
  const submit = (field: (name: string) => string): Promise<void> =>
    run(async () => {
      const result = await onSubmit((name) => field(name).trim());
      if (secretLabel && result) setSecret(result);
      else onClose();
    });
  return (
    <Dialog title={title} onClose={onClose}>
      {secret && secretLabel ? (
        <Secret label={secretLabel} value={secret} />
      ) : (
        <form className="space-y-4" onSubmit={(event) => void submit(submitted(event))}>
          {children}
          <ErrorText>{error}</ErrorText>
          <button type="submit" className="btn btn-accent w-full" disabled={busy}>
            {action}
          </button>
        </form>
      )}
    </Dialog>
  );
}

function Secret({ label, value }: { label: string; value: string }): ReactNode {
  const [state, setState] = useState<'new' | 'copied' | 'failed'>('new');
  return (
    <div className="space-y-3">
      <Field
        readOnly
        autoFocus
        dir="ltr"
        label={label}
        hint={t('once')}
        value={value}
        onFocus={(event) => event.target.setSelectionRange(0, value.length, 'backward')}
      />
      <button
        type="button"
        aria-live="polite"
        className="btn btn-accent w-full"
        onClick={() =>
          void copyText(value).then(
            () => setState('copied'),
            () => setState('failed'),
          )
        }
      >
        <Icon name={state === 'copied' ? 'check' : 'copy'} size={18} />
        {t(state === 'copied' ? 'copied' : 'copy')}
      </button>
      <ErrorText>{state === 'failed' && say('link.copyFailed')}</ErrorText>
    </div>
  );
}

export function UrlField({ value, first = true }: { value?: string; first?: boolean }): ReactNode {
  return (
    <Field
      required
      data-first={first || undefined}
      name="url"
      type="url"
      dir="ltr"
      maxLength={2048}
      placeholder="https://"
      label={t('url')}
      defaultValue={value}
    />
  );
}

/** Each option is a form field of its own name. */
export function Checkboxes<Option extends string>({
  legend,
  options,
  checked,
  describe,
}: {
  legend: string;
  options: readonly Option[];
  checked: readonly Option[];
  describe?: (option: Option) => string;
}): ReactNode {
  return (
    <fieldset>
      <legend className="text-sm font-medium">{legend}</legend>
      {options.map((option) => (
        <label key={option} className="flex min-h-8 cursor-pointer items-center gap-2 text-sm pointer-coarse:min-h-11">
          <input type="checkbox" name={option} defaultChecked={checked.includes(option)} className="size-4 shrink-0 accent-accent" />
          <code className="font-mono">{option}</code> <span className="text-ink-2">{describe?.(option)}</span>
        </label>
      ))}
    </fieldset>
  );
}
