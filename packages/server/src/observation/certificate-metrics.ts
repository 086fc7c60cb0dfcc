import type { MetricFamily } from '@synod/metrics';
import type { ServerTls } from '@synod/rpc/server';

/** The validity of the certificates in use. `depth` is 0 for the server's own, and counts up along its issuers. */
export function certificateMetrics(tls: ServerTls | undefined): MetricFamily[] {
  if (!tls) return [];
  const { validity } = tls;
  const family = (name: string, help: string, end: 'from' | 'to'): MetricFamily => {
    const values = validity.map((dates, depth) => ({ labels: { depth: String(depth) }, value: dates[end] / 1000 }));
    return { name: `synod_certificate_${name}_timestamp_seconds`, help, type: 'gauge', values };
  };
  return [
    family('expiry', "When this server's certificate, or one of its issuers, expires", 'to'),
    family('start', 'When that certificate became valid', 'from'),
  ];
}
