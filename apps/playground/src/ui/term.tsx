import { createContext, useContext, useEffect, useId, useRef, useState } from 'react';
import type { CSSProperties, PointerEvent, ReactNode } from 'react';
import { phrasesOf } from '../lessons/definitions.js';
import { corrected } from '../run/corrections.js';
import type { Setup } from '../run/script.js';

/** The rules that are off in the run that is shown, for which the definitions are corrected. */
export const RulesOff = createContext<Setup['rulesOff']>(undefined);

/** In multiples of the font size. */
const definitionWidth = 21;

interface TermProps {
  /** Without one, the term is plain text. */
  readonly definition: string | undefined;
  readonly children: ReactNode;
}

/** A word that shows its definition when it is pointed at, tapped, or reached by Tab. */
export function Term({ definition, children }: TermProps): ReactNode {
  const id = useId();
  const rulesOff = useContext(RulesOff);
  const word = useRef<HTMLSpanElement>(null);
  /** Undefined while the definition is hidden. */
  const [position, setPosition] = useState<CSSProperties>();
  const show = (): void => setPosition(positionBeside(word.current!));
  const isShown = position !== undefined;
  useEffect(() => {
    if (!isShown) return;
    const listening = new AbortController();
    for (const type of ['keydown', 'pointerdown', 'wheel', 'resize']) {
      addEventListener(type, () => setPosition(undefined), { signal: listening.signal, capture: true });
    }
    return () => listening.abort();
  }, [isShown]);
  // A finger leaves at the end of its tap, when the definition has only just appeared.
  const leave = ({ pointerType }: PointerEvent): void => {
    if (pointerType === 'mouse') setPosition(undefined);
  };
  if (definition === undefined) return children;
  return (
    <span onPointerEnter={show} onPointerLeave={leave}>
      {/* Not a button element, because a line may break between that and its punctuation. */}
      <span
        ref={word}
        role="button"
        tabIndex={0}
        className="term"
        aria-describedby={isShown ? id : undefined}
        onFocus={show}
        onClick={show}
        onKeyDown={({ key }) => key === 'Enter' && show()}
      >
        {children}
      </span>
      {isShown && (
        <span id={id} role="tooltip" className="definition" style={position}>
          {corrected(definition, rulesOff)}
        </span>
      )}
    </span>
  );
}

/** Below the word in the upper half of the window, and above it in the lower half. It never leaves the window. */
function positionBeside(word: Element): CSSProperties {
  const { left, top, bottom } = word.getBoundingClientRect();
  const width = `min(${definitionWidth}rem, 100vw)`;
  const horizontal = { width, left: `min(${left}px, 100vw - ${width})` };
  return top < innerHeight / 2 ? { ...horizontal, top: bottom } : { ...horizontal, bottom: innerHeight - top };
}

/** The paragraphs of a text, in which the first occurrence of each term has its definition. */
export function Explained({ text }: { readonly text: string }): ReactNode {
  const paragraphs: ReactNode[][] = [[]];
  for (const [index, phrase] of phrasesOf(text).entries()) {
    const [first, ...later] = phrase.text.split('\n\n');
    paragraphs.at(-1)!.push(
      <Term key={`${index} ${first}`} definition={phrase.definition}>
        {first}
      </Term>,
    );
    paragraphs.push(...later.map((beginning) => [beginning]));
  }
  return paragraphs.map((phrases, index) => (
    <p key={index} className="text">
      {phrases}
    </p>
  ));
}
