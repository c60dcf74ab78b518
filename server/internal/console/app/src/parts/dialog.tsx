// Dialogs: the browser's own, which keeps the focus inside and closes with Escape.
import { X } from 'lucide';
import { createContext, type ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { OutcomeUnknown, Stopped, newOperation, type Motive } from '../api';
import { isConflict } from '../editing';
import type { Effect } from '../messages';
import { messageOf } from '../problems';
import { readAgain } from '../queries';
import { useSession } from '../session';
import { Button } from './buttons';
import { TextField } from './fields';
import { FormError, useSubmit } from './form';
import { Unlinking } from './names';

interface DialogProps {
  title: ComponentChildren;
  children: ComponentChildren;
  /** onClose is a request: the dialog stays open for as long as it is rendered. */
  onClose: () => void;
  class?: string;
  /** Whether it closes by its own buttons alone, since what it shows does not come again. */
  isLasting?: boolean;
  /** Whether a request is under way. onClose then stops it, which discards no input. */
  isRunning?: boolean;
}

export function Dialog({ title, children, onClose, class: name, isLasting, isRunning }: DialogProps) {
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
  const hasInput = useRef(false);
  const [isAsking, setAsking] = useState(false);
  const noteInput = (event: Event) => {
    if ((event.target as HTMLElement).closest('form')) hasInput.current = true;
  };
  const dismiss = () => {
    if (!isLasting) onClose();
  };
  // A click outside and Escape can both happen by accident.
  const askOrDismiss = () => {
    if (hasInput.current && !isRunning) setAsking(true);
    else dismiss();
  };
  // The question takes the focus, so that a keyboard can answer it.
  useLayoutEffect(() => {
    if (!isAsking) return;
    const before = document.activeElement as HTMLElement | null;
    dialog.current!.querySelector<HTMLElement>('.discard button')!.focus();
    return () => before?.focus();
  }, [isAsking]);
  const onMouseDown = (event: MouseEvent) => {
    if (event.target === dialog.current) askOrDismiss();
  };
  const onCancel = (event: Event) => {
    if (event.target !== dialog.current || !event.cancelable) return;
    event.preventDefault();
    askOrDismiss();
  };
  // Browsers close a dialog on a second Escape, whatever the page says.
  const onForcedClose = () => {
    dialog.current?.showModal();
    askOrDismiss();
  };
  const discard = () => {
    setAsking(false);
    dismiss();
  };
  return (
    <dialog
      ref={dialog}
      class={name}
      aria-labelledby={heading}
      onClose={onForcedClose}
      onCancel={onCancel}
      onMouseDown={onMouseDown}
      onInput={noteInput}
      onPaste={noteInput}
    >
      <div class="dialog">
        <header>
          <h2 id={heading}>{title}</h2>
          {!isLasting && <Button icon={X} class="quiet" aria-label="Close dialog" onClick={dismiss} />}
          {isAsking && (
            <div class="discard" role="alert">
              <span>Discard what you have entered?</span>
              <Button label="Keep editing" onClick={() => setAsking(false)} />
              <Button label="Discard" class="danger" onClick={discard} />
            </div>
          )}
        </header>
        {children}
      </div>
    </dialog>
  );
}

/** A preview calls this with whether its change is certain to be rejected. The dialog around it then does not offer the change. */
export const SetRejected = createContext((_isRejected: boolean) => {});

/** Previewed is an effect, with the revision token of its dry run if a write can be conditional on that. */
export type Previewed = Effect & {
  token?: string;
  /** confirm repeats the dry run, and returns its token if it shows no further gain. */
  confirm?: (signal: AbortSignal) => Promise<string | undefined>;
};

const maxAttempts = 3;

/**
 * ifStillAsPreviewed makes a write conditional on a preview. The node also rejects it after changes that turn out to
 * make no difference, and in a busy project some always come, so only a further gain is put to the user.
 */
async function ifStillAsPreviewed(
  previewed: Previewed | undefined,
  signal: AbortSignal,
  write: (reviewed: string[]) => Promise<unknown>,
) {
  let token = previewed?.token;
  for (let attempt = 1; ; attempt++) {
    try {
      return await write(token ? [token] : []);
    } catch (problem) {
      if (!isConflict(problem) || attempt === maxAttempts) throw problem;
      if (!token) continue;
      token = await previewed?.confirm?.(signal);
      if (!token) throw problem;
    }
  }
}

/** A preview calls this with the effect that it shows, if any. */
export const SetPreviewed = createContext((_effect?: Previewed) => {});

const outdated =
  'Access has changed in the meantime, so this change was not made. Review the updated dialog, and confirm again.';

interface ChangeProps {
  title: ComponentChildren;
  /** What the button says. */
  action: string;
  isDangerous?: boolean;
  /** Whether the change is conditional on its preview. Never set it for a stop or a revocation, which must get through. */
  givesAccess?: boolean;
  /** Whether nobody should do it without saying why. */
  needsReason?: boolean;
  /** What else to say if it is unknown whether the change was made. */
  ifUnknown?: string;
  children: ComponentChildren;
  /** run makes the change. The dialog closes when it has ended, unless it failed. Stop aborts the signal, which is also the motive's. */
  run: (motive: Motive, signal: AbortSignal, previewed?: Effect) => Promise<unknown>;
  onClose: () => void;
}

/** ChangeDialog asks before a change, and why and for whom it is made, since the history keeps that. */
export function ChangeDialog(props: ChangeProps) {
  const { title, action, isDangerous, givesAccess, needsReason, ifUnknown = '', children, run, onClose } = props;
  const { announce } = useSession();
  // Who tries again after an error goes on with the same operation.
  const [motive, setMotive] = useState<Motive>(() => ({ operation: newOperation() }));
  const [isRejected, setRejected] = useState(false);
  const [previewed, setPreviewed] = useState<Previewed>();
  const [isStopping, setStopping] = useState(false);
  const attempt = useRef<AbortController>(undefined);
  const hasLeft = useRef(false);
  const explain = (problem: Error) => {
    if (isConflict(problem)) return outdated;
    return problem instanceof OutcomeUnknown ? `${problem.message} ${ifUnknown}` : messageOf(problem);
  };
  const { submit, isRunning, error } = useSubmit(async () => {
    attempt.current = new AbortController();
    const { signal } = attempt.current;
    const write = (reviewed: string[]) => run({ ...motive, reviewed, signal }, signal, previewed);
    try {
      await (givesAccess ? ifStillAsPreviewed(previewed, signal, write) : write([]));
      onClose();
    } catch (problem) {
      // This includes the previews, which do not follow changes.
      if (isConflict(problem)) readAgain();
      if (hasLeft.current) announce(explain(problem as Error));
      throw problem;
    } finally {
      setStopping(false);
    }
  }, explain);
  // The dialog stays until the request that is under way has ended, because it has to report the outcome.
  const stop = () => {
    attempt.current?.abort(new Stopped());
    setStopping(true);
  };
  const close = isRunning ? stop : onClose;
  // Back can take the dialog away with its view.
  useEffect(() => {
    const leave = () => {
      hasLeft.current = true;
      attempt.current?.abort(new Stopped());
    };
    addEventListener('popstate', leave);
    return () => {
      // The router can remove the view before the listener runs. A failure must still be reported.
      hasLeft.current = true;
      removeEventListener('popstate', leave);
    };
  }, []);
  const isReasonBlank = needsReason && !!motive.reason && !motive.reason.trim();
  return (
    <Dialog title={title} onClose={close} isRunning={isRunning}>
      <form onSubmit={submit}>
        <SetRejected.Provider value={setRejected}>
          <SetPreviewed.Provider value={setPreviewed}>{children}</SetPreviewed.Provider>
        </SetRejected.Provider>
        <div class="pair motive">
          <TextField
            label="Reason"
            rows={1}
            required={needsReason}
            error={isReasonBlank ? 'Enter a reason that is not only spaces.' : undefined}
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
          <FormError error={error} />
          {isStopping && <p role="status">Stopping. Waiting for the outcome of the request that was already sent…</p>}
          <Button label={isRunning ? 'Stop' : 'Cancel'} disabled={isStopping} onClick={close} />
          <button type="submit" class={isDangerous ? 'danger' : 'primary'} disabled={isRunning || isRejected}>
            {isRunning ? 'Working…' : action}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

/** Preview is a scrollable part of a dialog, in which names are not links. */
export const Preview = ({ label, children }: { label: string; children: ComponentChildren }) => (
  <section class="preview" aria-label={label} tabIndex={0}>
    <Unlinking>{children}</Unlinking>
  </section>
);
