// The small parts that several panels use.
import { useEffect, useId, useRef, type KeyboardEvent, type MouseEvent, type ReactNode } from 'react';

const iconPaths = {
  play: 'M5 3l8 5-8 5z',
  pause: 'M4 3h3v10H4zM9 3h3v10H9z',
  forward: 'M3 3l7 5-7 5zM11 3h2v10h-2z',
  back: 'M13 3L6 8l7 5zM3 3h2v10H3z',
  start: 'M2 3h1.6v10H2zM9 3L4 8l5 5zM14 3L9 8l5 5z',
  theme: 'M8 1.5a6.5 6.5 0 100 13 6.5 6.5 0 000-13zM8 3v10A5 5 0 018 3z',
  check: 'M6.4 12.4L2.3 8.3l1.3-1.3 2.8 2.8 6-6 1.3 1.3z',
  cross: 'M4.3 3L8 6.7 11.7 3 13 4.3 9.3 8l3.7 3.7-1.3 1.3L8 9.3 4.3 13 3 11.7 6.7 8 3 4.3z',
  minus: 'M3 7.1h10v1.8H3z',
  plus: 'M7.1 3h1.8v4.1H13v1.8H8.9V13H7.1V8.9H3V7.1h4.1z',
  left: 'M10 2.7L11.3 4l-4 4 4 4-1.3 1.3L4.7 8z',
  right: 'M6 2.7L4.7 4l4 4-4 4L6 13.3 11.3 8z',
  list: 'M2 3h12v1.6H2zM2 7.2h12v1.6H2zM2 11.4h12V13H2z',
};

export function Icon({ name }: { readonly name: keyof typeof iconPaths }): ReactNode {
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={iconPaths[name]} fillRule="evenodd" />
    </svg>
  );
}

interface ButtonProps {
  readonly onPress: () => unknown;
  readonly children: ReactNode;
  /** Names a button that shows only an icon, or explains one that has a text. */
  readonly label?: string;
  readonly hint?: string;
  readonly isPrimary?: boolean;
  /** Unlike a disabled button, it keeps the keyboard's focus. */
  readonly isInactive?: boolean;
  /** A press turns it into its opposite, so a double click counts as one. */
  readonly isToggle?: boolean;
}

export function Button({ onPress, children, label, hint, isPrimary, isInactive, isToggle }: ButtonProps): ReactNode {
  const press = ({ detail: clicks }: MouseEvent): void => {
    const isRepeat = isToggle && clicks > 1;
    if (!isInactive && !isRepeat) void onPress();
  };
  return (
    <button
      type="button"
      className={isPrimary ? 'primary' : undefined}
      aria-label={label}
      aria-disabled={isInactive}
      title={hint ?? label}
      onClick={press}
    >
      {children}
    </button>
  );
}

interface ChoiceProps<T> {
  readonly label: string;
  readonly options: readonly T[];
  readonly value: T;
  readonly onChange: (value: T) => unknown;
  readonly show?: (value: T) => string;
}

export function Select<T extends string | number>({
  label,
  options,
  value,
  onChange,
  show = String,
}: ChoiceProps<T>): ReactNode {
  return (
    <select aria-label={label} value={value} onChange={({ target }) => void onChange(options[target.selectedIndex]!)}>
      {options.map((option) => (
        <option key={option} value={option}>
          {show(option)}
        </option>
      ))}
    </select>
  );
}

/** One of a few choices, all of which are in view. */
export function Segments<T extends string>({
  label,
  options,
  value,
  onChange,
  show = String,
}: ChoiceProps<T>): ReactNode {
  return (
    <div className="segments" role="group" aria-label={label}>
      {options.map((option) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => void onChange(option)}>
          {show(option)}
        </button>
      ))}
    </div>
  );
}

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ReactNode;
}

/** It is open for as long as it is rendered. */
export function Dialog({ title, onClose, children }: DialogProps): ReactNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useEffect(() => {
    const opener = document.activeElement;
    dialog.current?.showModal();
    return () => {
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={onClose}>
      <div className="bar">
        <h2 id={titleId}>{title}</h2>
        <Button label="Close" onPress={onClose}>
          <Icon name="cross" />
        </Button>
      </div>
      {children}
    </dialog>
  );
}

interface EyebrowProps {
  readonly kind: 'lesson' | 'exercise';
  readonly name: string;
  readonly children: ReactNode;
}

/** The first line of the guide, with the name by which a link opens the lesson or the exercise. */
export function Eyebrow({ kind, name, children }: EyebrowProps): ReactNode {
  return (
    <p className="eyebrow named">
      <span>{children}</span>
      <span title={`To link to this ${kind}, end the page’s address with #${kind}=${name}`}>{name}</span>
    </p>
  );
}

/** The properties that make a shape of a drawing work like a button. */
export function asButton(label: string, onPress: () => void): Record<string, unknown> {
  return {
    role: 'button',
    tabIndex: 0,
    'aria-label': label,
    // Not `onClick`, because a moving shape may have left the pointer by the time the button is released.
    onPointerDown: onPress,
    onClick: onPress,
    // A click must not bring the focus, or Space would press the shape again, and not play.
    onMouseDown: (event: MouseEvent) => {
      event.preventDefault();
      if (document.activeElement instanceof HTMLElement) document.activeElement.blur();
    },
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key !== 'Enter' && event.key !== ' ') return;
      event.preventDefault();
      onPress();
    },
  };
}

/** Joins the names of the classes whose condition holds. */
export function classes(...names: readonly (string | false | undefined)[]): string {
  return names.filter(Boolean).join(' ');
}
