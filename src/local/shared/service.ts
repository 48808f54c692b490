/** A fully buffered HTTP request to an emulated service. */
export interface ServiceRequest {
  /** The HTTP method. */
  readonly method: string
  /** Path with query string. */
  readonly path: string
  /** The HTTP headers, with lowercase names. */
  readonly headers: Readonly<Record<string, string>>
  /** The whole body. */
  readonly body: Buffer
}

export interface ServiceResponse {
  /** The HTTP status. */
  readonly status: number
  /** The HTTP headers. */
  readonly headers: Readonly<Record<string, string>>
  /** The whole body. */
  readonly body: Buffer | string
}

/** One AWS service behind the local endpoint. */
export interface LocalService {
  handle(request: ServiceRequest): Promise<ServiceResponse>
  stop(): Promise<void>
}

/** An error that fails a whole request to an emulated service. */
export class ServiceError extends Error {
  readonly status: number

  constructor(name: string, message: string, status = 400) {
    super(message)
    this.name = name
    this.status = status
  }
}
