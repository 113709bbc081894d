/** The dialog that shows the plan of an action, and runs it only when that is confirmed. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ActionPlan, ConsoleAction, ConsoleFailure } from '../../model.ts';
import { type ApiResult, call, refreshViews } from './api.ts';
import { el, type Markup } from './elements.ts';

const proposeEvent = 'themis-propose';

const verbs: Readonly<Record<ConsoleAction['kind'], string>> = {
  drain: 'Drain',
  leave: 'Leave',
  stay: 'Stay',
  fence: 'Fence',
  move: 'Move',
  split: 'Split',
  repair: 'Repair',
  scrub: 'Scrub',
  resolve: 'Resolve',
  resume: 'Resume',
  retry: 'Retry',
  backup: 'Back up',
};

/** Opens the dialog. */
export function propose(action: ConsoleAction): void {
  dispatchEvent(new CustomEvent(proposeEvent, { detail: action }));
}

/** `subject` completes the name for screen readers: "Drain" "node 2". */
export function actionButton(action: ConsoleAction, subject: string): VNode {
  const verb = verbs[action.kind];
  const attributes = { 'aria-label': `${verb} ${subject}`, onClick: () => propose(action) };
  return el('button', { ...attributes, key: verb, 'aria-haspopup': 'dialog' }, verb);
}

interface Proposal {
  readonly action: ConsoleAction;
  /** The error of the last attempt to run the action. */
  readonly failure: ConsoleFailure | null;
}

export function ActionDialog(): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const [proposal, setProposal] = useState<Proposal | null>(null);
  const [planned, setPlanned] = useState<ApiResult<ActionPlan> | null>(null);
  useEffect(() => {
    const open = (event: Event): void => {
      setPlanned(null);
      setProposal({ action: (event as CustomEvent<ConsoleAction>).detail, failure: null });
    };
    addEventListener(proposeEvent, open);
    return () => removeEventListener(proposeEvent, open);
  }, []);
  useEffect(() => {
    if (proposal === null) return dialog.current?.close();
    let isCurrent = true;
    if (!dialog.current?.open) dialog.current?.showModal();
    void call<ActionPlan>('plan', proposal.action).then((plan) => isCurrent && setPlanned(plan));
    return () => {
      isCurrent = false;
    };
  }, [proposal]);

  const close = (): void => setProposal(null);
  const attributes = { ref: dialog, 'aria-labelledby': 'plan-title', onClose: close };
  if (proposal === null) return el('dialog', attributes);
  const { action } = proposal;
  const plan = planned?.value ?? null;
  const run = async (): Promise<void> => {
    setPlanned(null);
    const { failure } = await call('run', { plan: plan?.id });
    setProposal(failure === null ? null : { action, failure });
    refreshViews();
  };
  const isFinal = action.kind === 'fence' || action.kind === 'split';
  return el(
    'dialog',
    attributes,
    el('h2', { id: 'plan-title' }, plan?.title ?? verbs[action.kind]),
    el(
      'div',
      { 'aria-live': 'polite' },
      [proposal.failure, planned?.failure].map((one) => one && el('p.notice.bad', one.message)),
      planned === null && el('p.empty', 'Asking the store…'),
      plan && planText(plan),
    ),
    el(
      'footer',
      el('button', { onClick: close, autofocus: true }, plan?.id ? 'Cancel' : 'Close'),
      plan?.id &&
        el(isFinal ? 'button.danger' : 'button.primary', { onClick: run }, verbs[action.kind]),
    ),
  );
}

function planText({ refusal, effects, warnings, command }: ActionPlan): Markup {
  if (refusal !== null) return el('p.notice.bad', el('strong', 'Not possible now. '), refusal);
  return [
    el('h3', 'What will happen'),
    el(
      'ul',
      effects.map((effect) => el('li', effect)),
    ),
    warnings.map((warning) => el('p.notice.warn', warning)),
    el('h3', 'The same in a shell'),
    el('pre', command),
  ];
}
