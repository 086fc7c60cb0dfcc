// Runs the scenarios without a test runner: in a bundle, on Bun and on Deno. Prints the code of each warning of Synod.
import { scenarios } from './src/scenarios.ts';

async function main(): Promise<void> {
  const warnings = new Set<string>();
  process.on('warning', ({ code }: NodeJS.ErrnoException) => {
    if (code?.startsWith('SYNOD_')) warnings.add(code);
  });
  for (const [name, scenario] of Object.entries(scenarios)) {
    console.error(name);
    await scenario();
  }
  console.log('passed', ...warnings);
}
void main();
