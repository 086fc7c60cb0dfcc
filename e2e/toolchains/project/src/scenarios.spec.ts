import { scenarios } from './scenarios';

// An addon that fails to load shows only as a warning.
const warn = jest.spyOn(process, 'emitWarning');
afterEach(() => expect(warn).not.toHaveBeenCalled());

for (const [name, scenario] of Object.entries(scenarios)) test(name, scenario);
