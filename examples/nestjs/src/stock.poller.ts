import { setTimeout as sleep } from 'node:timers/promises'
import { SQS } from '@aws-sdk/client-sqs'
import { Injectable, Logger, type BeforeApplicationShutdown, type OnApplicationBootstrap } from '@nestjs/common'
import { fromSqs } from 'aurora-outbox-relay/sql'
import { StockConsumer } from './stock.consumer'

@Injectable()
export class StockPoller implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly logger = new Logger(StockPoller.name)
  private readonly sqs = new SQS()
  private readonly queueUrl = process.env.QUEUE_URL_STOCK!
  private readonly stop = new AbortController()
  private polling?: Promise<void>

  constructor(private readonly consumer: StockConsumer) {}

  onApplicationBootstrap(): void {
    this.polling = this.poll()
  }

  async beforeApplicationShutdown(): Promise<void> {
    this.stop.abort()
    await this.polling
  }

  private async poll(): Promise<void> {
    while (!this.stop.signal.aborted) {
      try {
        await this.handleBatch()
      } catch (error) {
        if (!this.stop.signal.aborted) {
          this.logger.error(`Can't receive messages: ${String(error)}`)
          await sleep(1000)
        }
      }
    }
  }

  private async handleBatch(): Promise<void> {
    const { Messages = [] } = await this.sqs.receiveMessage(
      {
        QueueUrl: this.queueUrl,
        MaxNumberOfMessages: 10,
        WaitTimeSeconds: 20,
        MessageAttributeNames: ['All'],
        MessageSystemAttributeNames: ['MessageGroupId'],
      },
      { abortSignal: this.stop.signal },
    )

    const failedGroups = new Set<string | undefined>()
    for (const message of Messages) {
      const group = this.queueUrl.endsWith('.fifo') ? message.Attributes?.MessageGroupId : message.MessageId
      if (failedGroups.has(group)) {
        continue
      }

      try {
        await this.consumer.handle(fromSqs(message))
        await this.sqs.deleteMessage({ QueueUrl: this.queueUrl, ReceiptHandle: message.ReceiptHandle })
      } catch (error) {
        failedGroups.add(group)
        // The error's message could contain payload data.
        const { code, name } = error as Error & { code?: string }
        this.logger.error(`Message ${message.MessageId} will be redelivered: ${code ?? name}`)
      }
    }
  }
}
