import type { ReactElement } from 'react';
import { Box } from 'ink';
import type { ScreenLayout } from '../layout/screen-layout.js';
import { CommandLine } from './command-line.js';
import { Footer } from './footer.js';
import { Header } from './header.js';
import { NextLine } from './next-line.js';
import { Result } from './result.js';
import { Tabs } from './tabs.js';
import { View } from './view.js';

/** The whole terminal. */
export function Screen({ layout }: { readonly layout: ScreenLayout }): ReactElement {
  const { size, header, tabs, view, result, next, commandLine, footer } = layout;
  return (
    <Box flexDirection="column" width={size.columns} height={size.rows}>
      {header && <Header header={header} />}
      {tabs && <Tabs tabs={tabs} />}
      <View region={view} />
      {result && <Result result={result} />}
      {next && <NextLine advice={next} />}
      {commandLine && <CommandLine prompt={commandLine} />}
      {footer && <Footer footer={footer} />}
    </Box>
  );
}
