const config = { output: 'standalone', serverExternalPackages: ['synod'] };

export default config;
