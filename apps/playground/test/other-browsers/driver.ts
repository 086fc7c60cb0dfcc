import type { Programs } from './programs.js';

/** The commands of WebDriver that the tests need. Playwright drives only its own builds of Firefox and WebKit. */
export interface Driver {
  navigate(url: string): Promise<unknown>;
  /** Runs the body of a function in the page. */
  execute<T>(script: string): Promise<T>;
  /** Clicks the first element at an XPath, as a mouse would. */
  click(xpath: string): Promise<unknown>;
  /** Sets the outer size of the window. */
  resize(width: number, height: number): Promise<unknown>;
  /** Resolves to a PNG in base64. */
  screenshot(): Promise<string>;
}

export interface OtherBrowser {
  readonly name: string;
  readonly isInstalled: boolean;
  start(programs: Programs): Promise<Driver>;
}

/** WebDriver names an element by an object whose only value is its id. */
export type ElementReference = Readonly<Record<string, string>>;
