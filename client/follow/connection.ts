/* One subscription over server-sent events. Unlike a WebSocket, they make the server wait while nobody reads. */
import type { Cursor } from "../change.ts"
import { FollowError } from "./error.ts"
import { eventsOf } from "./events.ts"

/** What is read of a response. */
export interface Answer extends Pick<Response, "status" | "headers"> {
  readonly body: { getReader(): { read(): Promise<{ done: boolean; value?: Uint8Array | undefined }> } } | null
}

export interface Endpoint {
  readonly url: URL
  readonly post: (body: string, signal: AbortSignal) => Promise<Answer>
  readonly timeoutMs: number
  /** Whether the URL is already known to be right. */
  readonly hasAnswered: boolean
}

export interface Warning {
  readonly code: string
  readonly message: string
}

export interface Restored {
  readonly resets: ReadonlyArray<{ readonly network: string; readonly after: Cursor; readonly position: string }>
  readonly resume: string
}

export interface Positioned {
  readonly position: string
}

export type Message<Item> =
  | { readonly type: "start"; readonly position: string }
  | { readonly type: "item"; readonly position: string; readonly item: Item }
  | { readonly type: "warning"; readonly warning: Warning }
  | ({ readonly type: "restored" } & Restored)
  | { readonly type: "failed"; readonly error: FollowError }

interface Result<Item> {
  readonly data?: { readonly feed?: Item } | null
  readonly errors?: ReadonlyArray<{
    readonly message: string
    readonly extensions?: {
      readonly code?: string
      readonly oldest?: string
      readonly networks?: ReadonlyArray<string>
    } & Partial<Restored>
  }>
}

const WARNING = "warning "

/** How far an answer that is no stream is read. */
const MAX_REFUSAL = 65_536

const failed = (...details: ConstructorParameters<typeof FollowError>): Message<never> => ({
  type: "failed",
  error: new FollowError(...details),
})

const parseResult = <Item>(text: string): Result<Item> | null => {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

/** Reads the data of an event. Null if the text is not a result of the feed. */
const messageOf = <Item extends Positioned>(text: string): Message<Item> | null => {
  const result = parseResult<Item>(text)
  const error = result?.errors?.[0]
  if (!error) {
    const item = result?.data?.feed
    return typeof item?.position === "string" ? { type: "item", position: item.position, item } : null
  }
  const { code = "BAD_REQUEST", oldest, networks, resets, resume } = error.extensions ?? {}
  if (code !== "STALE_POSITION") return failed(code, error.message)
  if (resets !== undefined && resume !== undefined) return { type: "restored", resets, resume }
  const message =
    `the feed${networks ? ` of ${networks.join(", ")}` : ""} cannot continue from this position without a gap: later items were pruned, or a restored database does not know it. ` +
    `Check the matches that you hold, and continue from the oldest position: ${oldest}`
  return failed(code, message, { oldest })
}

const rootCause = (error: unknown): string => {
  if (!(error instanceof Error)) return String(error)
  const inner: unknown = error instanceof AggregateError ? error.errors[0] : error.cause
  return inner === undefined ? error.message : rootCause(inner)
}

/** The messages of one connection. It does not throw: its last message says why it ended. */
export async function* connect<Item extends Positioned>(
  { url, post, timeoutMs }: Endpoint,
  body: string,
  stopped: AbortSignal,
): AsyncGenerator<Message<Item>> {
  // The query may hold a secret.
  const where = url.origin + url.pathname
  const connection = new AbortController()
  const close = () => connection.abort()

  /**
   * Waits for the server, and aborts the connection after `timeoutMs`. The time that the consumer takes does not count
   * as silence.
   */
  const inTime = <A>(answer: Promise<A>): Promise<A> => {
    const timer = setTimeout(() => connection.abort(new Error(`it sent nothing for ${timeoutMs} ms`)), timeoutMs)
    return answer.finally(() => clearTimeout(timer))
  }

  async function* textsOf(response: Answer): AsyncGenerator<string> {
    if (response.body === null) return
    const reader = response.body.getReader()
    const decoder = new TextDecoder()
    for (let next = await inTime(reader.read()); !next.done; next = await inTime(reader.read()))
      yield decoder.decode(next.value, { stream: true })
  }

  const wrongUrl = ({ status }: Answer) =>
    failed(
      "WRONG_URL",
      `${where} returned HTTP ${status} without a feed; use the URL of a blockwatcher server's GraphQL endpoint, such as http://127.0.0.1:4000/graphql`,
    )

  const refusalOf = async (response: Answer): Promise<Message<Item>> => {
    const { status } = response
    if (status >= 500 || status === 408 || status === 429)
      return failed("UNAVAILABLE", `${where} returned HTTP ${status}`)
    if (status === 401) return failed("UNAUTHENTICATED", `${where} requires a valid token`)
    let text = ""
    for await (const part of textsOf(response)) if ((text += part).length > MAX_REFUSAL) break
    const message = status === 404 ? null : messageOf(text)
    return message?.type === "failed" ? message : wrongUrl(response)
  }

  stopped.addEventListener("abort", close)
  try {
    const response = await inTime(post(body, connection.signal))
    if (!response.headers.get("content-type")?.startsWith("text/event-stream")) return yield await refusalOf(response)
    for await (const event of eventsOf(textsOf(response))) {
      const data = event.get("data")
      const id = event.get("id")
      const comment = event.get("")
      if (data) yield messageOf<Item>(data) ?? wrongUrl(response)
      else if (id) yield { type: "start", position: id }
      else if (comment?.startsWith(WARNING))
        yield { type: "warning", warning: JSON.parse(comment.slice(WARNING.length)) }
    }
    yield failed("DISCONNECTED", `${where} ended the connection`)
  } catch (cause) {
    yield failed("DISCONNECTED", `no connection to ${where}: ${rootCause(cause)}`, { cause })
  } finally {
    stopped.removeEventListener("abort", close)
    close()
  }
}
