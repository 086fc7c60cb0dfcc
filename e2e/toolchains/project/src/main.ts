import { NestFactory } from '@nestjs/core';
import { AppModule, ReportService } from './app.module';

async function bootstrap(): Promise<void> {
  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error'] });
  console.log(await app.get(ReportService).report());
  console.log(await app.get(ReportService).firstTick());
  await app.close();
}
void bootstrap();
