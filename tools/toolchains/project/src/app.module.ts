import { Inject, Injectable, Module, type OnApplicationShutdown } from '@nestjs/common';
import { openKv, type Kv } from 'synod/kv';

@Injectable()
export class ReportService implements OnApplicationShutdown {
  constructor(@Inject('KV') private readonly kv: Kv) {}

  report(): Promise<string> {
    return this.kv.lock('report', ({ token }) => `reported with the token ${token}`, { ttl: 600 });
  }

  onApplicationShutdown(): Promise<void> {
    return this.kv.close();
  }
}

@Module({ providers: [ReportService, { provide: 'KV', useFactory: () => openKv({ memory: true }) }] })
export class AppModule {}
