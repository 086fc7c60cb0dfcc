import { Test } from '@nestjs/testing';
import { AppModule, ReportService } from './app.module';
import { scenarios } from './scenarios';

test('a service takes a lock, and Jest can spy on openKv', async () => {
  const openKv = jest.spyOn(require('synod/kv'), 'openKv');
  const app = await Test.createTestingModule({ imports: [AppModule] }).compile();
  expect(await app.get(ReportService).report()).toBe('reported with the token 2');
  expect(openKv).toHaveBeenCalledTimes(1);
  await app.close();
});

test('the native addons work in each test file of a process', async () => {
  const warn = jest.spyOn(process, 'emitWarning');
  await scenarios['a data directory is locked and keeps its keys']();
  expect(warn).not.toHaveBeenCalled();
});
