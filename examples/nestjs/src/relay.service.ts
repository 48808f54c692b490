import { Injectable, Logger, type BeforeApplicationShutdown, type OnApplicationBootstrap } from '@nestjs/common'
import { runRelay } from 'aurora-outbox-relay/run'

@Injectable()
export class RelayService implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly stop = new AbortController()
  private running?: Promise<unknown>

  onApplicationBootstrap(): void {
    const config = process.env.RELAY_CONFIG ?? 'outbox.local.json'
    this.running = runRelay({ config, databaseUrl: process.env.DATABASE_URL, signal: this.stop.signal }).catch((error) => {
      Logger.error(error, RelayService.name)
      process.exit(1) // Otherwise, the service would keep running without delivering events.
    })
  }

  async beforeApplicationShutdown(): Promise<void> {
    this.stop.abort()
    await this.running
  }
}
