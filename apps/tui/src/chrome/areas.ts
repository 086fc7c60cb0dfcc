import type { Size } from '../layout/line.js';
import type { Model } from '../model/model.js';
import type { Ui } from '../ui/ui.js';
import { resultLines } from './result.js';

/** The minimum size of the terminal, which has one row more than the drawable area. */
export const least: Size = { columns: 40, rows: 10 };

/** If so, only a notice is shown and keys are ignored, because their effects would be invisible. */
export function isTooSmall({ columns, rows }: Size): boolean {
  return columns < least.columns || rows + 1 < least.rows;
}

/** Header and tabs above, the command line and the footer below. */
const chromeRows = 4;

/** Rows between the tabs and the command line. */
export function middleRows({ size }: Ui): number {
  return Math.max(0, size.rows - chromeRows);
}

/** Rows of a command's result with its title. It may take two thirds of the middle to be whole, or else gets half. */
export function resultRows(ui: Ui, model: Model): number {
  if (!ui.result || ui.mode === 'help') return 0;
  const half = Math.floor(middleRows(ui) / 2);
  const needed = resultLines(ui, model, half - 1).length + 1;
  return needed <= Math.ceil((middleRows(ui) * 2) / 3) ? needed : half;
}

/** Rows that are left for the view. */
export function bodyRows(ui: Ui, model: Model): number {
  return middleRows(ui) - resultRows(ui, model);
}
