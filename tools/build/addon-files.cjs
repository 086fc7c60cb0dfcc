// Part of the package `synod`. File tracers, as in a standalone build of Next.js, copy the files whose paths they can compute
// from the source. They cannot follow how fs-native-extensions finds its binary, so this names it. Nothing calls the function.
exports.addonFiles = () => {
  const os = require('node:os');
  const path = require('node:path');
  // A `require` of the binary itself would make bundlers try to read it as JavaScript.
  // The tracer @vercel/nft resolves a package with `exports` to an array of one path, which the template makes a string.
  const folder = path.dirname(`${require.resolve('fs-native-extensions')}`);
  return [path.join(folder, 'prebuilds', `${os.platform()}-${os.arch()}`, 'fs-native-extensions.node')];
};
