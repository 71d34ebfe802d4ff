// A code block with its language and a copy button. The code is plain until the highlighter has loaded.

import { useMemo, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { copyText } from '../model/clipboard';
import { toast } from '../model/state';
import { chunk } from '../shell/lazy';
import { say } from '../words';

const COPIED_MS = 1_500;
const { useModule: useHighlighter } = chunk(() => import('./highlight'));

export function CodeBlock({ code, lang }: { code: string; lang: string }): ReactNode {
  const [copied, setCopied] = useState(false);
  const highlighter = useHighlighter(lang !== '');
  const shown = useMemo(() => (lang && highlighter ? highlighter.highlight(code, lang.toLowerCase()) : code), [code, lang, highlighter]);
  const copy = (): void => {
    copyText(code).then(
      () => {
        setCopied(true);
        setTimeout(() => setCopied(false), COPIED_MS);
      },
      () => toast(say('message.copyFailed')),
    );
  };
  return (
    <div dir="ltr" className="code group/code">
      {lang && (
        <span aria-hidden="true" className="code-language">
          {lang}
        </span>
      )}
      <pre tabIndex={0} role="group" aria-label={lang ? say('code.labelIn', { language: lang }) : say('code.label')}>
        <code>{shown}</code>
      </pre>
      <button type="button" className="code-copy" aria-label={say(copied ? 'code.copied' : 'code.copy')} onClick={copy}>
        <Icon name={copied ? 'check' : 'copy'} size={16} />
      </button>
    </div>
  );
}
