// Next.js asks the registry for newer versions and advisories, and goes on if that fails. A test must not depend on the answer.
globalThis.fetch = () => Promise.reject(new Error('this test is offline'));
