export * from '@synod/rpc/server';
