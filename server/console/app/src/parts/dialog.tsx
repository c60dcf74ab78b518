// Dialogs: the browser's own, which keeps the focus inside and closes with Escape.
import { X } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { newOperation, type Motive } from '../api';
import { messageOf } from '../problems';
import { TextField } from './fields';
import { Icon } from './icon';

interface DialogProps {
  title: ComponentChildren;
  children: ComponentChildren;
  onClose: () => void;
  class?: string;
  /** Whether it closes by its own buttons alone, since what it shows does not come again. */
  isLasting?: boolean;
}

export function Dialog({ title, children, onClose, class: name, isLasting }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useId();
  // Before the next key arrives: who types on at once loses nothing.
  useLayoutEffect(() => {
    const before = document.activeElement as HTMLElement | null;
    dialog.current!.showModal();
    // The browser would begin with the button that closes it.
    const fields = [...dialog.current!.querySelectorAll<HTMLInputElement>('form input, form select, form textarea')];
    (fields.find((field) => !field.value) ?? fields[0])?.focus();
    // As long as the dialog is there, nothing outside of it takes the focus.
    return () => queueMicrotask(() => before?.focus());
  }, []);
  const isOutside = (event: MouseEvent) => event.target === dialog.current;
  return (
    <dialog
      ref={dialog}
      class={name}
      aria-labelledby={heading}
      onClose={onClose}
      onCancel={(event) => isLasting && event.preventDefault()}
      onMouseDown={(event) => isOutside(event) && !isLasting && dialog.current!.close()}
    >
      <div class="dialog">
        <header>
          <h2 id={heading}>{title}</h2>
          {!isLasting && (
            <button type="button" class="quiet" aria-label="Close dialog" onClick={() => dialog.current!.close()}>
              <Icon of={X} />
            </button>
          )}
        </header>
        {children}
      </div>
    </dialog>
  );
}

interface ChangeProps {
  title: ComponentChildren;
  /** What the button says. */
  action: string;
  isDangerous?: boolean;
  /** Whether nobody should do it without saying why. */
  needsReason?: boolean;
  children: ComponentChildren;
  /** run makes the change. The dialog closes when it has ended, unless it failed. Closing the dialog aborts the signal. */
  run: (motive: Motive, signal: AbortSignal) => Promise<unknown>;
  onClose: () => void;
}

/** ChangeDialog asks before a change, and why and for whom it is made, since the history keeps that. */
export function ChangeDialog({ title, action, isDangerous, needsReason, children, run, onClose }: ChangeProps) {
  // Who tries again after an error goes on with the same operation.
  const [motive, setMotive] = useState<Motive>(() => ({ operation: newOperation() }));
  const [error, setError] = useState('');
  const [isRunning, setRunning] = useState(false);
  const abort = useRef(new AbortController());
  const close = () => {
    abort.current.abort();
    onClose();
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    setError('');
    setRunning(true);
    try {
      await run(motive, abort.current.signal);
      if (!abort.current.signal.aborted) onClose();
    } catch (problem) {
      setError(messageOf(problem as Error));
      setRunning(false);
    }
  };
  return (
    <Dialog title={title} onClose={close}>
      <form onSubmit={submit}>
        {children}
        <div class="pair motive">
          <TextField
            label="Reason"
            rows={1}
            required={needsReason}
            hint={`${needsReason ? 'Required' : 'Optional'}. Recorded in the history.`}
            value={motive.reason ?? ''}
            onInput={(reason) => setMotive({ ...motive, reason })}
          />
          <TextField
            label="On behalf of"
            hint="Optional. Who requested the change."
            value={motive.onBehalfOf ?? ''}
            onInput={(onBehalfOf) => setMotive({ ...motive, onBehalfOf })}
          />
        </div>
        <footer>
          {error && (
            <p class="error" role="alert">
              {error}
            </p>
          )}
          <button type="button" onClick={close}>
            {isRunning ? 'Stop' : 'Cancel'}
          </button>
          <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isRunning}>
            {isRunning ? 'Working…' : action}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
