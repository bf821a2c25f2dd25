import { createContext, Fragment, type ComponentChildren, type VNode } from 'preact';
import { useCallback, useContext, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Modal while it is rendered. The browser keeps the focus inside, closes it on Escape and gives the focus back. */
export function Dialog({ title, onClose, children }: DialogProps): VNode {
  const id = useId();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose}>
      <div class="stack">
        <h2 id={id}>{title}</h2>
        {children}
      </div>
    </dialog>
  );
}

/** Shows or replaces the dialog of a button; null removes it. */
type Show = (button: object, dialog: VNode | null) => void;

const ShowContext = createContext<Show>(() => undefined);

/** Holds the open dialogs of a view. They outlive their buttons, whose rows may move off the page at any time. */
export function DialogHost({ children }: { readonly children: ComponentChildren }): VNode {
  const [dialogs, setDialogs] = useState<ReadonlyMap<object, VNode>>(new Map());
  const show = useCallback<Show>((button, dialog) => {
    setDialogs((before) => {
      const after = new Map(before);
      if (dialog === null) after.delete(button);
      else after.set(button, dialog);
      return after;
    });
  }, []);
  return (
    <ShowContext.Provider value={show}>
      {children}
      {[...dialogs].map(([button, dialog]) => (
        <Fragment key={button}>{dialog}</Fragment>
      ))}
    </ShowContext.Provider>
  );
}

export interface DialogButtonProps {
  readonly label: string;
  /** Read aloud instead of the label, where several buttons have the same one. */
  readonly name?: string;
  readonly small?: boolean;
  readonly destructive?: boolean;
  readonly children: (close: () => void) => VNode;
}

/** Its dialog follows its properties, and keeps the last ones when the button is gone. */
export function DialogButton({ label, name, small, destructive, children }: DialogButtonProps): VNode {
  const show = useContext(ShowContext);
  const [button] = useState({ isOpen: false });
  const close = (): void => {
    button.isOpen = false;
    show(button, null);
  };
  const open = (): void => {
    button.isOpen = true;
    show(button, children(close));
  };
  useLayoutEffect(() => {
    if (button.isOpen) open();
  }, [children]);
  return (
    <button
      type="button"
      class={`${small === true ? 'small' : ''} ${destructive === true ? 'critical' : ''}`}
      aria-label={name}
      aria-haspopup="dialog"
      onClick={open}
    >
      {label}
    </button>
  );
}
