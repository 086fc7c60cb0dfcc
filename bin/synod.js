#!/usr/bin/env node
import { existsSync } from 'node:fs';

// A checkout runs its workspace; the installed package runs the copy that tools/build/prepare.mjs made.
const workspace = new URL('../apps/cli/bin/synod.js', import.meta.url);
await import(existsSync(workspace) ? workspace.href : '../dist/node_modules/@synod/cli/bin/synod.js');
