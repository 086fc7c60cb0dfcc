import { Inject, Injectable, Module, type OnApplicationShutdown } from '@nestjs/common';
import { openKv, scheduleJob, type Kv } from 'synod/kv';

@Injectable()
export class ReportService implements OnApplicationShutdown {
  constructor(@Inject('KV') private readonly kv: Kv) {}

  report(): Promise<string> {
    return this.kv.lock('report', ({ token }) => `reported with the token ${token}`, { ttl: 600 });
  }

  firstTick(): Promise<string> {
    return new Promise((resolve) =>
      scheduleJob(this.kv, 'report', '* * * * * *', ({ id }) => resolve(id), { keep: 60 }),
    );
  }

  onApplicationShutdown(): Promise<void> {
    return this.kv.close();
  }
}

@Module({ providers: [ReportService, { provide: 'KV', useFactory: () => openKv({ memory: true }) }] })
export class AppModule {}
