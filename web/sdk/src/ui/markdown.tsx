// Turns a Markdown tree into React elements, never into HTML from a string. Each block runs in its own direction.

import type { ListItem, Nodes, Root, Table, TableRow } from 'mdast';
import { Fragment, useState, type KeyboardEvent, type ReactNode } from 'react';
import { taskOf } from '../markdown/tasks';

/** The options of `renderMarkdown`. */
export interface MarkdownOptions {
  /** The accessible names of a hidden spoiler, a table and a task's checkbox. */
  labels: { spoiler: string; table: string; task: string };
  /** Renders a node, or returns undefined for the default. Links, mentions and code blocks are plain text by default. */
  custom: (node: Nodes, children: () => ReactNode) => ReactNode;
}

/** Renders a tree from `@hubbub/sdk/markdown`, without styles. */
export function renderMarkdown(tree: Root, options: MarkdownOptions): ReactNode {
  return renderAll(tree.children, options);
}

function renderAll(nodes: readonly Nodes[], options: MarkdownOptions): ReactNode {
  return nodes.map((node, index) => <Fragment key={index}>{renderNode(node, options)}</Fragment>);
}

/** The content of a block that has a direction. Its paragraphs decide that direction, so they must have none of their own. */
function renderNested(nodes: readonly Nodes[], options: MarkdownOptions): ReactNode {
  return nodes.map((node, index) => (
    <Fragment key={index}>{node.type === 'paragraph' ? <p>{renderAll(node.children, options)}</p> : renderNode(node, options)}</Fragment>
  ));
}

function renderNode(node: Nodes, options: MarkdownOptions): ReactNode {
  const children = (): ReactNode => ('children' in node ? renderAll(node.children, options) : null);
  const custom = options.custom(node, children);
  if (custom !== undefined) return custom;
  switch (node.type) {
    case 'paragraph':
      return <p dir="auto">{children()}</p>;
    case 'heading':
      return (
        <p dir="auto" data-depth={node.depth}>
          {children()}
        </p>
      );
    case 'strong':
      return <strong>{children()}</strong>;
    case 'emphasis':
      return <em>{children()}</em>;
    case 'delete':
      return <del>{children()}</del>;
    case 'spoiler':
      return <Spoiler label={options.labels.spoiler}>{children()}</Spoiler>;
    case 'inlineCode':
      return <code>{node.value}</code>;
    case 'blockquote':
      return <blockquote dir="auto">{renderNested(node.children, options)}</blockquote>;
    case 'list':
      return node.ordered ? <ol dir="auto">{children()}</ol> : <ul dir="auto">{children()}</ul>;
    case 'listItem':
      return renderItem(node, options);
    case 'thematicBreak':
      return <hr />;
    case 'table':
      return renderTable(node, options);
    case 'label':
      return <bdi className="mention">{node.value}</bdi>;
    default:
      return 'value' in node ? node.value : children();
  }
}

function renderItem(item: ListItem, options: MarkdownOptions): ReactNode {
  const task = taskOf(item);
  return (
    <li value={item.number} className={task && 'task'}>
      {task && (
        <span role="checkbox" aria-disabled aria-checked={task.done} aria-label={options.labels.task}>
          {task.done && (
            <svg aria-hidden="true" width="13" height="13" viewBox="0 0 24 24" fill="none" stroke="currentColor" strokeWidth="2">
              <path d="m5 12.5 4.5 4.5L19 7.5" />
            </svg>
          )}
        </span>
      )}
      {renderNested(task?.children ?? item.children, options)}
    </li>
  );
}

function renderTable({ children: [head, ...body], align }: Table, options: MarkdownOptions): ReactNode {
  const cells = (row: TableRow, Cell: 'th' | 'td'): ReactNode =>
    row.children.map((cell, index) => (
      <Cell key={index} style={{ textAlign: align?.[index] ?? undefined }}>
        {renderAll(cell.children, options)}
      </Cell>
    ));
  return (
    <div style={{ overflowX: 'auto' }} tabIndex={0} role="group" aria-label={options.labels.table}>
      <table dir="auto">
        <thead>
          <tr>{cells(head!, 'th')}</tr>
        </thead>
        <tbody>
          {body.map((row, index) => (
            <tr key={index}>{cells(row, 'td')}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Spoiler({ label, children }: { label: string; children: ReactNode }): ReactNode {
  const [shown, setShown] = useState(false);
  if (shown) {
    return (
      <span tabIndex={-1} className="spoiler shown">
        {children}
      </span>
    );
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    setShown(true);
  };
  return (
    <span role="button" tabIndex={0} className="spoiler" aria-label={label} onClick={() => setShown(true)} onKeyDown={onKeyDown}>
      <span style={{ visibility: 'hidden' }}>{children}</span>
    </span>
  );
}
