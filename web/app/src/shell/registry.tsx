// Holds the installed features and draws their entries, so that views need not import them.

import { createElement, type ComponentType, type ReactNode } from 'react';
import type { ComposerHooks, Feature, SlotProps, WrapperProps } from '../room/extensions';
import { Boundary } from './Boundary';

let features: readonly Feature[] = [];

export const composerHooks: ComposerHooks = { useHasFiles: () => false, sendWithFiles: async () => undefined, useCustomEmoji: () => [] };

/** Must be called once, before the first render. Entries appear in the order of `installed`. */
export function install(installed: readonly Feature[]): void {
  features = installed;
  Object.assign(composerHooks, ...registered('composer'));
}

export const registered = <Kind extends keyof Feature>(kind: Kind): NonNullable<Feature[Kind]>[] =>
  features.map((feature) => feature[kind]).filter((entry) => entry != null);

export function slot<Name extends keyof SlotProps>(name: Name, props: SlotProps[Name]): ReactNode {
  return features.flatMap(({ slots }, index) => {
    const entry: ComponentType<SlotProps[Name]> | undefined = slots?.[name];
    return entry ? <Boundary key={index}>{createElement(entry, props)}</Boundary> : [];
  });
}

/** Later features wrap earlier ones. */
export function wrapped<Name extends keyof WrapperProps>(name: Name, props: WrapperProps[Name]): ReactNode {
  return features.reduce<ReactNode>((children, { wrappers }) => {
    const entry: ComponentType<WrapperProps[Name]> | undefined = wrappers?.[name];
    return entry ? createElement(entry, props, children) : children;
  }, props.children);
}
