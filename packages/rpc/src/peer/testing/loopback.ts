/**
 * An IP address of this host other than 127.0.0.1. On macOS, that is the only loopback address of IPv4. On Linux, a
 * container may lack IPv6.
 */
export const secondLoopbackAddress: string = process.platform === 'linux' ? '127.0.0.2' : '::1';
