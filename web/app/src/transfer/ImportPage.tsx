// Imports an uploaded export, after an optional dry run in which authors can be mapped to accounts.

import { TransferApi, type ImportOptions, type ImportReport } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { FileField } from '../components/FileField';
import { ErrorText, Field, SelectField } from '../components/Form';
import { Toggle } from '../components/Toggle';
import { useEngine } from '../model/use';
import { useBusy } from '../rooms/useBusy';
import { say } from '../words';
import { t } from '../words/features/transfer';
import { ImportResult } from './ImportResult';
import { InviteEveryone } from './InviteEveryone';
import { RunningImports } from './RunningImports';

/** What a toggle turns off, because the two contradict each other. */
const EXCLUDED: Record<string, ImportOptions> = { public: { private: false }, private: { public: false } };

export function ImportPage(): ReactNode {
  return (
    <div className="space-y-8">
      <ImportForm />
      <RunningImports />
      <InviteEveryone />
    </div>
  );
}

function ImportForm(): ReactNode {
  const { client } = useEngine();
  const [file, setFile] = useState<File>();
  const [options, setOptions] = useState<ImportOptions>({});
  const [report, setReport] = useState<ImportReport>();
  /** The workspaces that have the name of the one to import, and which is meant: an ID, or `new`. */
  const [sameName, setSameName] = useState<{ workspaces: NonNullable<ImportReport['same_name']>; choice: string }>();
  const { busy, error, run } = useBusy();
  const change = (changes: ImportOptions): void => setOptions({ ...options, ...changes });
  const choose = (chosen: File | undefined): void => {
    setFile(chosen);
    setSameName(undefined);
    setReport(undefined);
    change({ map: {} });
  };
  const start = (dry_run: boolean): void => {
    change({ dry_run });
    setReport(undefined);
    void run(async () => {
      const target = sameName && (sameName.choice === 'new' ? { new_workspace: true } : { workspace: sameName.choice });
      const result = await new TransferApi(client.auth).import(file!, { ...options, ...target, dry_run }, setReport);
      if (result.same_name) {
        setSameName({ workspaces: result.same_name, choice: '' });
        return setReport(undefined);
      }
      // After an error the authors stay listed, so that a mistyped username can be corrected.
      setReport(result.error ? { ...result, authors: report?.authors ?? [] } : result);
    });
  };
  const isReady = file && sameName?.choice !== '';
  return (
    <fieldset disabled={busy} className="min-w-0 space-y-4">
      <FileField label={t('file')} hint={t('file.hint')} onChange={(event) => choose(event.target.files?.[0])} />
      {(['workspace', 'room'] as const).map((name) => (
        <Field
          key={name}
          label={t(name)}
          onChange={(event) => {
            change({ [name]: event.target.value.trim() });
            if (name === 'workspace') setSameName(undefined);
          }}
        />
      ))}
      {(['fetch_files', 'public', 'private', 'skip_bad'] as const).map((name) => (
        <Toggle
          key={name}
          label={t(name)}
          hint={t(`${name}.hint`)}
          checked={options[name] ?? false}
          onChange={(on) => change({ ...EXCLUDED[name], [name]: on })}
        />
      ))}
      {sameName && (
        <SelectField
          autoFocus
          label={t('sameName', { name: sameName.workspaces[0]!.name })}
          hint={t('sameName.hint')}
          value={sameName.choice}
          onChange={(event) => setSameName({ ...sameName, choice: event.target.value })}
        >
          <option value="" disabled>
            {t('sameName.choose')}
          </option>
          {sameName.workspaces.map(({ id, members }) => (
            <option key={id} value={id}>
              {t('sameName.existing', { members: say('header.members', { count: members }), id: id.slice(-6) })}
            </option>
          ))}
          <option value="new">{t('sameName.new')}</option>
        </SelectField>
      )}
      <div className="flex flex-wrap gap-2">
        <button type="button" className="btn btn-quiet" disabled={!isReady} onClick={() => start(true)}>
          {t('check')}
        </button>
        <button type="button" className="btn btn-accent" disabled={!isReady} onClick={() => start(false)}>
          {t('start')}
        </button>
      </div>
      {busy && <progress aria-label={t('import')} className="w-full" max={100} value={report?.percent} />}
      <ErrorText>{error ?? report?.error}</ErrorText>
      {report && <ImportResult report={report} options={options} onMap={(map) => change({ map })} />}
    </fieldset>
  );
}
