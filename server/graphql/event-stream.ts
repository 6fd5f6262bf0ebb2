/* Over HTTP, subscriptions are server-sent events. Yoga writes only their data, so this adds ids and warnings. */
import { type FetchAPI, isAsyncIterable, type Plugin } from "graphql-yoga"
import type { FeedWarning } from "../../core/history/feed/for-server.ts"
import type { GraphqlContext } from "./builder.ts"
import { type Next, withSerialised } from "./serialised.ts"
import type { SharedEvent } from "./shared-results.ts"

/** Writes into Yoga's stream, before and between its events. */
class Writer {
  #early = ""
  #controller: ReadableStreamDefaultController | null = null

  write(lines: string): void {
    if (this.#controller === null) this.#early += `${lines}\n\n`
    else this.#controller.enqueue(Buffer.from(`${lines}\n\n`))
  }

  /** Yoga's API, except that the stream which it creates is connected to this writer. */
  connect(api: FetchAPI): FetchAPI {
    const onStart = (controller: ReadableStreamDefaultController) => {
      this.#controller = controller
      if (this.#early !== "") controller.enqueue(Buffer.from(this.#early))
    }
    const Base: new (source: object) => ReadableStream = api.ReadableStream
    class Connected extends Base {
      constructor(source: { readonly start: typeof onStart }) {
        const start: typeof onStart = (controller) => {
          source.start(controller)
          onStart(controller)
        }
        super({ ...source, start })
      }
    }
    return { ...api, ReadableStream: Connected as FetchAPI["ReadableStream"] }
  }
}

const withId = (json: string, event: SharedEvent | undefined): string =>
  event !== undefined && "position" in event ? `${json}\nid: ${event.position}` : json

/**
 * Makes the next server-sent events of a subscription. Yoga writes what `stringify` returns as the data of one event,
 * so its id and further events are appended to that.
 */
const nextEvents =
  ({ items }: GraphqlContext["subscription"]): Next =>
  async (take, results) => {
    const ready = await take()
    if (ready.length > 0) return { value: { data: null, stringify: () => ready.join("\n\nevent: next\ndata: ") } }
    const result = await results.next()
    if (result.done === true || result.value.errors !== undefined) return result
    const text = withId(JSON.stringify(result.value), items?.last)
    return { value: { data: null, stringify: () => text } }
  }

/**
 * A warning as an event for a GET, and otherwise as a comment. An EventSource uses GET, and cannot see comments. The
 * library graphql-sse posts, and fails at an event that it does not know.
 */
const linesOf = (warning: FeedWarning, { method }: Request): string =>
  `${method === "GET" ? "event: warning\ndata:" : ": warning"} ${JSON.stringify(warning)}`

const writers = new WeakMap<Request, Writer>()

export const eventStreams: Plugin<GraphqlContext> = {
  onSubscribe: ({ args }) => {
    const { request, subscription } = args.contextValue
    // Operations over WebSocket have no request.
    if (request === undefined) return
    const writer = new Writer()
    writers.set(request, writer)
    // An id without data is no event. It tells where to resume if the connection ends, or fails, before the first one.
    // The empty comment makes simple readers skip it, as they skip pings.
    const setId = (position: string) => writer.write(`:\nid: ${position}`)
    const resumeAfter = request.headers.get("last-event-id") || undefined
    if (resumeAfter !== undefined) setId(resumeAfter)
    subscription.transport = {
      ...(resumeAfter === undefined ? { onStart: setId } : { resumeAfter }),
      onWarning: (warning) => writer.write(linesOf(warning, request)),
    }
    return {
      onSubscribeResult: ({ result, setResult }) => {
        if (isAsyncIterable(result)) setResult(withSerialised(result, args, nextEvents(subscription), withId) ?? result)
      },
    }
  },
  onResultProcess: ({ request, result, resultProcessor, setResultProcessor }) => {
    const writer = writers.get(request)
    if (writer === undefined || resultProcessor === undefined) return
    // A refusal is an event stream only if the client accepts nothing else.
    if (!isAsyncIterable(result) && request.headers.get("accept") !== "text/event-stream") return
    setResultProcessor((events, api, type) => {
      const response = resultProcessor(events, writer.connect(api), type) as Response
      // Otherwise nginx holds events back until its buffer is full.
      response.headers.set("x-accel-buffering", "no")
      return response
    }, "text/event-stream")
  },
}
