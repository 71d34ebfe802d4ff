// Asks the user to confirm their identity whenever the server refuses a sensitive request, which the SDK then repeats.

import { useEffect, useState, type ReactNode } from 'react';
import { DialogBoundary } from '../components/boundaries';
import { useEngine } from '../model/use';
import { lazy } from '../shell/lazy';

const RecentSignInDialog = lazy(() => import('./RecentSignInDialog'));

export function RecentSignInPrompt(): ReactNode {
  const { recentSignIn } = useEngine().client.auth;
  const [prompt, setPrompt] = useState<{ finish: (confirmed: boolean) => void } | null>(null);
  useEffect(() => {
    let finish: ((confirmed: boolean) => void) | undefined;
    recentSignIn.setPrompt(() =>
      new Promise<boolean>((resolve) => {
        finish = resolve;
        setPrompt({ finish });
      }).finally(() => setPrompt(null)),
    );
    return () => {
      recentSignIn.setPrompt(null);
      finish?.(false);
    };
  }, [recentSignIn]);
  return (
    prompt && (
      <DialogBoundary onClose={() => prompt.finish(false)}>
        <RecentSignInDialog onFinish={prompt.finish} />
      </DialogBoundary>
    )
  );
}
