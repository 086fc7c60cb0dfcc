// WebKitGTK on a virtual display, driven by WebDriver over HTTP.
import { once } from 'node:events';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { findProgram } from '@synod/server/internal/subprocess';
import type { Driver, ElementReference, OtherBrowser } from './driver.js';
import type { Programs } from './programs.js';

async function start(programs: Programs): Promise<Driver> {
  const screen = programs.start('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp', '-screen', '0', '1600x1000x24']);
  const [display] = (await once(screen.stdout!, 'data')) as [Buffer];
  const [port] = await freePorts(1);
  const env = { DISPLAY: `:${String(display).trim()}`, NO_AT_BRIDGE: '1' };
  programs.start('WebKitWebDriver', [`--port=${port}`, '--host=127.0.0.1'], env);

  async function request<T>(path: string, body?: object): Promise<T> {
    const response = await fetch(
      `http://127.0.0.1:${port}${path}`,
      body && { method: 'POST', body: JSON.stringify(body) },
    );
    const { value } = (await response.json()) as { value: T };
    if (!response.ok) throw new Error(`WebKit refused ${path}: ${JSON.stringify(value)}`);
    return value;
  }

  await until(() => request('/status'), 'the driver of WebKit listens', { ignoreErrors: true });
  const { sessionId } = await request<{ sessionId: string }>('/session', { capabilities: {} });
  const session = `/session/${sessionId}`;
  return {
    navigate: (url) => request(`${session}/url`, { url }),
    execute: (script) => request(`${session}/execute/sync`, { script, args: [] }),
    async click(xpath) {
      const element = await request<ElementReference>(`${session}/element`, { using: 'xpath', value: xpath });
      return request(`${session}/element/${Object.values(element)[0]}/click`, {});
    },
    resize: (width, height) => request(`${session}/window/rect`, { width, height }),
    screenshot: () => request(`${session}/screenshot`),
  };
}

export const webkit: OtherBrowser = {
  name: 'WebKit',
  isInstalled: findProgram('WebKitWebDriver') !== undefined && findProgram('Xvfb') !== undefined,
  start,
};
